/**
 * Measures 2,000 blocking queries for one key: the memory that they need, and how soon they are
 * answered when the key changes.
 */
import type { Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { type Figure, median } from "./figures.ts";
import { memoryOf } from "./process.ts";
import { exchange, openConnection } from "./raw-client.ts";
import { put, startServer, type Terms } from "./terms.ts";

const watchers = 2000;
/**
 * Milliseconds to wait until the server has received all queries. There is no answer that would
 * show this.
 */
const settled = 1000;
/** The first change meets code that is not compiled yet, so it is reported apart. */
const laterChanges = 5;
const key = "/v1/kv/watched";

export async function* watch(terms: Terms): AsyncGenerator<Figure> {
  const agent = await startServer(terms);
  await put(agent, key, "before");
  const writer = await openConnection(agent.ports.http);
  await indexOfKey(writer);
  const before = memoryOf(agent.pid);
  const sockets: Socket[] = [];
  while (sockets.length < watchers) sockets.push(await openConnection(agent.ports.http));

  const change = await block(sockets, writer);
  yield { name: "memory for each of 2,000 watchers", unit: "KiB", value: (memoryOf(agent.pid) - before) / watchers };
  yield* figuresOf("2,000 watchers woken", [await change()]);
  const later: number[][] = [];
  while (later.length < laterChanges) later.push(await (await block(sockets, writer))());
  yield* figuresOf("2,000 watchers woken again", later);
}

/**
 * Sends a blocking query on each socket. The returned function changes the key, and resolves with
 * the milliseconds until each answer.
 */
async function block(sockets: readonly Socket[], writer: Socket): Promise<() => Promise<number[]>> {
  const index = await indexOfKey(writer);
  const value = `after ${index}`;
  const woken = Promise.all(
    sockets.map(async (socket) => {
      const answer = await exchange(socket, "GET", `${key}?index=${index}&wait=5m&raw`);
      if (!answer.endsWith(value)) throw new Error(`a watcher was told '${answer}'`);
      return performance.now();
    }),
  );
  await Promise.race([pause(settled), woken]);
  return async () => {
    const begun = performance.now();
    const [times] = await Promise.all([woken, exchange(writer, "PUT", key, value)]);
    return times.map((time) => time - begun);
  };
}

async function indexOfKey(socket: Socket): Promise<number> {
  return Number(/X-Consul-Index: (\d+)/.exec(await exchange(socket, "GET", key))?.[1]);
}

function* figuresOf(name: string, changes: readonly number[][]): Generator<Figure> {
  const middle = (values: readonly number[]): number => median(values) as number;
  yield { name: `${name}, half within`, unit: "ms", value: middle(changes.map(middle)) };
  yield { name: `${name}, all within`, unit: "ms", value: middle(changes.map((took) => Math.max(...took))) };
}
