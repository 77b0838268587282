/**
 * Simulates a group of servers from one seed. Each server runs the Raft driver, the stores, the
 * catalog and the leader routines of a real agent (replica.ts). Time, links, disks and clocks are
 * virtual, and they fail as the seed says.
 *
 *   safety    clients work, faults strike, and all rules are checked after every event (ledger.ts)
 *   liveness  faults end for a majority drawn at random; within a bound it must answer and agree
 *   at last   the clients' history must be linearizable (history.ts)
 *
 * The same seed gives the same history, event by event, on every JavaScript engine. Whole agents
 * over virtual ports are in ../world.ts. docs/internals/testing.md describes both.
 *
 * Tests are in tests/simulations. They also measure the simulator: errors are planted in the source
 * while it is bundled (tests/simulations/mutants.ts), and the simulator must find each of them. On
 * the command line, scripts/simulate and scripts/replay run it.
 */

import { createRandom, seedOf } from "../../../adapters/ports/portable/crypto/random.ts";
import { text } from "../../../core/base/bytes.ts";
import { AgentError, messageOf } from "../../../core/base/errors/errors.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import { History } from "../checkers/history.ts";
import { Violation } from "../checkers/violation.ts";
import { takeTurns } from "../turns.ts";
import { Client } from "./client.ts";
import {
  drawFaults,
  type FaultFamily,
  type Faults,
  noFaults,
  type Profile,
  paceOf,
  type Recovery,
  withoutFamily,
} from "./faults.ts";
import { Group } from "./group.ts";
import type { GroupServer } from "./server.ts";
import { isUnavailable, type SimulatedClient, simulatedClient } from "./simulated-client.ts";
import { Trace } from "./trace.ts";
import { DrawnWorkload, lockKeys, registerNode } from "./workload.ts";

export { faultFamilies, profiles, recoveries } from "./faults.ts";
export type { FaultFamily, Profile, Recovery };

export interface SimulateOptions {
  /** Everything that happens follows from it, and from the other options. */
  readonly seed: number | string;
  /**
   * Voters at the beginning, 1 to 7. Default: 3 or 5, drawn. One more server stands by and may be
   * added.
   */
  readonly servers?: number;
  /** 1 to 20. Default: 3 to 6, drawn. */
  readonly clients?: number;
  /** Of each client, without a workload; at most 200. Default 30. */
  readonly operations?: number;
  /**
   * "swarm" draws them from the seed, "none" leaves everything whole, or some of your own on top of
   * "none". Default "swarm".
   */
  readonly faults?: "swarm" | "none" | Partial<Faults>;
  /** Makes some faults of the swarm more likely. Default: drawn from the seed. */
  readonly profile?: Profile;
  /** Families of faults to leave out. This shows which ones a failure needs. */
  readonly without?: readonly FaultFamily[];
  /**
   * After the faults have ended, the group must answer and agree. "quick": disks and networks then
   * have no delays worth mentioning. "slow": each sync takes a fifth to three fifths of an election
   * timeout, and each message up to a tenth, until the end. Default "quick".
   */
  readonly recovery?: Recovery;
  /** Keep the trace: one line for each event. */
  readonly trace?: boolean;
  /**
   * Runs once for each client, all at the same virtual time. An error that it throws is a failure
   * of the run, except for the error of an operation without an answer, which faults cause. That
   * error ends only this client's work.
   */
  readonly workload?: (client: SimulatedClient) => Promise<void>;
}

/** Exit codes of scripts/simulate follow `kind`: crash 1, safety 2, liveness 3. */
export interface Failure {
  readonly kind: "crash" | "safety" | "liveness" | "workload";
  /** The rule that was broken; for a crash "assertion". */
  readonly checker: string;
  readonly message: string;
  readonly stack: string | undefined;
}

export interface Simulation {
  readonly seed: number | string;
  /** Undefined if no rule was broken. */
  readonly failure: Failure | undefined;
  /** Over all that happened: equal on every engine. */
  readonly hash: string;
  readonly events: number;
  readonly virtualMillis: Millis;
  /** Entries committed, operations that clients called. */
  readonly committed: number;
  readonly operations: number;
  readonly faults: Faults;
  readonly servers: number;
  readonly clients: number;
  /** Keys whose history was too long to be checked. */
  readonly undecided: number;
  /** Empty unless `trace` was asked for. */
  readonly trace: readonly string[];
  /**
   * The values of all keys at the end, as the servers that survived agree. Empty after a failure.
   */
  readonly state: ReadonlyMap<string, string>;
}

/** Clients stop then, done or not. */
const safetyLimit: Millis = 6_000;
/** The maximum number of events of one run. A run with more does not come to an end. */
const eventsMax = 3_000_000;
/** Once faults are over, all must be answered and agree within this. */
const livenessLimit: Millis = 20_000;
const operationsDefault = 30;
const serversMax = 7;
const clientsMax = 20;
/** More of them on one key make the check of the history slow. */
const operationsMax = 200;

/**
 * Runs one simulation, and reports in `failure` whether it broke a rule. Rejects with `bad-request`
 * for options out of their range.
 */
export async function simulate(options: SimulateOptions): Promise<Simulation> {
  const { workload, operations = operationsDefault } = options;
  const run = new Run(options);
  const steps = run.steps((clients, done) => {
    if (workload === undefined) runDrawn(run, clients, operations, done);
    else runWorkload(run, clients, workload, done);
  });
  await takeTurns(() => steps.next().done !== true);
  return run.outcome();
}

class LivenessFailure extends Error {}
class WorkloadFailure extends Error {}

class Run {
  readonly options: SimulateOptions;
  readonly group: Group;
  readonly trace: Trace;
  readonly history = new History();
  readonly clients: readonly Client[];
  readonly #size: number;
  /** The first phase is over: begin nothing new. */
  isStopping = false;
  workloadError: unknown;
  #failure: Failure | undefined;
  #undecided = 0;
  #state: ReadonlyMap<string, string> = new Map();

  constructor(options: SimulateOptions) {
    this.options = options;
    const { servers = 3, clients: wantedClients = 3, operations = operationsDefault } = options;
    for (const [name, value, max] of [
      ["servers", servers, serversMax],
      ["clients", wantedClients, clientsMax],
      ["operations", operations, operationsMax],
    ] as const) {
      if (Number.isInteger(value) && value >= 1 && value <= max) continue;
      throw new AgentError("bad-request", {
        message: `Cannot simulate: "${name}" must be a whole number from 1 to ${max}, not ${value}`,
      });
    }
    const random = createRandom(seedOf(options.seed)).fork("options");
    const drawn = drawFaults(random.fork("faults"), options.profile);
    this.#size = options.servers ?? (random.uint32() % 3 === 0 ? 5 : 3);
    const clients = options.clients ?? 3 + (random.uint32() % 4);
    const wanted = options.faults ?? "swarm";
    let faults = wanted === "swarm" ? drawn : wanted === "none" ? noFaults : { ...noFaults, ...wanted };
    for (const family of options.without ?? []) faults = withoutFamily(faults, family);
    this.trace = new Trace(options.trace === true);
    this.group = new Group(options.seed, this.#size, faults, this.trace);
    const locks = new Set(options.workload === undefined ? lockKeys : []);
    this.clients = Array.from({ length: clients }, (_, at) => new Client(this.group, at + 1, this.history, locks));
  }

  /** One event at a time, until it is over. Errors become the failure. */
  *steps(work: (clients: readonly Client[], done: () => void) => void): Generator<void> {
    try {
      yield* this.#phases(work);
    } catch (error) {
      this.#failure = failureOf(error);
    }
  }

  outcome(): Simulation {
    return {
      seed: this.options.seed,
      failure: this.#failure,
      hash: this.trace.hash,
      events: this.trace.events,
      virtualMillis: this.group.now,
      committed: this.group.ledger.applied.length,
      operations: this.history.count,
      faults: this.group.faults,
      servers: this.#size,
      clients: this.clients.length,
      undecided: this.#undecided,
      trace: this.trace.lines,
      state: this.#state,
    };
  }

  *#phases(work: (clients: readonly Client[], done: () => void) => void): Generator<void> {
    let done = false;
    work(this.clients, () => {
      done = true;
    });
    yield* this.#until(safetyLimit, () => done);
    this.isStopping = true;
    const { recovery = "quick" } = this.options;
    const pace = paceOf(recovery, this.group.faults.timing);
    let survivors = this.group.heal(pace);
    for (const client of this.clients) client.retriesForever = true;
    if (!(yield* this.#until(livenessLimit, () => done)))
      throw new LivenessFailure(`${livenessLimit} ms after the faults ended requests are still waiting`);
    yield* this.#checkLiveness("the faults ended");
    if (recovery === "slow") {
      this.group.restartLeader();
      yield* this.#checkLiveness("the leader was restarted");
      survivors = [...survivors, ...this.group.healOthers(pace)];
    }
    const disagreement = (): string | undefined => this.#disagreement(survivors);
    if (!(yield* this.#until(livenessLimit, () => disagreement() === undefined)))
      throw new LivenessFailure(`${livenessLimit} ms after the faults ended ${disagreement()}`);
    this.#agree(survivors);
    this.#undecided = this.history.check();
  }

  /** Each client must be told that a write took effect. `since` names the last trouble. */
  *#checkLiveness(since: string): Generator<void> {
    const { clients } = this;
    let completed = 0;
    for (const client of clients) probe(client, this, () => completed++);
    if (!(yield* this.#until(livenessLimit, () => completed === clients.length)))
      throw new LivenessFailure(`${livenessLimit} ms after ${since} ${completed} of ${clients.length} clients were answered`);
  }

  /** False when the time was not enough. */
  *#until(duration: Millis, holds: () => boolean): Generator<void, boolean> {
    const { group, trace } = this;
    const end = group.now + duration;
    while (!holds()) {
      if (this.workloadError !== undefined)
        throw new WorkloadFailure(messageOf(this.workloadError), { cause: this.workloadError });
      if (group.now > end) return false;
      if (trace.events > eventsMax) throw new LivenessFailure(`${eventsMax} events were not enough`);
      if (!group.step()) throw new LivenessFailure("nothing is left to happen");
      yield;
    }
    return true;
  }

  /** Says on what the survivors that are in the group do not agree yet. */
  #disagreement(survivors: readonly GroupServer[]): string | undefined {
    const { leader } = this.group;
    const { machine, catalog } = leader ?? {};
    if (leader === undefined || machine === undefined || catalog === undefined || !survivors.includes(leader))
      return "nobody leads";
    if (machine.appliedIndex < this.group.ledger.applied.length) return `${leader.id} has not applied everything`;
    // Nobody renews sessions any more.
    const session = catalog.evaluate({ kind: "sessions" }).result.find(({ ttl }) => ttl !== "");
    if (session !== undefined && this.options.workload === undefined) return `session ${session.id} outlives its TTL`;
    for (const server of survivors) {
      if (!machine.configuration.servers.some(({ id }) => id === server.id)) continue;
      if (server.machine?.appliedIndex !== machine.appliedIndex) return `${server.id} has not caught up with ${leader.id}`;
    }
    return undefined;
  }

  #agree(survivors: readonly GroupServer[]): void {
    const { leader, ledger } = this.group;
    const { machine, catalog } = leader ?? {};
    if (leader === undefined || machine === undefined || catalog === undefined) return;
    const index = machine.appliedIndex;
    if (index < ledger.acknowledged) throw new Violation("nothing acknowledged is lost", `${leader.id} ends at ${index}`);
    for (const server of survivors)
      if (server.catalog !== undefined && server.machine?.appliedIndex === index)
        ledger.compare(server.id, index, server.catalog);
    ledger.changes.read(catalog);
    const all = catalog.evaluate({ kind: "kvList", prefix: "" }).result;
    this.#state = new Map(all.map(({ key, value }) => [key, text(value)]));
  }
}

function failureOf(error: unknown): Failure {
  const message = messageOf(error);
  const stack = error instanceof Error ? error.stack : undefined;
  if (error instanceof Violation) return { kind: "safety", checker: error.checker, message, stack };
  if (error instanceof LivenessFailure) return { kind: "liveness", checker: "liveness", message, stack };
  if (error instanceof WorkloadFailure) return { kind: "workload", checker: "workload", message, stack };
  return { kind: "crash", checker: "assertion", message, stack };
}

/** Everyone does its operations, then it is done. */
function runDrawn(run: Run, clients: readonly Client[], operations: number, done: () => void): void {
  let working = clients.length;
  const begin = (): void => {
    for (const client of clients) {
      const workload = new DrawnWorkload(client);
      let left = operations;
      const next = (): void => {
        if (left-- > 0 && !run.isStopping) run.group.at(workload.pause, () => workload.next(next));
        else if (--working === 0) done();
      };
      next();
    }
  };
  registerFirst(clients, begin);
}

/** The node that sessions are bound to; tried until somebody took it. */
function registerFirst(clients: readonly Client[], then: () => void): void {
  const again = (): void =>
    clients[0]?.write(registerNode, (outcome) => {
      if (outcome.kind === "done") then();
      else again();
    });
  again();
}

function probe(client: Client, run: Run, complete: () => void): void {
  const attempt = (): void => {
    client.write({ kind: "barrier" }, (outcome) => {
      if (outcome.kind === "done") complete();
      else run.group.at(1, attempt);
    });
  };
  attempt();
}

function runWorkload(
  run: Run,
  clients: readonly Client[],
  workload: (client: SimulatedClient) => Promise<void>,
  done: () => void,
): void {
  let working = clients.length;
  const begin = (): void => {
    const ended = (): void => {
      if (--working === 0) done();
    };
    for (const client of clients)
      workload(simulatedClient(run.group, client)).then(ended, (error: unknown) => {
        if (isUnavailable(error)) ended();
        else run.workloadError ??= error ?? new Error("the workload failed");
      });
  };
  registerFirst(clients, begin);
}
