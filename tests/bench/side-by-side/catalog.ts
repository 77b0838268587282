/**
 * Measures registrations in the catalog. As agents do, it registers nodes with their services, and
 * registers them again unchanged.
 */
import type { Figure } from "./figures.ts";
import { load, warmUp } from "./load.ts";
import { type BenchOptions, startServer } from "./options.ts";

export async function* catalog(options: BenchOptions): AsyncGenerator<Figure> {
  const { ports } = await startServer(options);
  await warmUp({ port: ports.http, send: "register" });
  const registered = await load({ port: ports.http, send: "register", seconds: options.seconds });
  yield { name: "catalog registration, 64 clients", unit: "/s", value: registered.perSecond };
}
