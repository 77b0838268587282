/** Consul's endpoints that this agent refuses. docs/reference/differences.md gives the reasons. */
import { AgentError } from "../../../core/base/errors/errors.ts";
import { textReply } from "../reply.ts";
import type { HttpReply, Method, Route } from "../route.ts";

/** For an endpoint that needs something which this runtime or role lacks. */
export function notSupported(what: string): AgentError {
  return new AgentError("not-supported", { message: `${what} is not supported by this agent` });
}

const noFederationStates =
  "Federation states are not supported by this agent: join the datacenters directly, without mesh gateways";
const noFeatureGates = "Feature gates are not supported by this agent: they only change how Consul configures Envoy";
const noPeering = "Cluster peerings are not supported by this agent: federate the datacenters instead";
const noEnvoy = "This route is not supported by this agent: it serves Envoy's metrics, gateways or transparent proxies";

const leftOutPaths: readonly (readonly [path: string, methods: readonly Method[], reason: string, status?: number])[] = [
  ["/api/multicluster/v2/", ["GET", "PUT", "DELETE"], noPeering],
  ["/v1/internal/federation-states", ["GET"], noFederationStates],
  ["/v1/internal/federation-states/mesh-gateways", ["GET"], noFederationStates],
  ["/v1/internal/federation-state/", ["GET"], noFederationStates],
  [
    "/v1/internal/rpc/methods",
    ["GET"],
    "This list is not supported by this agent: it serves the rate-limit entries of Consul Enterprise",
  ],
  ["/v1/internal/service-virtual-ip", ["PUT"], noEnvoy],
  ["/v1/internal/ui/exported-services", ["GET"], noPeering],
  ["/v1/internal/ui/gateway-intentions/", ["GET"], noEnvoy],
  ["/v1/internal/ui/metrics-proxy/", ["GET"], noEnvoy],
  // Clients take 404 to mean that the peering does not exist, which is true.
  ["/v1/peering/", ["GET", "DELETE"], noPeering, 404],
  ["/v1/peering/establish", ["POST"], noPeering],
  ["/v1/peering/token", ["POST"], noPeering],
  ["/v1/operator/features", ["GET"], noFeatureGates],
  ["/v1/operator/feature/", ["GET", "PUT"], noFeatureGates],
  [
    "/v1/operator/utilization",
    ["GET"],
    "Utilization reports are not supported by this agent: they serve the licence of Consul Enterprise",
  ],
];

/** The routes of Consul whose features Proconsul leaves out. */
export const leftOutRoutes: readonly Route[] = leftOutPaths.map(([path, methods, reason, status = 501]) => ({
  path,
  methods,
  needs: "open",
  handle: () => textReply(status, reason),
}));

/** API paths that an optional plugin serves. One that ends in "/" stands for all below it. */
const optionalPaths: Readonly<Record<string, readonly string[]>> = {
  connect: ["/v1/connect/", "/v1/agent/connect/", "/v1/config", "/v1/config/", "/v1/discovery-chain/"],
  "join-codes": ["/v1/operator/invites", "/v1/operator/invites/"],
  "prepared-queries": ["/v1/query", "/v1/query/"],
  acl: ["/v1/acl/", "/v1/internal/acl/authorize"],
  "snapshot-schedule": ["/v1/operator/snapshot-schedule"],
  openapi: ["/v1/openapi.json"],
  repair: ["/v1/agent/on/"],
};

/** Answers 501 on the paths of the plugins that this agent lacks. */
export function missingPluginRoutes(served: readonly Route[]): readonly Route[] {
  const isServed = (path: string): boolean =>
    served.some((route) => (path.endsWith("/") ? route.path.startsWith(path) : route.path === path));
  return Object.entries(optionalPaths).flatMap(([plugin, paths]) => {
    const reply = missingPluginReply(plugin);
    return paths.filter((path) => !isServed(path)).map((path) => ({ path, methods: [], needs: "open", handle: () => reply }));
  });
}

export function missingPluginReply(plugin: string): HttpReply {
  return textReply(501, `This endpoint needs the plugin "${plugin}", and this agent runs without it`);
}
