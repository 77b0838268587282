/**
 * Sends our server the bytes that agents of Consul sent to theirs, and makes the same changes.
 * Before each change, and at the end, every stream must add up to what the recorded one did.
 */
import { Buffer } from "node:buffer";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Address } from "../../core/ports/net.ts";
import { testAuthority } from "../support/certificates.ts";
import { createAgent } from "../support/embedded.ts";
import { connectTo, type Decoded, GrpcClient, messagesIn, subscribePath, viewOf } from "../support/grpc.ts";
import { assert, type Cleanup, describe, itWithCleanup as it } from "../support/harness.ts";
import { flag, frame, framesIn, frameType, Http2Peer, preface } from "../support/http2-peer.ts";
import {
  type Exchange,
  httpRecording,
  type RecordedVersion,
  recordedClient,
  recordedServer,
  recordedVersions,
  recording,
} from "../support/recordings.ts";
import { ResponseDiff, withoutEmpty } from "../support/response-diff.ts";
import { createRuntime } from "../support/this-runtime.ts";
import { tlsFiles, verifyAll } from "../support/tls-files.ts";
import { waitFor } from "../support/wait-limit.ts";

type Agent = Awaited<ReturnType<typeof createAgent>>;

interface Event {
  readonly conn?: number;
  readonly from?: "client" | "server";
  readonly hex?: string;
  readonly frames?: readonly Decoded[];
  readonly closed_by?: string;
  readonly begin?: string;
  readonly end?: string;
  readonly note?: string;
  readonly at?: "client" | "server";
  readonly http?: Exchange;
}

/** The reasons for which ours differ, by a pattern of the path. */
const intended: readonly (readonly [RegExp, string])[] = [
  [/^c\/.*\.Node\.Meta/, "an agent describes its node by itself, which other recordings are about"],
  [/^[po]\/consul\./, "and a server its service"],
  [/^c\/web-sidecar-proxy\.Checks\.\d+\.Output$/, "whether a sidecar's check has run yet depends on the time"],
];

/** The recorded side of a stream. */
interface Recorded {
  readonly headers: Decoded;
  readonly messages: Decoded[];
  readonly responseHeaders: Decoded;
  isCancelled: boolean;
}

function comparable(path: string, headers: Decoded, messages: readonly Decoded[]): Decoded {
  const known = /ACL not found|Permission denied/.exec(decodeURIComponent(headers["grpc-message"] ?? ""))?.[0];
  const status = { code: headers["grpc-status"], known };
  if (path !== subscribePath) return { status, messages, hasIndex: Number(headers["index"]) > 0, backend: headers["backend"] };
  const { instances, index, beginsAnew } = viewOf(messages);
  // Virtual IPs are left out.
  const shortened = JSON.stringify(instances, (name, value) => (name.startsWith("consul-virtual") ? undefined : value));
  return { ...JSON.parse(shortened.replaceAll("x".repeat(3000), "(3000 times x)")), status, isComplete: index > 0, beginsAnew };
}

class StreamReplay {
  readonly #connections = new Map<number, { readonly peer: Http2Peer; readonly streams: Map<number, Recorded> }>();
  /** A read of the relay may end inside a frame. */
  readonly #unsent = new Map<number, Buffer>();
  readonly #rpc: Address;
  readonly #skips: (stream: Recorded) => boolean;

  constructor(rpc: Address, skips: (stream: Recorded) => boolean) {
    this.#rpc = rpc;
    this.#skips = skips;
  }

  async take({ conn = 0, from, hex = "", frames = [], closed_by }: Event): Promise<void> {
    if (from === "client") await this.#send(conn, Buffer.from(hex, "hex"));
    const streams = this.#connections.get(conn)?.streams;
    for (const { type, stream: id, headers, messages = [] } of frames) {
      if (from === "client" && type === "HEADERS")
        streams?.set(id, { headers, messages: [], responseHeaders: {}, isCancelled: false });
      const stream = streams?.get(id);
      if (stream === undefined) continue;
      stream.isCancelled ||= type === "RST_STREAM";
      if (from === "client") Object.assign(stream.headers, ...messages);
      else {
        Object.assign(stream.responseHeaders, headers);
        stream.messages.push(...messages.flatMap(Object.values));
      }
    }
    if (closed_by === undefined) return;
    await this.compare();
    this.#connections.get(conn)?.peer.close();
    this.#connections.delete(conn);
  }

  async #send(conn: number, read: Buffer): Promise<void> {
    const bytes = Buffer.concat([this.#unsent.get(conn) ?? Buffer.alloc(0), read]);
    const known = this.#connections.get(conn);
    const opening = bytes.subarray(0, known === undefined ? 1 + preface.length : 0);
    this.#unsent.set(conn, bytes);
    if (known === undefined && bytes.length <= preface.length) return;
    const peer = known?.peer ?? new Http2Peer(await connectTo(this.#rpc), opening);
    if (known === undefined) this.#connections.set(conn, { peer, streams: new Map() });
    const { frames, rest } = framesIn(bytes.subarray(opening.length));
    this.#unsent.set(conn, rest);
    for (const { type, flags, stream, payload } of frames) {
      if (type === frameType.goAway) await this.compare();
      // Our server has sent no ping that this could answer.
      if (type !== frameType.ping || flags !== flag.ack) peer.send(frame(type, flags, stream, payload));
      if (type === frameType.ping && flags === 0) await peer.ping();
    }
  }

  async compare(): Promise<void> {
    for (const { peer, streams } of this.#connections.values())
      for (const [id, stream] of streams) {
        if (stream.isCancelled || this.#skips(stream)) continue;
        const mismatches = () => this.#mismatches(stream, peer.stream(id));
        await peer.until(
          () => mismatches().length === 0,
          () => `stream ${id} differs: ${JSON.stringify(mismatches())}`,
        );
      }
  }

  #mismatches({ headers, responseHeaders, messages }: Recorded, live: ReturnType<Http2Peer["stream"]>) {
    const path: string = headers[":path"];
    const type = path === subscribePath ? "Event" : `${path.split("/").at(-1)}Response`;
    // Consul answers when a config entry changes. We wait on, because nothing can be exported.
    const blocks = headers["min-query-index"] !== undefined && headers["max-query-time"] !== "1s";
    const recorded = blocks ? comparable(path, {}, []) : comparable(path, responseHeaders, messages);
    const ours = comparable(path, live.headers, messagesIn(type, live.body));
    return new ResponseDiff()
      .compare("", withoutEmpty(recorded), withoutEmpty(ours))
      .filter((mismatch) => !intended.some(([pattern]) => pattern.test(mismatch.path.slice(1))));
  }

  /** Makes the change of a recorded exchange. */
  async change(agent: Agent, { request, status, body }: Exchange): Promise<void> {
    const { method, path, token } = request;
    const policies = path.startsWith("/v1/acl/policy/") ? await json(agent, "/v1/acl/policy/name/part") : undefined;
    const sent = request.body instanceof Uint8Array ? request.body : JSON.stringify(request.body);
    const response = await agent.fetch(policies === undefined ? path : `/v1/acl/policy/${policies["ID"]}`, {
      method,
      headers: { "X-Consul-Token": token ?? "" },
      ...(sent !== undefined && { body: sent as BodyInit }),
    });
    assert.equal(response.status, status, `${path}: ${await response.text()} ${body ?? ""}`);
  }

  close(): void {
    for (const { peer } of this.#connections.values()) peer.close();
  }
}

async function json(agent: Agent, path: string): Promise<Decoded> {
  return (await agent.fetch(path, { headers: { "X-Consul-Token": "root" } })).json() as Promise<Decoded>;
}

function put(path: string, body: unknown): Exchange {
  return { request: { method: "PUT", path, body }, status: 200, headers: {} };
}

interface Scene {
  readonly server?: object;
  /** Starts the client agent, at which some changes are made. */
  readonly hasClient?: boolean;
  /** The changes that the recording only names, by `begin` or `note`. */
  readonly steps?: (name: string, server: Agent) => Promise<readonly Exchange[] | undefined>;
  readonly skips?: (stream: Recorded) => boolean;
}

const withoutAcls = { acl: { enabled: false } };

async function replay(test: Cleanup, version: RecordedVersion, name: string, scene: Scene = {}): Promise<void> {
  const { server, rpc } = await recordedServer(scene.server ?? withoutAcls);
  test.after(() => server.stop());
  const client = scene.hasClient ? await recordedClient(server, scene.server ?? withoutAcls) : server;
  test.after(() => client.stop());
  const streams = new StreamReplay(rpc, scene.skips ?? (() => false));
  test.after(() => streams.close());
  const { events } = recording<{ events: Event[] }>(`${version}/subscribe/${name}`);
  for (const [at, event] of events.entries()) {
    await streams.take(event);
    const step = event.begin ?? event.note;
    if (step === undefined) continue;
    const finalResponse = events.slice(at).find(({ end }) => end === step)?.http;
    const given = await scene.steps?.(step, server);
    for (const exchange of given ?? (finalResponse === undefined ? [] : [finalResponse])) {
      const { method, path } = exchange.request;
      // The other requests have become the calls that are sent here.
      if (method === "GET" || path.includes("transfer-leader")) continue;
      await streams.compare();
      await streams.change(path.startsWith("/v1/agent/") ? client : server, exchange);
    }
  }
  await streams.compare();
}

describe("the recorded gRPC calls of Consul", () => {
  for (const version of recordedVersions) {
    it(`gRPC Subscribe streams every kind of service change as recorded from Consul ${version}`, (test) =>
      replay(test, version, "01-changes"));

    it(`gRPC Subscribe streams proxies, native instances and terminating gateways as recorded from Consul ${version}`, (test) =>
      replay(test, version, "04-mesh-topic", { hasClient: true }));

    it(`gRPC Subscribe filters events by a token's changing permissions as recorded from Consul ${version}`, (test) =>
      replay(test, version, "05-acl", { server: {} }));

    it(`the gRPC server responds to the calls for a sidecar as recorded from Consul ${version}`, (test) =>
      replay(test, version, "08-sidecar", {
        server: {},
        hasClient: true,
        steps: async (name) => httpRecording(`${version}/http/sidecar`).filter((step) => step.name === name),
      }));
  }

  it("gRPC Subscribe serves several streams on one connection as recorded from Consul 1.21", (test) =>
    // Consul lets a subscription for an unknown datacenter hang. Ours ends with an error.
    replay(test, "1.21", "02-several-streams", { skips: ({ headers }) => headers["SubscribeRequest"].Datacenter === "nowhere" }));

  it("gRPC Subscribe restarts after a lost connection and a snapshot restore as recorded from Consul 1.21", (test) => {
    let saved: Uint8Array | undefined;
    return replay(test, "1.21", "03-resume", {
      async steps(name, server) {
        if (name === "after: registration") saved = new Uint8Array(await (await server.fetch("/v1/snapshot")).arrayBuffer());
        return name.startsWith("the server restores") ? [put("/v1/snapshot", saved)] : undefined;
      },
    });
  });

  it("unary gRPC calls return empty peering results and transfer leadership as recorded from Consul 1.21", (test) =>
    replay(test, "1.21", "06-unary-calls", {
      server: { ...withoutAcls, autopilot: { server_stabilization_time: "1ms" } },
      async steps(name, server) {
        if (name !== "a second server has become a voter") return undefined;
        const second = await createAgent({ config: { node_name: "s2", bootstrap: false, retry_join: [server.joinAddress] } });
        test.after(() => second.stop());
        const voters = async () => (await json(server, "/v1/operator/raft/configuration"))["Servers"] as Decoded[];
        await waitFor(voters, (servers) => servers.filter(({ Voter }) => Voter).length === 2);
        return [];
      },
    }));

  it("the gRPC server handles Consul 1.21's recorded pings and cancellation of an idle stream", (test) =>
    replay(test, "1.21", "07-idle"));

  it("gRPC Subscribe serves the local and a remote datacenter as recorded from Consul 1.21", (test) =>
    replay(test, "1.21", "09-between-datacenters", {
      server: { ...withoutAcls, node_name: "p" },
      async steps(name, server) {
        if (name !== "the secondary starts") return [];
        const [{ Addr, Port }] = (await json(server, "/v1/agent/members?wan=1")) as [Decoded];
        const other = await createAgent({ config: { node_name: "o", datacenter: "dc2", retry_join_wan: [`${Addr}:${Port}`] } });
        test.after(() => other.stop());
        await waitFor(
          async () => (await server.fetch("/v1/catalog/service/consul?dc=dc2")).text(),
          (text) => text.includes('"o"'),
        );
        return [];
      },
    }));

  it("gRPC Subscribe streams more than the initial HTTP/2 window as recorded from Consul 1.21", (test) => {
    const numbers = Array.from({ length: 24 }, (_, at) => at + 1);
    const instance = (Port: number): Exchange => {
      const Check = { CheckID: `k${Port}`, Name: "k", Status: "passing", Output: "x".repeat(3000), ServiceID: `big${Port}` };
      return put("/v1/catalog/register", {
        Node: "n1",
        Address: "10.0.0.1",
        Service: { ID: `big${Port}`, Service: "big", Port },
        Check,
      });
    };
    return replay(test, "1.21", "10-large", {
      async steps(name) {
        if (name.startsWith("the node n1")) return numbers.map(instance);
        return name.startsWith("the node gets") ? [put("/v1/catalog/register", { Node: "n1", Address: "10.0.0.2" })] : [];
      },
    });
  });

  it("gRPC Subscribe works over TLS on the server port, and verify_incoming requires a client certificate", async (test) => {
    const [{ first_byte, server_name, first_byte_inside }] = recording<Decoded>("1.21/subscribe/11-tls")["connections"];
    assert.equal(first_byte_inside, 8);
    const folder = mkdtempSync(join(tmpdir(), "grpc-tls-"));
    test.after(() => rmSync(folder, { recursive: true }));
    const authority = await testAuthority();
    const files = await tlsFiles(folder, authority, { role: "server" });
    const { server, rpc } = await recordedServer({ ...withoutAcls, ...verifyAll, ...files });
    test.after(() => server.stop());
    const { tls } = createRuntime({ logSink: () => {} });
    const overTls = async (own: object): Promise<GrpcClient> => {
      const plain = await connectTo(rpc);
      plain.write(Uint8Array.of(first_byte));
      return new GrpcClient(
        await tls.wrap(plain, "client", { caPem: [authority.ca], serverName: server_name, verifyPeer: true, ...own }),
      );
    };
    const { cert, key } = await authority.issue({ role: "client" });
    await (await overTls({ certificatePem: cert, keyPem: key })).subscribe("consul").shows("s/consul");
    await assert.rejects(async () => (await overTls({})).subscribe("consul").shows("s/consul"));
    await assert.rejects(async () => new GrpcClient(await connectTo(rpc)).subscribe("consul").shows("s/consul"));
  });
});
