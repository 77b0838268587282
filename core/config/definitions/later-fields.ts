/**
 * The fields that versions after Consul 1.8 added to registrations and that are left out here.
 * Current clients send many of them without being asked, so each is taken while it is empty. A
 * value that asks for something is refused with the name of the feature.
 *
 * Later fields that are built are fields like any other, in the tables of their records.
 */
import type { LaterFields } from "../../go/json-decode.ts";

const unsupported = (feature: string): string => `${feature} are not supported by this agent`;
const partition = { neutral: "default", refusal: "Partitions are a Consul Enterprise feature" };

/** In every body. There is one namespace and one partition, which are both called "default". */
export const tenancy: LaterFields = {
  Namespace: { neutral: "default" },
  Partition: partition,
};

export const laterNode: LaterFields = {
  ...tenancy,
  PeerName: { refusal: unsupported("Cluster peerings") },
};

/** The service of a prepared query, and its targets for failover. */
export const laterQueryTarget: LaterFields = {
  ...tenancy,
  Peer: { refusal: unsupported("Cluster peerings") },
  SamenessGroup: { refusal: "Sameness groups are a Consul Enterprise feature" },
};

export const laterService: LaterFields = {
  ...laterNode,
  // Replies of agents have these two fields, and programs copy replies into registrations.
  ContentHash: { informs: true },
  Datacenter: { informs: true },
};

export const laterCheck: LaterFields = { ...tenancy, PeerName: { refusal: unsupported("Cluster peerings") } };

export const laterRegistration: LaterFields = {
  ...laterNode,
  // Old clients in Python repeat the token here.
  WriteRequest: { informs: true },
};

export const laterIntention: LaterFields = {
  SourcePartition: partition,
  DestinationPartition: partition,
  SourcePeer: { refusal: "A source in a peer can be written only in a service-intentions entry" },
  SourceSamenessGroup: { refusal: "Sameness groups are a Consul Enterprise feature" },
  JWT: { refusal: "A JWT can be demanded only in a service-intentions entry" },
};

export const laterUpstream: LaterFields = { DestinationPort: { refusal: unsupported("Upstreams with named ports") } };
