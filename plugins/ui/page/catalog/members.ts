/** The facts about nodes that gossip and Raft know. */
import { distance } from "../../../../core/catalog/coordinates.ts";
import { useLive } from "../base/live.ts";
import { atHome } from "../base/router.ts";
import { type Catalog, endpointOf, type Node } from "./model.ts";

const every = 10_000;

/** Servers register the service "consul" with the address of their Raft port. */
export const serversOf = (catalog: Catalog) => catalog.services.find(({ name }) => name === "consul")?.instances ?? [];

export function useLeader(catalog: Catalog): Node | undefined {
  const address = useLive<string>("status/leader").data;
  return serversOf(catalog).find((server) => endpointOf(server) === address)?.node;
}

export function roleOf(node: Node, leader?: Node): "leader" | "server" | "client" | "external" {
  if (node === leader) return "leader";
  return node.agent === "none" ? "external" : node.instances.some(({ name }) => name === "consul") ? "server" : "client";
}

async function readVersions(response: Response) {
  const members: { Name: string; Tags: { build?: string } }[] = await response.json();
  return new Map(members.map(({ Name, Tags }) => [Name, Tags.build?.split(":")[0]]));
}

/** An agent knows the members of its own datacenter only. */
export function useVersions(): (node: Node | undefined) => string | undefined {
  const { data } = useLive(atHome.value ? "agent/members" : undefined, { every, read: readVersions });
  return (node) => node && (data?.get(node.name) ?? node.record.Meta?.["consul-version"]);
}

async function readCoordinates(response: Response) {
  const rows: { Node: string; Coord: { Vec: number[]; Error: number; Height: number; Adjustment: number } }[] =
    await response.json();
  return new Map(
    rows.map(({ Node, Coord }) => [
      Node,
      { vec: Coord.Vec, error: Coord.Error, height: Coord.Height, adjustment: Coord.Adjustment },
    ]),
  );
}

/** Returns a function that estimates milliseconds. They are infinite without coordinates. */
export function useRoundTrips(from: string | undefined): (to: Node) => number {
  const { data } = useLive("coordinate/nodes", { every, read: readCoordinates });
  return (to) => 1000 * distance(data?.get(from ?? ""), data?.get(to.name));
}

/** The place of a round trip on a logarithmic scale: 0 for 0.1 ms, 1 for a second. */
export const onScale = (millis: number): number => Math.min(1, Math.max(0, (Math.log10(millis) + 1) / 4));
