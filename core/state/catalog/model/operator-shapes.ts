/** The tables of the replies to an operator. Their types, JSON, msgpack and OpenAPI follow. */

import type { EpochMillis } from "../../../base/types/ids.ts";
import type { StringMap } from "../../../base/types/json.ts";
import {
  addedAfterConsul18,
  choice,
  computed,
  converted,
  emitEmpty,
  flag,
  list,
  map,
  millisAsText,
  missingInConsul18,
  neverNil,
  pointer,
  rare,
  type ShapeOf,
  text,
  time,
  uint,
  unsigned,
  type ValueOf,
} from "../../../formats/schema/schema.ts";
import { defineRecord, field, ifSet, omitEmpty, type RecordShape, shapeVariant } from "../../../formats/schema/table.ts";
import type { Member } from "../../../protocols/serf/member.ts";

// ---- Raft

/** The version of the Raft protocol that all servers of Consul 1.8 use, and all of ours. */
const raftProtocol = "3";
const protocolOf = (peer: { readonly protocol?: string }) => peer.protocol ?? raftProtocol;

const raftPeer = defineRecord("structs.RaftServer", {
  id: field("ID", text),
  /** The name of the server, or "(unknown)" if gossip does not know it. */
  node: field("Node", text),
  address: field("Address", text),
  leader: field("Leader", flag),
  voter: field("Voter", flag),
  /** The server's last log index when the leader last queried it. Undefined if unknown. */
  lastIndex: omitEmpty("LastIndex", addedAfterConsul18(pointer(uint))),
});
/** One server of the Raft cluster. */
export type RaftPeer = ValueOf<typeof raftPeer>;

const raftServer = shapeVariant(raftPeer, { ProtocolVersion: emitEmpty(computed(text, protocolOf)) }, "... Voter LastIndex");

export const raftConfigurationShape = defineRecord("structs.RaftConfigurationResponse", {
  servers: field("Servers", neverNil(list<RaftPeer>(raftServer))),
  index: field(
    "Index",
    computed(uint, () => 0),
  ),
});

// ---- The health of the servers

/** The `DiskSpace` of a server, as core/ports/storage.ts describes it, and what it needs. */
export const diskShape = defineRecord("", {
  totalBytes: field("TotalBytes", uint),
  freeBytes: field("FreeBytes", uint),
  /** The free space that the server needs for its log and snapshots before the state may grow. */
  neededBytes: field("NeededBytes", uint),
  usedBytes: field("UsedBytes", uint),
  reclaimableBytes: field("ReclaimableBytes", uint),
});

export type ServerDisk = ValueOf<typeof diskShape>;

/** Only Proconsul's servers report these. */
export const diskColumns = {
  /** Why the server cannot write to its disk, which makes it unhealthy. Absent if it can. */
  writeFailure: omitEmpty("WriteFailure", addedAfterConsul18(text)),
  /** Absent if the server cannot tell. Low disk space does not make it unhealthy. */
  disk: ifSet("Disk", rare(diskShape)),
};

/** Serf's states of a member. The position in the list is the number on the wire. */
const statuses: readonly Member["status"][] = ["none", "alive", "leaving", "left", "failed"];
const statusNumber = converted({
  stored: text as ShapeOf<Member["status"]>,
  shown: uint,
  write: (status) => statuses.indexOf(status),
  read: (number) => statuses[number] ?? "none",
});

const serverHealth = defineRecord("autopilot.ServerHealth", {
  id: field("ID", text),
  /** "" if gossip does not know the server. */
  name: field("Name", text),
  address: field("Address", text),
  status: field("SerfStatus", statusNumber),
  version: field("Version", text),
  leader: field("Leader", flag),
  /** The time since the server last heard from the leader. Negative if it never did. */
  lastContact: field("LastContact", millisAsText),
  lastTerm: field("LastTerm", uint),
  lastIndex: field("LastIndex", uint),
  healthy: field("Healthy", flag),
  voter: field("Voter", flag),
  /**
   * The time at which `healthy` last changed. Undefined if the leader has not heard from the
   * server.
   */
  stableSince: field("StableSince", pointer(time)),
  /** Absent for other servers. A read replica is a voter only until autopilot can demote it. */
  readReplica: omitEmpty("ReadReplica", addedAfterConsul18(flag)),
  ...diskColumns,
});

export type ServerHealth = ValueOf<typeof serverHealth>;

const statusText = emitEmpty(computed(text, ({ status }: ServerHealth) => status));
const toWholeSeconds = (time: EpochMillis) => Math.round(time / 1000) * 1000;

export const serverHealthJsonShape = shapeVariant(
  shapeVariant(serverHealth, { SerfStatus: null, ReadReplica: null }),
  { SerfStatus: statusText, StableSince: { convert: toWholeSeconds } },
  "ID Name Address SerfStatus ...",
);

function clusterHealthOf(server: RecordShape<ServerHealth>) {
  return defineRecord("autopilot.OperatorHealthReply", {
    /** Whether all servers are healthy. */
    healthy: field("Healthy", flag),
    /** The number of voters that can fail before the others lose their majority. */
    failureTolerance: field("FailureTolerance", uint),
    /** In the order of the Raft configuration. Undefined until the leader has evaluated them. */
    servers: field("Servers", pointer(list<ServerHealth>(server))),
  });
}

export const clusterHealthShape = clusterHealthOf(serverHealth);
export type ClusterHealth = ValueOf<typeof clusterHealthShape>;
export const clusterHealthJsonShape = clusterHealthOf(serverHealthJsonShape);

function raftRoleOf({ leader, voter }: ServerHealth): string {
  if (leader) return "leader";
  return voter ? "voter" : "non-voter";
}

const nodeTypeOf = ({ readReplica }: ServerHealth) => (readReplica ? "read-replica" : "voter");

export const serverStateShape = shapeVariant<ServerHealth & { readonly meta: StringMap }>(
  serverHealthJsonShape,
  {
    SerfStatus: null,
    Leader: null,
    Voter: null,
    WriteFailure: null,
    NodeStatus: statusText,
    ReadReplica: { ...emitEmpty(flag), key: "readReplica" },
    Status: emitEmpty(computed(choice("leader voter non-voter"), raftRoleOf)),
    Meta: { ...emitEmpty(map(text)), key: "meta" },
    NodeType: emitEmpty(computed(choice("voter read-replica"), nodeTypeOf)),
  },
  "ID Name Address NodeStatus ... Disk",
);

/** The same health data in the format that Consul uses since 1.9, keyed by server ID. */
export const autopilotStateShape = defineRecord("api.AutopilotState", {
  healthy: field("Healthy", flag),
  failureTolerance: field("FailureTolerance", uint),
  optimisticFailureTolerance: field("OptimisticFailureTolerance", uint),
  servers: field("Servers", map(serverStateShape)),
  leader: field("Leader", text),
  voters: field("Voters", list(text)),
  readReplicas: omitEmpty("ReadReplicas", list(text)),
});

// ---- Gossip keys and usage

const memberCount: ShapeOf<number> = unsigned(uint, 2 ** 31 - 1);

/** The responses of the members of one pool. */
export const keyringResponseShape = defineRecord("structs.KeyringResponse", {
  wan: field("WAN", flag),
  datacenter: field("Datacenter", text),
  segment: field("Segment", text),
  /** Each member's error or message, keyed by member name. */
  messages: omitEmpty("Messages", map(text)),
  /** The number of members that have each key, keyed by the key in base64. */
  keys: field("Keys", map(memberCount)),
  primaryKeys: field("PrimaryKeys", missingInConsul18(map(memberCount))),
  /** The number of members that were asked. */
  nodes: field("NumNodes", memberCount),
  /** "" if all members succeeded. Otherwise Serf's text, which HTTP returns as an error. */
  error: omitEmpty("Error", text),
});

export type KeyringResponse = ValueOf<typeof keyringResponseShape>;

export const usageShape = defineRecord("structs.ServiceUsage", {
  nodes: field("Nodes", uint),
  services: field("Services", uint),
  instances: field("ServiceInstances", uint),
  /** The instances of the mesh by their kind. */
  mesh: field("ConnectServiceInstances", map(uint)),
  /** Instances besides those of the mesh and the servers of Consul. */
  billable: field("BillableServiceInstances", uint),
});
