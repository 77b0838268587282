/**
 * Three servers and one client agent among thousands of mock agents, with TLS, ACLs and gossip
 * encryption. The real client agent writes five times a second throughout.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { RunningAgent } from "../../../support/program.ts";
import type { Figure } from "../figures.ts";
import type { BenchOptions } from "../options.ts";
import { lifetimeProcessorOf } from "../process.ts";
import { call, must } from "../production/http.ts";
import { figure, peakOf, sum } from "../production/meters.ts";
import { evenly, inParallel, waitFor } from "../production/pace.ts";
import { Site, serves } from "../production/site.ts";
import { MockAgent } from "./mock-agent.ts";
import { MockPool } from "./mock-pool.ts";
import { Failures } from "./shared.ts";

const agentsAtScaleOne = 5000;
const waitSecondsMax = 480;
/** The CPU time and the failures of a phase include this long after its end. */
const settlingTime = 2000;
const idleTime = 30_000 - settlingTime;
const rules = `
  node_prefix "" { policy = "read" }
  service_prefix "" { policy = "write" }
  session_prefix "" { policy = "write" }
  key "config" { policy = "read" }`;

export function largeFleet(options: BenchOptions): AsyncGenerator<Figure> {
  return measureFleet(options, false);
}

/** Consul's servers lack these subscriptions, so our client agents send them blocking queries. */
export async function* largeFleetSubscriptions(options: BenchOptions): AsyncGenerator<Figure> {
  for await (const one of measureFleet(options, options.command !== options.consul))
    yield { ...one, name: `subscriptions, ${one.name}` };
}

async function* measureFleet({ command, scale, joinsPerSecond }: BenchOptions, subscribes: boolean): AsyncGenerator<Figure> {
  const cluster = await Cluster.start(command);
  const { site, client, failures } = cluster;
  const size = Math.round(scale * agentsAtScaleOne);
  const servers = cluster.servers.map(({ address }) => address);
  const pool = new MockPool(Buffer.from(site.gossipKey, "base64"), [...servers, client.address], failures);
  await pool.start();

  const fleet = { size, servers, pool, failures, subscribes, tls: site.clientTls() };
  const agents = Array.from({ length: size }, (_, number) => new MockAgent(number, fleet));
  const victims = agents.filter((_, number) => number % 10 === 5);
  const survivors = agents.filter((_, number) => number % 10 !== 5);
  await createTokens(client, agents);
  await changeKey(client, []);
  cluster.startWrites();

  yield* cluster.measure("join", async () => {
    await evenly({ count: size, seconds: size / joinsPerSecond }, async (at) => void agents[at]?.start());
    await waitFor("all agents to watch", async () => agents.every(({ keyIndex }) => keyIndex > 0), waitSecondsMax);
    await waitForNodes(client, "passing", size + servers.length + 1);
  });
  yield* cluster.measure("idle", () => pause(idleTime));
  yield* cluster.measure("five changes of a key", async () => {
    for (let change = 0; change < 5; change++) await changeKey(client, agents);
  });
  yield* cluster.measure("a tenth fails", async () => {
    await evenly({ count: victims.length, seconds: victims.length / 500 }, async (at) => victims[at]?.kill());
    await waitForNodes(client, "critical", victims.length);
  });

  const [leader = ""] = (await must<string>(client, "GET", "/v1/status/leader")).split(":");
  yield* cluster.measure("the leader is killed", async () => {
    await cluster.kill(leader);
    await changeKey(client, survivors);
  });
  yield* cluster.measure("the old leader restarts", async () => {
    const server = await cluster.restart(leader);
    await serves(server);
    await waitFor("the server to know all members", async () => (await countMembers(server)) >= survivors.length);
  });
  yield* cluster.measure("all servers restart", async () => {
    await Promise.all(servers.map((address) => cluster.kill(address)));
    await Promise.all(servers.map((address) => cluster.restart(address)));
    await changeKey(client, survivors);
  });
  yield* cluster.measure("after the restart", () => pause(idleTime));
  yield figure("large fleet: CPU of the load generator", "s", lifetimeProcessorOf(process.pid) / 1000);
}

/** The real agents, and what they use across restarts. */
class Cluster {
  readonly site: Site;
  readonly client: RunningAgent;
  readonly failures = new Failures();
  servers: readonly RunningAgent[];
  /** The CPU time that each killed server has used. */
  readonly #killed = new Map<RunningAgent, number>();
  #slowestWrite = 0;

  constructor(site: Site, client: RunningAgent, servers: readonly RunningAgent[]) {
    this.site = site;
    this.client = client;
    this.servers = servers;
  }

  static async start(command: string): Promise<Cluster> {
    const site = new Site(command);
    const hosts = [1, 2, 3];
    const settings = { retry_join: hosts.map((host) => site.addressOf(host)), limits: {} };
    const servers = await Promise.all(hosts.map((host) => site.start(host, "server", { ...settings, bootstrap_expect: 3 })));
    const client = await site.start(4, "client", settings);
    await serves(client);
    await waitFor("three voters", async () => {
      const raft = await must<{ Servers: { Voter: boolean }[] }>(client, "GET", "/v1/operator/raft/configuration");
      return raft.Servers.filter((server) => server.Voter).length === hosts.length;
    });
    return new Cluster(site, client, servers);
  }

  startWrites(): void {
    setInterval(async () => {
      const began = performance.now();
      const { status, arrived } = await call(this.client, "PUT", "/v1/kv/probe", { body: 1, silenceMax: 10_000 });
      if (status !== 200) this.failures.add("failed writes");
      this.#slowestWrite = Math.max(this.#slowestWrite, arrived - began);
    }, 200);
  }

  async kill(address: string): Promise<void> {
    const server = this.servers.find((one) => one.address === address) as RunningAgent;
    this.#killed.set(server, lifetimeProcessorOf(server.pid));
    this.servers = this.servers.filter((one) => one !== server);
    await server.stop();
  }

  async restart(address: string): Promise<RunningAgent> {
    const server = await this.site.run(address);
    this.servers = [...this.servers, server];
    return server;
  }

  async *measure(phase: string, action: () => Promise<void>): AsyncGenerator<Figure> {
    const before = this.#totals();
    const began = performance.now();
    this.#slowestWrite = 0;
    const [outcome] = await Promise.allSettled([action()]);
    const seconds = (performance.now() - began) / 1000;
    await pause(settlingTime);

    const after = this.#totals();
    const figures = [
      figure("duration", "s", seconds),
      figure("CPU of the servers", "s", (after.servers - before.servers) / 1000),
      figure("CPU of the client agent", "s", (after.client - before.client) / 1000),
      figure("peak memory of a server", "MiB", Math.max(...this.servers.map(peakOf))),
      figure("max write latency", "ms", this.#slowestWrite),
      figure("elections", "count", after.elections - before.elections),
      ...this.failures.take(),
    ];
    // The counts of a phase that did not finish show why it did not.
    const shown = figures.filter(({ unit }) => outcome.status === "fulfilled" || unit === "count");
    for (const one of shown) yield { ...one, name: `large fleet, ${phase}: ${one.name}` };
    if (outcome.status === "rejected") throw outcome.reason;
  }

  #totals(): { readonly servers: number; readonly client: number; readonly elections: number } {
    const logs = [...this.servers, ...this.#killed.keys()].map(({ output }) => output);
    return {
      servers: sum([...this.#killed.values(), ...this.servers.map(({ pid }) => lifetimeProcessorOf(pid))]),
      client: lifetimeProcessorOf(this.client.pid),
      elections: sum(logs.map((log) => log.match(/cluster leadership acquired/g)?.length ?? 0)),
    };
  }
}

async function createTokens(client: RunningAgent, agents: readonly MockAgent[]): Promise<void> {
  await must(client, "PUT", "/v1/acl/policy", { Name: "fleet", Rules: rules });
  await inParallel({ width: 50, count: agents.length }, (at) => {
    const { name, token } = agents[at] as MockAgent;
    const identity = { NodeName: name, Datacenter: "dc1" };
    return must(client, "PUT", "/v1/acl/token", { SecretID: token, Policies: [{ Name: "fleet" }], NodeIdentities: [identity] });
  });
}

/** Resolves when all `watchers` have seen the change. */
async function changeKey(client: RunningAgent, watchers: readonly MockAgent[]): Promise<void> {
  await serves(client);
  await must(client, "PUT", "/v1/kv/config", performance.now());
  const [entry] = await must<[{ ModifyIndex: number }]>(client, "GET", "/v1/kv/config");
  const isSeen = async () => watchers.every(({ keyIndex }) => keyIndex >= entry.ModifyIndex);
  await waitFor("all agents to see a change", isSeen, waitSecondsMax);
}

async function waitForNodes(client: RunningAgent, status: "passing" | "critical", count: number): Promise<void> {
  const isComplete = async (): Promise<boolean> => {
    const { length } = await must<unknown[]>(client, "GET", `/v1/health/state/${status}?filter=CheckID==serfHealth`);
    // Frequent requests for this long list would add to the CPU time that is measured.
    if (length < count) await pause(1000);
    return length >= count;
  };
  await waitFor(`${count} ${status} nodes`, isComplete, waitSecondsMax);
}

async function countMembers(server: RunningAgent): Promise<number> {
  const self = await must<{ Stats: { serf_lan: { members: string } } }>(server, "GET", "/v1/agent/self");
  return Number(self.Stats.serf_lan.members);
}
