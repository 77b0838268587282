/** Runs the rows of one program, each in its own turn, and records what one operation costs. */
import { setTimeout as pause } from "node:timers/promises";
import { messageOf } from "../../../../core/base/errors/errors.ts";
import type { BenchOptions } from "../options.ts";
import { peakMemoryOf, resetPeakMemory } from "../process.ts";
import { sum } from "../production/meters.ts";
import { waitForTurn } from "../production/pace.ts";
import { Stopwatch } from "../stopwatch.ts";
import type { Agents } from "./agents.ts";
import type { Api } from "./api.ts";
import { assertContains } from "./checks.ts";
import { range } from "./lists.ts";
import { newStamp, type StampedWrite } from "./writes.ts";

/** Loading, starts and commands run "once". All other rows run on cold and on warm agents. */
export type Phase = "once" | "cold" | "warm";
/** A "repeated read" is mostly served from a cache, and has a twin that is "after a write". */
export type Category = "repeated read" | "after a write" | "short command" | "long command" | "other";

/** For one operation. Times are in milliseconds. */
export interface Cost {
  /** Of both agents, and of the command if there is one. */
  readonly cpu: number;
  readonly wall: number;
  /** The peak in MiB: of the command if there is one, or else of both agents. */
  readonly memory: number;
}

export interface RowResult {
  readonly name: string;
  readonly category: Category;
  readonly phase: Phase;
  readonly outcome: Cost | { readonly error: string };
}

/** `at` counts the operations of a row, and continues in the next phase. */
type Operation = (at: number) => Promise<unknown>;

export interface RowOptions {
  readonly category?: Category;
  /** These prepare and undo an operation. They run around a batch, and are not timed. */
  readonly before?: Operation;
  readonly after?: Operation;
  readonly batchMax?: number;
  /** With more than 1, an operation that is not timed comes first, and fills the caches. */
  readonly operationsMin?: number;
  /** This limit and the next are multiplied by the effort. */
  readonly operationsMax?: number;
  readonly milliseconds?: number;
}

const defaults = { category: "other", batchMax: 100, operationsMin: 2, operationsMax: 600, milliseconds: 80 } as const;

/** Agents count as idle when they use less than this share of a core. */
const idleShareMax = 0.1;
const settleBeforeRow = { milliseconds: 10, attemptsMax: 30 };

export class Harness {
  readonly results: RowResult[] = [];
  phase: Phase = "once";

  readonly #agents: Agents;
  readonly #selected: RegExp;
  readonly #effort: number;
  readonly #operationsByRow = new Map<string, number>();

  constructor(agents: Agents, { rows, effort }: BenchOptions) {
    this.#agents = agents;
    this.#selected = new RegExp(rows);
    this.#effort = effort;
  }

  /** Repeats `operation`. If it fails, the other rows still run. */
  async row(name: string, operation: Operation, options: RowOptions = {}): Promise<void> {
    if (!this.#selected.test(name)) return;
    await waitForTurn();
    const settings = { ...defaults, ...options };
    const outcome = await this.#repeat(name, operation, settings).catch((error) => ({ error: messageOf(error) }));
    this.results.push({ name, category: settings.category, phase: this.phase, outcome });
  }

  /** A row for a read. Given `afterWrite`, which writes and reads, also a row for that. */
  async twins(name: string, read: Operation, afterWrite?: Operation): Promise<void> {
    if (afterWrite === undefined) return this.row(name, read);
    await this.row(name, read, { category: "repeated read" });
    await this.row(`${name}, after a write`, afterWrite, { category: "after a write" });
  }

  /** The twins for a GET request. Each response after a write must show the stamp of that write. */
  read<Body>(name: string, api: Api, path: string, check: (body: Body) => void, write?: StampedWrite): Promise<void> {
    const read = async (): Promise<string> => {
      const { text } = await api.get(path);
      check(JSON.parse(text));
      return text;
    };
    if (write === undefined) return this.row(name, read);

    return this.twins(name, read, async () => {
      const stamp = newStamp();
      await write(stamp);
      assertContains(await read(), stamp);
    });
  }

  /** A row that later rows depend on. It runs even if it is not selected, and it must not fail. */
  async step<Result>(name: string, operations: number, action: () => Promise<Result>): Promise<Result> {
    await waitForTurn();
    const stopwatch = this.#startRecording();
    const result = await stopwatch.time(action);
    const outcome = this.#costOf(stopwatch, operations);
    if (this.#selected.test(name)) this.results.push({ name, category: "other", phase: this.phase, outcome });
    return result;
  }

  /** Waits until the agents have finished their earlier work, such as a garbage collection. */
  async settle({ milliseconds, attemptsMax }: typeof settleBeforeRow): Promise<void> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const stopwatch = new Stopwatch(() => this.#agents.pids);
      await stopwatch.time(() => pause(milliseconds));
      if (stopwatch.cpu < idleShareMax * milliseconds) return;
    }
  }

  async #repeat(name: string, operation: Operation, settings: RowOptions & Required<Pick<RowOptions, keyof typeof defaults>>) {
    const { before, after, batchMax, operationsMin, operationsMax, milliseconds } = settings;
    const runBatch = async (stopwatch: Stopwatch, length: number): Promise<void> => {
      const indexes = range(length).map(() => this.#nextIndex(name));
      await runEach(indexes, before);
      if (before !== undefined) await Stopwatch.letWorkFinish();
      await stopwatch.time(() => runEach(indexes, operation));
      await runEach(indexes, after);
    };

    if (operationsMin > 1) await runBatch(new Stopwatch(() => []), 1);
    await this.settle(settleBeforeRow);

    const stopwatch = this.#startRecording();
    const deadline = performance.now() + milliseconds * this.#effort;
    let operations = 0;
    const hasBudget = (): boolean => performance.now() < deadline && operations < operationsMax * this.#effort;
    const wantsMore = (): boolean => operations < operationsMin || hasBudget();

    if (before === undefined && after === undefined) {
      await stopwatch.time(async () => {
        for (; wantsMore(); operations++) await operation(this.#nextIndex(name));
      });
    }
    while (wantsMore()) {
      const length = Math.min(batchMax, Math.max(operationsMin, operations));
      await runBatch(stopwatch, length);
      operations += length;
    }
    return this.#costOf(stopwatch, operations);
  }

  #nextIndex(name: string): number {
    const index = this.#operationsByRow.get(name) ?? 0;
    this.#operationsByRow.set(name, index + 1);
    return index;
  }

  #startRecording(): Stopwatch {
    this.#agents.commandPeak = 0;
    for (const pid of this.#agents.pids) resetPeakMemory(pid);
    return new Stopwatch(() => this.#agents.pids);
  }

  #costOf({ cpu, wall }: Stopwatch, operations: number): Cost {
    const memory = this.#agents.commandPeak || sum(this.#agents.pids.map(peakMemoryOf));
    return { cpu: cpu / operations, wall: wall / operations, memory };
  }
}

async function runEach(indexes: readonly number[], operation: Operation | undefined): Promise<void> {
  for (const at of indexes) await operation?.(at);
}
