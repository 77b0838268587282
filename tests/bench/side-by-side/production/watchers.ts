/** Blocking queries of applications, and the time that a change takes to reach them. */
import { setMaxListeners } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import type { RunningAgent } from "../../../support/program.ts";
import type { Service } from "./catalog.ts";
import type { Deployment } from "./deployment.ts";
import { call } from "./http.ts";
import { sum } from "./meters.ts";
import { inParallel } from "./pace.ts";
import type { Traffic } from "./traffic.ts";

interface Watcher {
  readonly target: RunningAgent;
  readonly path: string;
  readonly token: string;
  readonly service: Service | undefined;
  /** The marks of the changes that it has not seen yet, and when each change began. */
  readonly expected: Map<string, number>;
}

const watchersOfLargest = 10;

export class Watchers {
  /** Milliseconds from a change to a watcher. */
  readonly delays = { largest: [] as number[], others: [] as number[] };
  wakeups = 0;
  bytes = 0;
  readonly #traffic: Traffic;
  readonly #watchers: Watcher[] = [];
  readonly #abort = new AbortController();

  constructor(traffic: Traffic) {
    this.#traffic = traffic;
    setMaxListeners(0, this.#abort.signal);
    traffic.onChange = (service, mark) => {
      const began = performance.now();
      for (const watcher of this.#watchers) if (watcher.service === service) watcher.expected.set(mark, began);
    };
  }

  /**
   * Starts `count` watchers of the smaller services, ten of the largest, and two of the list of
   * services. They use the tokens in turn, and half of those of a service accept stale answers.
   */
  async start({ targets, tokens }: Deployment, services: readonly Service[], count: number): Promise<void> {
    const begin = async (at: number, path: string, service?: Service): Promise<void> => {
      const target = targets[at % 2] as RunningAgent;
      const token = tokens[at % tokens.length] as string;
      const watcher: Watcher = { target, path, token, service, expected: new Map() };
      const first = await call(target, "GET", path, { token });
      this.#traffic.succeeded("watch", first);
      this.#watchers.push(watcher);
      void this.#follow(watcher, first.index);
    };
    await inParallel({ width: 4, count: count + watchersOfLargest }, (at) => {
      const service = services[at < count ? 1 + (at % (services.length - 1)) : 0] as Service;
      return begin(at, `/v1/health/service/${service.name}${at % 4 < 2 ? "" : "?stale"}`, service);
    });
    for (const at of targets.keys()) await begin(at, "/v1/catalog/services?stale");
  }

  /** The number of changes that watchers still wait for. */
  get unseen(): number {
    return sum(this.#watchers.map(({ expected }) => expected.size));
  }

  stop(): void {
    this.#abort.abort();
  }

  async #follow({ target, path, token, service, expected }: Watcher, index: string): Promise<void> {
    const { signal } = this.#abort;
    while (!signal.aborted) {
      const blocking = `${path}${path.includes("?") ? "&" : "?"}index=${index}&wait=5m`;
      const response = await call(target, "GET", blocking, { token, silenceMax: 400_000, signal });
      if (signal.aborted) return;
      if (!this.#traffic.succeeded("watch", response)) {
        await pause(1000);
        continue;
      }
      index = response.index;
      this.wakeups++;
      this.bytes += response.bytes;
      for (const [mark, began] of expected) {
        if (!response.body.includes(mark)) continue;
        expected.delete(mark);
        this.delays[service?.rank === 1 ? "largest" : "others"].push(response.arrived - began);
      }
    }
  }
}
