/** Consul's endpoints that this agent refuses. docs/differences.md gives the reasons. */
import { AgentError } from "../../../core/types/errors.ts";
import type { Route } from "../extension.ts";
import { textReply } from "../reply.ts";

/** For an endpoint that needs something which this runtime or role lacks. */
export function notSupported(what: string): AgentError {
  return new AgentError("not-supported", { message: `${what} is not supported by this agent` });
}

export const leftOutRoutes: readonly Route[] = ["states", "states/mesh-gateways", "state/"].map((end) => ({
  path: `/v1/internal/federation-${end}`,
  methods: ["GET"],
  needs: "open",
  handle: () =>
    textReply(501, "Federation states are not supported by this agent: join the datacenters directly, without mesh gateways"),
}));
