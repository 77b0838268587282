/** Measures answers that no two requests share, compressed as Consul's Go client asks for them. */
import type { Figure } from "./figures.ts";
import { load, warmUp } from "./load.ts";
import { type BenchOptions, startServer } from "./options.ts";

export async function* agent(options: BenchOptions): AsyncGenerator<Figure> {
  const { ports } = await startServer(options);
  for (const send of ["/v1/status/leader", "/v1/agent/members", "/v1/agent/self"] as const) {
    const requests = { port: ports.http, send, acceptsGzip: true };
    await warmUp(requests);
    yield {
      name: `\`${send}\` with gzip, 64 clients`,
      unit: "/s",
      value: (await load({ ...requests, seconds: options.seconds })).perSecond,
    };
  }
}
