/**
 * Three servers of etcd, or of a program with Consul's API, behind one interface. Each server has
 * a loopback address of its own, so that it can use its default ports.
 */
import { spawn } from "node:child_process";
import http from "node:http";
import http2 from "node:http2";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { RunningAgent, request, temporaryFolder } from "../../../support/program.ts";
import { waitFor } from "../../../support/wait-limit.ts";
import type { Running } from "../production/meters.ts";

export interface Cluster {
  readonly servers: readonly Running[];
  readonly leader: Running;
  /** `put` and `get` go to the leader. Each client has a connection of its own. */
  readonly put: (client: number, key: string, value: Buffer) => Promise<void>;
  readonly get: (client: number, key: string) => Promise<void>;
  readonly throughFollower: WriteRequest;
  /** Starts a client agent that is connected to the leader, and has just written through it. */
  readonly startClientAgent?: () => Promise<WriteRequest>;
}

export interface WriteRequest {
  readonly url: string;
  readonly method: string;
  readonly body: string;
}

let lastHost = 0;
/** Each agent gets a new address, because those of an earlier cluster still hold theirs. */
function nextAddress(): string {
  lastHost++;
  return `127.77.${process.pid % 250}.${lastHost}`;
}

const etcdPorts = { client: 2379, peer: 2380 };
/** Proconsul's client agent chooses the leader in one of three starts. */
const clientStartsMax = 40;
/** Milliseconds for the work that follows the first election. */
const settleTime = 2000;

export async function startConsul(command: string, hcl = ""): Promise<Cluster> {
  const folder = temporaryFolder();
  const serverAddresses = Array.from({ length: 3 }, nextAddress);
  const start = (address: string, role: readonly string[]): Promise<RunningAgent> => {
    const own = [`-node=${address.replaceAll(".", "-")}`, `-data-dir=${join(folder, address)}`];
    const joining = [...serverAddresses.map((server) => `-retry-join=${server}`), "-retry-interval=1s"];
    const args = [...role, ...own, ...joining, `-hcl=disable_update_check=true ${hcl}`];
    return RunningAgent.start({ command, address, args, ready: /Consul agent running!/ });
  };
  const servers = await Promise.all(serverAddresses.map((address) => start(address, ["-server", "-bootstrap-expect=3"])));
  const { leader, follower } = await findLeader(servers, async (server) =>
    String(await server.json("/v1/status/leader")).startsWith(`${server.address}:`),
  );

  const agent = new http.Agent({ keepAlive: true });
  const send = (method: string, target: string, body?: Buffer): Promise<void> =>
    new Promise((resolve, reject) => {
      const options = { host: leader.address, port: leader.ports.http, method, path: `/v1/kv/${target}`, agent };
      const sent = http.request(options, (response) => {
        if (response.statusCode === 200) response.resume().on("end", resolve);
        else reject(new Error(`${method} ${target}: status ${response.statusCode}`));
      });
      sent.on("error", reject).end(body);
    });
  return {
    servers,
    leader,
    put: (_, key, value) => send("PUT", key, value),
    get: (_, key) => send("GET", `${key}?consistent`),
    throughFollower: writeThrough(follower),
    async startClientAgent() {
      const address = nextAddress();
      for (let starts = 0; starts < clientStartsMax; starts++) {
        const client = await start(address, []);
        for (const _ of servers) {
          if (await usesLeader(client)) return writeThrough(client);
          // Consul 1.21 tends to begin with the same server, but moves to the next after any error.
          await client.request("GET", "/v1/kv/a?dc=unknown");
        }
        await client.stop();
      }
      throw new Error(`the client agent did not choose the leader in ${clientStartsMax} starts`);
    },
  };
}

function writeThrough({ address, ports }: RunningAgent): WriteRequest {
  return { url: `http://${address}:${ports.http}/v1/kv/a`, method: "PUT", body: "a" };
}

/** Writes, and reads after a pause. A follower then reports some time since its last contact. */
async function usesLeader(client: RunningAgent): Promise<boolean> {
  for (let sample = 0; sample < 10; sample++) {
    await waitFor(
      () => client.request("PUT", "/v1/kv/a", "a"),
      ({ status }) => status === 200,
    );
    await pause(20);
    const { headers } = await client.request("GET", "/v1/kv/a?stale");
    if (headers["x-consul-lastcontact"] !== "0") return false;
  }
  return true;
}

export async function startEtcd(command: string): Promise<Cluster> {
  const folder = temporaryFolder();
  const serverAddresses = Array.from({ length: 3 }, nextAddress);
  const clientUrl = (address: string): string => `http://${address}:${etcdPorts.client}`;
  const peerUrl = (address: string): string => `http://${address}:${etcdPorts.peer}`;
  const servers = serverAddresses.map((address) => {
    const args = [
      ...[`--name=${address}`, `--data-dir=${join(folder, address)}`],
      ...[`--listen-client-urls=${clientUrl(address)}`, `--advertise-client-urls=${clientUrl(address)}`],
      ...[`--listen-peer-urls=${peerUrl(address)}`, `--initial-advertise-peer-urls=${peerUrl(address)}`],
      `--initial-cluster=${serverAddresses.map((peer) => `${peer}=${peerUrl(peer)}`).join(",")}`,
    ];
    const child = spawn(command, args, { stdio: "ignore" });
    // The servers must end before their folder is removed.
    process.prependOnceListener("exit", () => child.kill("SIGKILL"));
    return { address, pid: child.pid as number };
  });
  const { leader, follower } = await findLeader(servers, async ({ address }) => {
    const { body } = await request(etcdPorts.client, "GET", "/metrics", undefined, {}, address);
    return /^etcd_server_is_leader 1/m.test(body);
  });

  const sessions: http2.ClientHttp2Session[] = [];
  const sessionOf = (client: number): http2.ClientHttp2Session => {
    sessions[client] ??= http2.connect(clientUrl(leader.address));
    return sessions[client];
  };
  return {
    servers,
    leader,
    put: (client, key, value) => callEtcd(sessionOf(client), "Put", [Buffer.from(key), value]),
    get: (client, key) => callEtcd(sessionOf(client), "Range", [Buffer.from(key)]),
    throughFollower: { url: `${clientUrl(follower.address)}/v3/kv/put`, method: "POST", body: '{"key":"YQ==","value":"YQ=="}' },
  };
}

/** Calls etcd's own gRPC API. `fields` are numbered from 1, and each has fewer than 128 bytes. */
function callEtcd(session: http2.ClientHttp2Session, method: "Put" | "Range", fields: readonly Buffer[]): Promise<void> {
  const lengthDelimited = 2;
  const message = Buffer.concat(
    fields.flatMap((bytes, at) => [Buffer.of(((at + 1) << 3) | lengthDelimited, bytes.length), bytes]),
  );
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return new Promise((resolve, reject) => {
    const headers = {
      ":method": "POST",
      ":path": `/etcdserverpb.KV/${method}`,
      "content-type": "application/grpc",
      te: "trailers",
    };
    const stream = session.request(headers);
    let status: unknown;
    stream.on("trailers", (trailers) => (status = trailers["grpc-status"]));
    stream.on("close", () => (status === "0" ? resolve() : reject(new Error(`${method}: gRPC status ${status}`))));
    stream.on("error", reject).resume();
    stream.end(Buffer.concat([prefix, message]));
  });
}

/** Waits for a leader that has settled. `leads` may reject while a server does not listen yet. */
async function findLeader<Server>(servers: readonly Server[], leads: (server: Server) => Promise<boolean>) {
  const roles = await waitFor(
    () => Promise.all(servers.map((server) => leads(server).catch(() => false))),
    (found) => found.includes(true),
    () => "without a leader",
  );
  await pause(settleTime);
  return { leader: servers[roles.indexOf(true)] as Server, follower: servers[roles.indexOf(false)] as Server };
}
