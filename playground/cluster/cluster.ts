/**
 * Three servers and two clients in the page. They are those of `createCluster`, on the web's ports.
 *
 *   status.ts             the state of an agent, and its meaning for requests
 *   loopback.ts  dns.ts   HTTP and DNS without sockets
 *   clock.ts              the time of all agents
 */
import { signal } from "@preact/signals";
import { type ClusterHandle, type ClusterMember, createEmbeddedCluster } from "../../adapters/composition/cluster/cluster.ts";
import type { Preset } from "../../adapters/composition/embed.ts";
import { featurePlugins } from "../../adapters/composition/features.ts";
import { agentInternalsOf } from "../../adapters/composition/internals/internals.ts";
import { buildRuntime, type Factories } from "../../adapters/ports/portable/factories.ts";
import type { HostedRuntime } from "../../adapters/ports/portable/hosted-runtime.ts";
import { webCrypto } from "../../adapters/runtimes/web/crypto.ts";
import { webFactories } from "../../adapters/runtimes/web/runtime.ts";
import { network } from "../../core/agent/network.ts";
import type { Bytes } from "../../core/base/bytes.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import type { Hooks } from "../../core/interfaces/plugin/hooks.ts";
import { isInternalPlugin } from "../../core/interfaces/plugin/host.ts";
import type { InternalPlugin } from "../../core/interfaces/plugin/plugin.ts";
import type { Clock, Timer } from "../../core/ports/clock.ts";
import { httpPlugin } from "../../plugins/http/plugin.ts";
import { summaryRpcMethodsPlugin } from "../../plugins/http/routes/summary-methods.ts";
import { type DnsInPage, dnsInPage } from "./dns.ts";
import { type AgentStatus, leaderAmong } from "./status.ts";

export const ports = { http: 8500, dns: 8600 } as const;
const statusInterval: Millis = 100;
const config = {
  ports,
  // A write without a leader fails after this time. Consul's 7 s would look like a hang.
  performance: { rpc_hold_timeout: "3s" },
  // With more, a suspicion waits for confirmations, and an agent that is cut off gets none.
  gossip_lan: { suspicion_mult: 2 },
};

interface Agent {
  readonly member: ClusterMember;
  state: AgentStatus["state"];
  starts: number;
  hasKnownLeader: boolean;
  partition: AgentStatus["partition"];
  killed: AbortController;
}

interface Parts {
  readonly handle: ClusterHandle;
  readonly clock: Clock;
  readonly dns: DnsInPage;
  /** By node name, those of the agent that started last. */
  readonly hooks: ReadonlyMap<string, Hooks>;
}

export async function startCluster(clock: Clock): Promise<Cluster> {
  const dns = dnsInPage(clock);
  const hooks = new Map<string, Hooks>();
  const observer: InternalPlugin = {
    kind: "internal",
    name: "playground",
    setup: (context) => void hooks.set(context.agent.config.nodeName, context.hooks),
  };
  const preset: Preset = {
    createRuntime(options) {
      const factories: Factories<HostedRuntime> = { ...webFactories(options, webCrypto), clock: () => clock };
      return buildRuntime(factories, options.container);
    },
    network,
    plugins: [...featurePlugins.filter(isInternalPlugin), httpPlugin, summaryRpcMethodsPlugin, dns.plugin, observer],
  };
  return new Cluster({ handle: await createEmbeddedCluster(preset, { servers: 3, clients: 2, config }), clock, dns, hooks });
}

/** Methods take an agent's name, its address, "leader" or "localhost", and throw for others. */
export class Cluster {
  readonly agents = signal<readonly AgentStatus[]>([]);
  /** The name of the agent at localhost, to which the terminal and the web UI talk. */
  readonly chosen = signal("client-1");
  /** Receives a sentence for each fault, election and verdict of gossip. */
  onEvent: (text: string) => void = () => {};
  readonly #parts: Parts;
  readonly #agents: readonly Agent[];
  #timer: Timer | undefined;

  constructor(parts: Parts) {
    const { handle, clock } = parts;
    this.#parts = parts;
    this.#agents = [...handle.servers, ...handle.clients].map((member) => ({
      member,
      state: "running",
      starts: 1,
      hasKnownLeader: false,
      partition: undefined,
      killed: new AbortController(),
    }));
    for (const agent of this.#agents) this.#listenTo(agent);
    const poll = (): void => {
      this.#publish();
      this.#timer = clock.after(statusInterval, poll);
    };
    poll();
  }

  /** Throws unless the agent runs. */
  reach(host: string): { readonly member: ClusterMember; readonly killed: AbortSignal } {
    const { member, state, killed } = this.#find(host);
    const { name } = member;
    if (state === "starting") throw new Error(`connection refused: ${name} is still starting`);
    if (state === "stopped")
      throw new Error(`connection refused: ${name} is stopped. Run "restart ${name}", or "use" another agent`);
    return { member, killed: killed.signal };
  }

  queryDns(host: string, packet: Bytes): Promise<Bytes> {
    return this.#parts.dns.query(this.reach(host).member.name, packet);
  }

  use(name: string): void {
    this.chosen.value = this.#find(name).member.name;
    this.onEvent(`The terminal and the web UI now talk to ${this.chosen.value}.`);
  }

  async kill(names: readonly string[]): Promise<void> {
    const agents = this.#findSettled(names).filter(({ state }) => state === "running");
    await Promise.all(agents.map((agent) => this.#kill(agent)));
  }

  async restart(names: readonly string[]): Promise<void> {
    await Promise.all(this.#findSettled(names).map((agent) => this.#restart(agent)));
  }

  /** From now on, these agents reach only each other. */
  partition(names: readonly string[]): void {
    const agents = this.#findAll(names);
    const side = agents.map(({ member }) => member.name);
    const [first, ...companions] = agents.map(({ member }) => member);
    first?.partition(...companions);
    for (const agent of agents) agent.partition = side;
    this.#report(`A partition separates ${side.join(" and ")} from the others.`);
  }

  async heal(names: readonly string[]): Promise<void> {
    const agents = this.#findAll(names).filter(({ partition }) => partition !== undefined);
    for (const agent of agents) {
      agent.partition = undefined;
      this.#report(`The partition of ${agent.member.name} is healed.`);
    }
    // Healing ends with a join, which another fault may cut short. Gossip then joins by itself.
    await Promise.allSettled(agents.map(({ member }) => member.heal()));
  }

  stop(): Promise<void> {
    this.#timer?.cancel();
    return this.#parts.handle.stop();
  }

  #kill(agent: Agent): Promise<void> {
    const { name } = agent.member;
    agent.state = "stopped";
    agent.killed.abort(new Error(`connection reset: ${name} was killed`));
    this.#report(`${name} was killed.`);
    return agent.member.kill();
  }

  async #restart(agent: Agent): Promise<void> {
    const killed = agent.state === "running" ? this.#kill(agent) : undefined;
    agent.state = "starting";
    agent.hasKnownLeader = false;
    this.#report(`${agent.member.name} starts from its data.`);
    try {
      await killed;
      await agent.member.restart();
      Object.assign(agent, { state: "running", starts: agent.starts + 1, killed: new AbortController() });
      this.#listenTo(agent);
    } catch (error) {
      agent.state = "stopped";
      throw error;
    } finally {
      this.#publish();
    }
  }

  #listenTo(agent: Agent): void {
    const { name } = agent.member;
    const hooks = this.#parts.hooks.get(name)!;
    const tell = (verdict: string) => (other: { readonly name: string }) => {
      if (name === this.chosen.value) this.onEvent(`Gossip at ${name}: ${other.name} ${verdict}.`);
    };
    hooks.onNotify("memberFailed", tell("has failed"));
    hooks.onNotify("memberJoined", tell("is alive"));
    // After `consul leave`, an agent stops by itself.
    hooks.onNotify("agentStopping", () => {
      if (agent.state !== "running") return;
      agent.state = "stopped";
      this.#report(`${name} has stopped.`);
    });
  }

  #find(host: string): Agent {
    const isLocal = host === "localhost" || host === "127.0.0.1";
    const wanted = isLocal ? this.chosen.value : host === "leader" ? leaderAmong(this.agents.value)?.name : host;
    if (wanted === undefined) throw new Error('no server is the leader now. "agents" lists the servers');
    const agent = this.#agents.find(
      ({ member }) => member.name === wanted || agentInternalsOf(member).config.advertiseAddr === wanted,
    );
    if (agent !== undefined) return agent;
    throw new Error(`this page has no agent "${host}". It has ${this.#agents.map(({ member }) => member.name).join(", ")}`);
  }

  #findAll(names: readonly string[]): readonly Agent[] {
    return [...new Set(names.map((name) => this.#find(name)))];
  }

  /** Two agents must never use the same data, so a start has to end first. */
  #findSettled(names: readonly string[]): readonly Agent[] {
    const agents = this.#findAll(names);
    const starting = agents.find(({ state }) => state === "starting");
    if (starting !== undefined) throw new Error(`${starting.member.name} is still starting. Try again in a few seconds`);
    return agents;
  }

  #report(text: string): void {
    this.onEvent(text);
    this.#publish();
  }

  #publish(): void {
    for (const agent of this.#agents) agent.hasKnownLeader ||= knowsLeader(agent);
    const before = this.agents.value;
    const now = this.#agents.map(statusOf);
    if (JSON.stringify(now) === JSON.stringify(before)) return;
    this.agents.value = now;
    const former = leaderAmong(before);
    const leader = leaderAmong(now);
    if (leader?.raft?.term === former?.raft?.term) return;
    this.onEvent(leader ? `${leader.name} is elected leader in term ${leader.raft?.term}.` : "No server is the leader.");
  }
}

function knowsLeader({ member, state }: Agent): boolean {
  return state === "running" && agentInternalsOf(member).cluster.leader() !== "";
}

function statusOf({ member, state, starts, hasKnownLeader, partition }: Agent): AgentStatus {
  const { name } = member;
  const { config, api } = agentInternalsOf(member);
  const stats = state === "running" && config.server ? api.stats()["raft"] : undefined;
  const raft =
    stats?.["state"] === undefined
      ? undefined
      : { role: stats["state"], term: Number(stats["term"]), commitIndex: Number(stats["commit_index"]) };
  return { name, address: config.advertiseAddr, isServer: config.server, state, starts, hasKnownLeader, partition, raft };
}
