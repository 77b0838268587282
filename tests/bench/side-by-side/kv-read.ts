/** Measures reads of one key in each of the three consistency modes. */
import type { Figure } from "./figures.ts";
import { load, warmUp } from "./load.ts";
import { type BenchOptions, put, startServer } from "./options.ts";

export async function* kvRead(options: BenchOptions): AsyncGenerator<Figure> {
  const agent = await startServer(options);
  await put(agent, "/v1/kv/bench", "hello");
  await warmUp({ port: agent.ports.http, send: "/v1/kv/bench" });
  for (const [mode, query] of [
    ["default", ""],
    ["stale", "?stale"],
    ["consistent", "?consistent"],
  ] as const) {
    const read = await load({ port: agent.ports.http, send: `/v1/kv/bench${query}`, seconds: options.seconds });
    yield { name: `KV get, ${mode}, 64 clients`, unit: "/s", value: read.perSecond };
    yield { name: `KV get, ${mode}, 64 clients, p99`, unit: "ms", value: read.p99 };
  }
}
