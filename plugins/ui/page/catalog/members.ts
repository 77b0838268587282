/** The facts about nodes that gossip and Raft know. */
import { useMemo } from "preact/hooks";
import { distance } from "../../../../core/catalog/apply/coordinates.ts";
import { parseDurationMillis } from "../../../../core/catalog/health/health.ts";
import {
  type AutopilotHealthResponse,
  type ClusterHealth,
  clusterHealth,
  failedMembers,
  type Member,
  memberVersionText,
  type Peer,
  peersFromStatus,
} from "../../rules/cluster.ts";
import { connectionState, self } from "../base/agent.ts";
import { type LiveResult, useLive } from "../base/live.ts";
import { isLocalDatacenter } from "../base/router.ts";
import { hour } from "../base/time.ts";
import { type Catalog, hostPortOf, type Node } from "./model.ts";

const membersInterval = 4000;
const coordinatesInterval = 10_000;

/** Servers register the service "consul" with the address of their Raft port. */
const serversOf = (catalog: Catalog) => catalog.services.find(({ name }) => name === "consul")?.instances ?? [];

export function useLeader(catalog: Catalog): Node | undefined {
  const address = useLive<string>("status/leader").data;
  return serversOf(catalog).find((server) => hostPortOf(server) === address)?.node;
}

export function roleOf(node: Node, leader?: Node): "leader" | "server" | "client" | "external" {
  if (node === leader) return "leader";
  return node.agent === "none" ? "external" : node.isServer ? "server" : "client";
}

/** An agent knows the LAN pool of its own datacenter only. */
export function useMembers(pool: "lan" | "wan" = "lan"): readonly Member[] | undefined {
  const isWan = pool === "wan";
  return (
    useLive<Member[]>(isWan || isLocalDatacenter.value ? "agent/members" : undefined, {
      every: membersInterval,
      query: { wan: isWan && 1 },
    }).data ?? undefined
  );
}

/** Returns a function that gives the version of a node's agent, if gossip knows it. */
export function useMemberVersions(): (name: string) => string | undefined {
  const members = useMembers();
  const versions = useMemo(() => new Map(members?.map((member) => [member.Name, memberVersionText(member)])), [members]);
  return (name) => versions.get(name);
}

export function useNodeVersions(): (node: Node | undefined) => string | undefined {
  const versionOf = useMemberVersions();
  return (node) => node && (versionOf(node.name) ?? node.record.Meta?.["consul-version"]);
}

/** The milliseconds after which gossip forgets a lost member. */
export const reconnectTimeout = (): number => parseDurationMillis(self.value?.DebugConfig?.ReconnectTimeoutLAN) || 72 * hour;

export interface CoordinateRow {
  readonly Node: string;
  readonly Coord: { Vec: number[]; Error: number; Height: number; Adjustment: number };
}

export const coordinateOf = ({ Coord }: CoordinateRow) => ({
  vec: Coord.Vec,
  error: Coord.Error,
  height: Coord.Height,
  adjustment: Coord.Adjustment,
});

async function readCoordinates(response: Response) {
  const rows: CoordinateRow[] = await response.json();
  return new Map(rows.map((row) => [row.Node, coordinateOf(row)]));
}

/** The coordinates by the name of their node. */
export const useCoordinates = () => useLive("coordinate/nodes", { every: coordinatesInterval, read: readCoordinates }).data;

/** Returns a function that estimates milliseconds. They are infinite without coordinates. */
export function useRoundTrips(from: string | undefined): (to: Node) => number {
  const data = useCoordinates();
  return (to) => 1000 * distance(data?.get(from ?? ""), data?.get(to.name));
}

/** The place of a round trip on a logarithmic scale: 0 for 0.1 ms, 1 for a second. */
export const logScalePosition = (millis: number): number => Math.min(1, Math.max(0, (Math.log10(millis) + 1) / 4));

/** Autopilot answers with this status, and the usual body, if a server is not healthy. */
const unhealthy = 429;

/** `raft` tells why the servers' details are missing, if they are. */
export function useClusterHealth(): ClusterHealth & { readonly raft: LiveResult<unknown> } {
  const { kind } = connectionState.value;
  const raft = useLive<{ Servers: Peer[] | null }>("operator/raft/configuration");
  const isDenied = raft.error?.status === 403;
  const addresses = useLive<string[]>(isDenied ? "status/peers" : undefined).data;
  const leader = useLive<string>(isDenied ? "status/leader" : undefined).data;
  const autopilot = useLive<AutopilotHealthResponse>(kind === "live" && !isDenied ? "operator/autopilot/health" : undefined, {
    accept: [unhealthy],
    query: { stale: false },
  });
  const members = useMembers();
  let peers = raft.data
    ? (raft.data.Servers ?? [])
    : addresses && typeof leader === "string"
      ? peersFromStatus(addresses, leader, members)
      : undefined;
  if (kind === "leaderless") peers = peers?.map((peer) => ({ ...peer, Leader: false })) ?? [];
  // An answer stays after a failed read, and an old "healthy" may be false.
  const health = clusterHealth({ peers, members, autopilot: (!autopilot.error && autopilot.data) || undefined });
  const isOld = kind === "lost" || kind === "unreachable";
  return { ...health, ...(isOld && { state: "unknown", tolerance: undefined }), raft };
}

/** The catalog cannot change without a leader, so the failed nodes are then taken from gossip. */
export function useNodesWithGossipFallback(catalog: Catalog | null | undefined): readonly Node[] {
  const members = useMembers();
  const gossip = connectionState.value.kind === "leaderless" && members;
  return useMemo(() => {
    const nodes = catalog?.nodes ?? [];
    if (!gossip) return nodes;
    const names = new Set(failedMembers(gossip));
    return nodes.map((node): Node => (names.has(node.name) ? { ...node, agent: "lost", health: "crit" } : node));
  }, [catalog, gossip]);
}
