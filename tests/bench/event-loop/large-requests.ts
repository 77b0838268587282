/**
 * Requests that read, write or delete much data. TURNS_KEYS=1000000 stores more keys than the
 * default.
 */
import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { RunningAgent } from "../../support/program.ts";
import { type Measurement, TurnMeter } from "./meter.ts";

const keys = Number(process.env["TURNS_KEYS"] ?? 100_000);
const services = 5000;
const servicesOnOneNode = 3000;
const instances = 20_000;
const locks = 20_000;
const opsMax = 64;

interface Workload {
  readonly name: string;
  /** A write must differ in each round, because the catalog skips one that changes nothing. */
  readonly act: (agent: RunningAgent, round: number) => Promise<{ readonly status: number } | void>;
  /** Creates the data that the request deletes or reads. */
  readonly prepare?: (agent: RunningAgent) => Promise<unknown>;
  readonly status?: number;
}

const get = (path: string): Workload => ({ name: `GET ${path.slice(0, 100)}`, act: (agent) => agent.request("GET", path) });
const filter = (expression: string): string => `filter=${encodeURIComponent(expression)}`;
const kv = (fields: object): object => ({ KV: fields });
const transaction = (agent: RunningAgent, ops: readonly object[]) => agent.request("PUT", "/v1/txn", JSON.stringify(ops));

/** Runs `act` for each number below `count`, sixteen at a time. */
async function each(
  count: number,
  act: (at: number) => Promise<{ readonly status: number; readonly body: string }>,
): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) {
      const { status, body } = await act(next++);
      assert.equal(status, 200, body);
    }
  };
  await Promise.all(Array.from({ length: 16 }, work));
}

const fillKeys = (agent: RunningAgent, prefix: string, count: number, more: object = {}): Promise<void> =>
  each(Math.ceil(count / opsMax), (at) =>
    transaction(
      agent,
      Array.from({ length: opsMax }, (_, op) =>
        kv({ Verb: "set", Key: `${prefix}${String(at * opsMax + op).padStart(7, "0")}`, Value: "dmFsdWU=", ...more }),
      ),
    ),
  );

const register = (agent: RunningAgent, node: string, at: number, port = 80) =>
  agent.request(
    "PUT",
    "/v1/catalog/register",
    JSON.stringify({
      Node: node,
      Address: "10.0.0.1",
      Service: { ID: `s${at}`, Service: at % 2 === 0 ? "web" : `other-${at}`, Port: port, Tags: ["a", `t${at % 10}`] },
      Check: { CheckID: `c${at}`, Name: "c", Status: "passing", ServiceID: `s${at}`, Output: "o".repeat(200) },
    }),
  );

const workloads: readonly Workload[] = [
  { name: "many KV writes", act: (agent, round) => fillKeys(agent, "k/", keys, { Flags: round }) },
  {
    name: "many catalog registrations",
    act: (agent, round) =>
      each(services, (at) => register(agent, at < servicesOnOneNode ? "large" : `n${at % 500}`, at, 80 + round)),
  },
  get("/v1/kv/?recurse"),
  get("/v1/kv/?recurse&pretty"),
  get("/v1/kv/?keys"),
  get("/v1/changes"),
  get("/v1/changes?after=state"),
  get("/v1/changes?node=none&prefix=none"),
  get("/v1/kv/k/?keys&separator=/"),
  {
    name: "a transaction that reads a large tree twice",
    act: (agent) => transaction(agent, [kv({ Verb: "get-tree", Key: "k/" }), kv({ Verb: "get-tree", Key: "k/" })]),
  },
  {
    name: "a transaction that writes, and reads a large tree 63 times",
    act: (agent) =>
      transaction(agent, [kv({ Verb: "set", Key: "w" }), ...new Array<object>(63).fill(kv({ Verb: "get-tree", Key: "k/" }))]),
    status: 409,
  },
  get("/v1/catalog/nodes"),
  get("/v1/catalog/services"),
  get("/v1/catalog/service/web"),
  get("/v1/health/service/web"),
  get("/v1/health/service/web?pretty"),
  get("/v1/health/service/web?passing&near=n1"),
  get("/v1/health/state/any"),
  get("/v1/catalog/node/large"),
  get("/v1/catalog/node/large?pretty"),
  get("/v1/catalog/node-services/large"),
  get("/v1/health/node/large"),
  get("/v1/internal/ui/services"),
  get("/v1/internal/ui/nodes"),
  get("/v1/internal/ui/catalog-overview"),
  get("/v1/internal/ui/service-topology/web?kind="),
  get("/v1/health/since"),
  get("/v1/health/since?service=web"),
  get("/v1/internal/ui/node/large"),
  get(`/v1/catalog/node/large?${filter('ID matches "^(s|t)*[0-9]+$" or Service matches "[a-z]+-[0-9]"')}`),
  get(`/v1/health/state/any?${filter('Output matches "^o*x" or Name matches "[a-z]+[0-9]"')}`),
  get(`/v1/health/service/web?${filter('Service.Tags contains "t4" and Checks.Output not matches "^(o|p)*$"')}`),
  {
    ...get(`/v1/health/state/any?${filter(new Array<string>(1000).fill('Output matches "(.?){990}~"').join(" or "))}`),
    status: 400,
  },
  {
    name: "a request with a 1 MB unknown field name",
    act: (agent) => agent.request("PUT", "/v1/catalog/register", `{"${"\\u0001".repeat(170_000)}":1}`),
    status: 400,
  },
  {
    name: "a request with nearly the maximum number of JSON fields",
    act(agent, round) {
      const meta = Array.from({ length: 7990 }, (_, at) => [`k${at}`, String(round)]);
      const body = JSON.stringify({ Node: "full", Address: "10.0.0.3", NodeMeta: Object.fromEntries(meta) });
      return agent.request("PUT", "/v1/catalog/register", body);
    },
  },
  {
    name: "a transaction of 128 services with the most metadata",
    act(agent) {
      const Meta = Object.fromEntries(Array.from({ length: 64 }, (_, at) => [`k${at}`, crypto.randomUUID()]));
      const set = (at: number) => ({ Service: { Verb: "set", Node: "large", Service: { ID: `m${at}`, Service: "m", Meta } } });
      return transaction(
        agent,
        Array.from({ length: 128 }, (_, at) => set(at)),
      );
    },
  },
  {
    name: "destroying a session with many locks",
    async prepare(agent) {
      const { body } = await agent.request("PUT", "/v1/session/create", '{"Behavior":"delete","LockDelay":"1s"}');
      session = JSON.parse(body).ID;
      // Keys cannot be locked again at once.
      await fillKeys(agent, `lock/${session}/`, locks, { Verb: "lock", Session: session });
    },
    act: (agent) => agent.request("PUT", `/v1/session/destroy/${session}`),
  },
  {
    name: "deregistering a node with many services",
    prepare: (agent) => each(2000, (at) => register(agent, "gone", at)),
    act: (agent) => agent.request("PUT", "/v1/catalog/deregister", '{"Node":"gone"}'),
  },
  {
    name: "deleting a large KV tree",
    prepare: (agent) => fillKeys(agent, "tree/", locks),
    act: (agent) => agent.request("DELETE", "/v1/kv/tree/?recurse"),
  },
  {
    name: "DNS answers about a service with very many instances",
    prepare: async (agent) => {
      await agent.request("PUT", "/v1/catalog/register", '{"Node":"crowded","Address":"10.0.0.2"}');
      await each(Math.ceil(instances / opsMax), (at) =>
        transaction(
          agent,
          Array.from({ length: opsMax }, (_, op) => ({
            Service: { Verb: "set", Node: "crowded", Service: { ID: `c${at * opsMax + op}`, Service: "crowd", Port: at + 1 } },
          })),
        ),
      );
    },
    async act({ ports }) {
      const resolver = new Resolver();
      resolver.setServers([`127.0.0.1:${ports.dns}`]);
      assert.deepEqual(await resolver.resolve4("crowd.service.consul"), ["10.0.0.2"]);
      assert.ok((await resolver.resolveSrv("crowd.service.consul")).length > 1);
      assert.deepEqual(await resolver.resolve4("crowded.node.consul"), ["10.0.0.2"]);
    },
  },
  get("/v1/catalog/node/crowded"),
  { name: "saving a snapshot", act: (agent) => agent.request("GET", "/v1/snapshot") },
];
let session = "";

/**
 * Runs each workload at an agent that is started with `args`. Later ones use the data of earlier
 * ones.
 */
export async function* measureLargeRequests(args: readonly string[], rounds: number): AsyncGenerator<Measurement> {
  const meter = await TurnMeter.create();
  const agent = await RunningAgent.start({ args: [...args, "-node=n1", "-log-level=warn"], env: meter.env, ready: /./ });
  await agent.retryConsul(["kv", "put", "first"]);

  for (const { name, prepare, act, status = 200 } of workloads) {
    const turns: number[] = [];
    for (let round = 0; round < rounds; round++) {
      await prepare?.(agent);
      // Without a change, the response would come from the cache.
      await agent.request("PUT", "/v1/kv/k/changed", String(round));
      await register(agent, "large", 0, round + 1);

      const longest = await meter.longest(async () => {
        const response = await act(agent, round);
        if (response !== undefined) assert.equal(response.status, status, name);
      });
      turns.push(longest);
    }
    yield [name, turns];
  }
  await agent.stop();
}
