/**
 * Checks the token of a request against what its route needs, and the request against
 * `http_config.block_endpoints` and `http_config.allow_write_http_from`.
 */

import type { AgentConfig } from "../../core/config/config.ts";
import { inNetworks, parseUnmappedIp } from "../../core/formats/go/ip.ts";
import type { AgentApi } from "../../core/interfaces/api/agent.ts";
import type { DirectRequest } from "../../core/ports/http.ts";
import { anonymousToken, type Caller } from "../../core/state/acl/acl.ts";
import type { Permission } from "../../core/state/acl/authorizer.ts";
import { permissionForLocalCheck } from "./local-access.ts";
import { headerToken, readToken } from "./query.ts";
import { parseQueryString } from "./query-string.ts";
import type { HttpRequest, Route, RoutePermissions } from "./route.ts";

export const agentRead: Permission = { resource: "agent", action: "read" };
export const agentWrite: Permission = { resource: "agent", action: "write" };

/** Gives `needs` to those of the routes that state none themselves. */
export function withDefaultPermissions(needs: RoutePermissions, routes: readonly Route[]): readonly Route[] {
  return routes.map((route) => ({ needs, ...route }));
}

/** Rejects with `permission-denied` if the token is unknown or cannot be checked. */
export function callerOf(agent: AgentApi, request: HttpRequest): Promise<Caller> {
  return agent.acl.resolve(readToken(request), request.cancel);
}

/**
 * Marks the connection of a request with a valid token, so that others are closed first when memory
 * is short. The agent's default token does not count, because every caller has it.
 */
export function verifyConnection(agent: AgentApi, request: DirectRequest): void {
  const { account } = request;
  if (account === undefined || account.isVerified || !agent.config.acl.isEnabled) return;

  const secret = tokenInTarget(request.target) || headerToken(request);
  if (secret === undefined) return;

  const verifyUnlessAnonymous = (caller: Caller): void => {
    if (caller.accessor !== anonymousToken.accessor) account.verify();
  };
  const known = agent.acl.resolveNow(secret);
  if (known !== undefined) verifyUnlessAnonymous(known);
  // The route reports an invalid token.
  else agent.acl.resolve(secret, request.cancel).then(verifyUnlessAnonymous, () => {});
}

function tokenInTarget(target: string): string | undefined {
  if (!target.includes("token=")) return undefined;
  return parseQueryString(target.slice(target.indexOf("?") + 1))?.get("token");
}

/** The header that tells a caller with a token that rows were left out. */
export function aclFilteredHeaders(caller: Caller, isFiltered: boolean): readonly string[] {
  return isFiltered && caller.accessor !== anonymousToken.accessor ? ["X-Consul-Results-Filtered-By-Acls", "true"] : [];
}

/** `id` must name one of the agent's own checks. */
export function canReadCheck(agent: AgentApi, { authorizer }: Caller, id: string): boolean {
  return authorizer.decide(permissionForLocalCheck(agent, "read", id)).isAllowed;
}

/** The permission to demand before the route runs. Undefined if the route sees to that itself. */
export function permissionFor({ config }: AgentApi, route: Route, method: string): Permission | undefined {
  if (!config.acl.isEnabled) return undefined;
  const needs = route.needs ?? (route.kind === "page" ? "open" : method === "GET" ? agentRead : agentWrite);
  if (typeof needs === "string") return undefined;
  return needs.resource === "agent" || needs.resource === "node" ? { name: config.nodeName, ...needs } : needs;
}

/** Passes a stream on, and ends it as soon as the request's token lacks the permission. */
export function streamWhileAuthorized(
  agent: AgentApi,
  request: HttpRequest,
  permission: Permission,
  stream: ReadableStream<Uint8Array>,
): ReadableStream<Uint8Array> {
  const reader = stream.getReader();
  let hasEnded = false;
  let unwatch = (): void => {};
  const end = (): void => {
    hasEnded = true;
    unwatch();
    request.cancel.removeEventListener("abort", end);
    reader.cancel().catch(() => {}); // `pull` reports the failure of a stream
  };
  const check = async (): Promise<void> => {
    const caller = await callerOf(agent, request);
    agent.acl.demand(caller, permission);
    if (hasEnded) return;
    unwatch = agent.acl.watch(caller, () => {
      checked = check().catch(end);
    });
  };
  let checked = check().catch(end);
  reader.closed.catch(end);
  request.cancel.addEventListener("abort", end);
  if (request.cancel.aborted) end();
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        const { done, value } = await reader.read();
        await checked;
        if (!done && !hasEnded) return controller.enqueue(value);
        end();
        controller.close();
      },
      cancel: end,
    },
    // With 0, the inner stream is read only when the client reads.
    { highWaterMark: 0 },
  );
}

/** Returns true if one of the configured prefixes blocks the path. */
export function isEndpointBlocked(config: AgentConfig, path: string): boolean {
  for (const prefix of config.http.blockEndpoints) if (path.startsWith(prefix)) return true;
  return false;
}

/**
 * Returns true for every read, and for writes from the configured networks. `address` is the IP
 * address of the client, or "" on a Unix socket.
 */
export function isWriteAllowedFrom(config: AgentConfig, method: string, address: string): boolean {
  const allowed = config.http.allowWriteHttpFrom;
  if (allowed.length === 0 || isReadMethod(method)) return true;
  // A client of "localhost" may arrive at either loopback address.
  const ips = (address === "::1" ? [address, "127.0.0.1"] : [address]).map(parseUnmappedIp);
  return ips.some((ip) => ip !== undefined && inNetworks(ip, allowed));
}

/** True for the methods that change nothing. */
export function isReadMethod(method: string): boolean {
  return method === "GET" || method === "HEAD" || method === "OPTIONS";
}
