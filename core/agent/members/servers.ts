/** Recognises servers among the members of a pool, by their tags. */

import type { NodeId } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import { inNetworks, parseIp } from "../../formats/go/ip.ts";
import type { Member } from "../../interfaces/api/cluster.ts";
import type { Address } from "../../ports/net.ts";
import type { SerfConfig } from "../../protocols/serf/config.ts";

export interface ServerMember {
  readonly id: NodeId;
  readonly name: string;
  /** The address of the server port. */
  readonly address: Address;
  readonly alive: boolean;
  /**
   * True for a server that is alive or about to leave. One that is about to leave still answers,
   * and gossip does not tell if it stays after all.
   */
  readonly reachable: boolean;
  readonly status: Member["status"];
  /** The server's `bootstrap_expect`, or 0. */
  readonly expect: number;
  /** True for a server that bootstraps a cluster of its own. */
  readonly bootstrap: boolean;
  readonly readReplica: boolean;
  /** False for a server of Consul. */
  readonly isProconsul: boolean;
  /** The version of Consul that the server reports, followed by its commit. */
  readonly build: string;
  readonly hasAcls: boolean;
  /** False for a server without a CA, which cannot require TLS. */
  readonly offersTls: boolean;
}

const portMax = 65_535;

/**
 * Returns undefined for a client, for a server of another datacenter, and for tags that make no
 * sense.
 */
export function serverOf(member: Member, datacenter: string): ServerMember | undefined {
  const { role, dc, id, port, expect, bootstrap } = member.tags;
  if (role !== "consul" || dc !== datacenter || id === undefined || id === "") return undefined;
  const portNumber = Number(port);
  if (!Number.isInteger(portNumber) || portNumber < 1 || portNumber > portMax) return undefined;
  const expected = Number(expect ?? 0);
  return {
    id,
    name: member.name,
    address: { host: member.address, port: portNumber },
    alive: member.status === "alive",
    reachable: member.status === "alive" || member.status === "leaving",
    status: member.status,
    expect: Number.isInteger(expected) && expected > 0 ? expected : 0,
    bootstrap: bootstrap === "1",
    readReplica: hasReplicaTag(member),
    isProconsul: member.tags["proconsul"] !== undefined,
    build: member.tags["build"] ?? "",
    hasAcls: member.tags["acls"] !== "0",
    offersTls: member.tags["use_tls"] === "1",
  };
}

/** `nonvoter` is the tag of Consul 1.8, and `read_replica` that of later releases. */
export function hasReplicaTag({ tags }: Member): boolean {
  return tags["read_replica"] === "1" || tags["nonvoter"] === "1";
}

export function serversAmong(members: readonly Member[], datacenter: string): readonly ServerMember[] {
  return members.flatMap((member) => serverOf(member, datacenter) ?? []);
}

/** The live servers that count for `bootstrap_expect`. */
export function potentialVoters(members: readonly Member[], datacenter: string): readonly ServerMember[] {
  return serversAmong(members, datacenter).filter(({ alive, readReplica }) => alive && !readReplica);
}

/**
 * Says why these members must not be in the WAN pool, or returns undefined. See {@link
 * lanRejectReason}.
 */
export function wanRejectReason(members: readonly Member[]): string | undefined {
  const other = members.find((member) => serverOf(member, member.tags["dc"] ?? "") === undefined);
  return other === undefined ? undefined : `Member '${other.name}' is not a server`;
}

/** Returns what the configuration demands of a pool's members. */
export function cidrAndReconnectConfig(
  config: AgentConfig,
  pool: "lan" | "wan",
): Pick<SerfConfig, "refuseAddress"> & Partial<Pick<SerfConfig, "reconnectTimeout">> {
  const networks = pool === "lan" ? config.serfLanAllowedCidrs : config.serfWanAllowedCidrs;
  const timeout = pool === "lan" ? config.reconnectTimeoutLan : config.reconnectTimeoutWan;
  return {
    refuseAddress(address) {
      if (networks.length === 0) return undefined;
      const ip = parseIp(address);
      return ip !== undefined && inNetworks(ip, networks) ? undefined : `IP ${address} is not allowed`;
    },
    ...(timeout > 0 ? { reconnectTimeout: timeout } : {}),
  };
}

/**
 * Says whether the tag `role` is that of a Consul agent. Other programs that use Serf have none.
 */
export function isConsulAgentRole(role: string | undefined): boolean {
  return role === "consul" || role === "node";
}

/**
 * Says why these members must not be in the LAN pool, or returns undefined. A join asks this with
 * all members of the other side, and an announcement with one. (Consul 1.8, agent/consul/merge.go)
 *
 * Two other members with one ID are no reason. They are in one pool already, so one clone or one
 * forged message would make every later join fail.
 */
export function lanRejectReason(
  members: readonly Member[],
  self: { readonly name: string; readonly id: NodeId; readonly address: string; readonly datacenter: string },
): string | undefined {
  for (const member of members) {
    const { name, address, tags, status } = member;
    // The same agent may be back under another name.
    if (status === "left") continue;
    const { id, dc, role } = tags;
    if (id === self.id && name !== self.name)
      return `Member '${name}' has conflicting node ID '${id}' with this agent's ID (${address} and ${self.address})`;
    // Other programs may gossip here too. The catalog ignores them.
    if (isConsulAgentRole(role) && dc !== self.datacenter) return `Member '${name}' part of wrong datacenter '${dc ?? ""}'`;
  }
  return undefined;
}
