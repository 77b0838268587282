/**
 * Measures one server that holds a million keys and 250,000 instances, at scale 1. Memory is the
 * growth of the resident set, so it includes the garbage and the log that come with the data.
 *
 *   keys ─► instances ─► changes ─► snapshot ─► kill, restart        watchers, at a server of their own
 */
import { setTimeout as pause } from "node:timers/promises";
import { type RunningAgent, temporaryFolder } from "../../support/program.ts";
import type { Figure } from "./figures.ts";
import { type BenchOptions, put, startServer } from "./options.ts";
import { memoryOf } from "./process.ts";
import { type Catalog, checksOf, type Instance, instancesPerNode, inventCatalog, seeded } from "./production/catalog.ts";
import { operationsOfNode } from "./production/deployment.ts";
import { call } from "./production/http.ts";
import { figure, peakOf } from "./production/meters.ts";
import { evenly, inParallel } from "./production/pace.ts";
import { exchange, openConnection } from "./raw-client.ts";
import { longestStall } from "./stalls.ts";

const keysAtFullScale = 1_000_000;
const watchersAtFullScale = 4000;
/** Scale 1 of the production catalog has 50,000 instances. */
const catalogsAtFullScale = 5;
const value = Buffer.alloc(100, "x").toString("base64");
const operationsMax = 128;
/** One transaction is encoded while the server applies the other. More would count as a stall. */
const writers = 2;
/** Milliseconds until the work that follows a load is done. */
const settled = 2000;

const keyOf = (at: number): string => `apps/app-${Math.floor(at / 1000)}/settings/${at}`;

export async function* scale(options: BenchOptions): AsyncGenerator<Figure> {
  const keys = Math.round(keysAtFullScale * options.scale);
  const catalog = inventCatalog(seeded(options.seed), catalogsAtFullScale * options.scale);
  const folder = temporaryFolder();
  const server = await startServer(options, folder);
  yield* growth(server, { what: "key", count: keys }, () => setKeys(server, keys));
  yield* growth(server, { what: "instance", count: catalog.instances.length }, () => register(server, catalog));
  yield figure("memory with all data", "MiB", memoryOf(server.pid) / 1024);
  yield* timed(server, "1,000 changes in 5 s", () => change(server, catalog));
  yield* timed(server, "saving a snapshot", () => succeed(server, "GET", "/v1/snapshot"));
  yield figure("peak memory", "MiB", peakOf(server));

  await server.stop();
  const began = performance.now();
  const restarted = await startServer(options, folder);
  yield figure("killed, start to first write", "s", (performance.now() - began) / 1000);
  yield figure("peak memory of that start", "MiB", peakOf(restarted));
  const last = catalog.instances.findLast(({ node }) => node === catalog.nodes.at(-1)) as Instance;
  if (!(await succeed(restarted, "GET", `/v1/health/service/${last.service.name}`)).includes(last.id))
    throw new Error("the last instance is lost");
  await succeed(restarted, "GET", `/v1/kv/${keyOf(keys - 1)}`);
  await restarted.stop();
  yield* watchers(options);
}

async function* timed(server: RunningAgent, name: string, work: () => Promise<unknown>): AsyncGenerator<Figure> {
  const began = performance.now();
  const stall = await longestStall(server.ports.http, work);
  yield figure(name, "s", (performance.now() - began) / 1000);
  yield figure(`${name}: max probe latency`, "ms", stall);
}

async function* growth(
  server: RunningAgent,
  { what, count }: { readonly what: string; readonly count: number },
  load: () => Promise<void>,
): AsyncGenerator<Figure> {
  const before = memoryOf(server.pid);
  yield* timed(server, `loading the ${what}s`, load);
  await pause(settled);
  yield figure(`memory for each ${what}`, "KiB", (memoryOf(server.pid) - before) / count);
}

function setKeys(server: RunningAgent, keys: number): Promise<void> {
  return inParallel({ width: writers, count: Math.ceil(keys / operationsMax) }, (batch) => {
    const first = batch * operationsMax;
    const set = (_: unknown, at: number) => ({ KV: { Verb: "set", Key: keyOf(first + at), Value: value } });
    return put(server, "/v1/txn", JSON.stringify(Array.from({ length: Math.min(operationsMax, keys - first) }, set)));
  });
}

function register(server: RunningAgent, catalog: Catalog): Promise<void> {
  const nodesMax = Math.floor(operationsMax / (1 + 3 * instancesPerNode));
  return inParallel({ width: writers, count: Math.ceil(catalog.nodes.length / nodesMax) }, (batch) => {
    const first = batch * nodesMax;
    const operations = catalog.nodes.slice(first, first + nodesMax).flatMap((_, at) => operationsOfNode(catalog, first + at));
    return put(server, "/v1/txn", JSON.stringify(operations));
  });
}

/** Checks that fail, spread over the catalog. */
function change(server: RunningAgent, { instances }: Catalog): Promise<void> {
  const count = 1000;
  return evenly({ count, seconds: 5 }, (at) => {
    const instance = instances[Math.floor((at * instances.length) / count)] as Instance;
    const { Node, Address } = instance.node;
    const Check = { ...checksOf(instance)[0], Status: "critical" };
    return succeed(server, "PUT", "/v1/catalog/register", { Node, Address, SkipNodeUpdate: true, Check });
  });
}

/** Each watches another key. Beside gigabytes of data and garbage, their memory would not show. */
async function* watchers(options: BenchOptions): AsyncGenerator<Figure> {
  const count = Math.round(watchersAtFullScale * Math.min(1, options.scale));
  const server = await startServer(options);
  const before = memoryOf(server.pid);
  const woken: Promise<string>[] = [];
  await inParallel({ width: 16, count }, async (at) => {
    const socket = await openConnection(server.ports.http);
    const path = `/v1/kv/${keyOf(at)}`;
    await exchange(socket, "PUT", path, "before");
    const index = /X-Consul-Index: (\d+)/.exec(await exchange(socket, "GET", path))?.[1];
    woken[at] = exchange(socket, "GET", `${path}?index=${index}&wait=5m&raw`);
  });
  await pause(settled);
  yield figure("memory for each watcher", "KiB", (memoryOf(server.pid) - before) / count);
  await put(server, `/v1/kv/${keyOf(0)}`, "after");
  if (!(await woken[0])?.endsWith("after")) throw new Error("a watcher did not wait for the change");
}

async function succeed(server: RunningAgent, method: string, path: string, body?: unknown): Promise<Buffer> {
  const response = await call(server, method, path, { body });
  if (response.status !== 200) throw new Error(`${method} ${path}: ${response.status} ${response.body.subarray(0, 300)}`);
  return response.body;
}
