/**
 * Measures how long other clients wait during the worst requests that one client can send. Another
 * client asks for the leader, one question after the other, and its longest wait counts.
 */
import http from "node:http";
import type { RunningAgent } from "../../support/program.ts";
import type { Figure } from "./figures.ts";
import { type BenchOptions, put, startServer } from "./options.ts";

const keys = 100_000;
const services = 5000;
const locks = 50_000;
/** The most that a transaction may contain. */
const opsMax = 64;
const writers = 16;

/** Runs `act` for each number below `count`, several at a time. */
async function each(count: number, act: (at: number) => Promise<void>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await act(next++);
  };
  await Promise.all(Array.from({ length: writers }, work));
}

const writeKeys = (agent: RunningAgent, prefix: string, count: number, fields: object): Promise<void> =>
  each(Math.ceil(count / opsMax), (at) => {
    const ops = Array.from({ length: opsMax }, (_, op) => ({ KV: { Key: `${prefix}${at * opsMax + op}`, ...fields } }));
    return put(agent, "/v1/txn", JSON.stringify(ops));
  });

const register = (agent: RunningAgent): Promise<void> =>
  each(services, (at) =>
    put(
      agent,
      "/v1/catalog/register",
      JSON.stringify({
        Node: `n${at % 500}`,
        Address: "10.0.0.1",
        Service: { ID: `s${at}`, Service: at % 2 === 0 ? "web" : `other${at}`, Port: 80, Tags: ["a"] },
        Check: { CheckID: `c${at}`, Name: "c", Status: "passing", ServiceID: `s${at}`, Output: "o".repeat(200) },
      }),
    ),
  );

/** The longest wait for an answer in milliseconds while `act` runs. */
async function longestWait(port: number, act: () => Promise<unknown>): Promise<number> {
  const connection = new http.Agent({ keepAlive: true, maxSockets: 1 });
  const send = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const request = http.get({ port, host: "127.0.0.1", path: "/v1/status/leader", agent: connection }, (response) => {
        response.resume();
        response.once("end", resolve);
      });
      request.once("error", reject);
    });
  await send();
  let isOver = false;
  const acting = act().finally(() => {
    isOver = true;
  });
  let longest = 0;
  while (!isOver) {
    const sentAt = performance.now();
    await send();
    longest = Math.max(longest, performance.now() - sentAt);
  }
  connection.destroy();
  await acting;
  return longest;
}

export async function* fairness(options: BenchOptions): AsyncGenerator<Figure> {
  const agent = await startServer(options);
  await writeKeys(agent, "k/", keys, { Verb: "set", Value: "dmFsdWU=" });
  await register(agent);
  const created = await agent.request("PUT", "/v1/session/create", '{"Behavior":"delete"}');
  const session = JSON.parse(created.body).ID as string;
  await writeKeys(agent, "locks/", locks, { Verb: "lock", Session: session });

  const read = (path: string) => () => agent.request("GET", path);
  const filter = encodeURIComponent('Output matches "(a|o)+p" or Name matches "[a-z]+[0-9]"');
  const trees = new Array<object>(4).fill({ KV: { Verb: "get-tree", Key: "k/" } });
  const worst: readonly (readonly [name: string, act: () => Promise<unknown>])[] = [
    ["100,000 keys are read", read("/v1/kv/k/?recurse")],
    ["a transaction reads them 4 times", () => put(agent, "/v1/txn", JSON.stringify(trees))],
    ["5,000 checks are filtered", read(`/v1/health/state/any?filter=${filter}`)],
    ["the UI lists all services", read("/v1/internal/ui/services")],
    ["a session with 50,000 locks ends", () => put(agent, `/v1/session/destroy/${session}`, "")],
    ["all keys are deleted", () => agent.request("DELETE", "/v1/kv/?recurse")],
  ];
  for (const [name, act] of worst)
    yield { name: `longest wait of others while ${name}`, unit: "ms", value: await longestWait(agent.ports.http, act) };
}
