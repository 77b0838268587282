/**
 * Looks at the replicas of a running server. Without them the main thread answers everything, and
 * so a test of threads proves nothing unless it looks.
 */
import { managementSecret } from "./acl.ts";
import { assert } from "./harness.ts";
import { insist } from "./patience.ts";
import type { RunningAgent } from "./program.ts";

interface ThreadReport {
  readonly Slot: number;
  readonly State: string;
  readonly Starts: number;
  readonly Loads: number;
  readonly Reads: number;
  readonly Index: number;
  readonly Hash?: string;
}

export const asOperator = { "X-Consul-Token": managementSecret };

/** Resolves with the reports of all threads, main's first, when `holds` accepts them. */
function threadsOf(agent: RunningAgent, holds: (all: readonly ThreadReport[]) => boolean, query = "") {
  const ask = async (): Promise<readonly ThreadReport[]> => {
    // The connection may reach a replica that is just ending.
    const answer = await agent.request("GET", `/v1/internal/threads${query}`, undefined, asOperator).catch(() => undefined);
    if (answer === undefined) return [];
    assert.equal(answer.status, 200, answer.body);
    return JSON.parse(answer.body);
  };
  return insist(ask, (all) => all.length > 0 && holds(all));
}

/** Resolves with the reports of the replicas when all of them serve. */
export async function servingReplicas(agent: RunningAgent): Promise<readonly ThreadReport[]> {
  const [, ...replicas] = await threadsOf(agent, (all) => all.every(({ State }) => State === "serving"));
  assert.equal(replicas.length, agent.readThreads);
  return replicas;
}

/** Checks that the replicas have answered reads themselves, and that none of them has died. */
export async function checkReplicasRead(agent: RunningAgent): Promise<void> {
  const replicas = await servingReplicas(agent);
  assert.ok(replicas.some(({ Reads }) => Reads > 0) && replicas.every(({ Starts }) => Starts === 1), JSON.stringify(replicas));
}

/** Checks that all threads hold the same catalog at the same index. Needs `enable_debug`. */
export async function checkEqualCatalogs(agent: RunningAgent): Promise<void> {
  const reports = await threadsOf(agent, (all) => all.every(({ Index, Hash }) => Hash && Index === all[0]?.Index), "?hash");
  assert.equal(new Set(reports.map(({ Hash }) => Hash)).size, 1, JSON.stringify(reports));
}

/**
 * Ends a replica by force, and waits until its successor serves. Resolves with the states that the
 * server has reported meanwhile. Needs `enable_debug`.
 */
export async function killReplica(agent: RunningAgent, slot: number): Promise<ReadonlySet<string>> {
  const starts = (await servingReplicas(agent))[slot - 1]?.Starts ?? 0;
  // The answer is lost if the request went through that very replica.
  await agent.request("DELETE", `/v1/internal/threads/${slot}`, undefined, asOperator).catch(() => {});
  const states = new Set<string>();
  await threadsOf(agent, (all) => {
    const { State, Starts } = all[slot] as ThreadReport;
    states.add(State);
    return State === "serving" && Starts > starts;
  });
  return states;
}
