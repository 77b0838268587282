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

export interface Load {
  readonly name: string;
  readonly clients: number;
  readonly count: number;
  readonly operation: (cluster: Cluster, client: number, key: string) => Promise<void>;
}

const put: Load["operation"] = (cluster, client, key) => cluster.put(client, key, value);
const get: Load["operation"] = (cluster, client, key) => cluster.get(client, key);

/** The reads need the keys of the writes. */
export const loads: Readonly<Record<"writes" | "reads", readonly Load[]>> = {
  writes: [
    { name: "write, 64 clients", clients: 64, count: keys, operation: put },
    { name: "write, 1 client", clients: 1, count: 2000, operation: put },
  ],
  reads: [
    { name: "linearizable read, 64 clients", clients: 64, count: keys, operation: get },
    { name: "linearizable read, 1 client", clients: 1, count: 3000, operation: get },
  ],
};

export async function* besideEtcd({ command, isEtcd, seconds }: BenchOptions): AsyncGenerator<Figure> {
  const cluster = isEtcd ? await startEtcd(command) : await startConsul(command);
  yield figure("3 idle servers: CPU of all", "% of a core", await idleShare(cluster, seconds));

  for (const load of loads.writes) yield* measure(cluster, load);
  yield figure("after the writes: peak memory of the leader", "MiB", peakOf(cluster.leader));
  for (const load of loads.reads) yield* measure(cluster, load);
  yield figure("after the reads: peak memory of the leader", "MiB", peakOf(cluster.leader));
}

async function idleShare({ servers }: Cluster, seconds: number): Promise<number> {
  const used = (): number => sum(servers.map(({ pid }) => processorOf(pid)));
  const before = used();
  const began = performance.now();
  await pause(seconds * 1000);
  return (100 * (used() - before)) / (performance.now() - began);
}

async function* measure(cluster: Cluster, load: Load): AsyncGenerator<Figure> {
  const { perSecond, cpuMicros, times } = await runLoad(cluster, load);
  yield figure(load.name, "/s", perSecond);
  yield figure(`${load.name}: CPU of the servers for one`, "µs", cpuMicros);
  yield* percentiles(load.name, times);
}

/** `skipped` is the number of keys that earlier parts of the same load have used. */
export async function runLoad(cluster: Cluster, { clients, count, operation }: Load, skipped = 0) {
  const times: number[] = [];
  let next = skipped;
  const runClient = async (client: number): Promise<void> => {
    while (next < skipped + count) {
      const began = performance.now();
      await operation(cluster, client, `k/${(next++ * stride) % keys}`);
      times.push(performance.now() - began);
    }
  };

  const meter = new Meter(cluster.servers);
  await Promise.all(Array.from({ length: clients }, (_, client) => runClient(client)));
  const { wall, cpu } = meter.stop();
  return { perSecond: (1000 * count) / wall, cpuMicros: (1000 * cpu(...cluster.servers)) / count, times };
}
