/** Consul's methods that this server refuses. docs/differences.md gives the reasons. */
import { type NamedHandler, refusing } from "./method.ts";

function leftOut(method: string, instead: string): NamedHandler {
  return [method, refusing(`${method} is not supported by this server: ${instead}`)];
}

export const leftOutHandlers: readonly NamedHandler[] = [
  leftOut("AutoConfig.InitialConfiguration", "use auto_encrypt or a join code"),
  ...["Apply", "Get", "List", "ListMeshGateways"].map((name) =>
    leftOut(`FederationState.${name}`, "join the datacenters directly, without mesh gateways"),
  ),
];
