/**
 * Methods of features that are not built. They answer like a Consul server on which the feature is
 * switched off, or refuse with the name of the method.
 */
import { type NamedHandler, refusing } from "./method.ts";

const unbuilt = [
  "FederationState.Apply",
  "FederationState.Get",
  "FederationState.List",
  "FederationState.ListMeshGateways",
  "Internal.EventFire",
  "Internal.KeyringOperation",
  "Status.RaftStats",
];

/** Consul agents call these methods only if their configuration or a user asks for it. */
export const unbuiltHandlers = unbuilt.map((name): NamedHandler => [name, refusing(`${name} is not supported by this server`)]);
