/**
 * Measures a server with 100,000 keys: the time to write them, the memory that they need, and how
 * soon the server has them again after it was killed.
 */
import { connect } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { temporaryFolder } from "../../support/program.ts";
import type { Figure } from "./figures.ts";
import { type BenchOptions, startServer } from "./options.ts";
import { memoryOf } from "./process.ts";

const keys = 100_000;
const clients = 64;
const value = "x".repeat(100);
/** Milliseconds to wait until the work that follows the writes is done. */
const settled = 2000;

const path = (key: number): string => `/v1/kv/mem/${key % 100}/${key}`;

/**
 * Writes the keys that `next` returns, one after the other on one connection. Uses a plain socket,
 * because Node's HTTP client would need more CPU time than the server.
 */
function client(port: number, next: () => number): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    let response = "";
    const set = (): void => {
      response = "";
      const key = next();
      if (key < keys) socket.write(`PUT ${path(key)} HTTP/1.1\r\nHost: bench\r\nContent-Length: ${value.length}\r\n\r\n${value}`);
      else socket.end(resolve);
    };
    socket.setEncoding("latin1");
    socket.on("connect", set);
    socket.on("data", (chunk) => {
      response += chunk;
      if (!response.startsWith("HTTP/1.1 200".slice(0, response.length))) reject(new Error(`a key was not set: ${response}`));
      else if (/\r\n\r\ntrue\s*$/.test(response)) set();
    });
    socket.on("error", reject);
    socket.on("close", () => reject(new Error("the server closed a connection")));
  });
}

export async function* memory(options: BenchOptions): AsyncGenerator<Figure> {
  const folder = temporaryFolder();
  const agent = await startServer(options, folder);
  const before = memoryOf(agent.pid);
  let given = 0;
  const loading = performance.now();
  await Promise.all(Array.from({ length: clients }, () => client(agent.ports.http, () => given++)));
  yield { name: "100,000 keys set, 64 clients", unit: "s", value: (performance.now() - loading) / 1000 };

  await pause(settled);
  yield { name: "memory for 100,000 keys", unit: "MiB", value: (memoryOf(agent.pid) - before) / 1024 };

  await agent.stop();
  const restarting = performance.now();
  const again = await startServer(options, folder);
  yield { name: "killed with 100,000 keys, start to first write", unit: "ms", value: performance.now() - restarting };
  const last = await again.request("GET", `${path(keys - 1)}?raw`);
  if (last.body !== value) throw new Error(`the last key is lost: ${last.status} ${last.body}`);
}
