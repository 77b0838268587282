/**
 * Consul's endpoints that this agent does not have. They refuse with a clear message, and accept
 * the same methods as in Consul.
 */
import { AgentError } from "../../../core/types/errors.ts";
import type { ApiContext } from "../context.ts";
import { emptyListRoutes } from "./empty-lists.ts";
import type { HttpRequest, Method, Route } from "../extension.ts";
import { textReply } from "../reply.ts";

export function notSupported(what: string): AgentError {
  return new AgentError("not-supported", { message: `${what} is not supported yet by this agent` });
}

/** Consul answers with 500 on all of these endpoints if Connect is off. */
const connectRoutes: readonly (readonly [string, ...Method[]])[] = [];

const refusedRoutes: readonly (readonly [string, ...Method[]])[] = [
  ["/v1/internal/federation-states", "GET"],
  ["/v1/internal/federation-states/mesh-gateways", "GET"],
  ["/v1/internal/federation-state/", "GET"],
];

export function unbuiltRoutes(context: ApiContext): readonly Route[] {
  return [
    ...emptyListRoutes(context),
    ...switchedOff(connectRoutes, 500, "Connect must be enabled in order to use this endpoint"),
    ...refusedRoutes.map(([path, ...methods]): Route => ({ path, methods, handle: refuse })),
  ];
}

function switchedOff(routes: typeof connectRoutes, status: number, text: string): readonly Route[] {
  return routes.map(([path, ...methods]): Route => ({ path, methods, handle: () => textReply(status, text) }));
}

function refuse(request: HttpRequest): never {
  throw notSupported(request.path);
}
