/** Programs that hold locks as Consul's Go library does, and give one up at the first doubt. */
import { setMaxListeners } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import type { RunningAgent } from "../../support/program.ts";
import { call, must } from "../side-by-side/production/http.ts";
import type { Traffic } from "../side-by-side/production/traffic.ts";

const holderCount = 10;
/** The shortest TTL that Consul allows by default. Holders renew after half of it. */
const ttlSeconds = 10;

export class LockHolders {
  lost = 0;
  readonly #traffic: Traffic;
  readonly #abort = new AbortController();

  constructor(traffic: Traffic) {
    this.#traffic = traffic;
    setMaxListeners(0, this.#abort.signal);
  }

  async start(agents: readonly RunningAgent[]): Promise<void> {
    for (let at = 0; at < holderCount; at++) {
      const agent = agents[at % agents.length] as RunningAgent;
      const { ID: session } = await must<{ ID: string }>(agent, "PUT", "/v1/session/create", { TTL: `${ttlSeconds}s` });
      await must(agent, "PUT", `/v1/kv/locks/${at}?acquire=${session}`, at);
      void this.#renew(agent, session);
      void this.#watch(agent, `locks/${at}`, session);
    }
  }

  stop(): void {
    this.#abort.abort();
  }

  async #renew(agent: RunningAgent, session: string): Promise<void> {
    const { signal } = this.#abort;
    for (;;) {
      await pause((ttlSeconds * 1000) / 2);
      const response = await call(agent, "PUT", `/v1/session/renew/${session}`, { signal });
      if (signal.aborted) return;
      this.#traffic.succeeded("renewal", response);
    }
  }

  async #watch(agent: RunningAgent, key: string, session: string): Promise<void> {
    const { signal } = this.#abort;
    let index = "0";
    for (;;) {
      const response = await call(agent, "GET", `/v1/kv/${key}?consistent&index=${index}`, { silenceMax: 400_000, signal });
      if (signal.aborted) return;
      if (response.status !== 200 || !response.body.includes(session)) break;
      index = response.index;
    }
    this.lost++;
  }
}
