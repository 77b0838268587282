/** Measures queries at a client agent: through its server, and from its cache. */
import { RunningAgent, temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import type { Figure } from "./figures.ts";
import { dnsThroughput, load, warmUp } from "./load.ts";
import { type BenchOptions, settings, startServer } from "./options.ts";
import { instances, registerServices } from "./services.ts";

export async function* client(options: BenchOptions): AsyncGenerator<Figure> {
  const { command, seconds } = options;
  const server = await startServer(options);
  await registerServices(server);
  const health = async (where: string, { ports }: RunningAgent, service: "few" | "many", query: string): Promise<Figure> => {
    const requests = { port: ports.http, send: `/v1/health/service/${service}?passing${query}` } as const;
    await warmUp(requests);
    const { perSecond } = await load({ ...requests, seconds });
    return { name: `${where}: health of ${instances[service]} instances`, unit: "/s", value: perSecond };
  };
  for (const isCached of [false, true]) {
    const where = isCached ? "client agent, cached" : "client agent";
    const role = [`-node=cached-${isCached}`, "-bind=127.0.0.1", `-retry-join=127.0.0.1:${server.ports.serfLan}`];
    const args = [...role, `-data-dir=${temporaryFolder()}`, `-hcl=${settings} dns_config { use_cache = ${isCached} }`];
    const agent = await RunningAgent.start({ command, args, ready: /Consul agent running!/ });
    await until<readonly unknown[]>(agent, "/v1/health/service/few", (found) => found.length > 0);
    for (const service of ["few", "many"] as const) yield await health(where, agent, service, isCached ? "&cached" : "");
    if (!isCached) {
      // Equal reads of many clients share calls. One client shows the cost of a single call.
      const alone = await load({ port: agent.ports.http, send: "/v1/health/service/many?passing", connections: 1, seconds });
      yield { name: `${where}: health of ${instances.many} instances, 1 client`, unit: "/s", value: alone.perSecond };
    }
    const value = await dnsThroughput(agent.ports.dns, "few.service.consul A", seconds);
    yield { name: `${where}: DNS, ${instances.few} instances, A`, unit: "/s", value };
  }
  yield await health("its server", server, "few", "");
}
