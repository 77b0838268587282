/** Measures writes of keys to a single server. Each answer means that the write is on the disk. */
import type { Figure } from "./figures.ts";
import { load, warmUp } from "./load.ts";
import { type BenchOptions, startServer } from "./options.ts";

export async function* kvWrite(options: BenchOptions): AsyncGenerator<Figure> {
  const { ports } = await startServer(options);
  const write = { port: ports.http, send: "put", seconds: options.seconds } as const;
  await warmUp(write);
  const alone = await load({ ...write, connections: 1 });
  yield { name: "KV put, 1 client", unit: "/s", value: alone.perSecond };
  yield { name: "KV put, 1 client, p50", unit: "ms", value: alone.p50 };
  const many = await load(write);
  yield { name: "KV put, 64 clients", unit: "/s", value: many.perSecond };
  yield { name: "KV put, 64 clients, p99", unit: "ms", value: many.p99 };
}
