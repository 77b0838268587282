/**
 * The records of the catalog. Field names are this project's own; `plugins/http` renders them under
 * Consul's names, and `core/interfaces/endpoints` under the wire's. All records are immutable: a
 * change replaces them. The tables of record-tables.ts define their fields.
 */

import type { EpochMillis, LogIndex, Millis } from "../../../base/types/ids.ts";
import type { ValueOf } from "../../../formats/schema/schema.ts";
import type { autopilotShape } from "./autopilot-shape.ts";
import type {
  checkFieldsShape,
  checkRecordShape,
  kvRecordShape,
  localityShape,
  nodeRecordShape,
  serviceAddressShape,
  serviceFieldsShape,
  servicePortShape,
  serviceRecordShape,
  sessionRecordShape,
  weightsShape,
} from "./record-tables.ts";

export interface Indexed {
  readonly createIndex: LogIndex;
  readonly modifyIndex: LogIndex;
}

export type NodeRecord = ValueOf<typeof nodeRecordShape>;

/** Where a node or a service runs. It is stored and returned; only Envoy routes by it. */
export type Locality = ValueOf<typeof localityShape>;

export type ServiceAddress = ValueOf<typeof serviceAddressShape>;
export type ServicePort = ValueOf<typeof servicePortShape>;
export type Weights = ValueOf<typeof weightsShape>;

/** A service as it is registered, without its node. */
export type ServiceFields = ValueOf<typeof serviceFieldsShape>;
export type ServiceRecord = ValueOf<typeof serviceRecordShape>;

export type CheckStatus = "passing" | "warning" | "critical";

export type CheckFields = ValueOf<typeof checkFieldsShape>;
export type CheckRecord = ValueOf<typeof checkRecordShape>;

export type CheckStatusSince = Pick<CheckRecord, "node" | "checkId" | "serviceId" | "serviceName" | "status" | "since">;

export type KvRecord = ValueOf<typeof kvRecordShape>;

export type SessionRecord = ValueOf<typeof sessionRecordShape>;

/** How the leader manages the servers of its cluster (Consul 1.8: autopilot). */
export type AutopilotSettings = Omit<AutopilotRecord, keyof Indexed>;
export type AutopilotRecord = ValueOf<typeof autopilotShape>;

/** A node with all that is on it. Consul shows a node here without datacenter and indexes. */
export interface NodeInfo {
  readonly node: Omit<NodeRecord, "datacenter" | keyof Indexed>;
  readonly services: readonly ServiceRecord[];
  readonly checks: readonly CheckRecord[];
}

/** One instance of a service with its node. */
export interface ServiceInstance {
  readonly node: NodeRecord;
  readonly service: ServiceRecord;
}

/**
 * One instance of a service, with its node and all checks that apply to it: the node's and its own.
 */
export interface CheckServiceNode extends ServiceInstance {
  readonly checks: readonly CheckRecord[];
}

/** Names the keys that one command has released from sessions with the same lock-delay. */
export interface LockDelay {
  /** The index of that command. */
  readonly index: LogIndex;
  readonly duration: Millis;
}

/**
 * A time from the leader's wall clock, for records. It arrives in commands, because the state
 * machine has no clock.
 */
export type LeaderTime = EpochMillis;

/** Every agent, also Consul's, registers its node with this key in its metadata. */
export const networkSegmentMetaKey = "consul-network-segment";

/**
 * The name of the service that this one represents in the mesh: a proxy's destination, or a native
 * service's own name.
 */
export function connectDestinationName(
  service: Pick<ServiceRecord, "kind" | "service" | "proxy" | "connectNative">,
): string | undefined {
  if (service.kind === "connect-proxy") {
    const destination = service.proxy?.["DestinationServiceName"];
    return typeof destination === "string" ? destination : undefined;
  }
  return service.connectNative ? service.service : undefined;
}
