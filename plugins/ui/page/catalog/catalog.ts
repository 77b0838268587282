/**
 * Nodes, services and their health. One blocking query reads all of them, so the side bar, the
 * palette and the page always agree, and share one connection.
 *
 *   model.ts                    the answer as linked records
 *   spans.ts  history.ts        since when, and the last 24 hours
 *   members.ts                  the servers, roles, versions and round trips
 *   servers.ts                  the health of the servers in words
 *   warnings.ts  warning-list.tsx  the agents' warnings, and health data that is out of date
 *   owner.ts  repairs.tsx       maintenance, removal, running a check
 *   search.ts  listing.tsx      the lists of services and of nodes
 *   detail.tsx                  the frame of one service or node
 *   health.tsx  instances.tsx   health icons, timelines, and a table of instances
 */
import { awaitsFirstResult, startingTimeMax } from "../../../../core/catalog/health/health.ts";
import { apiExtensionSupport } from "../base/agent.ts";
import { request } from "../base/api.ts";
import { parseList } from "../base/json-list.ts";
import { type LiveResult, reread, useLive } from "../base/live.ts";
import { href } from "../base/router.ts";
import { day } from "../base/time.ts";
import { betweenFrames } from "../base/turns.ts";
import { buildCatalog, type Catalog, type CatalogItem, type NodeRecord, nodeScopedKey } from "./model.ts";

const path = "internal/ui/nodes";

/** The times at which the page first saw the checks that have no result yet. */
let firstSeen = new Map<string, number>();
let expiry: ReturnType<typeof setTimeout> | undefined;

/** A check stops being "starting" without any change of the catalog, so a timer reads it again. */
function timeStartingChecks(records: readonly NodeRecord[]): void {
  const known = firstSeen;
  const time = Date.now();
  let soonest = Infinity;
  firstSeen = new Map();
  for (const { Checks } of records)
    for (const check of Checks?.filter(awaitsFirstResult) ?? []) {
      const key = nodeScopedKey(check.Node, `${check.CreateIndex} ${check.CheckID}`);
      firstSeen.set(key, known.get(key) ?? time);
      check.waited = time - firstSeen.get(key)!;
      const left = startingTimeMax(check) - check.waited;
      if (left > 0) soonest = Math.min(soonest, left, day);
    }
  clearTimeout(expiry);
  if (soonest < Infinity) expiry = setTimeout(() => reread(path), soonest);
}

const outagesPath = "health/outages";
const outagesInterval = 2000;
let latestOutagesJson = "[]";

/** A dismissal does not change the nodes, so the page polls for it while it shows an outage. */
async function noticeDismissal(response: Response): Promise<void> {
  const before = latestOutagesJson;
  latestOutagesJson = await response.text();
  if (latestOutagesJson !== before) reread(path);
}

async function read(response: Response, before: Catalog | undefined): Promise<Catalog> {
  const records = await betweenFrames(parseList<NodeRecord>(new Uint8Array(await response.arrayBuffer())));
  timeStartingChecks(records);
  // Outages are read after the nodes, so that a service is never missing from both responses.
  const options = { query: { stale: true }, accept: [403, 404, 501] };
  const outages = apiExtensionSupport.value.since === false ? undefined : await request("GET", outagesPath, options);
  latestOutagesJson = outages?.ok ? await outages.text() : "[]";
  return betweenFrames(buildCatalog(records, before, JSON.parse(latestOutagesJson)));
}

export function useCatalog(): LiveResult<Catalog> {
  const live = useLive(path, { read });
  const showsOutage = live.data?.services.some(({ outageSince }) => outageSince);
  useLive(showsOutage ? outagesPath : undefined, { every: outagesInterval, read: noticeDismissal });
  return live;
}

export function hrefOf(subject: CatalogItem): string {
  if (subject.kind === "instance") return href(["services", subject.name, subject.node.name, subject.record.ID]);
  return href([`${subject.kind}s`, subject.name]);
}
