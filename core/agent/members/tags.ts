/**
 * The Serf tags that this agent advertises. Consul chooses features by `build`,
 * so our own release has a tag of its own.
 */

import type { Coordinate } from "../../base/types/coordinate.ts";
import type { StringMap } from "../../base/types/json.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Member } from "../../interfaces/api/cluster.ts";
import { proconsulVersion } from "../../version.ts";

/** The coordinate of an agent that has no pool to measure in. */
export const defaultCoordinate: Coordinate = { vec: [0, 0, 0, 0, 0, 0, 0, 0], error: 1.5, adjustment: 0, height: 1e-5 };

/** The tag with the time at which an agent joined the LAN pool, in seconds since 1970. */
export const startTag = "proconsul_start";

/** Marks the agents that report their warnings, and so the servers that take such reports. */
export const warningsTag = "proconsul_warnings";

export interface BoundPorts {
  readonly server: number;
  readonly serfWan: number;
}

/** The tags of a server, in the LAN or the WAN pool. Other agents find servers by them. */
export function serverTags(config: AgentConfig, nodeId: string, pool: "lan" | "wan", ports: BoundPorts): StringMap {
  return {
    ...clientTags(config, nodeId),
    role: "consul",
    raft_vsn: "3",
    port: String(ports.server),
    ft_fs: "1",
    ft_si: "1",
    ...(pool === "lan" ? { wan_join_port: String(ports.serfWan) } : {}),
    ...(config.tls.rpc.caFile || config.tls.rpc.caPath ? { use_tls: "1" } : {}),
    ...(config.bootstrap ? { bootstrap: "1" } : {}),
    ...(config.bootstrapExpect > 1 ? { expect: String(config.bootstrapExpect) } : {}),
    ...(config.readReplica ? { read_replica: "1", nonvoter: "1" } : {}),
  };
}

/** The tags of a client agent. */
export function clientTags(config: AgentConfig, nodeId: string): StringMap {
  return {
    role: "node",
    dc: config.datacenter,
    segment: "",
    id: nodeId,
    vsn: String(config.protocol),
    vsn_min: "2",
    vsn_max: "3",
    build: `${config.reportedVersion}:`,
    proconsul: proconsulVersion,
    acls: config.acl.isEnabled ? "1" : "0",
  };
}

/**
 * Describes this agent as a member if it does not gossip, because it is embedded without sockets.
 */
export function standaloneMember(name: string, address: string, port: number, tags: StringMap): Member {
  return {
    name,
    address,
    port,
    tags,
    status: "alive",
    protocolMin: 1,
    protocolMax: 5,
    protocolCur: 2,
    delegateMin: 2,
    delegateMax: 5,
    delegateCur: 4,
  };
}

/** In the WAN pool a server is named NODE.DATACENTER. */
export function nameInPool({ nodeName, datacenter }: AgentConfig, kind: "lan" | "wan"): string {
  return kind === "lan" ? nodeName : `${nodeName}.${datacenter}`;
}
