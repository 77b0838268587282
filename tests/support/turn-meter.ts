/**
 * Measures the longest turn of the event loop in another Node process, in CPU time of its main
 * thread. Time for which the thread waited for a CPU does not count.
 */
import { existsSync } from "node:fs";
import http from "node:http";
import { freePorts } from "./program.ts";

const isNode = !("Bun" in globalThis || "Deno" in globalThis) && (process.env["CONSUL_RUNTIME"] ?? "node") === "node";
/** Options for tests that measure turns. */
export const needsTurnMeter: { readonly skip: string | false } = {
  skip: isNode && existsSync("/proc/self/schedstat") ? false : "turns are measured with Node on Linux",
};

/** Runs in the measured process, before the program. */
const script = `
  import { openSync, readSync } from "node:fs";
  import http from "node:http";
  import { constants } from "node:perf_hooks";
  // The first number is the time for which the thread has run, in nanoseconds.
  const thread = openSync("/proc/self/task/" + process.pid + "/schedstat", "r"), line = Buffer.alloc(100);
  const used = () => parseInt(line.latin1Slice(0, readSync(thread, line, 0, 100, 0))) / 1e6;
  let measuring = false, turns = [], begun = 0, start = 0, from = 0;
  const collections = [];
  new PerformanceObserver((list) => collections.push(...list.getEntries())).observe({ type: "gc" });
  const withoutGc = ({ cpu, from, to }) => collections
    .filter(({ startTime, detail }) => startTime >= from && startTime < to && !(detail.flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED))
    .reduce((rest, { duration }) => rest - duration, cpu);
  const maximum = (times) => Math.round(times.reduce((left, right) => Math.max(left, right), 0));
  const tick = () => {
    const now = used(), to = performance.now();
    if (now > begun) turns.push({ cpu: now - begun, from, to });
    begun = now;
    from = to;
    if (measuring) setImmediate(tick);
  };
  const begin = () => {
    start = begun = used();
    from = performance.now();
    setImmediate(tick);
  };
  http.createServer((request, response) => {
    const found = {
      longest: maximum(turns.map(({ cpu }) => cpu)),
      longestWithoutGc: maximum(turns.map(withoutGc)),
      total: Math.round(begun - start),
    };
    measuring = request.url === "/begin";
    turns = [];
    response.end(JSON.stringify(found));
    if (measuring) begin();
  }).listen(Number(process.env.TURN_METER_PORT), "127.0.0.1").unref();
`;

/** Milliseconds of CPU time. */
interface TurnTimes {
  readonly longest: number;
  /** Without the collections that the engine starts. Those that the program forces count. */
  readonly longestWithoutGc: number;
  readonly total: number;
}

export class TurnMeter {
  readonly #port: number;

  private constructor(port: number) {
    this.#port = port;
  }

  static async create(): Promise<TurnMeter> {
    return new TurnMeter((await freePorts(1))[0] as number);
  }

  /** The environment in which the measured program must be started. */
  get env(): Record<string, string> {
    return {
      NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(script)}`,
      TURN_METER_PORT: String(this.#port),
    };
  }

  /** The longest turn during `act`, and all its turns together. */
  async measure(act: () => Promise<void>): Promise<TurnTimes> {
    await this.#request("/begin");
    try {
      await act();
    } catch (error) {
      await this.#request("/end");
      throw error;
    }
    return JSON.parse(await this.#request("/end"));
  }

  /** The longest turn during `act`, in milliseconds. */
  async longest(act: () => Promise<void>): Promise<number> {
    return (await this.measure(act)).longest;
  }

  #request(path: string): Promise<string> {
    return new Promise((resolve, reject) => {
      const request = http.get({ host: "127.0.0.1", port: this.#port, path, agent: false }, (response) => {
        let text = "";
        response.on("data", (chunk) => (text += chunk));
        response.on("end", () => resolve(text));
      });
      request.on("error", reject);
    });
  }
}
