/** The `ContentHash` of a service: the hash of the struct into which Go would read our reply. */

import { isObject } from "../../../core/base/objects/json.ts";
import type { Json, StringMap } from "../../../core/base/types/json.ts";
import {
  formatHash,
  type Hash,
  hashInt,
  hashJson,
  hashList,
  hashMap,
  hashString,
} from "../../../core/formats/go/hash-structure.ts";
import { anything, int, list, pointer, type Shape, struct, text, zeroOf } from "../../../core/formats/schema/schema.ts";
import { mapFields, shapeVariant } from "../../../core/formats/schema/table.ts";
import { apiAgentServiceShape } from "../../../core/state/catalog/model/record-variants.ts";
import type { ServiceFields } from "../../../core/state/catalog/model/records.ts";
import { proxyShape, upstreamShape } from "../../../core/state/connect/proxy-shape.ts";
import { agentServiceJson } from "../shapes.ts";

/** Many requests may wait for one service, and each change at the agent wakes them all. */
const known = new WeakMap<ServiceFields, string>();

/** Returns up to sixteen hexadecimal digits, the same as Consul 2.1. */
export function contentHash(fields: ServiceFields): string {
  const hash = known.get(fields) ?? formatHash(hashOf(hashedService, "", JSON.parse(agentServiceJson(fields))));
  known.set(fields, hash);
  return hash;
}

/** Only Consul Enterprise fills `LocalServicePorts` and `DestinationPort`, but both are hashed. */
const hashedProxy = shapeVariant(proxyShape, {
  LocalServicePorts: list(anything),
  Upstreams: list(shapeVariant(upstreamShape, { DestinationPort: text })),
  MutualTLSMode: null,
  TransparentProxy: { isOptional: true },
  AccessLogs: { isOptional: true },
});

const isAlwaysHashed = (shape: Shape, name: string): boolean =>
  !shape.isSentOnlyIfSet || name === "SocketPath" || name === "Ports";

/** The fields that are hashed even if they are empty. Others are hashed only if present. */
const hashedService = shapeVariant(apiAgentServiceShape, {
  ...mapFields(apiAgentServiceShape, (shape, name) => (isAlwaysHashed(shape, name) ? shape : null)),
  Datacenter: null,
  CreateIndex: int,
  ModifyIndex: int,
  PeerName: text,
  AI: pointer(struct({})),
  Proxy: pointer(hashedProxy),
  Connect: { isOptional: true },
});

/** The hash includes the name of each struct in Consul's API package. Keyed by field name. */
const structNames: StringMap = {
  "": "AgentService",
  Ports: "ServicePort",
  TaggedAddresses: "ServiceAddress",
  Weights: "AgentWeights",
  Connect: "AgentServiceConnect",
  Proxy: "AgentServiceConnectProxyConfig",
  EnvoyExtensions: "EnvoyExtension",
  Upstreams: "Upstream",
  Paths: "ExposePath",
};

/** Hashes the value of the field `name`. An absent value is its type's zero. */
function hashOf(shape: Shape, name: string, value: Json = zeroOf(shape)): Hash {
  const members = isObject(value) ? value : {};
  if (shape.kind === "int") return hashInt(Number(value));
  if (shape.kind === "list") return hashList(Array.isArray(value) ? value.map((item) => hashOf(shape.of, name, item)) : []);
  if (shape.kind === "map") return hashMap(Object.entries(members).map(([key, item]) => [key, hashOf(shape.of, name, item)]));
  if (shape.kind !== "struct" || value === null) return hashJson(value);
  const keys = Object.keys({ ...shape.fields, ...members });
  const hashes = keys.map((key) => [key, hashOf(shape.fields[key] ?? anything, key, members[key])] as const);
  return hashMap(hashes, hashString(structNames[name] ?? `${name}Config`));
}
