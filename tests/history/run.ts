/** One run: sets a cluster up, lets the workloads and the nemesis act, and returns the history. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Millis } from "../../core/base/types/ids.ts";
import type { Random } from "../../core/ports/random.ts";
import type { Release } from "../support/old-release.ts";
import { Client } from "./client.ts";
import { Cluster, type Node, type Program } from "./cluster.ts";
import { type History, Recorder } from "./history.ts";
import { Holders, limits } from "./holders.ts";
import { Nemesis } from "./nemesis.ts";
import type { Step } from "./schedule.ts";
import { Watches } from "./watches.ts";
import { type Generator, Locks, lookups, Registers, Registrations } from "./workloads.ts";

const backOff: Millis = 250;

export interface RunOptions {
  readonly program: Program;
  readonly random: Random;
  readonly schedule: readonly Step[];
  /** The run goes on until that many operations were ok. */
  readonly operationsMin: number;
  /** Gets the history and the log of each agent, even if the run throws. */
  readonly folder: string;
}

export interface Run {
  readonly history: History;
  readonly elections: number;
  /** The servers that have no vote at the end. Empty if the cluster has not recovered. */
  readonly nonVoters: readonly string[];
  /** For each agent, the release of each of its processes. */
  readonly releases: readonly (readonly Release[])[];
  /** The releases of the processes that have logged that they lead. */
  readonly leaderReleases: readonly Release[];
}

export async function runTest(options: RunOptions): Promise<Run> {
  const { program, folder } = options;
  const recorder = new Recorder();
  const cluster = await Cluster.create(program, recorder);
  const store = () => {
    writeFileSync(join(folder, "history.jsonl"), recorder.history.map((op) => `${JSON.stringify(op)}\n`).join(""));
    for (const { name, log } of cluster.nodes) writeFileSync(join(folder, `${name}.log`), log);
  };
  // The runner ends the process if the test takes too long.
  process.once("exit", store);
  try {
    await cluster.setUp();
    const hasRecovered = await generate(cluster, recorder, options);
    return {
      history: recorder.history,
      elections: cluster.leadership("acquired"),
      nonVoters: hasRecovered ? await cluster.nonVoters() : [],
      releases: cluster.nodes.map((node) => node.releases()),
      leaderReleases: cluster.nodes.flatMap((node) => node.releases("cluster leadership acquired")),
    };
  } finally {
    await cluster.tearDown();
    process.off("exit", store);
    store();
  }
}

/** Resolves with false at the first fault from which the cluster has not recovered. */
async function generate(cluster: Cluster, recorder: Recorder, options: RunOptions): Promise<boolean> {
  const { program, random, schedule, operationsMin } = options;
  const over = new AbortController();
  const watches = new Watches(over.signal);
  const registers = new Registers();
  const locks = new Locks();
  const holders = new Holders(over.signal);
  const registrations = new Registrations();
  let processes = 0;
  const clientAt = (node: Node) => new Client(recorder, processes++, node);
  const fork = () => random.fork(`process ${processes}`);
  await lookups.setUp(await cluster.leader());

  const generators = cluster.nodes.flatMap((node, at) => {
    const observer = clientAt(cluster.nodes.at(at - 1) as Node);
    // With two processes of a kind, a request also arrives while the agent is busy with another.
    const twice = ["a", "b"].flatMap((letter) => [
      registers.reader(clientAt(node), fork(), "default"),
      registers.reader(clientAt(node), fork(), "consistent"),
      registers.writer(clientAt(node), fork()),
      registrations.registrar(clientAt(node), fork(), { name: `${node.name}-${letter}`, observer }),
    ]);
    return [
      ...twice,
      locks.contender(clientAt(node), fork()),
      ...limits.map((limit) => holders.contender(clientAt(node), fork(), limit)),
      lookups.resolver(clientAt(node)),
      lookups.staleReader(clientAt(node)),
      watches.changer(clientAt(node)),
      ...program.watchKinds.map((kind) => watches.watcher(clientAt(node), kind)),
    ];
  });
  const running = Promise.all(generators.map((generator) => repeat(generator, over.signal)));
  try {
    const nemesis = new Nemesis({ cluster, recorder, registrations, random: random.fork("nemesis") });
    // The old release must have written some data before the first upgrade.
    if (schedule[0]?.kind === "upgrade") await nemesis.keepQuiet(() => recorder.okCount >= operationsMin / schedule.length);
    for (const [at, { kind, leader }] of schedule.entries()) {
      await lookups.ready(cluster.nodes);
      if (leader !== undefined) await cluster.electLeaderOf(leader);
      console.log(`${kind} after ${recorder.okCount} operations${leader ? `, with a leader of the ${leader} release` : ""}`);
      if (!(await nemesis.cause(kind))) return false;
      // A slow machine gets more time between the faults, and the same schedule.
      await nemesis.keepQuiet(() => recorder.okCount >= (operationsMin * (at + 1)) / schedule.length);
    }
  } finally {
    over.abort();
    registrations.isSuspended = false;
    await running;
  }
  const client = clientAt(await cluster.leader());
  await registers.finalReads(client);
  await locks.finalReads(client);
  return true;
}

async function repeat({ interval, step }: Generator, over: AbortSignal): Promise<void> {
  while (!over.aborted) {
    const [{ type }] = await Promise.all([step(), sleep(interval)]);
    if (type !== "ok") await sleep(backOff);
  }
}
