/**
 * Measures KV reads against the limit of the runtime: a bare socket of node:net that answers
 * whatever arrives with the agent's own bytes, and parses nothing.
 */
import { RunningAgent } from "../../support/program.ts";
import { alternating } from "./alternating.ts";
import { hasRuntime, type Server, startBare } from "./bare.ts";
import type { Figure } from "./figures.ts";
import { load, type Requests } from "./load.ts";
import { type BenchOptions, put, startServer } from "./options.ts";
import { exchange, openConnection } from "./raw-client.ts";

const oneKey = "/v1/kv/bench/0";
/** As in requests.lua. */
const keys = 1000;
const warmUpSeconds = 2;

export async function* limit(options: BenchOptions): AsyncGenerator<Figure> {
  if (!hasRuntime) return;
  const server = await startServer(options);
  for (let key = 0; key < keys; key++) await put(server, `/v1/kv/bench/${key}`, "hello");
  const bare = await startRepeater(server);
  yield* compare("KV get", [server, bare], oneKey, options);
  yield* compare("KV get of 1,000 keys", [server, bare], "get", options);

  const dev = await RunningAgent.start({ command: options.command });
  dev.discardOutput();
  await put(dev, oneKey, "hello");
  yield* compare("KV get, -dev, which logs each", [dev, await startRepeater(dev)], oneKey, options);
}

async function* compare(
  name: string,
  both: readonly [Server, Server],
  send: Requests["send"],
  options: BenchOptions,
): AsyncGenerator<Figure> {
  const run = async ({ ports }: Server, seconds: number) => (await load({ port: ports.http, send, seconds })).requests;
  await alternating(both, warmUpSeconds, run);
  const [ours, bare] = await alternating(both, options.seconds, run);
  yield { name: `${name}: bare socket`, unit: "/s", value: 1000 * bare.rate };
  yield { name: `${name}: our share of that`, unit: "%", value: (100 * ours.rate) / bare.rate };
  yield { name: `${name}: our share per CPU time`, unit: "%", value: (100 * bare.processor) / ours.processor };
}

async function startRepeater(agent: RunningAgent): Promise<Server> {
  const response = JSON.stringify(await exchange(await openConnection(agent.ports.http), "GET", oneKey));
  const program = `const answer = Buffer.from(${response}, "latin1"), onData = (socket) => socket.write(answer);`;
  return startBare(agent, program);
}
