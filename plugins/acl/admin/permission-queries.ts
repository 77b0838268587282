/**
 * Answers questions about a token's permissions. Those about another's token need "acl:read".
 */

import { CallerFactory, hasExpired } from "../../../core/agent/acl/callers.ts";
import type { NodeId } from "../../../core/base/types/ids.ts";
import { datacenterStoresTokens } from "../../../core/config/acl.ts";
import type { AclApi } from "../../../core/interfaces/api/acl.ts";
import { type AgentConfig, AgentError, inTurns, type Millis, unreachable } from "../../../core/interfaces/plugin/mod.ts";
import type { ServerContext } from "../../../core/interfaces/plugin/rpc.ts";
import { anonymousToken, type Caller } from "../../../core/state/acl/acl.ts";
import type { TokenRecord } from "../../../core/state/catalog/model/acl-records.ts";
import { validateUuid } from "../../../core/state/catalog/model/uuid.ts";
import { type PolicySuggestion, unknownAccessorMessage } from "../authorization.ts";
import { AclExplainer } from "../explain.ts";
import { type AclRecordDependencies, findRecord } from "../records.ts";
import type { AclRequestOf, PermissionQuery } from "../requests.ts";
import { aclCall } from "../rpc/rpc.ts";

const denialsTimeout: Millis = 2000;

interface PermissionQueryOptions extends AclRecordDependencies, Pick<ServerContext, "raft" | "callServer" | "datacenters"> {
  readonly config: Pick<AgentConfig, "acl" | "datacenter">;
  readonly nodeId: NodeId;
  readonly acl: Pick<AclApi, "resolve" | "demand" | "denied">;
}

export async function evaluatePermissionQuery(
  options: PermissionQueryOptions,
  query: PermissionQuery,
  secret: string,
): Promise<unknown> {
  const caller = await options.acl.resolve(secret);
  if (query.kind === "authorize") return query.permissions.map((permission) => caller.authorizer.decide(permission).isAllowed);
  const accessor = query.accessor.toLowerCase();
  const isOwn = accessor === "" || accessor === caller.accessor.toLowerCase();
  // All callers without a token share the anonymous token, and its denials reveal what the others
  // requested.
  const isShared = query.kind !== "explain" && caller.accessor === anonymousToken.accessor;
  if (!isOwn || isShared) options.acl.demand(caller, { resource: "acl", action: "read" });
  const subject = isOwn ? caller : await callerByAccessor(options, accessor, secret);
  switch (query.kind) {
    case "explain":
      return inTurns(options.clock, (await explainerFor(options, subject)).explain(query.permission));
    case "suggest":
      return suggest(options, subject, query, secret);
    case "denials":
      return options.acl.denied(subject.accessor);
    default:
      return unreachable(query);
  }
}

function explainerFor({ clock, config }: PermissionQueryOptions, subject: Caller): Promise<AclExplainer> {
  return inTurns(clock, AclExplainer.about(subject, config.datacenter));
}

/** Asks all servers, because each one remembers only the requests that it has denied itself. */
async function suggest(
  options: PermissionQueryOptions,
  subject: Caller,
  { denied }: AclRequestOf<"suggest">,
  secret: string,
): Promise<PolicySuggestion> {
  const { nodeId, raft, callServer, acl, clock } = options;
  const call = aclCall({ kind: "denials", accessor: subject.accessor }, secret);
  const others = raft.servers().filter(({ id }) => id !== nodeId);
  const responses = await Promise.all(
    others.map(({ id }) => callServer(id, call, denialsTimeout, secret).catch(() => undefined)),
  );
  const all = [...denied, ...acl.denied(subject.accessor), ...responses.flatMap((permissions) => permissions ?? [])];
  const suggestion = await inTurns(clock, (await explainerFor(options, subject)).suggest(all));
  const unresponsive = others.filter((_, at) => responses[at] === undefined);
  const gaps = unresponsive.map(({ address }) => `The server at ${address} did not answer, so its denials are missing.`);
  return { ...suggestion, Notes: [...suggestion.Notes, ...gaps] };
}

async function callerByAccessor(options: PermissionQueryOptions, accessor: string, secret: string): Promise<Caller> {
  const token = validateUuid(accessor) === undefined ? await tokenOf(options, accessor, secret) : undefined;
  // The text leaves the ID out, because people confuse it with the secret.
  if (token === undefined || hasExpired(token, options.clock))
    throw new AgentError("not-found", { message: unknownAccessorMessage });
  const roles = token.roles.flatMap(({ id }) => findRecord(options, "roles", id) ?? []);
  const policies = [token, ...roles].flatMap((holder) =>
    holder.policies.flatMap(({ id }) => findRecord(options, "policies", id) ?? []),
  );
  return new CallerFactory(options).of({ token, roles, policies: [...new Set(policies)] });
}

/** Every datacenter has the roles and the policies, but not every one has the tokens. */
async function tokenOf(options: PermissionQueryOptions, id: string, token: string): Promise<TokenRecord | undefined> {
  if (datacenterStoresTokens(options.config)) return findRecord(options, "tokens", id);
  const datacenter = options.config.acl.primaryDatacenter;
  const read = await options.datacenters
    .store(datacenter)
    .read<"aclToken">({ kind: "aclToken", id }, { datacenter, token, consistency: "default" });
  return read.result?.isLocal === false ? read.result : undefined;
}
