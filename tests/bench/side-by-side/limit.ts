/**
 * Measures KV reads against the limit of the runtime: a bare socket of node:net that answers
 * whatever arrives with the agent's own bytes, and parses nothing.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RunningAgent, temporaryFolder } from "../../support/program.ts";
import { alternating } from "./alternating.ts";
import type { Figure } from "./figures.ts";
import { load, type Requests } from "./load.ts";
import { exchange, openConnection } from "./raw-client.ts";
import { put, startServer, type Terms } from "./terms.ts";

const oneKey = "/v1/kv/bench/0";
/** As in requests.lua. */
const keys = 1000;
const warmUpSeconds = 2;

/** The flags of the agent that bear on the bare server. */
const flagsByRuntime: Readonly<Record<string, readonly string[]>> = {
  node: ["--max-semi-space-size=4"],
  bun: [],
  deno: ["run", "--allow-all"],
};

const bareProgram = `
  import { Buffer } from "node:buffer";
  import { createServer } from "node:net";
  const answer = Buffer.from(process.argv[2], "latin1");
  const serve = (socket) => socket.on("error", () => {}).on("data", () => socket.write(answer));
  const server = createServer({ noDelay: true }, serve);
  server.listen(0, "127.0.0.1", () => console.log(String(server.address().port)));`;

interface Server {
  readonly pid: number;
  readonly ports: { readonly http: number };
}

export async function* limit(terms: Terms): AsyncGenerator<Figure> {
  const flags = flagsByRuntime[process.env["CONSUL_RUNTIME"] ?? ""];
  // The real Consul has none of these runtimes.
  if (flags === undefined) return;
  const server = await startServer(terms);
  for (let key = 0; key < keys; key++) await put(server, `/v1/kv/bench/${key}`, "hello");
  const bare = await startBare(server, flags);
  yield* compare("KV get", [server, bare], oneKey, terms);
  yield* compare("KV get of 1,000 keys", [server, bare], "get", terms);

  const dev = await RunningAgent.start({ command: terms.command });
  dev.discardOutput();
  await put(dev, oneKey, "hello");
  yield* compare("KV get, -dev, which logs each", [dev, await startBare(dev, flags)], oneKey, terms);
}

async function* compare(
  name: string,
  both: readonly [Server, Server],
  send: Requests["send"],
  terms: Terms,
): AsyncGenerator<Figure> {
  const run = async ({ ports }: Server, seconds: number) => (await load({ port: ports.http, send, seconds })).requests;
  await alternating(both, warmUpSeconds, run);
  const [ours, bare] = await alternating(both, terms.seconds, run);
  yield { name: `${name}: bare socket`, unit: "/s", value: 1000 * bare.rate };
  yield { name: `${name}: our share of that`, unit: "%", value: (100 * ours.rate) / bare.rate };
  yield { name: `${name}: our share per processor time`, unit: "%", value: (100 * bare.processor) / ours.processor };
}

async function startBare(agent: RunningAgent, flags: readonly string[]): Promise<Server> {
  const answer = await exchange(await openConnection(agent.ports.http), "GET", oneKey);
  const program = join(temporaryFolder(), "bare.mjs");
  writeFileSync(program, bareProgram);
  const runtime = readlinkSync(`/proc/${agent.pid}/exe`);
  const child = spawn(runtime, [...flags, program, answer], { stdio: ["ignore", "pipe", "inherit"] });
  process.once("exit", () => child.kill("SIGKILL"));
  const [port] = await once(child.stdout, "data");
  return { pid: child.pid as number, ports: { http: Number(String(port)) } };
}
