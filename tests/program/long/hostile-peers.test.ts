/**
 * Each listener under attack from several addresses, with a limit of memory that the kernel
 * enforces. The limits are the Helm chart's: a server's at the server port, and else a client's.
 * The output has the peaks of anonymous memory.
 */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import dgram from "node:dgram";
import { once, setMaxListeners } from "node:events";
import { readFileSync } from "node:fs";
import http2 from "node:http2";
import net from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { encodeAll } from "../../../core/formats/codec/msgpack.ts";
import { firstByte } from "../../../core/protocols/rpc/first-byte.ts";
import { messageType } from "../../../core/protocols/swim/wire.ts";
import { deferred } from "../../contract/subject.ts";
import { testAuthority } from "../../support/certificates.ts";
import { assert, describe, it } from "../../support/harness.ts";
import * as peers from "../../support/hostile-peers.ts";
import { frame, frameType, preface } from "../../support/http2-peer.ts";
import { lacksMemoryLimits, limitMemory } from "../../support/memory-limit.ts";
import { consulPath, freePorts, type Ports, RunningAgent, request, temporaryFolder } from "../../support/program.ts";
import { tlsFiles } from "../../support/tls-files.ts";
import { withWaitLimit } from "../../support/wait-limit.ts";

const clientMebibytes = 512;
const serverMebibytes = 1024;
const attackers = Array.from({ length: 16 }, (_, index) => `127.0.0.${10 + index}`);
/** The attack lasts this long, unless the well-behaved client needs longer. */
const attackTime = 3000;
const reconnectDelay = 2000;
const repeatInterval = 100;

interface Victim {
  readonly pid: number;
  readonly ports: Partial<Ports> & { readonly http: number; readonly https?: number };
  stop(): Promise<unknown>;
}

interface Listener {
  readonly name: string;
  readonly start?: (command: string) => Promise<Victim>;
  readonly port: keyof Victim["ports"];
  readonly transport: peers.Target["transport"];
  /** Of each address. */
  readonly connections: number;
  readonly attacks: Record<string, peers.Attack>;
  /** A well-behaved client. Rejects unless it is answered. */
  readonly probe: (port: number) => Promise<unknown>;
}

const bytes = (...parts: readonly (number | Uint8Array)[]): Buffer =>
  Buffer.concat(parts.map((part) => (typeof part === "number" ? Uint8Array.of(part) : part)));
const query = peers.dnsQuery("consul.service.consul");
const ping = bytes(messageType.ping, encodeAll({ SeqNo: 7, Node: "victim" }));

const listeners: readonly Listener[] = [
  { name: "HTTP/1.1", port: "http", transport: "tcp", connections: 16, attacks: peers.http1Attacks, probe: probeHttp },
  { name: "TLS", port: "https", transport: "tcp", connections: 100, attacks: peers.handshakeAttacks, probe: probeHttp2 },
  { name: "HTTP/2", port: "https", transport: "h2", connections: 4, attacks: peers.httpsAttacks, probe: probeHttp2 },
  {
    name: "gRPC",
    port: "server",
    transport: "tcp",
    connections: 8,
    attacks: peers.grpcAttacks,
    probe: overTcp(
      bytes(firstByte.grpc, preface, frame(frameType.settings, 0, 0), frame(frameType.ping, 0, 0, Buffer.from("answered"))),
      /answered/,
    ),
  },
  {
    name: "RPC",
    port: "server",
    transport: "tcp",
    connections: 8,
    attacks: peers.rpcAttacks,
    probe: overTcp(bytes(firstByte.consul, peers.rpcCall("Status.Leader", {})), /127\.0\.0\.1:/),
  },
  {
    name: "DNS over TCP",
    port: "dns",
    transport: "tcp",
    connections: 60,
    attacks: peers.dnsStreamAttacks,
    probe: overTcp(peers.withLength(query), /service/),
  },
  {
    name: "DNS over UDP",
    port: "dns",
    transport: "udp",
    connections: 1,
    attacks: peers.dnsPacketAttacks,
    probe: overUdp(query),
  },
  {
    name: "gossip over TCP",
    port: "serfLan",
    transport: "tcp",
    connections: 4,
    attacks: peers.gossipStreamAttacks,
    probe: overTcp(ping, /./s),
  },
  {
    name: "gossip over UDP",
    port: "serfLan",
    transport: "udp",
    connections: 1,
    attacks: peers.gossipPacketAttacks,
    probe: overUdp(ping),
  },
  {
    name: "rendezvous",
    start: startRendezvous,
    port: "https",
    transport: "h2",
    connections: 4,
    attacks: peers.httpsAttacks,
    probe: (port) => probeHttp2(port, "/v1/health"),
  },
];

async function certificateFiles(): ReturnType<typeof tlsFiles> {
  return tlsFiles(temporaryFolder(), await testAuthority(), { role: "server" });
}

async function startAgent(command: string): Promise<Victim> {
  const [https] = (await freePorts(1)) as [number];
  const { cert_file, key_file } = await certificateFiles();
  const settings = `ports { https = ${https} } cert_file = "${cert_file}" key_file = "${key_file}"`;
  const args = ["-server", "-bootstrap", "-node=victim", "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`, `-hcl=${settings}`];
  const agent = await RunningAgent.start({ command, args });
  agent.discardOutput();
  for (let key = 0; key < 4; key++)
    await agent.request("PUT", `/v1/kv/${peers.largeKeys}${key}`, randomBytes(200_000).toString("hex"));
  return { pid: agent.pid, ports: { ...agent.ports, https }, stop: () => agent.stop() };
}

async function startRendezvous(command: string): Promise<Victim> {
  const [port] = (await freePorts(1)) as [number];
  const { cert_file, key_file } = await certificateFiles();
  const flags = [`-port=${port}`, `-data-dir=${temporaryFolder()}`, `-cert-file=${cert_file}`, `-key-file=${key_file}`];
  const child = spawn(command, ["rendezvous", "-bind=127.0.0.1", ...flags], { stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(child, "close");
  await withWaitLimit(once(child.stdout.resume(), "data"), () => "the rendezvous server did not start");
  return {
    pid: child.pid as number,
    ports: { http: 0, https: port },
    stop: () => (child.kill("SIGKILL") ? closed : Promise.resolve()),
  };
}

/** Writes and reads a value of the largest size. */
async function probeHttp(port: number): Promise<void> {
  const value = "v".repeat(512 * 1024);
  assert.equal((await request(port, "PUT", "/v1/kv/largest", value)).body, "true");
  assert.equal((await request(port, "GET", "/v1/kv/largest?raw")).body.length, value.length);
}

async function probeHttp2(port: number, path = "/v1/status/leader"): Promise<void> {
  const session = http2.connect(`https://127.0.0.1:${port}`, { rejectUnauthorized: false }).on("error", () => {});
  try {
    const stream = session.request({ ":path": path }).end();
    const [headers] = await Promise.race([once(stream, "response"), once(stream, "close")]);
    assert.equal(headers?.[":status"], 200);
  } finally {
    session.destroy();
  }
}

function overTcp(message: Uint8Array, response: RegExp): Listener["probe"] {
  return async (port) => {
    const socket = net.connect(port, "127.0.0.1");
    socket.write(message);
    let received = "";
    for await (const piece of socket) {
      received += piece.toString("latin1");
      if (response.test(received)) return;
    }
    assert.fail(`the connection ended after ${JSON.stringify(received)}`);
  };
}

/** The system drops packets while a socket's buffer is full, so a client repeats its own. */
function overUdp(packet: Uint8Array): Listener["probe"] {
  return async (port) => {
    const socket = dgram.createSocket("udp4").unref();
    const repeating = setInterval(() => socket.send(packet, port, "127.0.0.1"), repeatInterval).unref();
    await once(socket, "message");
    clearInterval(repeating);
    socket.close();
  };
}

/** Undefined if the process has ended. */
function anonymousMebibytes(pid: number): number | undefined {
  try {
    const kibibytes = /RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
    return kibibytes === undefined ? undefined : Math.round(Number(kibibytes) / 1024);
  } catch {
    return undefined;
  }
}

async function survives(victim: Victim, listener: Listener, attack: peers.Attack, title: string): Promise<void> {
  const target = { port: victim.ports[listener.port] as number, transport: listener.transport };
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  let sent = 0;
  let peak = 0;
  let responses = 0;
  const persist = async (from: string): Promise<void> => {
    while (!stop.signal.aborted) {
      const length = await peers.attackOnce(from, target, attack, stop.signal);
      sent += length;
      await delay(reconnectDelay, undefined, { signal: stop.signal }).catch(() => {});
    }
  };
  const attacking = attackers.flatMap((from) => Array.from({ length: listener.connections }, () => persist(from)));
  const killed = deferred<void>();
  const sampling = setInterval(() => {
    const used = anonymousMebibytes(victim.pid);
    if (used === undefined) killed.resolve();
    else peak = Math.max(peak, used);
  }, 20);
  try {
    for (const end = performance.now() + attackTime; performance.now() < end || responses < 2; responses++) {
      await delay(attackTime / 8);
      await withWaitLimit(
        Promise.race([listener.probe(target.port), killed.promise]),
        () => "the well-behaved client got no answer",
      );
      if (victim.ports.http !== 0) await probeHttp(victim.ports.http);
    }
  } finally {
    stop.abort();
    clearInterval(sampling);
    await Promise.all(attacking);
    const fate = anonymousMebibytes(victim.pid) === undefined ? ", killed" : "";
    console.log(`${title}: peak ${peak} MiB, ${(sent / 1e6).toFixed(1)} MB sent, ${responses} responses${fate}`);
  }
  assert.notEqual(anonymousMebibytes(victim.pid), undefined, "it was killed");
  assert.ok(sent > 0, "the attack has sent nothing");
}

describe("listeners under attack", { skip: lacksMemoryLimits }, () => {
  let count = 0;
  for (const listener of listeners)
    for (const [behavior, attack] of Object.entries(listener.attacks))
      it(`the listener for ${listener.name} serves others within its memory while a peer ${behavior}`, async () => {
        const limit = limitMemory(
          consulPath,
          `hostile-${count++}`,
          listener.port === "server" ? serverMebibytes : clientMebibytes,
        );
        let victim: Victim | undefined;
        try {
          victim = await (listener.start ?? startAgent)(limit.command);
          await survives(victim, listener, attack, `${listener.name}, ${behavior}`);
        } finally {
          await victim?.stop();
          limit.remove();
        }
      });
});

describe("a heavy user", { skip: lacksMemoryLimits }, () => {
  it("an agent with 512 MiB holds and wakes 5,000 blocking queries from one address", async () => {
    const limit = limitMemory(consulPath, "heavy", clientMebibytes);
    let agent: Victim | undefined;
    try {
      agent = await startAgent(limit.command);
      const { http, https } = agent.ports;
      const index = (await request(http, "GET", "/v1/kv/watched")).headers["x-consul-index"];
      const statuses: Promise<unknown>[] = [];
      for (let connection = 0; connection < 10; connection++) {
        const session = http2.connect(`https://127.0.0.1:${https}`, { rejectUnauthorized: false }).on("error", () => {});
        const statusOf = (path: string): Promise<unknown> =>
          once(
            session
              .request({ ":path": path })
              .on("error", () => {})
              .end()
              .resume(),
            "response",
          ).then(([headers]) => headers[":status"], String);
        for (let stream = 0; stream < 500; stream++) statuses.push(statusOf(`/v1/kv/watched?index=${index}`));
        // The agent has read the others when it responds to this one.
        assert.equal(await statusOf("/v1/status/leader"), 200);
      }
      await probeHttp(http);
      await request(http, "PUT", "/v1/kv/watched", "changed");
      assert.deepEqual(new Set(await Promise.all(statuses)), new Set([200]));
    } finally {
      await agent?.stop();
      limit.remove();
    }
  });
});
