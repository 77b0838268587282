/**
 * The nemesis causes one fault at a time. After each it waits for the cluster to recover, and then
 * leaves it alone for a while:
 *
 *   start ──► fault ──► stop ──► recover ──► converge ──► quiet ──► start ──► …
 *
 * The seed decides the order of the faults, their length and their victims, except for the leader.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { randomBetween, type Random, shuffle } from "../../core/ports/random.ts";
import { unreachable } from "../../core/types/errors.ts";
import type { Millis } from "../../core/types/ids.ts";
import { Client, nothing, send } from "./client.ts";
import type { Cluster, Node } from "./cluster.ts";
import { type Completion, type F, type FaultKind, type Input, ok, type Recorder, type Value } from "./history.ts";
import { upgradeOrder } from "./schedule.ts";
import { pick, put, type Registrations, untilOk } from "./workloads.ts";

/** Longer than an election, which takes two to four seconds. */
const faultLength = { min: 5000, max: 8000 };
const quietLength: Millis = 2500;
const quietPeriodsMax = 40;
const recoveryMax: Millis = 90_000;
/** An agent that has started without a leader repeats its first sync after 15 to 30 seconds. */
const convergenceMax: Millis = 90_000;
/** Allows for one failed sync, but is less than the minute between periodic syncs. */
const convergenceAfterRestoreMax: Millis = 45_000;
const snapshotTimeout: Millis = 30_000;
const largeValue = "x".repeat(500_000);
const largeWritesMax = 40;

/** A fault that is in effect. */
interface Fault {
  readonly nodes: readonly Node[];
  readonly stop: () => unknown;
}

export interface NemesisOptions {
  readonly cluster: Cluster;
  readonly recorder: Recorder;
  readonly registrations: Registrations;
  readonly random: Random;
}

export class Nemesis {
  readonly #options: NemesisOptions;
  #snapshots = 0;
  #upgrades = 0;

  constructor(options: NemesisOptions) {
    this.#options = options;
  }

  /** Takes the cluster through one fault. Resolves with false if it has not recovered. */
  async cause(kind: FaultKind): Promise<boolean> {
    const { cluster, registrations, random } = this.#options;
    const { nodes, stop } = await this.#start(kind);
    const length = randomBetween(random, faultLength.min, faultLength.max);
    await this.#record("fault", { kind, nodes: nodes.map(({ name }) => name) }, () => sleep(length, ok(null)));
    registrations.isSuspended = true;
    await stop();
    // This also restarts processes that have ended by themselves.
    await Promise.all(cluster.nodes.map((node) => node.start()));
    const recovery = await this.#record("recover", { after: kind }, () => this.#recover());
    if (recovery.type === "ok") await this.#record("converge", { after: kind }, () => this.#converge(kind));
    registrations.isSuspended = false;
    return recovery.type === "ok";
  }

  /** Leaves the cluster alone for one period, and for further ones until `isEnough`. */
  async keepQuiet(isEnough: () => boolean): Promise<void> {
    for (let periods = 0; periods < quietPeriodsMax; periods++) {
      await this.#record("quiet", null, () => this.#quietPeriod());
      if (isEnough()) return;
    }
  }

  async #start(kind: FaultKind): Promise<Fault> {
    const { cluster, random } = this.#options;
    const { nodes } = cluster;
    const leader = await cluster.leader();
    const others = nodes.filter((node) => node !== leader);
    const shuffled = shuffle(random, [...nodes]);
    const [half, otherHalf] = [shuffled.slice(0, 3), shuffled.slice(3)];
    switch (kind) {
      case "kill-leader":
        return kill([leader]);
      case "kill-some":
        return kill(half);
      case "kill-all":
        return kill(nodes);
      case "pause-leader":
        return pause([leader]);
      case "pause-some":
        return pause(half);
      case "pause-repeatedly":
        return pauseRepeatedly([...new Set([leader, ...half])], random.fork("pauses"));
      case "isolate-leader":
        return this.#block([leader], [...links([leader], others), ...links(others, [leader])]);
      case "partition-halves":
        return this.#block(half, [...links(half, otherHalf), ...links(otherHalf, half)]);
      case "block-to-leader":
        return this.#block([leader], links(others, [leader]));
      case "block-from-leader":
        return this.#block([leader], links([leader], others));
      case "fill-leader-disk":
        return this.#fillDisks([leader], leader);
      case "fill-all-disks":
        return this.#fillDisks(nodes, leader);
      case "restore":
        return this.#saveForRestore(pick(random, nodes));
      case "upgrade":
        return this.#upgradeNext();
      default:
        return unreachable(kind);
    }
  }

  async #upgradeNext(): Promise<Fault> {
    const next = upgradeOrder[this.#upgrades++];
    const node = this.#options.cluster.nodes.find(({ name }) => name === next) as Node;
    await node.stopForUpgrade();
    return { nodes: [node], stop: () => node.start() };
  }

  #block(nodes: readonly Node[], blocked: readonly Link[]): Fault {
    const { network } = this.#options.cluster;
    for (const { from, to } of blocked) network.block({ from: from.machine, to: to.machine });
    return { nodes, stop: () => network.heal() };
  }

  /** A log has some space set aside, so large writes follow until one of them is refused. */
  async #fillDisks(nodes: readonly Node[], leader: Node): Promise<Fault> {
    const client = new Client(this.#options.recorder, "nemesis", leader);
    for (let count = 0; count < largeWritesMax; count++) {
      // A server with little space frees some of its own.
      for (const { disk, agent } of nodes) await disk.fill(agent.pid);
      const { type } = await client.invoke("write-large", null, put("kv/large", largeValue));
      if (type !== "ok") break;
    }
    return { nodes, stop: () => Promise.all(nodes.map(({ disk, agent }) => disk.clear(agent.pid))) };
  }

  /** Saves a snapshot now, and restores it at the end of the fault. */
  async #saveForRestore(node: Node): Promise<Fault> {
    const client = new Client(this.#options.recorder, "nemesis", node);
    const snapshot = ++this.#snapshots;
    const request = { path: "snapshot", timeout: snapshotTimeout };
    let body: Buffer = Buffer.alloc(0);
    const keep = (archive: Buffer) => {
      body = archive;
      return null;
    };
    await untilOk(() => client.invoke("save", snapshot, { ...request, method: "GET", parse: keep }));
    const stop = () => untilOk(() => client.invoke("restore", snapshot, { ...request, method: "PUT", body, parse: nothing }));
    return { nodes: [node], stop };
  }

  #recover(): Promise<Completion<null>> {
    return within(recoveryMax, async () => {
      const { nodes } = this.#options.cluster;
      const writes = await Promise.all(nodes.map((node) => send(node, put("kv/recovered", node.name))));
      const errors = writes.flatMap((write, at) => (write.type === "ok" ? [] : [`${nodes[at]?.name}: ${write.error}`]));
      return errors.length === 0 ? ok(null) : { type: "fail", error: errors.join("; ") };
    });
  }

  #converge(after: FaultKind): Promise<Completion<Value<"converge">>> {
    const { cluster, registrations } = this.#options;
    return within(after === "restore" ? convergenceAfterRestoreMax : convergenceMax, async () => {
      const ports = {};
      const errors: string[] = [];
      const compare = async (node: Node) => {
        const [agent, catalog] = await registrations.compare(node);
        if (agent?.type === "ok" && isDeepStrictEqual(agent, catalog)) return Object.assign(ports, agent.value);
        errors.push(`${node.name} has ${JSON.stringify(agent)}, and the catalog ${JSON.stringify(catalog)}`);
        return after === "restore" || registrations.triggerSync(node);
      };
      await Promise.all(cluster.nodes.map(compare));
      return errors.length === 0 ? ok(ports) : { type: "fail", error: errors.join("; ") };
    });
  }

  /** A loaded machine can cause an election by itself, which is a fault like any other. */
  async #quietPeriod(): Promise<Completion<null>> {
    const { cluster } = this.#options;
    const changes = () => cluster.leadership("acquired") + cluster.leadership("lost");
    const before = changes();
    await sleep(quietLength);
    return changes() === before ? ok(null) : { type: "fail", error: "the leader has changed" };
  }

  #record<Name extends F>(f: Name, input: Input<Name>, perform: () => Promise<Completion<Value<Name>>>) {
    return this.#options.recorder.record({ process: "nemesis", f, input }, perform);
  }
}

async function kill(nodes: readonly Node[]): Promise<Fault> {
  await Promise.all(nodes.map((node) => node.kill()));
  return { nodes, stop: () => Promise.all(nodes.map((node) => node.start())) };
}

function pause(nodes: readonly Node[]): Fault {
  const signal = (name: NodeJS.Signals) => {
    for (const { agent } of nodes) agent.signal(name);
  };
  signal("SIGSTOP");
  return { nodes, stop: () => signal("SIGCONT") };
}

/** As on an overloaded machine, the processes run for less than half of the time. */
function pauseRepeatedly(nodes: readonly Node[], random: Random): Fault {
  let isOver = false;
  const repeat = async () => {
    while (!isOver) {
      const { stop } = pause(nodes);
      await sleep(randomBetween(random, 400, 1200));
      stop();
      await sleep(randomBetween(random, 100, 400));
    }
  };
  const repeating = repeat();
  const stop = () => {
    isOver = true;
    return repeating;
  };
  return { nodes, stop };
}

interface Link {
  readonly from: Node;
  readonly to: Node;
}

function links(senders: readonly Node[], receivers: readonly Node[]): Link[] {
  return senders.flatMap((from) => receivers.map((to) => ({ from, to })));
}

/** Repeats `attempt` until it is ok, or until `limit` has passed. */
async function within<Result>(limit: Millis, attempt: () => Promise<Completion<Result>>): Promise<Completion<Result>> {
  const deadline = performance.now() + limit;
  for (;;) {
    const completion = await attempt();
    if (completion.type === "ok" || performance.now() > deadline) return completion;
    await sleep(250);
  }
}
