/**
 * The fields that versions after Consul 1.8 added to registrations and that are left out here.
 * Current clients send many of them without being asked, so each is taken while it is empty. A
 * value that asks for something is refused with the name of the feature.
 *
 * Later fields that are built are fields like any other, in the tables of their records.
 */
import type { UnsupportedFields } from "../../formats/go/json-decode.ts";

const unsupported = (feature: string): string => `${feature} are not supported by this agent`;
const partition = { neutral: "default", rejectReason: "Partitions are a Consul Enterprise feature" };

/** In every body. There is one namespace and one partition, which are both called "default". */
export const tenancyFields: UnsupportedFields = {
  Namespace: { neutral: "default" },
  Partition: partition,
};

export const unsupportedNodeFields: UnsupportedFields = {
  ...tenancyFields,
  PeerName: { rejectReason: unsupported("Cluster peerings") },
};

/** The service of a prepared query, and its targets for failover. */
export const unsupportedQueryTargetFields: UnsupportedFields = {
  ...tenancyFields,
  Peer: { rejectReason: unsupported("Cluster peerings") },
  SamenessGroup: { rejectReason: "Sameness groups are a Consul Enterprise feature" },
};

export const unsupportedServiceFields: UnsupportedFields = {
  ...unsupportedNodeFields,
  AI: { rejectReason: "AI services are a Consul Enterprise feature" },
  // Replies of agents have these two fields, and programs copy replies into registrations.
  ContentHash: { informs: true },
  Datacenter: { informs: true },
};

export const unsupportedCheckFields: UnsupportedFields = {
  ...tenancyFields,
  PeerName: { rejectReason: unsupported("Cluster peerings") },
};

export const unsupportedRegistrationFields: UnsupportedFields = {
  ...unsupportedNodeFields,
  // Old clients in Python repeat the token here.
  WriteRequest: { informs: true },
  Token: { rejectReason: "Send the token in the header X-Consul-Token" },
  // Programs copy nodes from replies into registrations.
  CreateIndex: { informs: true },
  ModifyIndex: { informs: true },
};

export const unsupportedIntentionFields: UnsupportedFields = {
  SourcePartition: partition,
  DestinationPartition: partition,
  SourcePeer: { rejectReason: "A source in a peer can be written only in a service-intentions entry" },
  SourceSamenessGroup: { rejectReason: "Sameness groups are a Consul Enterprise feature" },
  JWT: { rejectReason: "A JWT can be required only in a service-intentions entry" },
};

const namedPortsInMesh = { rejectReason: "Named ports in the service mesh are a Consul Enterprise feature" };

/** By the name of a proxy's struct. */
export const unsupportedProxyFields: Readonly<Record<string, UnsupportedFields>> = {
  ConnectProxyConfig: { LocalServicePorts: namedPortsInMesh },
  Upstream: { DestinationPort: namedPortsInMesh },
};
