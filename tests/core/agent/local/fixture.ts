/** An agent's registrations, checks, files and anti-entropy with a real catalog. */

import { createCrypto } from "../../../../adapters/ports/node-api/crypto.ts";
import { MemoryFileStore } from "../../../../adapters/ports/portable/storage/memory.ts";
import { ChecksDriver, type ChecksDriverOptions } from "../../../../core/agent/checks/driver.ts";
import { AntiEntropy, type AntiEntropyOptions } from "../../../../core/agent/local/anti-entropy.ts";
import { LocalState } from "../../../../core/agent/local/local.ts";
import { createLocalPersistence } from "../../../../core/agent/local/persisted.ts";
import { Registrations, type RegistrationsOptions } from "../../../../core/agent/local/registrations.ts";
import { type Bytes, text, utf8 } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { checkDefinition, serviceDefinition } from "../../../../core/config/definitions/defaults.ts";
import type { CheckDefinition, ServiceDefinition } from "../../../../core/config/definitions/definitions.ts";
import type { StoreApi } from "../../../../core/interfaces/api/store.ts";
import { createHooks } from "../../../../core/interfaces/plugin/hooks.ts";
import { type Logger, noMetrics } from "../../../../core/ports/telemetry.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { Command, CommandResult, RegisterCommand } from "../../../../core/state/catalog/model/commands.ts";
import { RaisedWarnings } from "../../../support/raised-warnings.ts";
import { registration } from "../../../support/registration.ts";
import { constantRandom, settle, VirtualClock } from "../../../support/virtual-clock.ts";
import { noPluginTypes } from "../checks/script.ts";

const crypto = createCrypto();
export const hour = 3_600_000;
/** The time between full syncs, with the fixture's random numbers. */
export const syncInterval = 90_000;
export const ownNode = { id: "10de0000-0000-0000-0000-000000000000", node: "n1", address: "10.0.0.1", datacenter: "dc1" };
export const denied = new AgentError("permission-denied", { message: "Permission denied" });

export const ttlCheck = (id: string, more: Partial<CheckDefinition> = {}) =>
  checkDefinition({ id, name: id, ttl: hour, ...more });
export const service = (name: string, more: Partial<ServiceDefinition> = {}) => serviceDefinition({ name, port: 80, ...more });

export async function isSettled(work: Promise<unknown> | undefined): Promise<boolean> {
  return Promise.race([Promise.allSettled([work]).then(() => true), settle().then(() => false)]);
}

/** Each line has the level, the name of a child logger, the message and the fields. */
export function loggerInto(lines: string[], name = ""): Logger {
  return {
    log: (level, message, fields = {}) =>
      void lines.push([level, name + message, ...Object.entries(fields).map((field) => field.join("="))].join(" ")),
    enabled: () => true,
    child: (child) => loggerInto(lines, `${child}: `),
  };
}

export function createDisk() {
  const files = new MemoryFileStore();
  const disk = {
    /** Can delay or fail each change. */
    before: (_name: string): unknown => undefined,
    changes: 0,
    get: (name: string) => files.get(name),
    list: (prefix: string) => files.list(prefix),
    append: (name: string, content: Bytes) => files.append(name, content),
    put: (name: string, content: Bytes) => change(name).then(() => files.put(name, content)),
    delete: (name: string) => change(name).then(() => files.delete(name)),
    json: async (prefix = "") =>
      Promise.all((await files.list(prefix)).map(async (name) => JSON.parse(text((await files.get(name)) ?? utf8(""))))),
    ids: async () =>
      (await disk.json()).map((file) => file.Service?.ID ?? file.Check?.CheckID ?? `state of ${file.CheckID}`).sort(),
  };
  async function change(name: string): Promise<void> {
    disk.changes++;
    await disk.before(name);
  }
  return disk;
}

export class Servers {
  readonly catalog = new Catalog();
  /** All attempts, such as "register web c as TOKEN". */
  readonly writes: string[] = [];
  readonly reads: string[] = [];
  /** Can delay or fail each call, or answer a write. */
  before: (call: string, command?: Command) => unknown = () => undefined;

  readonly store: Pick<StoreApi, "read" | "write"> = {
    read: async (query, { token, consistency }) => {
      this.reads.push(`${query.kind} ${consistency} as ${token}`);
      await this.before(`read ${query.kind}`);
      const { index, result } = this.catalog.evaluate(query);
      return { meta: { index, knownLeader: true, lastContact: 0 }, result: result as never };
    },
    write: async (command, options) => {
      const call = [command.kind, ...subjectsOf(command), "as", options?.token].filter(Boolean).join(" ");
      this.writes.push(call);
      return ((await this.before(call, command)) as CommandResult | undefined) || this.apply(command);
    },
  };

  apply(command: Command): CommandResult {
    return this.catalog.apply(this.catalog.lastIndex + 1, command);
  }

  /** Writes to the agent's node, as a user of the catalog API does. */
  register(more: Partial<RegisterCommand>): void {
    const result = this.apply(registration("n1", { ...ownNode, skipNodeUpdate: true, checks: [], ...more }));
    if (result.kind === "rejected") throw new Error(result.message);
  }

  fail(calls: RegExp, error: Error = denied): void {
    this.before = (call) => calls.test(call) && Promise.reject(error);
  }

  /** Delays calls until the returned function is called. */
  hold(calls = /./): () => Promise<void> {
    const held: (() => void)[] = [];
    this.before = (call) => calls.test(call) && new Promise<void>((resolve) => held.push(resolve));
    return () => {
      this.before = () => undefined;
      for (const resume of held) resume();
      return settle();
    };
  }

  get info() {
    return this.catalog.evaluate<"nodeInfo">({ kind: "nodeInfo", node: "n1" }).result;
  }

  /** The IDs of the services, and then those of the checks with their statuses. */
  get rows(): string {
    const { services = [], checks = [] } = this.info ?? {};
    return [...services.map(({ id }) => id), ...checks.map(({ checkId, status }) => `${checkId}=${status}`)].join(" ");
  }
}

function subjectsOf(command: Command): readonly unknown[] {
  if (command.kind === "deregister")
    return [command.serviceId, command.checkId, command.cause, command.recordsOutage && "outage"];
  if (command.kind !== "register") return [];
  return [!command.skipNodeUpdate && "node", command.service?.id, ...command.checks.map(({ checkId }) => checkId)];
}

interface Surroundings extends Pick<RegistrationsOptions, "admit" | "central"> {
  readonly clock?: VirtualClock;
  readonly disk?: ReturnType<typeof createDisk>;
  readonly servers?: Servers;
  readonly clusterSize?: number;
}

const defaults = { nodeName: "n1", services: [], checks: [], acl: { isEnabled: false }, ports: { sidecarMin: 1, sidecarMax: 3 } };

/** Each of the agent's tokens is the name of its kind. HTTP checks get the status 500. */
export async function startAgent(given: Partial<AgentConfig> = {}, surroundings: Surroundings = {}) {
  const { clock = new VirtualClock(), disk = createDisk(), servers = new Servers(), clusterSize = 1 } = surroundings;
  const config = { ...defaults, checkUpdateInterval: 10_000, ...given } as AgentConfig;
  const node: ReturnType<AntiEntropyOptions["node"]> = { ...ownNode, taggedAddresses: {}, meta: {} };
  const log = [] as string[];
  const state = new LocalState(clock);
  const hooks = createHooks(() => {});
  const ports = { state, clock, random: constantRandom(0.5), logger: loggerInto(log), warnings: new RaisedWarnings() };
  const cluster = { members: (pool: string) => new Array(pool === "lan" ? clusterSize : 0) };
  const sync = new AntiEntropy({
    ...ports,
    node: () => node,
    cluster,
    store: servers.store,
    tokens: { get: (kind) => kind },
  });
  const persisted = createLocalPersistence({ ...ports, files: disk, crypto });
  const local = new Registrations({
    pluginTypes: noPluginTypes,
    ...surroundings,
    ...ports,
    config: () => config,
    hooks,
    persisted,
    sent: (keys) => sync.sent(keys),
  });
  const runner = new ChecksDriver({
    ...ports,
    metrics: noMetrics,
    pluginTypes: noPluginTypes,
    localState: state,
    nodeName: "n1",
    outputMaxSize: () => 4096,
    httpClient: { request: async () => ({ status: 500, statusText: "", headers: {}, body: utf8("x".repeat(600)) }) },
    onResult: local.onCheckResult.bind(local),
    onReap: local.onReap.bind(local),
  } as unknown as ChecksDriverOptions);
  local.attach(runner);
  await local.loadAll();
  sync.start();
  await sync.settled();
  const stop = (): Promise<void> => {
    sync.stop();
    return local.stop();
  };
  const reload = async (changed: Partial<AgentConfig> = {}): Promise<void> => {
    Object.assign(config, changed);
    await sync.pausedFor(() => local.reloadAll());
    await sync.sent(state.unsentKeys());
  };
  return { local, state, sync, clock, disk, servers, config, node, hooks, log, warnings: ports.warnings, stop, reload };
}

export type Agent = Awaited<ReturnType<typeof startAgent>>;

export async function restart(agent: Agent, changed: Partial<AgentConfig> = {}, downtime = 0): Promise<Agent> {
  const { clock, disk, servers, config } = agent;
  await agent.stop();
  clock.skip(downtime);
  return startAgent({ ...config, ...changed }, { clock, disk, servers });
}

/** Has the service "web" with its passing TTL check "c", both from the API, and empty records. */
export async function agentWithWeb(more: Partial<ServiceDefinition> = {}, config: Partial<AgentConfig> = {}): Promise<Agent> {
  const agent = await startAgent(config);
  await agent.local.registerService(service("web", { checks: [ttlCheck("c")], ...more }));
  await agent.local.updateTtl("c", "passing", "fine");
  await agent.sync.settled();
  for (const records of [agent.log, agent.servers.writes, agent.servers.reads]) records.length = 0;
  return agent;
}
