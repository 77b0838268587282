/**
 * Measures 2,000 blocking queries for one key: the memory that they need, and how soon they are
 * answered when the key changes.
 */
import type { Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { hasRuntime, type Server, startBare } from "./bare.ts";
import { type Figure, median } from "./figures.ts";
import { type BenchOptions, put, startServer } from "./options.ts";
import { memoryOf } from "./process.ts";
import { exchange, openConnection } from "./raw-client.ts";

const watchers = 2000;
/**
 * Milliseconds to wait until the server has received all queries. There is no answer that would
 * show this.
 */
const settled = 1000;
/** The first change meets code that is not compiled yet, so it is reported apart. */
const laterChanges = 5;
const key = "/v1/kv/watched";

export async function* watch(options: BenchOptions): AsyncGenerator<Figure> {
  const agent = await startServer(options);
  await put(agent, key, "before");
  yield* wake(agent, "");
  if (hasRuntime) yield* wake(await startBare(agent, bareWaker), "bare socket: ");
}

/** The least that one thread can do: it keeps the watchers in a list, and writes to each. */
const bareWaker = `
  const waiting = [];
  const reply = (body) => Buffer.from(\`HTTP/1.1 200 OK\\r\\nX-Consul-Index: 1\\r\\nContent-Length: \${body.length}\\r\\n\\r\\n\${body}\`);
  function onData(socket, request) {
    if (request.includes("?index=")) return waiting.push(socket);
    const answer = reply(String(request).split("\\r\\n").at(-1));
    for (const each of [socket, ...waiting.splice(0)]) each.write(answer);
  }`;

async function* wake(server: Server, prefix: string): AsyncGenerator<Figure> {
  const writer = await openConnection(server.ports.http);
  await indexOfKey(writer);
  const before = memoryOf(server.pid);
  const sockets: Socket[] = [];
  while (sockets.length < watchers) sockets.push(await openConnection(server.ports.http));

  const change = await block(sockets, writer);
  yield { name: `${prefix}memory for each of 2,000 watchers`, unit: "KiB", value: (memoryOf(server.pid) - before) / watchers };
  yield* figuresOf(`${prefix}2,000 watchers woken`, [await change()]);
  const later: number[][] = [];
  while (later.length < laterChanges) later.push(await (await block(sockets, writer))());
  yield* figuresOf(`${prefix}2,000 watchers woken again`, later);
  for (const socket of sockets) socket.destroy();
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
      const response = await exchange(socket, "GET", `${key}?index=${index}&wait=5m&raw`);
      if (!response.endsWith(value)) throw new Error(`a watcher was told '${response}'`);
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
  yield { name: `${name}, p50`, unit: "ms", value: middle(changes.map(middle)) };
  yield { name: `${name}, max`, unit: "ms", value: middle(changes.map((took) => Math.max(...took))) };
}
