/**
 * Three voters, a server without a vote and two client agents. Each has a network namespace and a
 * small disk of its own, and a boot ID.
 */
import { randomUUID } from "node:crypto";
import { setMaxListeners } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { FullDisk } from "../support/full-disk.ts";
import { type Machine, Network } from "../support/network.ts";
import { type Release, releaseOf } from "../support/old-release.ts";
import { RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { json, nothing, send } from "./client.ts";
import { type FaultKind, ok, type Recorder, type Role, type WatchKind } from "./history.ts";

/** The program under test. */
export interface Program {
  readonly name: string;
  readonly path: string;
  /** The single executable that some agents run instead of `path`. */
  readonly executablePath?: string;
  /** The program that each agent runs until it is upgraded to `path`. */
  readonly oldPath?: string;
  /** Further arguments of `consul agent`. */
  readonly args: Readonly<Record<Role, readonly string[]>>;
  readonly watchKinds: readonly WatchKind[];
  /** A whole run has each short fault twice, and each long one once. */
  readonly shortFaults: readonly FaultKind[];
  readonly longFaults: readonly FaultKind[];
}

/** Real Consul ignores the runtime. */
const members = [
  { name: "s1", role: "voter", runtime: "node" },
  { name: "s2", role: "voter", runtime: "bun", isExecutable: true },
  { name: "s3", role: "voter", runtime: "deno" },
  { name: "replica", role: "replica", runtime: "bun" },
  { name: "c1", role: "client", runtime: "bun", isExecutable: true },
  { name: "c2", role: "client", runtime: "deno" },
] as const;

export const nodeNames: readonly string[] = members.map(({ name }) => name);

const diskMegabytes = 64;
/** As many as the moves of a whole run, so that each is to an address that was never in use. */
const spareMachines = 6;

/**
 * Each machine's shell expands the variables, so that a node can change its program. `ip netns
 * exec` gives it a mount namespace of its own.
 */
const launcher = `sh -c 'mount --bind "$HISTORY_BOOT_ID" /proc/sys/kernel/random/boot_id && exec "$HISTORY_PROGRAM" "$@"' sh`;

const commonArgs = [
  "-retry-interval=1s",
  "-hcl=disable_update_check = true",
  // A server keeps its place, however long a fault lasts.
  "-hcl=autopilot { cleanup_dead_servers = false }",
  // A client agent that leaves for its upgrade would leave the catalog, too.
  "-hcl=leave_on_terminate = false",
  // The log is short, so a server that was away often needs a snapshot.
  '-hcl=raft_snapshot_threshold = 1024 raft_snapshot_interval = "5s" raft_trailing_logs = 256',
];

/** For programs whose default election timeout of 5 to 10 s outlasts the short faults. */
export const shortElectionTimeout = "-hcl=performance { raft_multiplier = 2 }";

const roleArgs = { voter: ["-server", "-bootstrap-expect=3"], replica: ["-server"], client: [] };

interface NodeOptions {
  readonly program: Program;
  readonly member: (typeof members)[number];
  readonly network: Network;
  readonly machine: Machine;
  /** The arguments of the next start. */
  readonly args: () => readonly string[];
  readonly recorder: Recorder;
}

function pathOf({ program, member }: NodeOptions): string {
  return "isExecutable" in member ? (program.executablePath ?? program.path) : program.path;
}

export class Node {
  readonly name: string;
  readonly role: Role;
  readonly disk = FullDisk.makeFreezable(diskMegabytes);
  /** Another one can be assigned while the power is off. */
  machine: Machine;
  readonly #options: NodeOptions;
  /** Every process that has run here. */
  readonly #agents: RunningAgent[] = [];
  readonly #bootIdFile = join(temporaryFolder(), "boot_id");
  #power = this.#boot();
  #isRunning = false;
  #path: string;

  constructor(options: NodeOptions) {
    this.name = options.member.name;
    this.role = options.member.role;
    this.machine = options.machine;
    this.#options = options;
    this.#path = options.program.oldPath ?? pathOf(options);
  }

  get agent(): RunningAgent {
    return this.#agents.at(-1) as RunningAgent;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Aborts when the machine loses power. Each boot has a new signal. */
  get power(): AbortSignal {
    return this.#power.signal;
  }

  get log(): string {
    return this.#agents.map(({ output }) => output).join("\n");
  }

  /** The release of each process that has run here, and has logged `text`. */
  releases(text = ""): Release[] {
    return this.#agents.filter(({ output }) => output.includes(text)).map(releaseOf);
  }

  /** Boots the machine if it is off. Does nothing if the agent runs. */
  async start(): Promise<void> {
    if (this.#isRunning) return;
    const { member, network, args, recorder } = this.#options;
    network.powerOn(this.machine);
    if (this.power.aborted) this.#power = this.#boot();
    const agent = await RunningAgent.start({
      address: this.machine.address,
      command: this.machine.command,
      args: [`-node=${this.name}`, `-data-dir=${this.disk.folder}/data`, ...args()],
      env: { CONSUL_RUNTIME: member.runtime, HISTORY_PROGRAM: this.#path, HISTORY_BOOT_ID: this.#bootIdFile },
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

  /** No peer gets a sign of it. Unlike a real loss of power, this keeps unsynced writes. */
  async powerOff(): Promise<void> {
    this.#options.network.powerOff(this.machine);
    this.#power.abort();
    await this.kill();
  }

  /** Stops the agent as a service manager does. Its next start uses the new release. */
  async stopForUpgrade(): Promise<void> {
    this.#isRunning = false;
    this.#path = pathOf(this.#options);
    await this.agent.terminate();
  }

  #boot(): AbortController {
    writeFileSync(this.#bootIdFile, `${randomUUID()}\n`);
    const power = new AbortController();
    setMaxListeners(0, power.signal);
    return power;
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
  /** The one that has been unused for longest comes first. */
  readonly #spares: Machine[];

  private constructor(network: Network, nodes: readonly Node[]) {
    this.network = network;
    this.nodes = nodes;
    this.voters = nodes.filter(({ role }) => role === "voter");
    this.#spares = network.machines.slice(nodes.length);
  }

  static async create(program: Program, recorder: Recorder): Promise<Cluster> {
    const network = await Network.create(members.length + spareMachines, launcher);
    // Like a name in DNS, these give the current addresses of the voters.
    const joins = () => cluster.voters.map(({ machine }) => `-retry-join=${machine.address}`);
    const nodes = members.map((member, at) => {
      const args = () => [...commonArgs, ...joins(), ...roleArgs[member.role], ...program.args[member.role]];
      return new Node({ program, member, network, machine: network.machines[at] as Machine, args, recorder });
    });
    const cluster: Cluster = new Cluster(network, nodes);
    return cluster;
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

  /** Gives a node that is off a new address. */
  move(node: Node): void {
    this.#spares.push(node.machine);
    node.machine = this.#spares.shift() as Machine;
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
