/**
 * `Threads` over node:worker_threads, on Node, Bun and Deno.
 *
 *   main.ts ─► openThreads ─► start(slot) ─► replica.ts of the same runtime ─► joinMainThread
 *
 * Each thread has a runtime of its own. Only the limits for clients are common (holdings.ts).
 */
import type { Clock } from "../../core/ports/clock.ts";
import type { Channel, OpenThreads, Thread } from "../../core/ports/threads.ts";
import { assert, messageOf } from "../../core/types/errors.ts";
import type { Millis } from "../../core/types/ids.ts";
import { builtin } from "./builtin.ts";
import { countCores } from "./cores.ts";
import { clearHoldings, createHoldingsTable, holdingsFor, type HoldingsTable } from "./holdings.ts";
import { ifReadable } from "./permissions.ts";
import type { FullRuntime, RuntimeOptions } from "./runtime.ts";

const fs = builtin<typeof import("node:fs")>("node:fs");
const os = builtin<typeof import("node:os")>("node:os");
const workers = builtin<typeof import("node:worker_threads")>("node:worker_threads");

/** Three times the semi-space that adapters/node/launcher gives the main thread. */
const youngGenerationMegabytes = 12;
/** The longest time between two looks at a thread that should have ended. */
const lookIntervalMax: Millis = 500;

/** The file of a module, or the text of a script. */
export type ThreadProgram = URL | string;

interface ThreadData {
  readonly slot: number;
  readonly table: HoldingsTable;
  /** One shared cell, into which the thread writes its number at the system. */
  readonly task: Int32Array;
}

/** {@link OpenThreads}. Nothing changes in `runtime` until the first thread starts. */
export async function openThreads(runtime: FullRuntime, program: () => ThreadProgram): ReturnType<OpenThreads> {
  const lack = lackOf({ name: runtime.name, platform: runtime.host.platform, version: process.versions.node });
  if (lack !== undefined) return { lack };
  const cores = await countCores(runtime.host, os().availableParallelism());
  let table: HoldingsTable | undefined;
  let firstBuild: string | undefined;
  return {
    cores,
    memory: (bytes) => new SharedArrayBuffer(bytes),
    start(slot) {
      assert(slot >= 1 && slot < cores, `slot ${slot} has a core`);
      if (table === undefined) {
        table = createHoldingsTable(cores, runtime.random);
        runtime.shareLimits(holdingsFor(table, 0));
      }
      try {
        const found = program();
        const build = fingerprint(runtime, found);
        firstBuild ??= build;
        // After an upgrade without a restart, a new thread would not understand the main thread.
        if (build !== firstBuild) throw new Error("the program has changed on disk; restart the agent");
        return startThread(runtime.clock, found, { slot, table, task: new Int32Array(new SharedArrayBuffer(4)) });
      } catch (error) {
        return { ended: Promise.resolve(messageOf(error)), async end() {}, send() {}, onMessage() {} };
      }
    },
  };
}

/** Covers a module's chunks, too, because their names have their hashes. "" without a file. */
function fingerprint({ crypto }: FullRuntime, program: ThreadProgram): string {
  if (typeof program === "string" || !fs().existsSync(program)) return "";
  return crypto.sha256().update(fs().readFileSync(program)).digest().join();
}

/** Says why threads cannot share a port on a runtime, or returns undefined if they can. */
export function lackOf({
  name,
  platform,
  version,
}: Readonly<Record<"name" | "platform" | "version", string>>): string | undefined {
  if (platform !== "linux") return "only Linux spreads the clients of a port over threads";
  if (name !== "node") return undefined;
  const [major = 0, minor = 0] = version.split(".").map(Number);
  const hasReusePort = major > 23 || (major === 23 && minor >= 1) || (major === 22 && minor >= 12);
  return hasReusePort ? undefined : `Node ${version} cannot share a port between threads; use Node 22.12 or 24, Bun or Deno`;
}

function startThread(clock: Clock, program: ThreadProgram, workerData: ThreadData): Thread {
  const worker = new (workers().Worker)(program, {
    eval: typeof program === "string",
    workerData,
    resourceLimits: { maxYoungGenerationSizeMb: youngGenerationMegabytes },
    // Node would otherwise open `process.stdout`, after which a full pipe halts the main thread.
    stdout: true,
    stderr: true,
  });
  let reason: string | undefined;
  const stop = (why: string): void => {
    if (reason !== undefined) return;
    reason = why;
    void worker.terminate();
  };
  worker.on("error", (error) => stop(messageOf(error)));
  worker.on("messageerror", (error) => stop(messageOf(error)));
  const ended = new Promise<string>((resolve) => {
    worker.once("exit", async (code) => {
      reason ??= `it exited with code ${code}`;
      await taskGone(clock, Atomics.load(workerData.task, 0));
      clearHoldings(workerData.table, workerData.slot);
      resolve(reason);
    });
  });
  return {
    ended,
    async end() {
      stop("it was ended");
      await ended;
    },
    send(message) {
      if (reason === undefined) worker.postMessage(enveloped(message));
    },
    onMessage: (receive) => void worker.on("message", ([message]) => reason === undefined && receive(message)),
  };
}

/**
 * Deno searches the arrays and objects of each message that arrives, down to every single byte,
 * which takes 0.1 s for a megabyte. It does not look into a set.
 */
function enveloped(message: unknown): ReadonlySet<unknown> {
  return new Set([message]);
}

/** Deno reports the exit of a thread that still runs and still has its sockets. */
async function taskGone(clock: Clock, task: number): Promise<void> {
  const exists = () => ifReadable(`/proc/self/task/${task}`, fs().existsSync) === true;
  for (let interval = 1; exists(); interval = Math.min(2 * interval, lookIntervalMax))
    await new Promise<void>((resolve) => void clock.after(interval, resolve));
}

/** The number of this thread at the system, or 0 where /proc is hidden. */
function ownTask(): number {
  const link = ifReadable("/proc/thread-self", (path) => fs().readlinkSync(path));
  return Number(link?.split("/").at(-1) ?? 0);
}

/** Begins the program of a thread. Its runtime prints nothing; see `FullRuntime.divertLog`. */
export function joinMainThread(
  createRuntime: (options: RuntimeOptions) => FullRuntime,
  run: (runtime: FullRuntime, channel: Channel) => unknown,
): void {
  const { parentPort, workerData } = workers();
  assert(parentPort !== null, "this program runs in a thread");
  const { slot, table, task } = workerData as ThreadData;
  Atomics.store(task, 0, ownTask());
  const runtime = createRuntime({ logSink() {} });
  runtime.shareLimits(holdingsFor(table, slot));
  run(runtime, {
    send: (message) => parentPort.postMessage(enveloped(message)),
    onMessage: (receive) => void parentPort.on("message", ([message]) => receive(message)),
  });
}
