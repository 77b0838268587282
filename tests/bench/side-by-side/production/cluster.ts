/**
 * Measures a cluster with many services, many tokens and constant change. The amount of work and
 * its rates are fixed, so the CPU times of two programs can be compared.
 *
 *   load the catalog ─► each kind of request alone ─► watchers ─► mixed load ─► lists
 *     ─► ten minutes of mixed load ─► all that again with other names ("warm") ─► recovery
 */
import { setTimeout as pause } from "node:timers/promises";
import type { RunningAgent } from "../../../support/program.ts";
import type { Figure } from "../figures.ts";
import type { BenchOptions } from "../options.ts";
import { type Catalog, inventCatalog, type Service, seeded } from "./catalog.ts";
import { type Deployment, deploy, fill, raftOf, type Variant } from "./deployment.ts";
import { call, must } from "./http.ts";
import { figure, Meter, peakOf, percentiles, probeStalls, sum } from "./meters.ts";
import { becomes, evenly, inParallel, waitForTurn } from "./pace.ts";
import { recovery } from "./recovery.ts";
import { Traffic } from "./traffic.ts";
import { Watchers } from "./watchers.ts";

const mixedLoadSeconds = 30;
/** A change that a watcher has not seen this long after the mixed load counts as missed. */
const lateSecondsMax = 20;
export const watchersAt = (scale: number): number => Math.round(3000 * Math.min(1, scale));

export async function* productionCluster({ command, scale, seed, warmUpSeconds }: BenchOptions): AsyncGenerator<Figure> {
  const random = seeded(seed);
  const deployment = await deploy(command);
  const { servers, firstTerm } = deployment;
  let catalog = inventCatalog(random, scale);
  let traffic = new Traffic(deployment, catalog, random);
  yield* underLoad(deployment, catalog, traffic, scale);
  if (warmUpSeconds > 0) {
    await waitForTurn();
    const watchers = new Watchers(traffic);
    await watchers.start(deployment, catalog.services, watchersAt(scale));
    await sendMixedLoad(traffic, warmUpSeconds);
    watchers.stop();
    yield* prefixed("until warm", traffic.failures());
    const { nodes } = catalog;
    await inParallel({ width: 8, count: nodes.length }, (at) =>
      must(servers[0], "PUT", "/v1/catalog/deregister", { Node: nodes[at]?.Node }),
    );
    await waitForTurn();
    // The same seed gives the same sizes and popularity, so the two states can be compared.
    const again = seeded(seed);
    catalog = inventCatalog(again, scale, "w");
    traffic = new Traffic(deployment, catalog, again);
    yield* prefixed("warm", underLoad(deployment, catalog, traffic, scale));
  }
  yield figure("elections under load", "count", (await raftOf(servers[0])).term - firstTerm);
  yield* recovery(deployment, traffic, catalog.services.at(-1) as Service);
  yield figure("elections in all", "count", (await raftOf(servers[0])).term - firstTerm);
  yield* traffic.failures();
}

async function* prefixed(prefix: string, figures: AsyncIterable<Figure> | Iterable<Figure>): AsyncGenerator<Figure> {
  for await (const one of figures) yield { ...one, name: `${prefix}, ${one.name}` };
}

async function* underLoad(deployment: Deployment, catalog: Catalog, traffic: Traffic, scale: number): AsyncGenerator<Figure> {
  yield* fill(deployment, catalog);
  yield* alone(deployment, traffic, catalog.services[0] as Service);

  const { servers, clients, agents } = deployment;
  const watchers = new Watchers(traffic);
  const starting = new Meter(agents);
  await watchers.start(deployment, catalog.services, watchersAt(scale));
  await pause(2000);
  const started = starting.stop();
  yield figure("watchers start: CPU of the servers", "s", started.cpu(...servers) / 1000);
  yield figure("watchers start: CPU of a client agent", "s", started.cpu(...clients) / 2000);
  const waiting = new Meter(agents);
  await pause(5000);
  const { wall, cpu } = waiting.stop();
  yield figure("idle watchers: CPU of the servers", "% of a core", (100 * cpu(...servers)) / wall);
  yield figure("idle watchers: CPU of a client agent", "% of a core", (50 * cpu(...clients)) / wall);

  yield* mixedLoad(deployment, traffic, watchers);
  watchers.stop();
  yield* lists(deployment, traffic);
}

/** The mixed load with all watchers and requests at two followers. */
export function productionServers(options: BenchOptions): AsyncGenerator<Figure> {
  return measureVariant("at servers", options, () => ({ serverTargets: 2 }));
}

/** The mixed load with tokens that are denied one rack, at a follower and a client agent. */
export function productionRestricted(options: BenchOptions): AsyncGenerator<Figure> {
  return measureVariant("restricted tokens", options, ({ nodes }) => ({
    serverTargets: 1,
    hiddenNodes: nodes.filter(({ Meta }) => Meta["rack"] === "rack-0").map(({ Node }) => Node),
  }));
}

async function* measureVariant(
  name: string,
  { command, scale, seed }: BenchOptions,
  variantOf: (catalog: Catalog) => Variant,
): AsyncGenerator<Figure> {
  const random = seeded(seed);
  const catalog = inventCatalog(random, scale);
  const deployment = await deploy(command, variantOf(catalog));
  const traffic = new Traffic(deployment, catalog, random);
  const watchers = new Watchers(traffic);
  async function* figures(): AsyncGenerator<Figure> {
    yield* fill(deployment, catalog);
    await warmUp(traffic);
    await watchers.start(deployment, catalog.services, watchersAt(scale));
    await pause(2000);
    yield* mixedLoad(deployment, traffic, watchers);
    watchers.stop();
    yield* traffic.failures();
  }
  yield* prefixed(name, figures());
}

/** Warms up code, connections and tokens. */
async function warmUp(traffic: Traffic): Promise<void> {
  await inParallel({ width: 4, count: 600 }, (at) => (at % 2 === 1 ? traffic.lookUp() : traffic.read()));
}

/** The CPU time for one request of each kind, while nothing else happens. */
async function* alone(
  { servers, clients, agents, tokens }: Deployment,
  traffic: Traffic,
  service: Service,
): AsyncGenerator<Figure> {
  const client = (at: number) => clients[at % 2] as RunningAgent;
  const largest = async (at: number) =>
    traffic.succeeded(
      "read",
      await call(client(at), "GET", `/v1/health/service/${service.name}?stale`, { token: tokens[at] as string }),
    );
  await warmUp(traffic);
  for (const [name, count, job] of [
    ["one DNS query", 800, (at: number) => traffic.lookUp(client(at))],
    ["one health read", 400, (at: number) => traffic.read(client(at))],
    ["one read of the largest service", 6, largest],
    ["one change that nobody watches", 300, () => traffic.change()],
  ] as const) {
    const meter = new Meter(agents);
    await inParallel({ width: 4, count }, job);
    const { cpu } = meter.stop();
    yield figure(`${name}: CPU of the client agent`, "ms", cpu(...clients) / count);
    yield figure(`${name}: CPU of the servers`, "ms", cpu(...servers) / count);
  }
}

export async function sendMixedLoad(traffic: Traffic, seconds: number): Promise<void> {
  const periods = seconds / mixedLoadSeconds;
  await Promise.all([
    evenly({ count: 200 * periods, seconds }, () => traffic.change()),
    evenly({ count: 600 * periods, seconds }, () => traffic.lookUp()),
    evenly({ count: 100 * periods, seconds }, () => traffic.read()),
  ]);
}

/** Changes, DNS queries and reads together. "A client agent" is the mean of the two. */
async function* mixedLoad(
  { servers, clients, agents }: Deployment,
  traffic: Traffic,
  watchers: Watchers,
): AsyncGenerator<Figure> {
  for (const times of Object.values(traffic.times)) times.length = 0;
  watchers.wakeups = 0;
  watchers.bytes = 0;
  const probes = [...servers, ...clients].map(probeStalls);
  const meter = new Meter(agents);
  await sendMixedLoad(traffic, mixedLoadSeconds);
  await becomes(() => watchers.unseen === 0, lateSecondsMax);
  const { wall, cpu } = meter.stop();
  yield figure("mixed load: changes that a watcher missed", "count", watchers.unseen);
  const stalls = await Promise.all(probes.map((stop) => stop()));
  yield figure("mixed load: duration", "s", wall / 1000);
  yield figure("mixed load: CPU of all five agents", "s", cpu(...agents) / 1000);
  yield figure("mixed load: CPU of the servers", "s", cpu(...servers) / 1000);
  yield figure("mixed load: CPU of the leader", "s", cpu(servers[0]) / 1000);
  yield figure("mixed load: CPU of a client agent", "s", cpu(...clients) / 2000);
  for (const [kind, times] of Object.entries(traffic.times)) yield* percentiles(`mixed load: ${kind}`, times);
  yield* percentiles("mixed load: change to a watcher", watchers.delays.others);
  yield* percentiles("mixed load: change to a watcher of the largest service", watchers.delays.largest);
  yield figure("mixed load: responses to watchers", "responses", watchers.wakeups);
  yield figure("mixed load: sent to watchers", "MiB", watchers.bytes / 2 ** 20);
  yield figure("mixed load: max probe latency of a client agent", "ms", sum(stalls.slice(servers.length)) / 2);
  yield figure("mixed load: max probe latency of the leader", "ms", stalls[0] as number);
  yield figure("mixed load: max probe latency of any agent", "ms", Math.max(...stalls));
  yield figure("mixed load: peak memory of a client agent", "MiB", sum(clients.map(peakOf)) / 2);
  yield figure("mixed load: peak memory of the leader", "MiB", peakOf(servers[0]));
  yield figure("mixed load: peak memory of a follower", "MiB", peakOf(servers[2]));
}

/** The lists that routers and monitors ask for. A change precedes each request. */
async function* lists({ servers, clients: [client], agents, tokens }: Deployment, traffic: Traffic): AsyncGenerator<Figure> {
  for (const [path, count] of [
    ["/v1/catalog/services", 3],
    ["/v1/catalog/nodes", 3],
    ["/v1/health/state/critical", 3],
    ["/v1/health/state/any", 1],
    ["/v1/internal/ui/services", 1],
  ] as const) {
    const stall = probeStalls(client);
    const meter = new Meter(agents);
    for (const token of tokens.slice(0, count)) {
      await traffic.change();
      traffic.succeeded(path, await call(client, "GET", path, { token }));
    }
    const { cpu } = meter.stop();
    yield figure(`\`${path}\`: CPU of the servers`, "ms", cpu(...servers) / count);
    yield figure(`\`${path}\`: CPU of the client agent`, "ms", cpu(client) / count);
    yield figure(`\`${path}\`: max probe latency of the client agent`, "ms", await stall());
  }
  yield figure("after listing the catalog: peak memory of the leader", "MiB", peakOf(servers[0]));
  yield figure("after listing the catalog: peak memory of a follower", "MiB", peakOf(servers[2]));
  yield figure("after listing the catalog: peak memory of the client agent", "MiB", peakOf(client));
}
