/**
 * Measures the interfaces that Consul lacks, each beside what a user would do without it. Both
 * sides of a row run on the same runtime, and use the same agent where they need one.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { build } from "esbuild";
import { type RunningAgent, root, runtimeProgram, temporaryFolder } from "../../../support/program.ts";
import { startWorkerd, workerFolder } from "../../../support/workerd.ts";
import type { Figure } from "../figures.ts";
import { type BenchOptions, put, startServer } from "../options.ts";
import { instances, registerServices } from "../services.ts";
import type { OperationName } from "./application.ts";
import { compare, type Pair, type Side } from "./pairs.ts";
import { repeatFor } from "./repeat.ts";
import { key, value } from "./stored.ts";

/** Where scripts/bench puts the programs of this folder. */
const built = join(root, ".build/bench/interfaces");
const edgeToken = "a-token-of-enough-length";
const edgeWorker = `
  import { forward } from "./dist/edge.mjs";
  export { Consul } from "./dist/edge.mjs";
  export default { fetch: (request, env) => forward(request, env.CONSUL.getByName("main")) };`;
/** The floor of the edge: a read from memory, and a write of one row. */
const emptyWorker = `
  export class Consul {
    constructor({ storage }) {
      this.sql = storage.sql;
      this.sql.exec("CREATE TABLE IF NOT EXISTS log (value TEXT)");
    }
    async fetch(request) {
      if (request.method === "GET") return new Response(${JSON.stringify(value)});
      this.sql.exec("INSERT INTO log VALUES (?)", await request.text());
      return new Response("true");
    }
  }
  export default { fetch: (request, env) => env.CONSUL.getByName("main").fetch(request) };`;

export async function* interfaces(options: BenchOptions): AsyncGenerator<Figure> {
  const hasPlugins = options.command !== options.consul;
  const plugin = hasPlugins ? `plugins { "${join(built, "plugin.mjs")}" { required = true } }` : "";
  const agent = await startServer(options, temporaryFolder(), `connect { enabled = true } ${plugin}`);
  await registerServices(agent);
  await put(agent, `/v1/kv/${key}`, value);

  const pairs = [...(await applicationPairs(agent)), ...(hasPlugins ? pluginPairs(agent) : []), ...(await edgePairs())];
  const selected = new RegExp(options.rows);
  for (const pair of pairs) if (selected.test(pair.name)) yield* compare(pair, options.effort);
}

function urlOf(agent: RunningAgent): string {
  return `http://127.0.0.1:${agent.ports.http}`;
}

async function applicationPairs(agent: RunningAgent): Promise<Pair[]> {
  const instance = createServer((_, response) => response.end(value)).listen(0, "127.0.0.1");
  await once(instance, "listening");
  const { port } = instance.address() as AddressInfo;
  const registration = { Node: "instance", Address: "127.0.0.1", Service: { Service: "web", Port: port } };
  await put(agent, "/v1/catalog/register", JSON.stringify(registration));

  const application = startApplication([urlOf(agent), `http://127.0.0.1:${port}/`, temporaryFolder(), String(instances.many)]);
  const withAgent = (side: Side): Side => ({ ...side, pids: [...side.pids, agent.pid] });
  const clientPairs = (["kv get", "kv put", "health"] as const).map((call) => ({
    name: `client: ${call}`,
    ours: application(`client ${call}`),
    baseline: application(`npm ${call}`),
    baselineName: "npm's consul",
  }));
  const fetchPair = {
    name: "consul.fetch: by service name",
    ours: application("consul.fetch"),
    baseline: application("fetch"),
    baselineName: "fetch",
  };
  const embeddedPairs = (["kv get", "kv put"] as const).map((call) => ({
    name: `embedded: ${call}`,
    ours: application(`embedded ${call}`),
    baseline: withAgent(application(`client ${call}`)),
    baselineName: "the client and a separate agent",
  }));
  return [...clientPairs, fetchPair, ...embeddedPairs];
}

/** Beside an executable, and beside Consul, the application runs on Node. */
function startApplication(args: readonly string[]): (operation: OperationName) => Side {
  const runtime = process.env["CONSUL_RUNTIME"] || "node";
  const flags = runtime === "deno" ? ["run", "--allow-all", "--no-lock"] : [];
  const child = spawn(runtimeProgram(runtime), [...flags, join(built, "application.mjs"), ...args], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const replies = createInterface(child.stdout)[Symbol.asyncIterator]();
  return (operation) => ({
    pids: [child.pid!],
    async run(milliseconds) {
      child.stdin.write(`${JSON.stringify({ operation, milliseconds })}\n`);
      const reply = await replies.next();
      if (reply.done) throw new Error(`the application exited during "${operation}"`);
      return Number(reply.value);
    },
  });
}

/** Sends requests to a process, and checks each response. */
function requests(pid: number, url: string, expected: string | RegExp, init: RequestInit = {}): Side {
  const send = async (): Promise<void> => {
    const response = await fetch(url, init);
    const text = await response.text();
    assert(response.ok && text.match(expected), `${url}: ${response.status} ${text}`);
  };
  return { pids: [pid], run: (milliseconds) => repeatFor(milliseconds, send) };
}

function pluginPairs(agent: RunningAgent): Pair[] {
  const get = (path: string, expected: string | RegExp): Side => requests(agent.pid, urlOf(agent) + path, expected);
  const baselineName = "a built-in route";
  return [
    {
      name: "plugin: a constant response",
      ours: get("/v1/bench/constant", value),
      baseline: get("/v1/status/leader", /^"127\.0\.0\.1:\d+"/),
      baselineName,
    },
    { name: "plugin: kv get", ours: get("/v1/bench/key", value), baseline: get(`/v1/kv/${key}?raw`, value), baselineName },
  ];
}

function startWorker(worker: string): ReturnType<typeof startWorkerd> {
  const object = { name: "CONSUL", class_name: "Consul" };
  return startWorkerd(workerFolder({ modules: { worker }, object, variables: { CONSUL_HTTP_TOKEN: edgeToken } }));
}

async function edgePairs(): Promise<Pair[]> {
  const stdin = { contents: edgeWorker, resolveDir: root };
  const { outputFiles } = await build({ stdin, bundle: true, format: "esm", write: false });
  const workerd = await startWorker(outputFiles[0]!.text);
  const empty = await startWorker(emptyWorker);

  const headers = { "X-Consul-Token": edgeToken };
  const pair = (call: string, path: string, expected: string, init: RequestInit = {}): Pair => ({
    name: `edge: ${call}`,
    ours: requests(workerd.pid, workerd.url + path, expected, { ...init, headers }),
    baseline: requests(empty.pid, empty.url + path, expected, { ...init, headers }),
    baselineName: "an empty Durable Object",
  });
  const write = { method: "PUT", body: value };
  await fetch(`${workerd.url}/v1/kv/${key}`, { ...write, headers });
  return [pair("kv get", `/v1/kv/${key}?raw`, value), pair("kv put", "/v1/kv/written", "true", write)];
}
