/** Agents that each have a disk of their own, and all lose power at once. */
import { spawn } from "node:child_process";
import { existsSync, readFileSync, watch } from "node:fs";
import { join } from "node:path";
import { portsFor } from "../support/group.ts";
import { assert } from "../support/harness.ts";
import { type Ports, portFlags, type Response, RunningAgent, request } from "../support/program.ts";
import { waitFor, withWaitLimit } from "../support/wait-limit.ts";
import { Disk, type FileSystem } from "./disk.ts";

export const managementToken = "5d1f0c52-7c1e-4b0a-9a53-0e6f3c2b8d41";

const configuration = `
  autopilot { server_stabilization_time = "1s" cleanup_dead_servers = false }
  raft_snapshot_threshold = 50
  raft_snapshot_interval = "500ms"
  raft_trailing_logs = 10
  acl {
    enabled = true
    default_policy = "allow"
    enable_token_persistence = true
    tokens { initial_management = "${managementToken}" }
  }`;

export interface Layout {
  /** The path of `consul`. */
  readonly program: string;
  /** The file system of each server. */
  readonly servers: readonly FileSystem[];
  readonly clients: readonly FileSystem[];
}

export interface Machine {
  readonly name: string;
  readonly isServer: boolean;
  readonly ports: Ports;
  /** Its mount point is the data directory. */
  readonly disk: Disk;
}

/** A change of a file in a data directory. */
export interface FileEvent {
  /** Relative to the data directory. */
  readonly folder: string;
  readonly name: RegExp;
  readonly kind: "created" | "removed" | "changed";
}

export class Cluster {
  /** The servers come first. */
  readonly machines: readonly Machine[];
  readonly #program: string;
  readonly #agents = new Map<Machine, RunningAgent>();
  readonly #nodeIds = new Map<Machine, string>();

  private constructor(program: string, machines: readonly Machine[]) {
    this.#program = program;
    this.machines = machines;
    process.prependOnceListener("exit", () => this.#signal("SIGKILL"));
  }

  /** Creates the disks. No agent runs yet. */
  static async create({ program, servers, clients }: Layout): Promise<Cluster> {
    const fileSystems = [...servers, ...clients];
    const ports = await portsFor(fileSystems.length);
    const machines = fileSystems.map(async (fileSystem, at) => {
      const isServer = at < servers.length;
      const name = `${isServer ? "server" : "client"}-${at}`;
      return { name, isServer, ports: ports[at] as Ports, disk: await Disk.create(fileSystem) };
    });
    return new Cluster(program, await Promise.all(machines));
  }

  get servers(): readonly Machine[] {
    return this.machines.filter(({ isServer }) => isServer);
  }

  /** Starts all agents, always with the same command, and does not wait for them. */
  powerOn(): void {
    const joins = this.servers.map(({ ports }) => `-retry-join=127.0.0.1:${ports.serfLan}`);
    for (const machine of this.machines) {
      const { name, isServer, ports, disk } = machine;
      const role = isServer ? ["-server", `-bootstrap-expect=${this.servers.length}`] : [];
      const own = [`-node=${name}`, `-data-dir=${disk.folder}`, "-bind=127.0.0.1", ...portFlags(ports)];
      const args = ["agent", ...role, ...own, ...joins, "-retry-interval=1s", `-hcl=${configuration}`];
      this.#agents.set(machine, new RunningAgent(spawn(this.#program, args), ports));
    }
  }

  /** Resolves when every agent reaches a leader. Rejects if one exits or has another node ID. */
  async ready(): Promise<void> {
    const agents = [...this.#agents];
    const ready = agents.map(async ([machine, agent]) => {
      await agent.said(/Consul agent running!/);
      await readJson(machine, "/v1/acl/token/self?consistent");
      const { Config } = await readJson<{ Config: { NodeID: string } }>(machine, "/v1/agent/self");
      assert.equal(Config.NodeID, this.#nodeIds.get(machine) ?? Config.NodeID, `${machine.name} has lost its node ID`);
      this.#nodeIds.set(machine, Config.NodeID);
    });
    await this.whileRunning(Promise.all(ready), "a leader");
  }

  /** Waits for an event, and rejects with the logs if an agent exits or the event never happens. */
  whileRunning<Value>(event: Promise<Value>, description: string): Promise<Value> {
    const agents = [...this.#agents];
    const exits = agents.map(async ([{ name }, agent]) => {
      await agent.ended();
      throw new Error(`${name} has exited:\n${agent.output.slice(-4000)}`);
    });
    const logs = () => agents.map(([{ name }, { output }]) => `${name}:\n${output.slice(-4000)}`).join("\n");
    return withWaitLimit(Promise.race([event, ...exits]), () => `waited in vain for ${description}\n${logs()}`);
  }

  /** Resolves at the next such event on this machine. */
  async fileEvent({ disk }: Machine, { folder, name, kind }: FileEvent): Promise<void> {
    const path = join(disk.folder, folder);
    const watcher = watch(path);
    // A temporary file may be gone before its event arrives, so "created" does not look for it.
    const happened = new Promise<void>((resolve) => {
      watcher.on("change", (type, file) => {
        if (!name.test(String(file))) return;
        if (type !== (kind === "changed" ? "change" : "rename")) return;
        if (kind !== "removed" || !existsSync(join(path, String(file)))) resolve();
      });
    });
    await this.whileRunning(happened, `a file ${name} to be ${kind} in ${path}`).finally(() => watcher.close());
  }

  /**
   * All agents are stopped before the first disk shuts down. So every response that a client gets,
   * however late, was sent while all disks worked, and no agent can react to an I/O error.
   */
  async cutPower(): Promise<void> {
    this.#signal("SIGSTOP");
    await Promise.all([...this.#agents.values()].map(whenStopped));
    await Promise.all(this.machines.map(({ disk }) => disk.shutDown()));
    await this.kill();
    await Promise.all(this.machines.map(({ disk }) => disk.remount()));
  }

  async kill(): Promise<void> {
    await Promise.all([...this.#agents.values()].map((agent) => agent.stop()));
    this.#agents.clear();
  }

  #signal(signal: NodeJS.Signals): void {
    for (const agent of this.#agents.values()) agent.signal(signal);
  }
}

/** Waits for the main thread, which sends the responses. Others may still be in a system call. */
async function whenStopped({ pid }: RunningAgent): Promise<void> {
  await waitFor(
    async () => readFileSync(`/proc/${pid}/status`, "utf8"),
    (status) => /^State:\tT/m.test(status),
  );
}

export function send({ ports }: Machine, method: string, path: string, body?: string): Promise<Response> {
  return request(ports.http, method, path, body, { "X-Consul-Token": managementToken });
}

/** Repeats a read until there is a leader and ACLs work. Status 404 counts as an empty list. */
export async function readJson<Body>(machine: Machine, path: string): Promise<Body> {
  const { status, body } = await waitFor(
    () => send(machine, "GET", path),
    ({ status }) => status === 200 || status === 404,
  );
  return JSON.parse(status === 200 ? body : "[]") as Body;
}
