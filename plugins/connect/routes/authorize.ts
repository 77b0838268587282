/**
 * /v1/agent/connect/authorize: decides whether a service accepts a connection. The caller has
 * verified the client's certificate, so only the name in it counts here.
 */

import { rejected } from "../../../core/base/errors/errors.ts";
import { type AclConfig, defaultIntentionAction } from "../../../core/config/acl.ts";
import { tenancyFields } from "../../../core/config/definitions/unsupported-fields.ts";
import { string, struct } from "../../../core/formats/go/json-decode.ts";
import { jsonInInsertionOrder } from "../../../core/formats/go/json-write.ts";
import {
  connectionAction,
  createIntentionEnd,
  findDecidingIntention,
  type Intention,
  type IntentionEnd,
  intentionText,
} from "../../../core/state/connect/intentions.ts";
import { parseSpiffe } from "../../../core/state/connect/spiffe.ts";
import { callerOf } from "../../http/access.ts";
import { asString, readBody } from "../../http/bodies.ts";
import { cacheHeaders } from "../../http/cache.ts";
import type { ApiContext } from "../../http/context.ts";
import { isPretty, refuseNamespace } from "../../http/query.ts";
import { HttpError, jsonReply } from "../../http/reply.ts";
import type { HttpReply, HttpRequest, Route } from "../../http/route.ts";
import { readToken } from "../../http/token.ts";

const authorizeBody = struct(
  "structs.ConnectAuthorizeRequest",
  { Target: string, ClientCertURI: string, ClientCertSerial: string },
  tenancyFields,
);

export function authorizeRoutes(context: ApiContext): readonly Route[] {
  return [
    {
      path: "/v1/agent/connect/authorize",
      methods: ["POST"],
      body: authorizeBody,
      needs: "inside",
      handle: (request) => authorize(context, request),
    },
  ];
}

async function authorize({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  refuseNamespace(request);
  const body = await readBody(request, authorizeBody, { unknownFields: "refuse" }).catch((error) => {
    throw error instanceof HttpError && error.status === 400 ? badRequest(error.message) : error;
  });
  const target = asString(body["Target"]);
  if (target === "") throw badRequest("Target service must be specified");
  const source = sourceOf(asString(body["ClientCertURI"]));
  const destination = createIntentionEnd(target);
  agent.acl.demand(await callerOf(agent, request), { resource: "service", action: "write", name: target });
  const token = readToken(request);
  const found = await agent.cache.read<"intentionMatch">(
    { kind: "intentionMatch", side: "destination", ends: [destination] },
    // A stale watch would stay with a server that is cut off, and never learn of a denial.
    { consistency: "default", cancel: request.cancel, ...(token !== undefined && { token }) },
  );
  const [matched] = found.result;
  if (matched === undefined) throw rejected("Cannot authorize: the server's answer has no list of intentions");
  const deciding = findDecidingIntention({ source, destination }, matched);
  const { acl } = agent.config;
  const verdict = {
    Authorized: (deciding ? connectionAction(deciding) : defaultIntentionAction(acl)) === "allow",
    Reason: reasonOf(deciding, acl),
  };
  return jsonReply(jsonInInsertionOrder(verdict), isPretty(request, agent), 200, cacheHeaders(found));
}

function sourceOf(uri: string): IntentionEnd {
  const client = parseSpiffe(uri);
  if (client === undefined) throw badRequest("ClientCertURI not a valid Connect identifier");
  if (client.kind !== "service") throw badRequest("ClientCertURI not a valid Service identifier");
  return createIntentionEnd(client.service, client.namespace);
}

function reasonOf(deciding: Intention | undefined, acl: AclConfig): string {
  if (deciding?.jwt?.Providers)
    return `Matched intention that demands a JWT, which a connection lacks: ${intentionText(deciding)}`;
  if (deciding !== undefined)
    return `Matched ${deciding.permissions.length > 0 ? "L7" : "L4"} intention: ${intentionText(deciding)}`;
  return acl.intentionPolicy === "" ? "Default behavior configured by ACLs" : "Default intention policy";
}

function badRequest(reason: string): HttpError {
  return new HttpError(400, `Bad request: ${reason}`);
}
