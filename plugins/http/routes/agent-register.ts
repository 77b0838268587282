/** /v1/agent/: registering services and checks with this agent, TTL updates and maintenance. */

import { rejected } from "../../../core/base/errors/errors.ts";
import type { CheckDefinition, ServiceDefinition } from "../../../core/config/definitions/definitions.ts";
import { sidecarOf } from "../../../core/config/definitions/sidecar.ts";
import { tenancyFields } from "../../../core/config/definitions/unsupported-fields.ts";
import { validateCheckDefinition, validateServiceDefinition } from "../../../core/config/definitions/validate.ts";
import { type LiteralJson, parseLiteralJsonBody } from "../../../core/formats/go/json.ts";
import { string, struct } from "../../../core/formats/go/json-decode.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { missingServiceOfCheckError, type PermissionGuard } from "../../../core/interfaces/api/local.ts";
import { checkTarget } from "../../../core/interfaces/operations/audit.ts";
import type { Permission } from "../../../core/state/acl/authorizer.ts";
import { callerOf } from "../access.ts";
import { asString, decodeOrBadRequest, jsonBodyBytesMax, readBody } from "../bodies.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import {
  confirmDeregistration,
  createPermissionGuard,
  permissionForLocalCheck,
  permissionForLocalNode,
  permissionForLocalService,
  permissionsToRegisterCheck,
  permissionsToRegisterService,
} from "../local-access.ts";
import {
  localCheckTarget,
  localServiceTarget,
  maintenanceAction,
  registeredServiceTargets,
  removedServiceTargets,
  replacedCheckTargets,
} from "../local-audit.ts";
import { parseEnableParameter, readToken, refuseNamespace } from "../query.ts";
import { checkDefinitionType, serviceDefinitionType } from "../registration/go-structs.ts";
import { parseCheckRegistration, parseServiceRegistration } from "../registration/parse.ts";
import { emptyReply, HttpError } from "../reply.ts";
import { isInProcess } from "../route.ts";
import { DeregistrationGuard } from "./deregistration.ts";
import { requirePathSuffix } from "./selection.ts";

export function agentRegisterRoutes(context: ApiContext): readonly Route[] {
  const { agent } = context;
  const { local } = agent;
  const guard = new DeregistrationGuard(context);
  const put = (path: string, act: (request: HttpRequest) => Promise<void>, body?: Route["body"]): Route => ({
    path: `/v1/agent/${path}`,
    methods: ["PUT"],
    body,
    async handle(request): Promise<HttpReply> {
      await act(request);
      return emptyReply();
    },
  });
  return [
    put("service/register", (request) => registerService(context, request), serviceDefinitionType),
    put("service/deregister/", async (request) => {
      refuseNamespace(request);
      if (request.rest === "") throw rejected("ServiceID missing");
      request.audit?.targets.push(...removedServiceTargets(agent, request.rest));
      // Clients of Consul 1.8 deregister without checking that the service exists. With ACLs,
      // Consul 1.8 also returns an error.
      if (!agent.config.acl.isEnabled && !local.services.has(request.rest)) {
        await guard.checkUnknownService(request.rest, { cancel: request.cancel });
        return local.deregisterService(request.rest);
      }
      await confirmDeregistration(agent, { kind: "service", id: request.rest }, async () => {
        const permit = await demand(context, request, () => [permissionForLocalService(agent, "write", request.rest)]);
        await local.deregisterService(request.rest, permit, secretOf(context, request));
      });
    }),
    put("service/maintenance/", (request) => serviceMaintenance(context, request)),
    put("maintenance", async (request) => {
      const enable = parseEnableParameter(request);
      request.audit?.targets.push({
        kind: "node",
        name: agent.config.nodeName,
        id: agent.nodeId,
        action: maintenanceAction(enable),
      });
      await demand(context, request, () => [permissionForLocalNode(agent, "write")]);
      await local.setNodeMaintenance(enable, request.query.get("reason"), readToken(request));
    }),
    put("check/register", (request) => registerCheck(context, request), checkDefinitionType),
    put("check/deregister/", async (request) => {
      refuseNamespace(request);
      if (request.rest === "") throw rejected("CheckID missing");
      request.audit?.targets.push(localCheckTarget(agent, request.rest, "delete"));
      await confirmDeregistration(agent, { kind: "check", id: request.rest }, async () =>
        local.deregisterCheck(request.rest, await demandCheck(context, request), secretOf(context, request)),
      );
    }),
    ...(["pass", "warn", "fail"] as const).map((verb) =>
      put(`check/${verb}/`, async (request) => {
        refuseNamespace(request);
        request.audit?.targets.push(localCheckTarget(agent, request.rest, `set-${statusOf[verb]}`));
        await demandCheck(context, request);
        await local.updateTtl(request.rest, statusOf[verb], request.query.get("note"));
      }),
    ),
    put("check/update/", (request) => updateCheck(context, request), checkUpdate),
  ];
}

/** Calls `needed` after the token is resolved, because the registrations may change until then. */
async function demand(
  { agent }: ApiContext,
  request: HttpRequest,
  needed: () => readonly Permission[],
): Promise<PermissionGuard> {
  return createPermissionGuard(agent, await callerOf(agent, request), needed);
}

function demandCheck(context: ApiContext, request: HttpRequest): Promise<PermissionGuard> {
  return demand(context, request, () => [permissionForLocalCheck(context.agent, "write", request.rest)]);
}

/** A sidecar with a token of its own is registered with that token's permissions. */
async function demandService(context: ApiContext, request: HttpRequest, definition: ServiceDefinition): Promise<PermissionGuard> {
  const { agent } = context;
  const forService = await demand(context, request, () => permissionsToRegisterService(agent, definition));
  const sidecar = sidecarOf({ ...definition, token: "" }, () => 0);
  if (sidecar === undefined) return forService;
  const caller = await (sidecar.token === "" ? callerOf(agent, request) : agent.acl.resolve(sidecar.token, request.cancel));
  const forSidecar = createPermissionGuard(agent, caller, () => permissionsToRegisterService(agent, sidecar));
  return () => {
    forService();
    forSidecar();
  };
}

/** The secret with which a request was authorized. */
function secretOf({ agent }: ApiContext, request: HttpRequest): string {
  return readToken(request) || agent.tokens.get("default");
}

const statusOf = { pass: "passing", warn: "warning", fail: "critical" } as const;

async function registerService(context: ApiContext, request: HttpRequest): Promise<void> {
  refuseNamespace(request);
  const definition = parseServiceRegistration(await readJsonBody(request));
  request.audit?.targets.push(...registeredServiceTargets(context.agent, definition));
  const error = validateServiceDefinition(definition);
  if (error !== undefined) throw new HttpError(400, error);
  const { query } = request;
  // The parameter without a value means true. An invalid value means false.
  const replaceExistingChecks =
    query.has("replace-existing-checks") &&
    (query.get("replace-existing-checks") === "" || query.get("replace-existing-checks") === "true");
  const keepsMaintenance = query.has("keep-maintenance") && query.get("keep-maintenance") !== "false";
  if (replaceExistingChecks) request.audit?.targets.push(...replacedCheckTargets(context.agent, definition, keepsMaintenance));
  const permit = await demandService(context, request, definition);
  await context.agent.local.registerService(
    { ...definition, checks: definition.checks.map((check) => withOrigin(check, request)), token: readToken(request) ?? "" },
    {
      replaceExistingChecks,
      keepsMaintenance,
      permit,
    },
  );
}

async function registerCheck(context: ApiContext, request: HttpRequest): Promise<void> {
  refuseNamespace(request);
  const definition = parseCheckRegistration(await readJsonBody(request));
  request.audit?.targets.push(
    checkTarget(context.agent.config.nodeName, { checkId: definition.id, name: definition.name }, "set"),
  );
  const error = validateCheckDefinition(definition);
  if (error !== undefined) throw new HttpError(400, error);
  const permit = await demand(context, request, () => {
    // A client with a service's token must learn that it has to register the service again.
    const { serviceId } = definition;
    if (serviceId !== "" && !context.agent.local.services.has(serviceId)) throw missingServiceOfCheckError(serviceId);
    return permissionsToRegisterCheck(context.agent, definition);
  });
  await context.agent.local.registerCheck({ ...withOrigin(definition, request), token: readToken(request) ?? "" }, permit);
}

/** Code in the agent's own process may use every check type, like configuration files. */
function withOrigin(check: CheckDefinition, { from }: HttpRequest): CheckDefinition {
  return check.type && isInProcess(from) ? { ...check, isLocal: true } : check;
}

async function readJsonBody(request: HttpRequest): Promise<LiteralJson> {
  const body = await request.body(jsonBodyBytesMax);
  return decodeOrBadRequest(() => parseLiteralJsonBody(body));
}

async function serviceMaintenance(context: ApiContext, request: HttpRequest): Promise<void> {
  const id = requirePathSuffix(request, "Missing service ID");
  const enable = parseEnableParameter(request);
  request.audit?.targets.push(localServiceTarget(context.agent, id, maintenanceAction(enable)));
  refuseNamespace(request);
  const { agent } = context;
  const unknown = () => new HttpError(404, `No service registered with ID ${goQuote(id)}`);
  const permit = await demand(context, request, () => {
    if (!agent.local.services.has(id)) throw unknown();
    return [permissionForLocalService(agent, "write", id)];
  });
  if (!(await agent.local.setServiceMaintenance(id, enable, request.query.get("reason"), readToken(request), permit)))
    throw unknown();
}

const checkUpdate = struct("agent.checkUpdate", { Status: string, Output: string }, tenancyFields);

async function updateCheck(context: ApiContext, request: HttpRequest): Promise<void> {
  const body = await readBody(request, checkUpdate, { unknownFields: "refuse" });
  const status = asString(body["Status"]);
  if (status !== "passing" && status !== "warning" && status !== "critical")
    throw new HttpError(400, `Invalid check status: '${status}'`);
  refuseNamespace(request);
  request.audit?.targets.push(localCheckTarget(context.agent, request.rest, `set-${status}`));
  await demandCheck(context, request);
  await context.agent.local.updateTtl(request.rest, status, asString(body["Output"]));
}
