/** The last answers of blocking queries, which run for as long as calls use them. */
import { runDetached } from "../context.ts";
import { ConsulError, isTemporary } from "../errors.ts";
import type { RequestOptions, Transport } from "../transport.ts";
import { linkedAbortController, pause, waitAtMost } from "../waiting.ts";
import { watch } from "../watch.ts";

/** Each watch has a connection, and by default an agent accepts 200 from one address. */
const runningMax = 150;
/** A client keeps this many watches even if the agent has no connections left. */
const runningMin = 6;
/** A first call looks this often whether there is room for its watch. */
const roomInterval = 50;
const keptMax = 1024;
/** A watch looks this often whether it is idle, which also shows that it is alive. */
const tickInterval = 500;
/**
 * A watch that has not ticked for this long is replaced. A Worker's timers and connections end
 * silently with the request that began them, and a function as a service is frozen between calls.
 */
const silenceMax = 2000;
/** A call waits this long for a restarted watch, and then uses the last answer. */
const refreshWaitMax = 1000;

export interface WatchSource<Body, State> {
  readonly path: string;
  readonly query?: RequestOptions["query"];
  shape(body: Body, previous: State | undefined): State;
  /** Returns the state that an error stands for, if it stands for one. */
  recover?(error: unknown): State | undefined;
}

interface Run {
  readonly controller: AbortController;
  readonly startedAt: number;
  /** Resolves at the first answer or failure. */
  readonly firstResponse: Promise<void>;
  hasHeard: boolean;
  tickedAt: number;
}

interface Entry {
  state?: unknown;
  failure?: unknown;
  run?: Run | undefined;
  usedAt: number;
}

const isAlive = (run: Run | undefined): boolean => run !== undefined && performance.now() - run.tickedAt < silenceMax;

export class BlockingQueryCache {
  /** Grows with each change of any state. */
  revision = 0;
  readonly #waiting = new Set<AbortController>();
  readonly #entries = new Map<string, Entry>();
  readonly #running = new Set<Entry>();
  readonly #transport: Transport;
  readonly #idleTimeout: number;
  readonly #onIdle: () => void;

  constructor(transport: Transport, idleTimeout: number, onIdle: () => void) {
    this.#transport = transport;
    this.#idleTimeout = idleTimeout;
    this.#onIdle = onIdle;
  }

  /**
   * Returns a promise only if it has to wait. That rejects if the token is refused, or if no agent
   * has ever answered.
   */
  latest<Body, State>(key: string, source: () => WatchSource<Body, State>): State | Promise<State> {
    const entry = this.#entries.get(key) ?? this.#add(key);
    entry.usedAt = performance.now();
    const isCurrent = entry.state !== undefined && entry.run?.hasHeard && entry.usedAt - entry.run.tickedAt < silenceMax;
    return isCurrent ? (entry.state as State) : this.#refreshed(entry, source);
  }

  async #refreshed<Body, State>(entry: Entry, source: () => WatchSource<Body, State>): Promise<State> {
    const began = entry.usedAt;
    // There may be no room for a run yet. One may fall silent, and workerd then rejects
    // `firstResponse`.
    for (let run: Run | undefined; !run?.hasHeard; ) {
      run = isAlive(entry.run) ? entry.run : this.#start(entry, source());
      if (run?.hasHeard) break;
      const { addresses, timeout } = this.#transport;
      const waitMax = entry.state === undefined ? timeout * addresses.length + tickInterval : refreshWaitMax;
      const left = Math.min(began, run?.startedAt ?? began) + waitMax - performance.now();
      if (left <= 0) break;
      await (run
        ? waitAtMost(run.firstResponse, Math.min(left, tickInterval)).catch(() => (run!.tickedAt = -Infinity))
        : pause(roomInterval));
    }
    if (entry.state !== undefined) return entry.state as State;
    throw entry.failure ?? new ConsulError("unavailable", `The watch of ${source().path} ended without an answer`);
  }

  /** Also resolves after a tick, so that a caller which reads again keeps its watches running. */
  async waitForChange(revision: number, signal: AbortSignal): Promise<void> {
    if (revision !== this.revision) return;
    const waiting = linkedAbortController(signal);
    this.#waiting.add(waiting);
    await pause(tickInterval, waiting.signal);
    this.#waiting.delete(waiting);
    waiting.abort();
  }

  stop(): void {
    for (const entry of this.#running) this.#end(entry);
    this.checkIdle();
  }

  checkIdle(): void {
    if (this.#running.size === 0) this.#onIdle();
  }

  #add(key: string): Entry {
    if (this.#entries.size >= keptMax) {
      const [oldestKey, oldest] = [...this.#entries].reduce((a, b) => (b[1].usedAt < a[1].usedAt ? b : a));
      // A call may be waiting for the first response. The watch then ends when it is idle.
      if (oldest.run?.hasHeard) this.#end(oldest);
      this.#entries.delete(oldestKey);
    }
    const entry = { usedAt: 0 };
    this.#entries.set(key, entry);
    return entry;
  }

  #end(entry: Entry): void {
    const { run } = entry;
    entry.run = undefined;
    this.#running.delete(entry);
    abortIfAllowed(run?.controller);
  }

  /** Ends the less used half of the watches, because other processes share the agent's limit. */
  #freeConnections(): void {
    const byUse = [...this.#running].filter(({ run }) => run?.hasHeard).sort((a, b) => b.usedAt - a.usedAt);
    for (const entry of byUse.slice(Math.max(byUse.length >> 1, runningMin))) this.#end(entry);
  }

  /** Starts nothing while all watches wait for their first answer, because calls wait for them. */
  #start<Body, State>(entry: Entry, source: WatchSource<Body, State>): Run | undefined {
    this.#end(entry);
    if (this.#running.size >= runningMax) {
      const spare = [...this.#running].filter(({ run }) => run?.hasHeard || !isAlive(run));
      if (spare.length === 0) return undefined;
      this.#end(spare.reduce((a, b) => (b.usedAt < a.usedAt ? b : a)));
    }
    this.#running.add(entry);
    let resolve!: () => void;
    const firstResponse = new Promise<void>((settle) => (resolve = settle));
    const run: Run = {
      controller: new AbortController(),
      startedAt: performance.now(),
      tickedAt: performance.now(),
      firstResponse,
      hasHeard: false,
    };
    entry.run = run;
    runDetached(() => {
      void this.#tick(entry, run);
      void this.#follow(entry, run.controller.signal, source, () => {
        run.hasHeard = true;
        resolve();
      });
    });
    return run;
  }

  async #tick(entry: Entry, run: Run): Promise<void> {
    while (entry.run === run) {
      run.tickedAt = performance.now();
      if (run.hasHeard && run.tickedAt - entry.usedAt >= this.#idleTimeout) this.#end(entry);
      else await pause(tickInterval, run.controller.signal);
    }
    this.checkIdle();
  }

  async #follow<Body, State>(
    entry: Entry,
    signal: AbortSignal,
    source: WatchSource<Body, State>,
    hear: () => void,
  ): Promise<void> {
    const report = (error: unknown): void => {
      const recovered = source.recover?.(error);
      if (recovered !== undefined) entry.state = recovered;
      else if (entry.state !== undefined) this.#transport.report(error);
      entry.failure = error;
      const isThrottled = (error as ConsulError).status === 429;
      if (isThrottled && `${error}`.includes("connections")) this.#freeConnections();
      // A first call waits for the next attempt of a throttled watch.
      if (!isThrottled || entry.state !== undefined) hear();
    };
    const options = { signal, ...(source.query && { query: source.query }) };
    try {
      for await (const body of watch({ ...this.#transport, report }, source.path, options, (body: Body) => body)) {
        entry.state = source.shape(body, entry.state as State | undefined);
        hear();
        this.revision++;
        this.#waiting.forEach(abortIfAllowed);
        this.#waiting.clear();
      }
    } catch (error) {
      // A token that has lost its right also loses what it has learned.
      if (!isTemporary(error)) entry.state = undefined;
      entry.failure = error;
      if (!signal.aborted) this.#end(entry);
    } finally {
      hear();
    }
  }
}

function abortIfAllowed(controller: AbortController | undefined): void {
  try {
    controller?.abort();
  } catch {
    // workerd lets only the request that made a controller abort it. Its work ends with it.
  }
}
