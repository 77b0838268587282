/**
 * Measures three servers while many client agents join them, while nothing happens, and after all
 * three were killed. The client agents are always Consul's, so only the servers differ. The family
 * `idle` measures one such client agent of the subject instead.
 */
import { randomBytes, randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { RunningAgent, temporaryFolder } from "../../support/program.ts";
import type { Figure } from "./figures.ts";
import type { BenchOptions } from "./options.ts";
import { lifetimeProcessorOf, memoryOf } from "./process.ts";
import { call, must } from "./production/http.ts";
import { figure, Meter, sum } from "./production/meters.ts";
import { evenly, waitFor } from "./production/pace.ts";
import { serves } from "./production/site.ts";

const clientsAtScaleOne = 120;
const startsPerSecond = 5;
const instancesPerWatchedService = 12;
/** With the default timing, the gossip of 120 agents saturates two cores. */
const slowGossip = { gossip_lan: { gossip_interval: "1s", probe_interval: "2s", probe_timeout: "1s" } };
/** On a busy machine, Consul exits if its DNS server needs more than a second to start. */
const withoutDns = { ports: { dns: -1 } };
/** Milliseconds until the work that follows a join or a restart is done. */
const settled = 20_000;
/** Milliseconds for which all servers are down. */
const outage = 2000;
/** The idle phase lasts this many periods of load, which is 30 s by default. */
const idlePeriods = 6;

export async function* fleet({ command, consul, scale, seconds }: BenchOptions): AsyncGenerator<Figure> {
  const count = Math.round(clientsAtScaleOne * scale);
  const cluster = new Cluster(count, { ...slowGossip, ...withoutDns });
  const servers = await cluster.startServers(command);
  await serves(servers[0]);
  yield figure("fleet, start: CPU of the servers", "s", lifetimeSecondsOf(servers));

  const clients: RunningAgent[] = [];
  const joining = new Meter(servers);
  await evenly({ count, seconds: count / startsPerSecond }, async (at) => {
    clients[at] = await cluster.startClient(consul, at);
  });
  await cluster.waitForCatalog(servers[0]);
  const { wall, cpu } = joining.stop();
  yield figure("fleet, join: until the catalog is complete", "s", wall / 1000);
  yield figure("fleet, join: CPU of the servers", "s", cpu(...servers) / 1000);

  for (const [at, client] of clients.entries()) void watch(client, cluster.groupOf(at + 1));
  yield* whileIdle("fleet, idle: a server", servers, seconds);

  await Promise.all(servers.map((server) => server.stop()));
  await pause(outage);
  const restarting = performance.now();
  const restarted = await cluster.startServers(command);
  await serves(restarted[0]);
  yield figure("fleet, restart: until the first write", "s", (performance.now() - restarting) / 1000);
  await Promise.all(clients.map((client) => must(client, "GET", "/v1/kv/ready")));
  yield figure("fleet, restart: until each client agent has read", "s", (performance.now() - restarting) / 1000);
  await pause(settled);
  yield figure("fleet, restart: CPU of the servers", "s", lifetimeSecondsOf(restarted));
  await cluster.waitForCatalog(restarted[0]);
}

export async function* idle({ command, seconds }: BenchOptions): AsyncGenerator<Figure> {
  const cluster = new Cluster(1, {});
  const [server] = await cluster.startServers(command);
  const client = await cluster.startClient(command, 0);
  await cluster.waitForCatalog(server);
  void watch(client, cluster.groupOf(0));
  yield* whileIdle("an idle client agent", [client], seconds);
}

/** Each figure is the mean of the agents. */
async function* whileIdle(name: string, agents: readonly RunningAgent[], seconds: number): AsyncGenerator<Figure> {
  await pause(settled);
  const meter = new Meter(agents);
  await pause(idlePeriods * seconds * 1000);
  const { wall, cpu } = meter.stop();
  yield figure(`${name}, CPU`, "% of a core", (100 * cpu(...agents)) / wall / agents.length);
  yield figure(`${name}, resident memory`, "MiB", sum(agents.map(({ pid }) => memoryOf(pid))) / 1024 / agents.length);
}

function lifetimeSecondsOf(agents: readonly RunningAgent[]): number {
  return sum(agents.map(({ pid }) => lifetimeProcessorOf(pid))) / 1000;
}

/** Keeps a blocking query open until the measurement ends. */
async function watch(client: RunningAgent, service: string): Promise<never> {
  for (let index = "0"; ; await pause(500))
    ({ index } = await call(client, "GET", `/v1/health/service/${service}?index=${index}&wait=60s`));
}

/** Agents with encrypted gossip and Raft's default timing, each on its own loopback address. */
class Cluster {
  readonly #folder = temporaryFolder();
  readonly #network = `127.${20 + (process.pid % 200)}`;
  readonly #firstSubnet = randomInt(240);
  readonly #clientCount: number;
  readonly #settings: object;

  constructor(clientCount: number, settings: object) {
    this.#clientCount = clientCount;
    this.#settings = {
      encrypt: randomBytes(32).toString("base64"),
      disable_update_check: true,
      retry_join: [0, 1, 2].map((host) => this.#addressOf(host)),
      retry_interval: "2s",
      ...settings,
    };
  }

  /** The servers keep their data from one call to the next. */
  startServers(command: string): Promise<[RunningAgent, RunningAgent, RunningAgent]> {
    const start = (host: number) => this.#start(command, host, { server: true, bootstrap_expect: 3 });
    return Promise.all([start(0), start(1), start(2)]);
  }

  startClient(command: string, at: number): Promise<RunningAgent> {
    const check = { ttl: "1h", status: "passing" };
    const checked = [this.groupOf(at), `app-${at % 30}`, `db-${at % 5}`].map((name) => ({ name, check }));
    const services = [{ name: "fleet" }, { name: "metrics" }, ...checked];
    return this.#start(command, 3 + at, { services: services.map((one, turn) => ({ ...one, port: 9000 + turn, tags: ["v1"] })) });
  }

  /** The name of the small service that this client agent provides. */
  groupOf(at: number): string {
    return `group-${at % Math.ceil(this.#clientCount / instancesPerWatchedService)}`;
  }

  waitForCatalog(server: RunningAgent): Promise<void> {
    type Node = { readonly Services?: readonly unknown[]; readonly Checks?: readonly { readonly Status: string }[] };
    const isComplete = ({ Services, Checks }: Node): boolean =>
      Services?.length === 5 && Checks?.filter(({ Status }) => Status === "passing").length === 4;
    return waitFor("the complete catalog", async () => {
      // This query is large, and its cost is counted for the servers, so it is sent seldom.
      await pause(500);
      return (await must<Node[]>(server, "GET", "/v1/internal/ui/nodes")).filter(isComplete).length === this.#clientCount;
    });
  }

  #addressOf(host: number): string {
    return `${this.#network}.${this.#firstSubnet + Math.floor(host / 250)}.${(host % 250) + 1}`;
  }

  #start(command: string, host: number, settings: object): Promise<RunningAgent> {
    const data = join(this.#folder, `node-${host}`);
    writeFileSync(`${data}.json`, JSON.stringify({ node_name: `node-${host}`, data_dir: data, ...this.#settings, ...settings }));
    const args = [`-config-file=${data}.json`];
    return RunningAgent.start({ command, args, address: this.#addressOf(host), ready: /Consul agent running!/ });
  }
}
