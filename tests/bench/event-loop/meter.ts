/**
 * Measures the longest turn of the event loop in another Node process, in CPU time of its main
 * thread. Time for which the thread waited for a CPU does not count.
 */
import http from "node:http";
import { freePorts } from "../../support/program.ts";

/** Runs in the measured process, before the program. */
const script = `
  import { openSync, readSync } from "node:fs";
  import http from "node:http";
  // The first number is the time for which the thread has run, in nanoseconds.
  const thread = openSync("/proc/self/task/" + process.pid + "/schedstat", "r");
  const line = Buffer.alloc(100);
  const used = () => parseInt(line.latin1Slice(0, readSync(thread, line, 0, 100, 0))) / 1e6;
  let measuring = false;
  let longest = 0;
  let turnBegun = 0;
  const tick = () => {
    const now = used();
    longest = Math.max(longest, now - turnBegun);
    turnBegun = now;
    if (measuring) setImmediate(tick);
  };
  http.createServer((request, response) => {
    response.end(String(Math.round(longest)));
    measuring = request.url === "/begin";
    longest = 0;
    turnBegun = used();
    if (measuring) setImmediate(tick);
  }).listen(Number(process.env.TURN_METER_PORT), "127.0.0.1").unref();
`;

/** The name of a workload, and its longest turn in each round. */
export type Measurement = readonly [name: string, turns: readonly number[]];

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

  /** The longest turn during `act`, in milliseconds. It includes garbage collections. */
  async longest(act: () => Promise<unknown>): Promise<number> {
    await this.#request("/begin");
    await act();
    return Number(await this.#request("/end"));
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
