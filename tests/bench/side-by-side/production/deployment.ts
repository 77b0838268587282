/** Three servers and two client agents, with their tokens and their catalog. */
import { setTimeout as pause } from "node:timers/promises";
import type { RunningAgent } from "../../../support/program.ts";
import type { Figure } from "../figures.ts";
import { memoryOf } from "../process.ts";
import { type Catalog, checksOf, type Instance, instancesPerNode, serviceOf } from "./catalog.ts";
import { must } from "./http.ts";
import { figure, Meter } from "./meters.ts";
import { inParallel } from "./pace.ts";
import { Site, serves } from "./site.ts";

export interface Deployment {
  readonly site: Site;
  /** The leader comes first. */
  readonly servers: readonly [RunningAgent, RunningAgent, RunningAgent];
  readonly clients: readonly [RunningAgent, RunningAgent];
  readonly agents: readonly RunningAgent[];
  /** The two agents that get the requests of applications. */
  readonly targets: readonly [RunningAgent, RunningAgent];
  /** The nodes that `tokens` may not read. */
  readonly hiddenNodes: ReadonlySet<string>;
  /** Each has the identity of another service. */
  readonly tokens: readonly string[];
  /** The token that may change the whole catalog. */
  readonly deployer: string;
  readonly firstTerm: number;
}

export interface Variant {
  /** How many of the two targets are followers instead of client agents. */
  readonly serverTargets?: 0 | 1 | 2;
  readonly hiddenNodes?: readonly string[];
  /** Further settings of the agent that binds to `address`. */
  readonly settingsOf?: ((address: string, role: "server" | "client") => object) | undefined;
}

export async function deploy(
  command: string,
  { serverTargets = 0, hiddenNodes = [], settingsOf }: Variant = {},
): Promise<Deployment> {
  const site = new Site(command);
  const joining = { retry_join: [1, 2, 3].map((host) => site.addressOf(host)) };
  const server = (host: number) =>
    site.start(host, "server", { bootstrap_expect: 3, ...joining, ...settingsOf?.(site.addressOf(host), "server") });
  const client = (host: number) => site.start(host, "client", { ...joining, ...settingsOf?.(site.addressOf(host), "client") });
  const [servers, clients] = await Promise.all([
    Promise.all([server(1), server(2), server(3)]),
    Promise.all([client(4), client(5)]),
  ]);
  const agents = [...servers, ...clients];
  for (const agent of agents) await serves(agent);
  const leading = await must<string>(servers[0], "GET", "/v1/status/leader");
  const leads = ({ address }: RunningAgent): number => Number(leading.startsWith(`${address}:`));
  const [leader] = servers.sort((left, right) => leads(right) - leads(left));
  const firstTerm = (await raftOf(leader)).term;

  const create = async (token: object) => (await must<{ SecretID: string }>(leader, "PUT", "/v1/acl/token", token)).SecretID;
  const denials = hiddenNodes.map((node) => `node "${node}" { policy = "deny" }`).join("\n");
  if (denials !== "") await must(leader, "PUT", "/v1/acl/policy", { Name: "hide", Rules: denials });
  const policies = denials === "" ? {} : { Policies: [{ Name: "hide" }] };
  const tokens: string[] = [];
  await inParallel({ width: 8, count: 500 }, async (at) => {
    tokens[at] = await create({ ServiceIdentities: [{ ServiceName: `svc-${at + 1}` }], ...policies });
  });
  const rules = 'node_prefix "node-" { policy = "write" }\nservice_prefix "svc-" { policy = "write" }';
  await must(leader, "PUT", "/v1/acl/policy", { Name: "deploy", Rules: rules });
  const deployer = await create({ Policies: [{ Name: "deploy" }] });
  const targets = [serverTargets > 0 ? servers[1] : clients[0], serverTargets > 1 ? servers[2] : clients[1]] as const;
  for (const target of targets) await must(target, "PUT", "/v1/agent/token/default", { Token: tokens[0] });
  return { site, servers, clients, agents, targets, hiddenNodes: new Set(hiddenNodes), tokens, deployer, firstTerm };
}

/**
 * Registers the catalog, in transactions of up to 64 operations. The checks come last, because
 * Consul 2.1 refuses a check whose service is created in the same transaction.
 */
export async function* fill({ servers }: Deployment, catalog: Catalog): AsyncGenerator<Figure> {
  const [leader, , follower] = servers;
  const meter = new Meter(servers);
  await writeInBatches(leader, catalog, 5, (operation) => !("Check" in operation));
  await writeInBatches(leader, catalog, 3, (operation) => "Check" in operation);
  const { wall, cpu } = meter.stop();
  yield figure("loading the catalog", "s", wall / 1000);
  yield figure("loading the catalog: CPU of the servers", "s", cpu(...servers) / 1000);
  await pause(5000);
  yield figure("after loading: memory of the leader", "MiB", memoryOf(leader.pid) / 1024);
  yield figure("after loading: memory of a follower", "MiB", memoryOf(follower.pid) / 1024);
}

function writeInBatches(
  server: RunningAgent,
  catalog: Catalog,
  nodesPerBatch: number,
  isWanted: (operation: object) => boolean,
): Promise<void> {
  return inParallel({ width: 8, count: Math.ceil(catalog.nodes.length / nodesPerBatch) }, (batch) => {
    const first = batch * nodesPerBatch;
    const operations = catalog.nodes
      .slice(first, first + nodesPerBatch)
      .flatMap((_, at) => operationsOfNode(catalog, first + at));
    return must(server, "PUT", "/v1/txn", operations.filter(isWanted));
  });
}

/** The operations of a transaction that register a node with its instances and their checks. */
export function operationsOfNode({ nodes, instances }: Catalog, at: number): object[] {
  return [
    { Node: { Verb: "set", Node: nodes[at] } },
    ...Array.from({ length: instancesPerNode }, (_, turn) => instances[at + turn * nodes.length] as Instance).flatMap((one) => [
      { Service: { Verb: "set", Node: one.node.Node, Service: serviceOf(one) } },
      ...checksOf(one).map((check) => ({ Check: { Verb: "set", Check: check } })),
    ]),
  ];
}

export async function raftOf(server: RunningAgent): Promise<{ readonly term: number; readonly applied: number }> {
  const { raft } = (await must<{ Stats: { raft: Record<string, string> } }>(server, "GET", "/v1/agent/self")).Stats;
  return { term: Number(raft["term"]), applied: Number(raft["applied_index"]) };
}
