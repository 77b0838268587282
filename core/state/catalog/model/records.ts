/**
 * The records of the catalog. Field names are this project's own; `plugins/http` renders them under
 * Consul's names, and `core/interfaces/endpoints` under the wire's. All records are immutable: a
 * change replaces them.
 */

import type { EpochMillis, LogIndex, Millis } from "../../../base/types/ids.ts";
import type { JsonObject, StringMap } from "../../../base/types/json.ts";
import type { ValueOf } from "../../../formats/schema/schema.ts";
import type { autopilotShape } from "./autopilot-shape.ts";
import type { kvRecordShape } from "./record-tables.ts";

export interface Indexed {
  readonly createIndex: LogIndex;
  readonly modifyIndex: LogIndex;
}

export interface NodeRecord extends Indexed {
  /** A UUID; "" for an external node that was registered without one. */
  readonly id: string;
  readonly node: string;
  readonly address: string;
  readonly datacenter: string;
  readonly taggedAddresses: StringMap | undefined;
  readonly meta: StringMap | undefined;
  readonly locality?: Locality | undefined;
}

/** Where a node or a service runs. It is stored and returned; only Envoy routes by it. */
export interface Locality {
  readonly region: string;
  readonly zone: string;
}

export interface ServiceAddress {
  readonly address: string;
  readonly port: number;
}

export interface ServicePort {
  readonly name: string;
  readonly port: number;
  readonly isDefault: boolean;
}

export interface Weights {
  readonly passing: number;
  readonly warning: number;
}

/** "" is a typical service. */
type ServiceKind = "" | "connect-proxy" | "mesh-gateway" | "terminating-gateway" | "ingress-gateway" | (string & {});

/** A service as it is registered, without its node. */
export interface ServiceFields {
  /** "" for an ordinary service, or a role in the service mesh, such as "connect-proxy". */
  readonly kind: ServiceKind;
  /** Identifies the instance. It is unique on its node, but not across the datacenter. */
  readonly id: string;
  /** The name under which clients look up the service. All its instances share it. */
  readonly service: string;
  /** Free-form labels by which DNS and HTTP queries can filter instances. */
  readonly tags: readonly string[];
  /** An IP address or a host name. If it is "", clients use the node's address. */
  readonly address: string;
  /** Further addresses with their ports, by a tag such as "lan" or "wan". */
  readonly taggedAddresses: Readonly<Record<string, ServiceAddress>> | undefined;
  /** Free-form key-value pairs, which filter expressions can match. */
  readonly meta: StringMap | undefined;
  /** The default port if there are several. */
  readonly port: number;
  /** Set if the service has ports with names. */
  readonly ports?: readonly ServicePort[] | undefined;
  /** Set if the service listens on a Unix socket. */
  readonly socketPath?: string | undefined;
  /** The region and zone in which the instance runs. */
  readonly locality?: Locality | undefined;
  /** The weights in DNS SRV records while the instance is passing, and while it has a warning. */
  readonly weights: Weights;
  /**
   * If true, the agent keeps tags that were changed in the catalog instead of restoring its own.
   */
  readonly enableTagOverride: boolean;
  /**
   * Consul's Proxy object under Consul's key names, defaults filled in; undefined for a typical
   * service.
   */
  readonly proxy: JsonObject | undefined;
  /** True if the service handles the mesh's mutual TLS itself, without a sidecar proxy. */
  readonly connectNative: boolean;
}

export interface ServiceRecord extends ServiceFields, Indexed {
  /** The node's name. */
  readonly node: string;
}

export type CheckStatus = "passing" | "warning" | "critical";

export interface CheckFields {
  readonly checkId: string;
  readonly name: string;
  readonly status: CheckStatus | (string & {});
  readonly notes: string;
  readonly output: string;
  /** "" for a check of the node. */
  readonly serviceId: string;
  /** "http", "tcp", "ttl", "script", "alias", "maintenance", "". */
  readonly type: string;
  /** How often its agent runs the check, and how long a run may last: "10s". For readers only. */
  readonly interval?: string | undefined;
  readonly timeout?: string | undefined;
  /** The port at which a proxy shows the check to its agent. */
  readonly exposedPort?: number | undefined;
  /** Consul's Definition object; `{}` for checks that an agent registered. */
  readonly definition: JsonObject;
}

export interface CheckRecord extends CheckFields, Indexed {
  readonly node: string;
  /** The catalog copies these two fields from the service. */
  readonly serviceName: string;
  readonly serviceTags: readonly string[];
  /**
   * When the check took its status. Unknown if it came from a snapshot without such times. Client
   * agents get it only through the query `checksSince`, because Consul's replies lack it.
   */
  readonly since?: LeaderTime | undefined;
}

export type CheckStatusSince = Pick<CheckRecord, "node" | "checkId" | "serviceId" | "serviceName" | "status" | "since">;

export type KvRecord = ValueOf<typeof kvRecordShape>;

export interface SessionRecord extends Indexed {
  readonly id: string;
  readonly name: string;
  readonly node: string;
  readonly lockDelay: Millis;
  readonly behavior: "release" | "delete";
  /** As given ("10s"); "" for none. */
  readonly ttl: string;
  readonly nodeChecks: readonly string[];
  readonly serviceChecks: readonly { readonly id: string; readonly namespace: string }[] | undefined;
  /** The older form of these fields, when it was used. */
  readonly checks: readonly string[] | undefined;
  /** Its locks are being released. It takes no others, and cannot be renewed. */
  readonly isEnding?: true;
}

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
