/** Runs a repair on the agent that owns the service or the check. */

import { truncateOutput } from "../../core/agent/checks/output.ts";
import { goQuote } from "../../core/formats/go/text.ts";
import { catalogSyncTokenOf } from "../../core/interfaces/api/local.ts";
import { aclActionOf, httpRequestOf, type Repair, type RepairResult } from "../../core/interfaces/api/repair.ts";
import {
  type AgentApi,
  type AgentConfig,
  AgentError,
  deepEqual,
  hasErrorCode,
  type Logger,
  type Permission,
  unreachable,
} from "../../core/interfaces/plugin/mod.ts";
import type { Rpc } from "../../core/interfaces/plugin/rpc.ts";
import { caseInsensitiveKey } from "../../core/state/catalog/tables/table.ts";
import { isEndpointBlocked, isWriteAllowedFrom } from "../http/access.ts";
import {
  confirmDeregistration,
  permissionForLocalCheck,
  permissionForLocalNode,
  permissionForLocalService,
} from "../http/local-access.ts";

export interface RepairContext {
  readonly agent: AgentApi;
  /** `rpc.acl` never falls back to the default token, so other agents cannot act with it. */
  readonly rpc: Rpc;
  readonly logger: Logger;
}

/** Redeems a request's proof. The argument is the `service` of a `RedeemProofRequest`. */
type IsAllowed = (service: string | undefined) => Promise<boolean>;

/** Other agents get this many bytes of a run's output, so that the answer fits into a call. */
const outputBytesMax = 16 * 1024;

/** Carries out a repair whose caller has asked this agent itself, as its HTTP API would. */
export async function runLocalRepair(owner: RepairContext, repair: Repair, token: string): Promise<RepairResult> {
  const { acl } = owner.rpc;
  const caller = await acl.resolve(token);
  return withDeregistrationConfirmed(owner, repair, () =>
    carryOut(owner, repair, token, () => acl.demand(caller, permissionFor(owner, repair))),
  );
}

/**
 * Carries out a repair that another agent has passed on, unless the configuration forbids it.
 * `isAllowed` is undefined if the request has no proof.
 */
export function runForwardedRepair(
  owner: RepairContext,
  repair: Repair,
  isAllowed: IsAllowed | undefined,
): Promise<RepairResult> {
  return withDeregistrationConfirmed(owner, repair, () => carryOutIfAllowed(owner, repair, isAllowed));
}

function withDeregistrationConfirmed(
  { agent }: RepairContext,
  { kind, id }: Repair,
  act: () => Promise<RepairResult>,
): Promise<RepairResult> {
  return kind === "service/deregister" ? confirmDeregistration(agent, { kind: "service", id }, act) : act();
}

async function carryOutIfAllowed(owner: RepairContext, repair: Repair, isAllowed: IsAllowed | undefined): Promise<RepairResult> {
  const { method, path } = httpRequestOf(repair);
  const rejectReason = rejectReasonOf(owner.agent.config, repair);
  if (rejectReason !== undefined) throw refusalError(owner, rejectReason);
  if (isAllowed === undefined && owner.agent.config.acl.isEnabled)
    throw refusalError(
      owner,
      "no server has authorised the request. Send it to an agent of the same release that has ACLs enabled",
    );
  const needed = isAllowed === undefined ? permissionFor(owner, repair) : await confirmedPermission(owner, repair, isAllowed);
  if (repair.enable === true) await requireOwnToken(owner, repair, needed);
  const { at, runs } = await carryOut(owner, repair, "", () => {
    if (!deepEqual(permissionFor(owner, repair), needed))
      throw refusalError(owner, `${goQuote(repair.id)} was replaced meanwhile. Try again`);
  });
  if (method !== "GET")
    owner.logger.log("info", "Carried out a request of another agent", { url: path, via: repair.via?.join(",") });
  if (runs === undefined) return { at };
  return { at, runs: runs.output === undefined ? runs : { ...runs, output: truncateOutput(runs.output, outputBytesMax) } };
}

function rejectReasonOf(config: AgentConfig, repair: Repair): string | undefined {
  const { method, path } = httpRequestOf(repair);
  const { node, via = [] } = repair;
  // This agent may have taken over the address of a member that the caller still considers alive.
  if (caseInsensitiveKey(node) !== caseInsensitiveKey(config.nodeName)) return `the request is meant for ${goQuote(node)}`;
  if (config.disableRemoteRepair) return "disable_remote_repair is set, so only its own HTTP API can do this";
  if (isEndpointBlocked(config, path)) return `its block_endpoints cover ${path}`;
  const forbidden = (via.length > 0 ? via : ["an unknown address"]).find(
    (address) => !isWriteAllowedFrom(config, method, address),
  );
  return forbidden === undefined ? undefined : `its allow_write_http_from does not include ${forbidden}`;
}

function refusalError({ agent }: RepairContext, reason: string): AgentError {
  return new AgentError("permission-denied", { message: `The agent ${goQuote(agent.config.nodeName)} refuses: ${reason}.` });
}

/** The permission that the same request needs at the HTTP API of this agent. Throws `not-found`. */
function permissionFor({ agent }: RepairContext, repair: Repair): Permission {
  const { kind, id } = repair;
  if (kind === "maintenance") return permissionForLocalNode(agent, "write");
  if (kind.startsWith("check/")) return permissionForLocalCheck(agent, aclActionOf(repair), id);
  if (!agent.local.services.has(id) && id === "consul" && agent.config.server) throw consulServiceError();
  return permissionForLocalService(agent, aclActionOf(repair), id);
}

/** Like `permissionFor`. Without a valid proof, the sender does not learn whether the ID exists. */
async function confirmedPermission(owner: RepairContext, repair: Repair, isAllowed: IsAllowed): Promise<Permission> {
  const unconfirmed = refusalError(owner, "the servers did not confirm that the request is authorized");
  let needed: Permission;
  try {
    needed = permissionFor(owner, repair);
  } catch (error) {
    throw (await isAllowed(undefined)) ? error : unconfirmed;
  }
  if (await isAllowed(needed.resource === "service" ? needed.name : "")) return needed;
  throw unconfirmed;
}

/**
 * Requires that this agent's own token can sync the maintenance to the catalog. Otherwise the
 * request would succeed, but traffic would still reach the node or service.
 */
async function requireOwnToken(owner: RepairContext, { kind, id }: Repair, needed: Permission): Promise<void> {
  const { local, tokens } = owner.agent;
  const service = kind === "maintenance" ? undefined : local.services.get(id);
  try {
    const { authorizer } = await owner.rpc.acl.resolve(
      service === undefined ? tokens.get("agent") : catalogSyncTokenOf(service, tokens),
    );
    if (authorizer.decide(needed).isAllowed) return;
  } catch (error) {
    if (!hasErrorCode(error, "permission-denied")) throw error;
  }
  const remedy =
    service === undefined ? "Run `consul acl set-agent-token agent` there" : "Register the service with such a token";
  const reason = `it has no token with ${needed.resource}:write to put the maintenance into the catalog`;
  throw refusalError(owner, `${reason}. ${remedy}, or use that agent's own HTTP API`);
}

/**
 * `checkPermission` throws to deny the repair. Unless `token` is "", it is used to sync the change
 * to the catalog.
 */
async function carryOut(
  { agent: { local } }: RepairContext,
  repair: Repair,
  token: string,
  checkPermission: () => void,
): Promise<RepairResult> {
  const { kind, id, enable = false, reason = "" } = repair;
  checkPermission();
  switch (kind) {
    case "check/runs":
      return { at: "agent", runs: local.checkRuns(id) };
    case "check/run":
      return { at: "agent", runs: await local.runCheck(id) };
    case "service":
      return { at: "agent" };
    case "maintenance":
      await local.setNodeMaintenance(enable, reason, token);
      return { at: "agent" };
    case "service/maintenance":
      await local.setServiceMaintenance(id, enable, reason, token, checkPermission);
      return { at: "agent" };
    case "service/deregister":
      await local.deregisterService(id, checkPermission, token);
      return { at: "agent" };
    default:
      return unreachable(kind);
  }
}

function consulServiceError(): AgentError {
  const message = 'The service "consul" stands for the server itself. Put the node into maintenance, or let the server leave.';
  return new AgentError("bad-request", { message });
}
