/**
 * Measures the CPU time of every feature, one request at a time, on a server with a data directory
 * and a client agent. Both have ACLs. Each row waits for its turn, so all programs run the same row
 * within a second or two.
 *
 *   load the data ──► all requests, cold ──► warm-up ──► all requests, warm ──► commands
 */
import type { BenchOptions } from "../options.ts";
import { waitForTurn } from "../production/pace.ts";
import { Agents } from "./agents.ts";
import { drawData } from "./data.ts";
import { Harness, type RowResult } from "./harness.ts";
import { aclRows } from "./rows/acl.ts";
import { agentRows } from "./rows/agent.ts";
import { catalogRows } from "./rows/catalog.ts";
import { commandRows } from "./rows/commands.ts";
import { connectRows } from "./rows/connect.ts";
import { dnsRows } from "./rows/dns.ts";
import { kvRows } from "./rows/kv.ts";
import { loadRows } from "./rows/loading.ts";
import { queryRows } from "./rows/prepared-queries.ts";
import { sessionRows } from "./rows/sessions.ts";
import { watcherRows } from "./rows/watchers.ts";
import { warmUp } from "./warm-up.ts";

const requestRows = [kvRows, catalogRows, agentRows, sessionRows, queryRows, aclRows, connectRows, dnsRows, watcherRows];

export async function* features(options: BenchOptions): AsyncGenerator<RowResult> {
  const agents = await Agents.create(options);
  const harness = new Harness(agents, options);
  try {
    const scene = await loadRows(harness, agents, drawData(options.size, options.seed));

    harness.phase = "cold";
    for (const rows of requestRows) await rows(harness, scene);

    await waitForTurn();
    await warmUp(scene, options.effort);

    harness.phase = "warm";
    for (const rows of requestRows) await rows(harness, scene);

    harness.phase = "once";
    await commandRows(harness, scene);
  } finally {
    // The rows before a failure are still valid.
    yield* harness.results;
  }
}
