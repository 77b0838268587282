/**
 * Three voters, a server without a vote and two client agents. Each has a network namespace and a
 * small disk of its own.
 */
import { FullDisk } from "../support/full-disk.ts";
import { type Machine, Network } from "../support/network.ts";
import { type Release, releaseOf } from "../support/old-release.ts";
import { RunningAgent } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { json, nothing, send } from "./client.ts";
import { ok, type Recorder } from "./history.ts";

export type Role = "voter" | "replica" | "client";

/** The program under test. */
export interface Program {
  readonly name: string;
  readonly path: string;
  /** The program that each agent runs until it is upgraded to `path`. */
  readonly oldPath?: string;
  /** Further arguments of `consul agent`. */
  readonly args: Readonly<Record<Role, readonly string[]>>;
}

/** Real Consul ignores the runtime. */
const members = [
  { name: "s1", role: "voter", runtime: "node" },
  { name: "s2", role: "voter", runtime: "bun" },
  { name: "s3", role: "voter", runtime: "deno" },
  { name: "replica", role: "replica", runtime: "node" },
  { name: "c1", role: "client", runtime: "bun" },
  { name: "c2", role: "client", runtime: "deno" },
] as const;

export const nodeNames: readonly string[] = members.map(({ name }) => name);

const diskMegabytes = 64;

const commonArgs = [
  "-retry-interval=1s",
  "-hcl=disable_update_check = true",
  "-hcl=performance { raft_multiplier = 2 }",
  // A server keeps its place, however long a fault lasts.
  "-hcl=autopilot { cleanup_dead_servers = false }",
  // A client agent that leaves for its upgrade would lose its sessions, and so their locks.
  "-hcl=leave_on_terminate = false",
  // The log is short, so a server that was away often needs a snapshot.
  '-hcl=raft_snapshot_threshold = 1024 raft_snapshot_interval = "5s" raft_trailing_logs = 256',
];

const roleArgs = { voter: ["-server", "-bootstrap-expect=3"], replica: ["-server"], client: [] };

interface NodeOptions {
  readonly program: Program;
  readonly member: (typeof members)[number];
  readonly machine: Machine;
  readonly disk: FullDisk;
  readonly args: readonly string[];
  readonly recorder: Recorder;
}

export class Node {
  readonly name: string;
  readonly role: Role;
  readonly machine: Machine;
  readonly disk: FullDisk;
  readonly #options: NodeOptions;
  /** Every process that has run here. */
  readonly #agents: RunningAgent[] = [];
  #isRunning = false;
  #path: string;

  constructor(options: NodeOptions) {
    this.name = options.member.name;
    this.role = options.member.role;
    this.machine = options.machine;
    this.disk = options.disk;
    this.#options = options;
    this.#path = options.program.oldPath ?? options.program.path;
  }

  get agent(): RunningAgent {
    return this.#agents.at(-1) as RunningAgent;
  }

  get log(): string {
    return this.#agents.map(({ output }) => output).join("\n");
  }

  /** The release of each process that has run here, and has logged `text`. */
  releases(text = ""): Release[] {
    return this.#agents.filter(({ output }) => output.includes(text)).map(releaseOf);
  }

  /** Does nothing if the agent runs. */
  async start(): Promise<void> {
    if (this.#isRunning) return;
    const { member, args, recorder } = this.#options;
    const agent = await RunningAgent.start({
      address: this.machine.address,
      command: this.machine.command,
      args: [`-node=${this.name}`, `-data-dir=${this.disk.folder}/data`, ...args],
      env: { CONSUL_RUNTIME: member.runtime, HISTORY_PROGRAM: this.#path },
      ready: /agent running/,
    });
    this.#agents.push(agent);
    this.#isRunning = true;
    void agent.ended().then(async (input) => {
      if (!this.#isRunning) return;
      this.#isRunning = false;
      await recorder.record({ process: "nemesis", node: this.name, f: "exit", input }, async () => ok(null));
    });
  }

  async kill(): Promise<void> {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    await this.agent.stop();
  }

  /** Stops the agent as a service manager does. Its next start uses the new release. */
  async stopForUpgrade(): Promise<void> {
    this.#isRunning = false;
    this.#path = this.#options.program.path;
    this.agent.signal("SIGTERM");
    await this.agent.ended();
  }
}

interface RaftServer {
  readonly ID: string;
  readonly Node: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
}

export class Cluster {
  readonly network: Network;
  readonly nodes: readonly Node[];
  readonly voters: readonly Node[];

  private constructor(network: Network, nodes: readonly Node[]) {
    this.network = network;
    this.nodes = nodes;
    this.voters = nodes.filter(({ role }) => role === "voter");
  }

  static async create(program: Program, recorder: Recorder): Promise<Cluster> {
    // Each machine's shell expands the variable, so that a node can change its program.
    const network = await Network.create(members.length, '"$HISTORY_PROGRAM"');
    const joins = network.machines.slice(0, 3).map(({ address }) => `-retry-join=${address}`);
    const nodes = members.map(async (member, at) => {
      const args = [...commonArgs, ...joins, ...roleArgs[member.role], ...program.args[member.role]];
      const disk = await FullDisk.make(diskMegabytes);
      return new Node({ program, member, machine: network.machines[at] as Machine, disk, args, recorder });
    });
    return new Cluster(network, await Promise.all(nodes));
  }

  /** The voters start first, so that the replica has no part in the bootstrap. */
  async setUp(): Promise<void> {
    await Promise.all(this.voters.map((node) => node.start()));
    await this.leader();
    await Promise.all(this.nodes.map((node) => node.start()));
    await this.#servers((servers) => servers.length === 4);
  }

  async tearDown(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    this.network.remove();
  }

  async leader(): Promise<Node> {
    const servers = await this.#servers((servers) => servers.some(({ Leader }) => Leader));
    return this.nodes.find(({ name }) => servers.some(({ Node, Leader }) => Leader && Node === name)) as Node;
  }

  /** Resolves when a voter of this release leads. */
  async electLeaderOf(release: Release): Promise<void> {
    const wanted = this.voters.find(({ agent }) => releaseOf(agent) === release) as Node;
    const id = (await this.#servers(() => true)).find(({ Node }) => Node === wanted.name)?.ID;
    const transferIfNeeded = async (): Promise<Release> => {
      const leading = releaseOf((await this.leader()).agent);
      if (leading !== release)
        await send(wanted, { method: "POST", path: `operator/raft/transfer-leader?id=${id}`, parse: nothing });
      return leading;
    };
    await waitFor(transferIfNeeded, (leading) => leading === release);
  }

  /** The names of the servers that have no vote. */
  async nonVoters(): Promise<string[]> {
    return (await this.#servers(() => true)).filter(({ Voter }) => !Voter).map(({ Node }) => Node);
  }

  /** How often a server has become the leader, or has ceased to be it, by the logs. */
  leadership(change: "acquired" | "lost"): number {
    return this.nodes.reduce((sum, { log }) => sum + log.split(`cluster leadership ${change}`).length - 1, 0);
  }

  /** Waits for a Raft configuration that `holds` accepts. */
  async #servers(holds: (servers: readonly RaftServer[]) => boolean): Promise<readonly RaftServer[]> {
    const parse = (body: Buffer) => json<{ Servers: RaftServer[] }>(body).Servers;
    const sendRequest = async () => {
      const responses = await Promise.all(
        this.voters.map((node) => send(node, { method: "GET", path: "operator/raft/configuration", parse })),
      );
      return responses.find((response) => response.type === "ok")?.value ?? [];
    };
    return waitFor(sendRequest, (servers) => servers.length > 0 && holds(servers));
  }
}
