/**
 * An in-process cluster for tests. Its members are complete agents that run in real time. They keep
 * their data in memory, and communicate through network.ts, which can simulate partitions.
 */

import { integer, listOf, type Rules, rule } from "../../../core/base/argument-rules.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import { parseArgument, parseOptions, parseSetting } from "../../../core/config/arguments.ts";
import type { Clock } from "../../../core/ports/mod.ts";
import { type ClientFactory, createPortableClient } from "../../client/fetch/client.ts";
import { memoryStorage } from "../../ports/portable/storage/memory.ts";
import { prefixLogger } from "../agent-logger.ts";
import { type AgentHandle, agentRules, type CreateAgentOptions, createEmbeddedAgent, type Preset } from "../embed.ts";
import { agentInternalsOf } from "../internals/internals.ts";
import { type Override, override, tokens } from "../internals/tokens.ts";
import { MemoryNetwork, memoryNetworkPortNumbers } from "./network.ts";

/** Each member joins all others, so that all know each other at once. */
const membersMax = 50;
const leaderWaitMax: Millis = 30_000;
const leaderPollInterval: Millis = 5;

/** An agent without a data directory would store neither its ID nor its services. */
const dataDir = "(memory)";

const settings = {
  data_dir: dataDir,
  ports: { ...memoryNetworkPortNumbers, serf_wan: -1 },
  performance: { raft_multiplier: 1 },
  gossip_lan: { gossip_interval: "50ms", probe_interval: "200ms", probe_timeout: "100ms" },
  // A partitioned server stays a voter, so that the cluster is unchanged after `heal`.
  autopilot: { cleanup_dead_servers: false },
};

/**
 * The options of `createCluster`. `config`, `plugins` and `without` apply to every member. Each
 * line or message that `logger` receives begins with a member's name.
 */
export interface CreateClusterOptions extends Pick<CreateAgentOptions, "config" | "plugins" | "logger" | "without"> {
  /** The number of servers. Together with `clients`, at most 50. Default: 3. */
  readonly servers?: number;
  /** The number of client agents. Default: 0. */
  readonly clients?: number;
}

const clusterRules: Rules<CreateClusterOptions> = {
  servers: integer(1, membersMax),
  clients: integer(),
  config: agentRules.config,
  plugins: agentRules.plugins,
  logger: agentRules.logger,
  without: agentRules.without,
};

/**
 * An agent of an in-process cluster. `url` and `dns` are real sockets, which partitions do not
 * affect. Agents outside the cluster cannot join it.
 */
export interface ClusterMember extends AgentHandle {
  /** The node name, such as "server-1" or "client-2". */
  readonly name: string;
  /** Always undefined, because the members gossip over a simulated network. */
  readonly joinAddress: undefined;
  /**
   * Simulates a crash: stops the agent without notifying the others, which detect it as failed. Its
   * data is kept for `restart`.
   */
  kill(): Promise<void>;
  /**
   * Kills the agent if it is running, and starts it again with its data. `url`, `dns`, `consul` and
   * the other fields then refer to the new agent. A partition stays in effect.
   *
   * @throws {AgentError} With the code `"bad-request"` if the cluster has been stopped.
   */
  restart(): Promise<void>;
  /**
   * Partitions this member and its `companions` from the rest of the cluster. They can still reach
   * each other.
   *
   * @throws {AgentError} With the code `"bad-request"` if a companion is not in this cluster.
   * @example
   * import { createCluster } from "proconsul";
   *
   * const cluster = await createCluster();
   * const oldLeader = await cluster.leader();
   * oldLeader.partition();
   * await cluster.leader(); // The other two servers elect a new leader.
   * await oldLeader.heal();
   */
  partition(...companions: readonly ClusterMember[]): void;
  /** Reconnects this member to all members that are not partitioned. */
  heal(): Promise<void>;
}

/** A running in-process cluster, as returned by `createCluster`. */
export interface ClusterHandle {
  /** All servers, including those that were killed. */
  readonly servers: readonly ClusterMember[];
  /** All client agents, including those that were killed. */
  readonly clients: readonly ClusterMember[];
  /**
   * Waits until a leader has the support of a majority, and returns it.
   *
   * @throws {AgentError} With the code `"timeout"` after 30 s, or at once if no member is running.
   */
  leader(): Promise<ClusterMember>;
  /** Removes all partitions. */
  heal(): Promise<void>;
  /**
   * Stops all members. They cannot be restarted afterwards. Their clients report no further errors,
   * even if the cluster has no leader at which they could deregister.
   */
  stop(): Promise<void>;
  /** Calls {@link stop}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

interface ClusterContext {
  readonly preset: Preset;
  readonly options: CreateClusterOptions;
  readonly clock: Clock;
  readonly network: MemoryNetwork;
  readonly members: ClusterMember[];
  readonly running: Set<ClusterMember>;
  isStopped: boolean;
}

/** Resolves when all members can read and write. If this rejects, nothing is left running. */
export async function createEmbeddedCluster(preset: Preset, given?: CreateClusterOptions): Promise<ClusterHandle> {
  const options = parseOptions(clusterRules, given, "createCluster");
  const { servers = 3, clients = 0 } = options;
  parseSetting(integer(1, membersMax), servers + clients, "createCluster: servers + clients");
  const { clock } = preset.createRuntime({ logSink() {}, logLevel: "error" });
  const context: ClusterContext = {
    preset,
    options,
    clock,
    network: new MemoryNetwork(clock),
    members: [],
    running: new Set(),
    isStopped: false,
  };
  const all = async (act: (member: ClusterMember) => Promise<void>) => void (await Promise.all(context.members.map(act)));
  const stop = (): Promise<void> => {
    context.isStopped = true;
    context.network.healAll(); // an agent that stops waits for its calls
    return stopMembers(context.members, servers).finally(() => context.network.close());
  };
  try {
    for (let number = 1; number <= servers; number++) await addMember(context, `server-${number}`, { bootstrap_expect: servers });
    await leaderOf(context);
    for (let number = 1; number <= clients; number++) await addMember(context, `client-${number}`, { server: false });
    await all((member) => member.ready());
  } catch (error) {
    await stop().catch(() => undefined); // the first error says more
    throw error;
  }
  return {
    servers: context.members.slice(0, servers),
    clients: context.members.slice(servers),
    leader: () => leaderOf(context),
    heal: () => all((member) => member.heal()),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

/** Clients and client agents need the servers in order to deregister, so those stop last. */
async function stopMembers(members: readonly ClusterMember[], servers: number): Promise<void> {
  const stopAll = (some: readonly ClusterMember[]) => Promise.all(some.map((member) => member.stop()));
  try {
    await Promise.all(members.map((member) => member.consul.close()));
    await stopAll(members.slice(servers));
  } finally {
    await stopAll(members.slice(0, servers));
  }
}

/** Creates clients that report their background errors only while `isSilenced` returns false. */
function silencing(create: ClientFactory, isSilenced: () => boolean): ClientFactory {
  return (options, hooks) => {
    const onError = (error: Error): void => {
      if (!isSilenced()) options.onError?.(error);
    };
    return create({ ...options, onError }, hooks);
  };
}

const addressOf = (member: ClusterMember): string => agentInternalsOf(member).config.advertiseAddr;

function addressesOf({ members }: ClusterContext, companions: readonly ClusterMember[]): string[] {
  const member = rule<ClusterMember>("a member of this cluster", (given) => members.includes(given));
  return parseArgument(listOf(member), companions, "companions").map(addressOf);
}

async function addMember(context: ClusterContext, name: string, role: object): Promise<void> {
  const { preset, options, network, running } = context;
  const machine = network.add(name);
  const { address } = machine;
  const { config = {}, plugins = [], without = [], logger } = options;
  const others = () => [...running].map(addressOf).filter((other) => other !== address && !network.isCutOff(other));
  const overrides = [...network.overridesFor(machine), memoryDisk()];
  let isKilled = false;
  // A crashed process prints nothing, and a cluster that stops has no data left to keep correct.
  const clientFactory = silencing(preset.clientFactory ?? createPortableClient, () => isKilled || context.isStopped);
  const start = (): Promise<AgentHandle> =>
    createEmbeddedAgent(
      { ...preset, overrides, settings, clientFactory },
      {
        config: { ...config, ...role, retry_join: others(), node_name: name, bind_addr: address },
        plugins,
        without,
        ...(logger !== undefined && { logger: prefixLogger(logger, name) }),
      },
    );
  let agent = await start();
  let restarting: Promise<void> | undefined;
  // An agent cannot be stopped while it starts, so wait for the restart, or it would keep running.
  const afterRestart = (act: () => Promise<void>) => (): Promise<void> => (restarting ? restarting.then(act, act) : act());
  const end = (): Promise<void> => {
    running.delete(member);
    return agent.stop();
  };
  const stop = afterRestart(end);
  const kill = afterRestart(() => {
    isKilled = true;
    network.kill(machine);
    return end();
  });
  const restart = async (): Promise<void> => {
    if (context.isStopped)
      throw new AgentError("bad-request", { message: `${name} cannot restart, because its cluster has stopped` });
    await kill();
    network.restart(machine);
    isKilled = false;
    agent = await start();
    running.add(Object.assign(member, agent, own));
  };
  const own = {
    name,
    joinAddress: undefined,
    stop,
    [Symbol.asyncDispose]: stop,
    kill,
    restart(): Promise<void> {
      restarting ??= restart().finally(() => {
        restarting = undefined;
      });
      return restarting;
    },
    partition: (...companions: readonly ClusterMember[]) => network.partition([address, ...addressesOf(context, companions)]),
    async heal() {
      if (!network.isCutOff(address)) return;
      network.heal(address);
      // Gossip by itself looks for failed members only every 30 s.
      if (running.has(member) && others().length > 0) await agentInternalsOf(agent).cluster.join(others(), "lan");
    },
  };
  const member: ClusterMember = { ...agent, ...own };
  context.members.push(member);
  running.add(member);
}

/** Gives all starts of one member the same storage, which therefore never closes. */
function memoryDisk(): Override {
  const storage = { ...memoryStorage(), close: async () => {} };
  return override(tokens.storage, () => async () => storage);
}

const isLeader = (member: ClusterMember): boolean => agentInternalsOf(member).cluster.isLeader();

/** A partitioned leader still reports itself as leader for a while, so a write must confirm it. */
async function leaderOf({ clock, running }: ClusterContext): Promise<ClusterMember> {
  const deadline = clock.monotonic() + leaderWaitMax;
  const pending = new Set<ClusterMember>();
  let proven: ClusterMember | undefined;
  const probe = async (member: ClusterMember): Promise<void> => {
    pending.add(member);
    const [{ status }] = await Promise.allSettled([agentInternalsOf(member).store.write({ kind: "barrier" })]);
    if (status === "fulfilled" && isLeader(member)) proven = member;
    pending.delete(member);
  };
  while (running.size > 0 && clock.monotonic() < deadline) {
    for (const member of running) if (isLeader(member) && !pending.has(member)) void probe(member);
    await new Promise<void>((resolve) => void clock.after(leaderPollInterval, resolve));
    if (proven !== undefined) return proven;
  }
  throw new AgentError("timeout", { message: "The cluster has no leader. Most of its servers must run and reach each other" });
}
