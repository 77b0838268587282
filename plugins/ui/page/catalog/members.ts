/** The facts about nodes that gossip and Raft know. */
import { useMemo } from "preact/hooks";
import { distance } from "../../../../core/catalog/apply/coordinates.ts";
import { parseDuration } from "../../../../core/go/duration.ts";
import { contact, self, versionText } from "../base/agent.ts";
import { useLive } from "../base/live.ts";
import { atHome } from "../base/router.ts";
import { hour } from "../base/time.ts";
import { type Catalog, endpointOf, type Node } from "./model.ts";

const membersInterval = 4000;
const coordinatesInterval = 10_000;

/** Servers register the service "consul" with the address of their Raft port. */
export const serversOf = (catalog: Catalog) => catalog.services.find(({ name }) => name === "consul")?.instances ?? [];

export function useLeader(catalog: Catalog): Node | undefined {
  const address = useLive<string>("status/leader").data;
  return serversOf(catalog).find((server) => endpointOf(server) === address)?.node;
}

export function roleOf(node: Node, leader?: Node): "leader" | "server" | "client" | "external" {
  if (node === leader) return "leader";
  return node.agent === "none" ? "external" : node.isServer ? "server" : "client";
}

interface Member {
  readonly Name: string;
  readonly Status: number;
  readonly Tags: { readonly role?: string; readonly dc?: string; readonly build?: string; readonly proconsul?: string };
}

export const memberStatus = { alive: 1, failed: 4 };

/** An agent knows the LAN pool of its own datacenter only. */
export function useMembers(pool: "lan" | "wan" = "lan"): readonly Member[] | undefined {
  const isWan = pool === "wan";
  return (
    useLive<Member[]>(isWan || atHome.value ? "agent/members" : undefined, { every: membersInterval, query: { wan: isWan && 1 } })
      .data ?? undefined
  );
}

/** Returns a function that gives the version of a node's agent, if gossip knows it. */
export function useMemberVersions(): (name: string) => string | undefined {
  const members = useMembers();
  const versions = useMemo(
    () => new Map(members?.map(({ Name, Tags }) => [Name, versionText(Tags.proconsul, Tags.build?.split(":")[0])])),
    [members],
  );
  return (name) => versions.get(name);
}

export function useVersions(): (node: Node | undefined) => string | undefined {
  const versionOf = useMemberVersions();
  return (node) => node && (versionOf(node.name) ?? node.record.Meta?.["consul-version"]);
}

/** Reads one of Go's durations. Anything else is 0. */
export function millisOf(duration = ""): number {
  const parsed = parseDuration(duration);
  return parsed.kind === "duration" ? parsed.millis : 0;
}

/** The milliseconds after which gossip forgets a lost member. */
export const reapTime = (): number => millisOf(self.value?.DebugConfig?.ReconnectTimeoutLAN) || 72 * hour;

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
export const onScale = (millis: number): number => Math.min(1, Math.max(0, (Math.log10(millis) + 1) / 4));

/** Autopilot's view of one server. */
export interface Report {
  readonly ID: string;
  readonly Healthy: boolean;
  readonly SerfStatus: string;
  readonly Version: string;
  readonly LastContact: string;
  readonly LastTerm: number;
  readonly LastIndex: number;
  readonly StableSince: string;
}

interface Verdict {
  readonly Healthy: boolean;
  readonly FailureTolerance: number;
  readonly Servers: readonly Report[] | null;
}

/** Autopilot answers with this status, and the usual body, if a server is not healthy. */
const unhealthy = 429;

/** Only a leader gives a verdict. Undefined after a failed read, since an old "healthy" may lie. */
export function useAutopilot(): Verdict | undefined {
  const path = contact.value.kind === "live" ? "operator/autopilot/health" : undefined;
  const { data, error } = useLive<Verdict>(path, { accept: [unhealthy], query: { stale: false } });
  return error ? undefined : (data ?? undefined);
}
