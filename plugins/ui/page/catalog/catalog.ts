/**
 * Nodes, services and their health. One blocking query reads all of them, so the side bar, the
 * palette and the page always agree, and share one connection.
 *
 *   model.ts                     the answer as linked records
 *   spans.ts  past.ts            since when, and the last 24 hours
 *   members.ts                   roles, versions and round trips
 *   owner.ts  repairs.tsx        maintenance, removal, running a check
 *   search.ts  listing.tsx       the lists of services and of nodes
 *   detail.tsx                   the frame of one service or node
 *   health.tsx  instances.tsx    marks, pulses, and a table of instances
 */
import { parseList } from "../base/json-list.ts";
import { type Live, useLive } from "../base/live.ts";
import { href } from "../base/router.ts";
import { betweenFrames } from "../base/turns.ts";
import { buildCatalog, type Catalog, type NodeRecord, type Subject } from "./model.ts";

async function read(response: Response, before: Catalog | undefined): Promise<Catalog> {
  const records = await betweenFrames(parseList<NodeRecord>(new Uint8Array(await response.arrayBuffer())));
  return betweenFrames(buildCatalog(records, before));
}

export const useCatalog = (): Live<Catalog> => useLive("internal/ui/nodes", { read });

export function hrefOf(subject: Subject): string {
  if (subject.kind === "instance") return href(["services", subject.name, subject.node.name, subject.record.ID]);
  return href([`${subject.kind}s`, subject.name]);
}
