/** Starts the agents and loads the data that all other rows need. */
import { waitForTurn } from "../../production/pace.ts";
import type { Agents } from "../agents.ts";
import type { Api } from "../api.ts";
import { assertContains, assertCount, eventually, hasAtLeast } from "../checks.ts";
import type { Data } from "../data.ts";
import type { Harness } from "../harness.ts";
import { cycle, mapConcurrently, range } from "../lists.ts";
import { createSession, intentionsOf, policyWithManyRules, setKeys } from "../writes.ts";

export interface Link {
  readonly ID: string;
}

export interface Token {
  readonly AccessorID: string;
  readonly SecretID: string;
  readonly Policies: readonly Link[];
  readonly ServiceIdentities: readonly object[];
}

/** The running agents, and what they hold. */
export interface Scene {
  readonly agents: Agents;
  readonly server: Api;
  readonly client: Api;
  readonly https: Api;
  readonly data: Data;
  /** Each of these policies and tokens may read all keys and nodes. */
  readonly policies: readonly Link[];
  readonly tokens: readonly Token[];
  readonly manyRules: { readonly policy: Link; readonly token: Token };
  /** IDs. One row replaces the last session. */
  readonly sessions: string[];
  /** IDs. The query named `query-0` finds the wide service, and the others find the narrow one. */
  readonly queries: readonly string[];
}

const settleAfterLoading = { milliseconds: 200, attemptsMax: 25 };

export async function loadRows(harness: Harness, agents: Agents, data: Data): Promise<Scene> {
  const { server, client, https } = agents;
  const { amounts, keys, instances, nodes, services, random } = data;

  await harness.step("agent: start a new server", 1, () =>
    agents.startServer(() => server.write(`kv/${data.scratch}/ready`, "x")),
  );
  await harness.step("load: keys, 64 in a txn", keys.length, () => setKeys(server, keys));
  await harness.step("load: instances", instances.length, () =>
    mapConcurrently(instances, (instance) => server.write("catalog/register", instance)),
  );
  await harness.step("load: coordinates", nodes.length, () =>
    mapConcurrently(nodes, ({ Node }) => {
      const Coord = { Vec: range(8).map(() => random() / 100), Error: 0.2, Adjustment: 0, Height: 0.0001 };
      return server.put("coordinate/update", { Node, Coord });
    }),
  );

  const acl = await harness.step("load: policies and tokens", amounts.policies + amounts.tokens, () => loadAcl(server, data));
  const policy = await server.json<Link>("PUT", "acl/policy", policyWithManyRules(data));
  const token = await server.json<Token>("PUT", "acl/token", { Policies: [{ ID: policy.ID }] });

  // A session needs this check.
  await eventually(async () => assertContains((await server.get("health/node/server")).text, "serfHealth"));
  const sessions = await harness.step("load: sessions", amounts.sessions, () =>
    mapConcurrently(range(amounts.sessions), (at) => createSession(server, `session ${at}`)),
  );
  const queries = await harness.step("load: prepared queries", amounts.queries, () => loadQueries(server, data));
  await harness.step("load: config entries", 2 * services.length, () =>
    mapConcurrently(services, async (Name, at) => {
      await server.write("config", { Kind: "service-defaults", Name, Protocol: "http" });
      await server.write("config", intentionsOf(data, at));
    }),
  );

  // Servers store coordinates in batches. All programs wait for theirs at the same time.
  await waitForTurn();
  await eventually(async () => hasAtLeast(nodes.length)(await server.read("coordinate/nodes")));

  const scene = { agents, server, client, https, data, ...acl, manyRules: { policy, token }, sessions, queries };
  await restartServer(harness, scene, "agent: restart the server from its log");
  await startClient(harness, scene);
  await waitForTurn();
  await harness.settle(settleAfterLoading);
  return scene;
}

export async function restartServer(harness: Harness, { agents, server, data, queries }: Scene, name: string): Promise<void> {
  const checkReady = async (): Promise<void> => assertCount(await server.read(`query/${queries.at(-1)}?consistent`), 1);
  await agents.stop("server");
  await harness.step(name, 1, () => agents.startServer(checkReady));
  hasAtLeast(data.keys.length)(await server.read(`kv/${data.tree}/?keys`));
}

async function loadAcl(server: Api, { amounts, tree, services }: Data): Promise<Pick<Scene, "policies" | "tokens">> {
  const policies = await mapConcurrently(range(amounts.policies), async (at) => {
    const Rules = `
      key_prefix "${tree}/" { policy = "read" }
      node_prefix "" { policy = "read" }
      service "${services[at]}" { policy = "write" }`;
    const { ID } = await server.json<Link>("PUT", "acl/policy", { Name: `policy-${at}`, Rules });
    return { ID };
  });
  const tokens = await mapConcurrently(range(amounts.tokens), (at) =>
    server.json<Token>("PUT", "acl/token", {
      Description: `token ${at}`,
      Policies: [cycle(policies, at)],
      ServiceIdentities: [{ ServiceName: cycle(services, at) }],
    }),
  );
  return { policies, tokens };
}

function loadQueries(server: Api, { amounts, wide, narrow }: Data): Promise<string[]> {
  return mapConcurrently(range(amounts.queries), async (at) => {
    const Service = { Service: at === 0 ? wide.name : narrow.name, OnlyPassing: true };
    const { ID } = await server.json<Link>("POST", "query", { Name: `query-${at}`, Service });
    return ID;
  });
}

async function startClient(harness: Harness, { agents, server, data: { localServices, tag } }: Scene): Promise<void> {
  for (const [at, name] of localServices.entries()) {
    const service = { name, port: 20_000 + at, tags: [`${tag}-${at}`], check: { ttl: "1h", status: "passing" } };
    agents.writeFile(`services/${name}.json`, JSON.stringify({ service }));
  }

  const last = localServices.toSorted().at(-1);
  const checkReady = async (): Promise<void> => {
    // The cheap request comes first, so that polling costs little.
    assertCount(await server.read(`health/checks/${last}`), 1);
    assertCount(await server.read("health/node/client"), localServices.length + 1);
  };
  await harness.step("agent: start a client, sync its services", 1, () => agents.startClient(checkReady));
}
