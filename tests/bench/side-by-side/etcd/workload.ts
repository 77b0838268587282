/**
 * Measures three servers of Proconsul, Consul or etcd under the same key-value workload. All
 * programs have their default settings.
 *
 *   idle ─► write 50,000 keys ─► read each of them once ─► peak memory
 *
 * The load generator shares the machine, so the CPU time of one operation says more than the rate.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { Figure } from "../figures.ts";
import type { BenchOptions } from "../options.ts";
import { processorOf } from "../process.ts";
import { figure, Meter, peakOf, percentiles, sum } from "../production/meters.ts";
import { type Cluster, startConsul, startEtcd } from "./clusters.ts";

const keys = 50_000;
/** A prime, so that successive requests are spread over all keys. */
const stride = 7919;
const value = Buffer.alloc(100, "v");

export async function* besideEtcd({ command, isEtcd, seconds }: BenchOptions): AsyncGenerator<Figure> {
  const cluster = isEtcd ? await startEtcd(command) : await startConsul(command);
  yield figure("3 idle servers: CPU of all", "% of a core", await idleShare(cluster, seconds));

  const put = (client: number, key: string) => cluster.put(client, key, value);
  yield* measure(cluster, { name: "write, 64 clients", clients: 64, count: keys }, put);
  yield* measure(cluster, { name: "write, 1 client", clients: 1, count: 2000 }, put);
  yield figure("after the writes: peak memory of the leader", "MiB", peakOf(cluster.leader));
  yield* measure(cluster, { name: "linearizable read, 64 clients", clients: 64, count: keys }, cluster.get);
  yield* measure(cluster, { name: "linearizable read, 1 client", clients: 1, count: 3000 }, cluster.get);
  yield figure("after the reads: peak memory of the leader", "MiB", peakOf(cluster.leader));
}

async function idleShare({ servers }: Cluster, seconds: number): Promise<number> {
  const used = (): number => sum(servers.map(({ pid }) => processorOf(pid)));
  const before = used();
  const began = performance.now();
  await pause(seconds * 1000);
  return (100 * (used() - before)) / (performance.now() - began);
}

async function* measure(
  { servers }: Cluster,
  { name, clients, count }: { readonly name: string; readonly clients: number; readonly count: number },
  operation: (client: number, key: string) => Promise<void>,
): AsyncGenerator<Figure> {
  const times: number[] = [];
  let next = 0;
  const runClient = async (client: number): Promise<void> => {
    while (next < count) {
      const began = performance.now();
      await operation(client, `k/${(next++ * stride) % keys}`);
      times.push(performance.now() - began);
    }
  };

  const meter = new Meter(servers);
  await Promise.all(Array.from({ length: clients }, (_, client) => runClient(client)));
  const { wall, cpu } = meter.stop();

  yield figure(name, "/s", (1000 * count) / wall);
  yield figure(`${name}: CPU of the servers for one`, "µs", (1000 * cpu(...servers)) / count);
  yield* percentiles(name, times);
}
