/**
 * A group of server processes, and the operations that tests of a group need.
 *
 *   const group = await Group.start({ hcl: … });
 *   const leader = await group.leader();          // all running servers agree on it
 *   await group.kill(leader);                     // kill -9, until the process is gone
 *   await group.restart(leader);                  // until its catalog is as fresh as the leader's
 *   await group.sameEverywhere();                 // all hold the same keys, down to the indexes
 *   await group.stop();
 *
 * Every wait is for something that the program does: a process ends, a line is logged, or a server
 * answers a request that it was holding. `waitLimit` only decides when to give up on something that
 * never happens. It is far longer than a slow machine needs.
 */
import { join } from "node:path";
import { assert } from "./harness.ts";
import { freePorts, type Ports, type Response, RunningAgent, request, temporaryFolder } from "./program.ts";
import { waitFor, withWaitLimit } from "./wait-limit.ts";

/**
 * The maximum number of attempts to read all servers at the same index. Writes whose clients gave
 * up may still arrive, and each of them can cost one attempt.
 */
const looksMax = 20;

export interface Server {
  readonly name: string;
  readonly ports: Ports;
  /** Its data directory. */
  folder: string;
  /** The command that starts it; undefined for scripts/consul. */
  readonly command: string | undefined;
  agent: RunningAgent;
  /** `paused`: stopped by SIGSTOP. */
  state: "running" | "paused" | "ended";
}

export interface GroupOptions {
  /** Fixes Raft's timeouts. By default, the heartbeat timeout adapts, as it does for users. */
  readonly raftMultiplier?: number;
  /** Further settings of every server. */
  readonly hcl?: string;
  /** Names to use instead of s0, s1 and s2. */
  readonly names?: readonly string[];
  /** Data directories to use instead of new ones, by the server's number. */
  readonly folders?: readonly (string | undefined)[];
  /** The commands that start the servers instead of scripts/consul, by the server's number. */
  readonly commands?: readonly (string | undefined)[];
}

/** New servers get a vote soon, and dead servers stay in the group. */
const quick = 'autopilot { server_stabilization_time = "1s" cleanup_dead_servers = false }';
const size = 3;

export class Group {
  readonly servers: Server[] = [];
  readonly root = temporaryFolder();
  readonly #hcl: string;

  private constructor({ raftMultiplier, hcl = "" }: GroupOptions) {
    const timing = raftMultiplier === undefined ? "" : `performance { raft_multiplier = ${raftMultiplier} }`;
    this.#hcl = `${timing} ${quick} ${hcl}`;
  }

  /**
   * Starts three servers. Resolves when each of them knows the leader and holds the leader's data.
   */
  static async start(options: GroupOptions = {}): Promise<Group> {
    const group = new Group(options);
    const ports = await portsFor(size);
    const first = ports[0] as Ports;
    await Promise.all(
      ports.map(async (own, at) => {
        const name = options.names?.[at] ?? `s${at}`;
        const folder = options.folders?.[at] ?? join(group.root, name);
        const command = options.commands?.[at];
        const extra = [`-bootstrap-expect=${size}`, `-retry-join=127.0.0.1:${first.serfLan}`, "-retry-interval=1s"];
        const agent = await group.run({
          name,
          ports: own,
          folder,
          extra,
          command,
        });
        group.servers[at] = { name, ports: own, folder, command, agent, state: "running" };
      }),
    );
    await group.fresh().catch((error: Error) => {
      const logs = group.servers.map(({ name, agent }) => `${name}:\n${agent.output.slice(-4000)}`);
      throw new Error(`no group comes about: ${error.message}\n${logs.join("\n")}`);
    });
    return group;
  }

  /** Starts a server with this group's settings. It need not belong to the group. */
  run(options: {
    readonly name: string;
    readonly ports: Ports;
    readonly folder?: string;
    readonly extra?: readonly string[];
    readonly command?: string | undefined;
  }): Promise<RunningAgent> {
    const { name, ports, folder, extra, command } = options;
    const own = ["-server", "-bind=127.0.0.1", `-node=${name}`, `-data-dir=${folder ?? join(this.root, name)}`];
    return RunningAgent.start({
      args: [...own, `-hcl=${this.#hcl}`, ...(extra ?? [])],
      ports,
      ready: /Consul agent running!/,
      ...(command === undefined ? {} : { command }),
    });
  }

  get running(): readonly Server[] {
    return this.servers.filter(({ state }) => state === "running");
  }

  others(than: Server): readonly Server[] {
    return this.servers.filter((server) => server !== than);
  }

  byAddress(address: string): Server | undefined {
    return this.servers.find(({ ports }) => address === `127.0.0.1:${ports.server}`);
  }

  /** The leader, on which all running servers agree. */
  async leader(): Promise<Server> {
    const told = await waitFor(
      async () => {
        await this.fresh();
        return Promise.all(this.running.map(async ({ agent }) => (await agent.json("/v1/status/leader")) as string));
      },
      // There may have been an election in between. The servers then hold the next requests until
      // it is over.
      ([first, ...others]) =>
        this.byAddress(first as string)?.state === "running" && others.every((address) => address === first),
      (addresses) => `that the servers do not agree who leads: ${addresses}`,
    );
    return this.byAddress(told[0] as string) as Server;
  }

  async follower(): Promise<Server> {
    return this.others(await this.leader())[0] as Server;
  }

  /** Resolves when all running servers agree that `server` leads. Sends no ACL token. */
  async transferLeadershipTo(server: Server): Promise<void> {
    const { Config } = (await server.agent.json("/v1/agent/self")) as { Config: { NodeID: string } };
    // A busy machine can cause an election of its own.
    while ((await this.leader()) !== server)
      await server.agent.retryConsul(["operator", "raft", "transfer-leader", `-id=${Config.NodeID}`]);
  }

  /**
   * Resolves when each of these servers knows a leader, and holds everything that the leader had
   * when it was asked.
   */
  async fresh(servers: readonly Server[] = this.running): Promise<void> {
    await Promise.all(servers.map(({ ports }) => waitForResponse(ports.http, "/v1/kv/none", ({ status }) => status === 404)));
  }

  /** Ends a server as a power failure would, without a chance to tell anybody. */
  async kill(server: Server): Promise<void> {
    server.state = "ended";
    server.agent.signal("SIGKILL");
    await server.agent.ended();
  }

  /** Ends a server in an orderly way, without leaving the group. */
  async terminate(server: Server): Promise<void> {
    server.state = "ended";
    await server.agent.terminate();
  }

  pause(server: Server): void {
    server.state = "paused";
    server.agent.signal("SIGSTOP");
  }

  resume(server: Server): void {
    server.agent.signal("SIGCONT");
    server.state = "running";
  }

  /**
   * Starts a server again with its data, without waiting for the rest of the group. `remembers`: it
   * is not told which servers to join, and must remember them.
   */
  async begin(server: Server, options: { readonly remembers?: boolean } = {}): Promise<void> {
    const { name, ports, folder, command } = server;
    const others = this.others(server).map((other) => `-retry-join=127.0.0.1:${other.ports.serfLan}`);
    const extra = [`-bootstrap-expect=${size}`, ...(options.remembers === true ? [] : others)];
    server.agent = await this.run({ name, ports, folder, extra, command });
    server.state = "running";
  }

  /** Starts a server again with its data. Resolves when it has caught up. */
  async restart(server: Server, options: { readonly remembers?: boolean } = {}): Promise<void> {
    await this.begin(server, options);
    await this.fresh([server]);
  }

  /**
   * Resolves when one of these servers (by default, any that runs) has logged a matching line.
   * `from` is the position in their output where the search begins.
   */
  async said(pattern: RegExp, servers: readonly Server[] = this.running, from = 0): Promise<void> {
    const said = Promise.race(servers.map(({ agent }) => agent.said(pattern, from)));
    await withWaitLimit(
      said,
      () => `nobody says ${pattern}: ${servers.map(({ agent }) => agent.output.slice(-2000)).join("\n---\n")}`,
    );
  }

  /**
   * Compares the data that the three servers hold themselves, without asking the leader. Returns
   * the value of each key.
   */
  async sameEverywhere(): Promise<ReadonlyMap<string, string>> {
    assert.equal(this.running.length, size, "all run");
    const held = await this.#heldAtOneIndex();
    for (const [at, { entries }] of held.entries()) assert.deepEqual(entries, held[0]?.entries, `s${at} holds what s0 holds`);
    return new Map(held[0]?.entries.map(({ Key, Value }) => [Key, Buffer.from(Value ?? "", "base64").toString()]));
  }

  /**
   * The data of each server, all at the same index. A write whose client gave up long ago may still
   * arrive, through a server that was paused. If it arrives between the reads, they are repeated.
   */
  async #heldAtOneIndex(): Promise<readonly { readonly index: string; readonly entries: readonly Held[] }[]> {
    for (let looks = 1; ; looks++) {
      await this.fresh();
      const held = await Promise.all(
        this.servers.map(async ({ ports, name }) => {
          const response = await request(ports.http, "GET", "/v1/kv/?recurse&stale");
          assert.equal(response.status, 200, `${name}: ${response.body}`);
          return { index: String(response.headers["x-consul-index"]), entries: JSON.parse(response.body) as Held[] };
        }),
      );
      const indexes = held.map(({ index }) => index);
      if (new Set(indexes).size === 1) return held;
      assert.ok(looks < looksMax, `the servers are at ${indexes.join(", ")}, and stay so`);
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map(({ agent }) => agent.stop()));
  }
}

interface Held {
  readonly Key: string;
  readonly Value: string | null;
}

export async function portsFor(count: number): Promise<Ports[]> {
  const free = await freePorts(5 * count);
  return Array.from({ length: count }, (_, at) => {
    const [http, dns, server, serfLan, serfWan] = free.slice(5 * at) as [number, number, number, number, number];
    return { http, dns, server, serfLan, serfWan };
  });
}

/**
 * Repeats a request until `holds` accepts the answer. The server holds each request while it knows
 * no leader, or until the watched data changes.
 */
export async function waitForResponse(port: number, path: string, holds: (response: Response) => boolean): Promise<Response> {
  const separator = path.includes("?") ? "&" : "?";
  let index = "0";
  return waitFor(
    async () => {
      const response = await request(port, "GET", index === "0" ? path : `${path}${separator}index=${index}&wait=30s`);
      index = response.status === 500 ? "0" : String(response.headers["x-consul-index"] ?? "0");
      return response;
    },
    holds,
    ({ status, body }) => `${path}: ${status} ${body.slice(0, 200)}`,
  );
}

/** Like {@link waitForResponse}, for a JSON body with status 200. */
export async function until<Body>(port: number, path: string, holds: (body: Body) => boolean): Promise<Body> {
  const { body } = await waitForResponse(
    port,
    path,
    (response) => response.status === 200 && holds(JSON.parse(response.body) as Body),
  );
  return JSON.parse(body) as Body;
}

/**
 * The first real answer, which must be right at once. Status 500 does not count: the server found
 * no leader to ask, as during an election, or lost it while asking.
 */
export function read(port: number, path: string, host?: string): Promise<Response> {
  return waitFor(
    () => request(port, "GET", path, undefined, {}, host),
    ({ status }) => status !== 500,
  );
}

/** Like {@link read}, for a JSON body with status 200. */
export async function readJson<Body>(port: number, path: string): Promise<Body> {
  const { status, body } = await read(port, path);
  assert.equal(status, 200, `${path}: ${body}`);
  return JSON.parse(body) as Body;
}

/**
 * Repeats a write until it is acknowledged, so it may be carried out more than once. Only expected
 * errors may occur before that.
 */
export async function write(port: number, key: string, value: string): Promise<void> {
  await waitFor(
    () => request(port, "PUT", `/v1/kv/${key}`, value),
    ({ status, body }) => {
      if (status === 200 && body.trim() === "true") return true;
      assert.equal(status, 500, body);
      return false;
    },
    ({ body }) => body,
  );
}
