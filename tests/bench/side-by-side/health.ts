/** Measures queries for the healthy instances of a service, with few and with many instances. */
import type { Figure } from "./figures.ts";
import { load, warmUp } from "./load.ts";
import { type BenchOptions, startServer } from "./options.ts";
import { instances, registerServices } from "./services.ts";

export async function* health(options: BenchOptions): AsyncGenerator<Figure> {
  const agent = await startServer(options);
  await registerServices(agent);
  for (const service of ["few", "many"] as const) {
    const path = `/v1/health/service/${service}?passing` as const;
    await warmUp({ port: agent.ports.http, send: path });
    const read = await load({ port: agent.ports.http, send: path, seconds: options.seconds });
    yield { name: `health of ${instances[service]} instances, 64 clients`, unit: "/s", value: read.perSecond };
    yield { name: `health of ${instances[service]} instances, 64 clients, p99`, unit: "ms", value: read.p99 };
  }
}
