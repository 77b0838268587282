/**
 * Connections between servers: frames out of any chunks, handshakes, requests, and what a broken
 * connection means.
 */

import { type Bytes, concat, text, utf8 } from "../../../../core/base/bytes.ts";
import { AgentError, leadershipLostMessage } from "../../../../core/base/errors/errors.ts";
import type { Clock } from "../../../../core/ports/clock.ts";
import type { Address } from "../../../../core/ports/net.ts";
import type { ByteStream } from "../../../../core/ports/streams.ts";
import { encodeFrame, FrameReader, frameType, Outbox } from "../../../../core/protocols/peers/frames.ts";
import {
  decodeFailure,
  encodeFailure,
  encodeHello,
  exchangeHello,
  type ServerSelfReport,
} from "../../../../core/protocols/peers/handshake.ts";
import { Peers } from "../../../../core/protocols/peers/peers.ts";
import { dataFormat } from "../../../../core/version.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { helloOf } from "../../../support/hello.ts";
import { fc } from "../../../support/property.ts";
import { streamPair, VirtualWorld } from "../../../support/virtual.ts";
import { constantRandom } from "../../../support/virtual-clock.ts";

const left: Address = { host: "10.0.0.1", port: 1 };
const right: Address = { host: "10.0.0.2", port: 2 };
const silent = { log: () => {}, child: () => silent, enabled: () => false } as never;

/** A stream that gives these chunks and then ends. */
function streamOf(chunks: readonly Bytes[]): ByteStream {
  const rest = [...chunks];
  return {
    local: left,
    remote: right,
    read: async () => rest.shift(),
    write: () => true,
    drained: async () => {},
    closeWrite: async () => {},
    abort: () => {},
  };
}

async function framesOf(chunks: readonly Bytes[], bytesMax?: number): Promise<{ type: number; body: Bytes }[]> {
  const reader = new FrameReader(streamOf(chunks));
  const frames: { type: number; body: Bytes }[] = [];
  for (let frame = await reader.read(bytesMax); frame !== undefined; frame = await reader.read(bytesMax))
    frames.push({ type: frame.type, body: frame.body.slice() });
  return frames;
}

describe("peer transport frames", () => {
  it("peer transport frames round-trip through FrameReader for any chunking", async () => {
    const frame = fc.record({ type: fc.nat(255), body: fc.uint8Array({ maxLength: 40 }) }, { noNullPrototype: true });
    await fc.assert(
      fc.property(fc.array(frame, { maxLength: 8 }), fc.array(fc.nat(200)), async (frames, cuts) => {
        const all = concat(frames.map(({ type, body }) => encodeFrame(type, body)));
        const positions = [0, ...cuts.map((cut) => cut % (all.length + 1)), all.length].sort((a, b) => a - b);
        const chunks = positions.slice(1).map((position, at) => all.slice(positions[at], position));
        assert.deepEqual(
          await framesOf(chunks),
          frames.map(({ type, body }) => ({ type, body: new Uint8Array(body) })),
        );
      }),
    );
  });

  it("FrameReader rejects an oversized frame by its header, and a truncated frame", async () => {
    await assert.rejects(framesOf([encodeFrame(1, new Uint8Array(11)).subarray(0, 5)], 10), { code: "bad-request" });
    await assert.rejects(framesOf([encodeFrame(1, new Uint8Array(11)).subarray(0, 15)]), { code: "bad-request" });
    await assert.rejects(framesOf([Uint8Array.of(0, 0)]), { code: "bad-request" });
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), async (bytes) => {
        await framesOf([bytes]).catch((error: unknown) => assert.ok(error instanceof AgentError));
      }),
    );
  });
});

describe("an outbox", () => {
  it("the peer Outbox coalesces writes, and on overflow drops the oldest messages but never requests", async () => {
    const written: string[] = [];
    let free: (() => void) | undefined;
    const stream: ByteStream = {
      ...streamOf([]),
      write: (chunk) => {
        written.push(text(chunk));
        return false;
      },
      drained: () => new Promise((resolve) => (free = resolve)),
    };
    const outbox = new Outbox(stream, 6);
    outbox.push(utf8("a"), true);
    outbox.push(utf8("b"), false);
    await Promise.resolve();
    assert.deepEqual(written, ["ab"]);
    for (const letter of "cdefgh") outbox.push(utf8(letter), letter !== "d");
    outbox.push(utf8("i"), true);
    free?.();
    await new Promise((resolve) => setImmediate(resolve));
    assert.deepEqual(written, ["ab", "defghi"]);
  });

  it("the peer Outbox batches requests until the event loop turn ends or a Raft message is sent", async () => {
    const written: string[] = [];
    const waiting: (() => void)[] = [];
    const clock: Clock = {
      monotonic: () => 0,
      wall: () => 0,
      after: () => ({ cancel() {} }),
      soon: (fire) => void waiting.push(fire),
    };
    const soon = async () => {
      for (const fire of waiting.splice(0)) fire();
      await Promise.resolve();
    };
    const outbox = new Outbox({ ...streamOf([]), write: (chunk) => written.push(text(chunk)) > 0 }, 100, clock);
    for (const letter of "abc") {
      outbox.push(utf8(letter), false);
      await Promise.resolve();
    }
    assert.deepEqual(written, []);
    await soon();
    assert.deepEqual(written, ["abc"]);
    outbox.push(utf8("d"), false);
    outbox.push(utf8("e"), true);
    await Promise.resolve();
    assert.deepEqual(written, ["abc", "de"]);
    await soon();
    assert.deepEqual(written, ["abc", "de"]);
    outbox.push(utf8("f"), true, true);
    await Promise.resolve();
    assert.deepEqual(written, ["abc", "de"]);
    await soon();
    assert.deepEqual(written, ["abc", "de", "f"]);
  });

  it("the peer Outbox stops writing when its stream fails, and returns the unsent frames", async () => {
    const written: string[] = [];
    const stream: ByteStream = {
      ...streamOf([]),
      write: (chunk) => {
        written.push(text(chunk));
        return false;
      },
      drained: () => Promise.reject(new Error("gone")),
    };
    const outbox = new Outbox(stream, 100);
    outbox.push(utf8("a"), false);
    await Promise.resolve();
    outbox.push(utf8("b"), false);
    await new Promise((resolve) => setImmediate(resolve));
    outbox.push(utf8("c"), false);
    await new Promise((resolve) => setImmediate(resolve));
    assert.deepEqual(written, ["a"]);
    assert.deepEqual(outbox.unsent().map(text), ["b", "c"]);
  });

  it("the peer Outbox aborts the connection when it overflows with frames that it may not drop", () => {
    let reason: Error | undefined;
    const outbox = new Outbox({ ...streamOf([]), abort: (why) => (reason = why) }, 2);
    for (let at = 0; at < 3; at++) outbox.push(utf8("x"), false);
    assert.match(reason?.message ?? "", /is not reading/);
  });
});

interface Side {
  readonly peers: Peers;
  /** "sender: text" of each. */
  readonly messages: string[];
  readonly gone: string[];
  readonly resets: string[];
  /** All connections that it has accepted, oldest first. */
  readonly accepted: ReadonlySet<ByteStream>;
  /** Connections of others that it holds. */
  open(): number;
  stop(): Promise<void>;
}

/** A server of the group at `host`, listening on port 1. */
async function side(
  world: VirtualWorld,
  id: string,
  host: string,
  more: {
    readonly datacenter?: string;
    readonly bootId?: string;
    readonly report?: Partial<ServerSelfReport>;
    readonly edition?: () => number;
    readonly log?: (message: string) => void;
    readonly respond?: (from: string, body: Bytes) => Promise<Bytes>;
  } = {},
): Promise<Side> {
  const messages: string[] = [];
  const gone: string[] = [];
  const resets: string[] = [];
  const accepted = new Set<ByteStream>();
  let open = 0;
  const streams = world.streams(host);
  const peers = new Peers({
    clock: world.clock,
    random: constantRandom(0.5),
    streams: { ...streams, edition: more.edition ?? (() => 0) },
    logger: { ...(silent as object), log: (_level: string, message: string) => more.log?.(message) } as never,
    nodeId: id,
    datacenter: more.datacenter ?? "dc1",
    bootId: more.bootId ?? `life of ${id}`,
  });
  peers.start({
    onMessage: (from, message) => void messages.push(`${from}: ${text(message)}`),
    onRequest: more.respond ?? (async (from, body) => utf8(`${from} said ${text(body)}`)),
    onGone: (peer) => void gone.push(peer),
    onUnreachable: (peer) => void resets.push(peer),
    report: () => ({
      name: id,
      address: `${host}:1`,
      isLoaded: true,
      lastIndex: 9,
      keptIndex: 9,
      isLeaving: false,
      ...more.report,
    }),
  });
  const listener = await streams.listen({ host, port: 1 }, (stream) => {
    accepted.add(stream);
    void (async () => {
      // The first byte, which the server port takes off.
      const first = await stream.read();
      assert.deepEqual([...(first ?? [])], [16]);
      open++;
      await peers.accept(stream).finally(() => open--);
    })().catch(() => {});
  });
  return {
    peers,
    messages,
    gone,
    resets,
    accepted,
    open: () => open,
    async stop() {
      peers.stop();
      await listener.close();
      for (const stream of accepted) stream.abort(new AgentError("closed", { message: "killed" }));
    },
  };
}

const at = (host: string): Address => ({ host, port: 1 });
const located = (host: string, ...claimed: string[]) => ({ configured: at(host), needsLog: true, claimed: claimed.map(at) });

describe("the peer transport between two servers", () => {
  it("two peer servers learn each other's data format from the handshake", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    await side(world, "b", "10.0.0.2");
    const hello = encodeHello(helloOf({ from: "newer", to: "a", format: dataFormat + 1 }));
    await world.streams("10.0.0.3").listen(at("10.0.0.3"), (stream) => void stream.write(encodeFrame(frameType.hello, hello)));
    const ids = ["b", "newer", "absent"];
    a.peers.connectTo(new Map(ids.map((id, number) => [id, located(`10.0.0.${number + 2}`)])));
    await world.pass(100);
    assert.deepEqual(
      ids.map((id) => a.peers.formatOf(id)),
      [dataFormat, dataFormat + 1, undefined],
    );
  });

  it("a server neither dials nor accepts a server of a release before 1.0.0-rc.5", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    const hello = helloOf({ from: "old", to: "a", format: 1 });
    const streams = world.streams("10.0.0.2");
    await streams.listen(at("10.0.0.2"), (stream) => void stream.write(encodeFrame(frameType.hello, encodeHello(hello))));
    a.peers.connectTo(new Map([["old", located("10.0.0.2")]]));
    await world.pass(100);
    assert.equal(a.peers.isConnected("old"), false);

    const stream = await world.settle(streams.connect(at("10.0.0.1"), { timeout: 1000 }));
    const greeting = exchangeHello(stream, new FrameReader(stream), hello);
    await assert.rejects(world.settle(greeting), /the server old runs a release before 1.0.0-rc.5/);
  });

  it("the peer transport carries messages and requests between servers, also a message sent while dialing", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    const b = await side(world, "b", "10.0.0.2");
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    b.peers.connectTo(new Map([["a", located("10.0.0.1")]]));
    a.peers.send("b", utf8("1"));
    await world.pass(100);
    b.peers.send("a", utf8("2"));
    await world.pass(100);
    assert.deepEqual(b.messages, ["a: 1"]);
    assert.deepEqual(a.messages, ["b: 2"]);
    assert.equal(text(await world.settle(a.peers.request("b", utf8("hello"), 1000))), "a said hello");
  });

  it("the peer transport delivers bulk messages while dialing, when connected, and after the peer has moved", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    const b = await side(world, "b", "10.0.0.2");
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    for (const message of ["1", "2"]) {
      a.peers.send("b", utf8(message), "bulk");
      await world.pass(100);
    }

    await b.stop();
    const moved = await side(world, "b", "10.0.0.3", { bootId: "second life" });
    a.peers.connectTo(new Map([["b", located("10.0.0.3")]]));
    await world.pass(1000);
    a.peers.send("b", utf8("3"), "bulk");
    await world.pass(100);
    assert.deepEqual([b.messages, moved.messages], [["a: 1", "a: 2"], ["a: 3"]]);
    assert.deepEqual([b.open(), moved.open()], [0, 2]);
  });

  for (const [outcome, silenced] of [
    ["avoids a silent bulk connection", 1],
    ["returns to a bulk connection that responds", 2],
  ] as const)
    it(`after a reset of the main link, the peer transport ${outcome}`, async () => {
      const world = new VirtualWorld();
      const a = await side(world, "a", "10.0.0.1");
      const b = await side(world, "b", "10.0.0.2");
      // The connections are the main link, the bulk link, and the next main link.
      const silence = () => Object.assign([...b.accepted][silenced] ?? {}, { write: () => true });
      a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
      await world.pass(1000);
      silence();
      const [main] = b.accepted;
      main?.abort(new Error("reset"));

      for (const wait of [100, 4000]) {
        await world.pass(wait);
        silence();
        assert.equal(text(await world.settle(a.peers.request("b", utf8("hello"), 100, "bulk"))), "a said hello");
      }
    });

  it("Peers.request passes on a remote error code, but maps a remote connection-refused to rejected", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    let code: "rate-limited" | "connection-refused" = "rate-limited";
    await side(world, "b", "10.0.0.2", { respond: () => Promise.reject(new AgentError(code, { message: "not now" })) });
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    await world.pass(100);
    await assert.rejects(world.settle(a.peers.request("b", utf8("x"), 1000)), { code: "rate-limited", message: "not now" });
    code = "connection-refused";
    await assert.rejects(world.settle(a.peers.request("b", utf8("x"), 1000)), { code: "rejected" });
  });

  it("the peer transport rejects a handshake from another datacenter or for another server ID", async () => {
    for (const [more, to] of [
      [{ datacenter: "dc2" }, "b"],
      [{}, "c"],
    ] as const) {
      const world = new VirtualWorld();
      const a = await side(world, "a", "10.0.0.1", more);
      const b = await side(world, "b", "10.0.0.2");
      a.peers.connectTo(new Map([[to, located("10.0.0.2")]]));
      a.peers.send(to, utf8("1"));
      await world.pass(1000);
      assert.equal(a.peers.isConnected(to), false);
      assert.deepEqual(b.messages, []);
    }
  });

  it("the peer transport logs rejected and unreachable servers at a limited rate", async () => {
    const world = new VirtualWorld();
    const said: string[] = [];
    const log = (message: string): void => void said.push(message);
    const a = await side(world, "a", "10.0.0.1");
    const b = await side(world, "b", "10.0.0.2", { log });
    a.peers.connectTo(new Map([["c", located("10.0.0.2")]]));
    b.peers.connectTo(new Map([["d", located("10.0.0.4")]]));
    await world.pass(30_000);
    assert.deepEqual(said.sort(), ["no connection to server", "rejected a server's connection"]);
    await world.pass(60_000);
    assert.deepEqual(said.slice(2), ["rejected a server's connection"]);
  });

  it("the peer transport keeps a connection after a process pause in which no ping was sent", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    await side(world, "b", "10.0.0.2");
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    await world.pass(100);
    a.resets.length = 0;
    world.clock.monotonic = () => world.now + 20_000;
    await world.pass(60_000);
    assert.deepEqual(a.resets, []);
  });

  it("Peers.request distinguishes an unsent request, a timeout and a lost response by error code", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    const b = await side(world, "b", "10.0.0.2", { respond: () => new Promise(() => {}) });
    await assert.rejects(a.peers.request("b", utf8("x"), 1000), { code: "connection-refused" });
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    await world.pass(100);
    const slow = assert.rejects(a.peers.request("b", utf8("x"), 500), { code: "timeout" });
    const lost = assert.rejects(a.peers.request("b", utf8("x"), 5000), { code: "connection-closed" });
    await world.pass(600);
    await slow;
    await b.stop();
    await world.pass(10);
    await lost;
  });

  it("Peers.request reports a request as unsent if it was still queued when the connection closed", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    const b = await side(world, "b", "10.0.0.2", { respond: () => new Promise(() => {}) });
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    await world.pass(100);
    // More than the network takes at once: what comes later has to wait.
    const big = assert.rejects(a.peers.request("b", new Uint8Array(300_000), 5000), { code: "connection-closed" });
    await new Promise((resolve) => setImmediate(resolve));
    const behind = assert.rejects(a.peers.request("b", utf8("x"), 5000), { code: "connection-refused" });
    await b.stop();
    await world.pass(10);
    await Promise.all([big, behind]);
  });
});

describe("a burst on a link between servers", () => {
  const large = new Uint8Array(500_000);

  async function linked(respond: (from: string, body: Bytes) => Promise<Bytes>) {
    const world = new VirtualWorld();
    const said: string[] = [];
    const a = await side(world, "a", "10.0.0.1", { log: (message) => said.push(message) });
    const b = await side(world, "b", "10.0.0.2", { respond });
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    await world.pass(100);
    /** Resolves with the number of requests for each outcome. */
    const burst = async (count: number, body: Bytes): Promise<Record<string, number>> => {
      const send = () =>
        a.peers.request("b", body, 30_000).then(
          () => "answered",
          (error: AgentError) => error.code,
        );
      const counts: Record<string, number> = {};
      for (const outcome of await Promise.all(Array.from({ length: count }, send))) counts[outcome] = (counts[outcome] ?? 0) + 1;
      return counts;
    };
    return { world, b, said, burst };
  }

  it("a link carries 90 MB of requests that arrive at once, and a small request overtakes most of them", async () => {
    const sizes: number[] = [];
    const { world, said, burst } = await linked(async (_, body) => {
      sizes.push(body.length);
      return utf8("done");
    });
    const outcomes = await world.settle(Promise.all([burst(180, large), burst(1, utf8("x"))]));
    assert.deepEqual([outcomes, sizes.indexOf(1), said], [[{ answered: 180 }, { answered: 1 }], 16, []]);
  });

  it("a link refuses the large requests that it could not send within 20 s, and never sends them", async () => {
    let received = 0;
    const { world, burst } = await linked(() => new Promise(() => received++));
    const outcomes = burst(20, large);
    await world.pass(40_000);
    assert.deepEqual([await outcomes, received], [{ timeout: 16, "rate-limited": 4 }, 16]);
  });

  it("a link that ends logs that, and reports its waiting requests as unsent", async () => {
    const { world, b, said, burst } = await linked(() => new Promise(() => {}));
    const outcomes = burst(20, large);
    await world.pass(1000);
    await b.stop();
    await world.pass(10);
    assert.deepEqual(
      [await outcomes, said[0]],
      [{ "connection-closed": 16, "connection-refused": 4 }, "lost the connection to server"],
    );
  });

  it("a server drops the responses that do not fit into its send queue, and keeps the connection", async () => {
    const { world, said, burst } = await linked(async (_, body) => (body.length > 1 ? new Uint8Array(8_000_000) : body));
    const outcomes = await world.settle(Promise.all([burst(10, utf8("large")), burst(1, utf8("x"))]));
    // One response is being written, and four fit behind it.
    assert.deepEqual([outcomes, said], [[{ answered: 5, rejected: 5 }, { answered: 1 }], []]);
  });
});

describe("detection of a stopped peer server", () => {
  it("the peer transport calls onGone promptly and once when a connection closes and redialing is refused", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    const b = await side(world, "b", "10.0.0.2");
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    await world.pass(1000);
    const before = world.now;
    await b.stop();
    await world.pass(5000, () => a.gone.length > 0);
    assert.ok(world.now - before < 20, `${world.now - before} ms`);
    await world.pass(30_000);
    assert.deepEqual(a.gone, ["b"]);
  });

  it("the peer transport does not call onGone for a partitioned or never connected server", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    await side(world, "b", "10.0.0.2");
    a.peers.connectTo(
      new Map([
        ["b", located("10.0.0.2")],
        ["nobody", located("10.0.0.9")],
      ]),
    );
    await world.pass(1000);
    world.isolate("10.0.0.2");
    await world.pass(60_000);
    assert.deepEqual(a.gone, []);
  });

  it("the peer transport closes a partitioned server's connection and keeps an idle server's", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    const b = await side(world, "b", "10.0.0.2");
    const c = await side(world, "c", "10.0.0.3");
    for (const { peers } of [a, c]) peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    await world.pass(1000);
    world.isolate("10.0.0.1");
    await world.pass(120_000);
    assert.equal(b.open(), 2);
    assert.equal(c.peers.isConnected("b"), true);
    assert.deepEqual(c.resets, ["b", "b"], "each of the two connections has opened once");
  });

  it("the peer transport calls onGone when a server comes back with another boot ID", async () => {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    const b = await side(world, "b", "10.0.0.2");
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    await world.pass(1000);
    const stopped = b.stop();
    const again = await side(world, "b", "10.0.0.2", { bootId: "another life" });
    await stopped;
    await world.pass(5000);
    assert.deepEqual(a.gone, ["b"]);
    a.peers.send("b", utf8("7"));
    await world.pass(100);
    assert.deepEqual(again.messages, ["a: 7"]);
  });
});

describe("another address for a voter", () => {
  /** The server a is connected to b, for which gossip then claims 10.0.0.3. */
  async function claimed(report: Partial<ServerSelfReport>, others: readonly string[] = []) {
    const world = new VirtualWorld();
    const a = await side(world, "a", "10.0.0.1");
    const b = await side(world, "b", "10.0.0.2");
    const second = await side(world, "b", "10.0.0.3", { bootId: "second", report });
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    await world.pass(1000);
    a.peers.connectTo(new Map([["b", located("10.0.0.2", ...others, "10.0.0.3")]]));
    await world.pass(1000);
    return { world, a, b, second };
  }

  it("the peer transport ignores a voter's second address and its messages while the first one responds", async () => {
    const { world, a, second } = await claimed({});
    second.peers.connectTo(new Map([["a", located("10.0.0.1")]]));
    second.peers.send("a", utf8("vote"));
    await world.pass(60_000);
    assert.deepEqual([a.peers.addressOf("b"), a.resets, a.messages], [at("10.0.0.2"), ["b", "b"], []]);
  });

  const cases: readonly (readonly [string, Partial<ServerSelfReport>, string])[] = [
    ["adopts its new address if the log there is complete", {}, "10.0.0.3 connected"],
    [
      "adopts its new address if the log there is older, and reports the loss",
      { lastIndex: 8, keptIndex: 8 },
      "10.0.0.3 connected 9",
    ],
    ["reports no loss while it has not read its log", { isLoaded: false, lastIndex: 0, keptIndex: 0 }, "10.0.0.3 connected"],
    ["rejects its new address if that only relays to another", { address: "10.0.0.4:1" }, "10.0.0.2 down"],
  ];
  for (const [outcome, report, expected] of cases)
    it(`after a voter stops, the peer transport ${outcome}`, async () => {
      const silentHosts = Array.from({ length: 9 }, (_, number) => `10.0.1.${number}`);
      const { world, a, b } = await claimed(report, silentHosts);
      await b.stop();
      await world.pass(30_000);
      const state = a.peers.isConnected("b") ? "connected" : a.peers.isReplaced("b") ? "replaced" : "down";
      assert.equal(`${a.peers.addressOf("b")?.host} ${state} ${a.peers.lostIndexOf("b") ?? ""}`.trim(), expected);
    });
});

describe("untrusted peer connections", () => {
  it("Peers.accept throws only AgentError on random bytes, and delivers no message before a handshake", async () => {
    const hello = encodeFrame(frameType.hello, encodeHello(helloOf({ from: "x", to: "a" })));
    await fc.assert(
      fc.property(fc.boolean(), fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 6 }), async (greets, parts) => {
        const world = new VirtualWorld();
        const a = await side(world, "a", "10.0.0.1");
        const [near, far] = streamPair(left, right);
        const over = a.peers.accept(far).catch((error: unknown) => assert.ok(error instanceof AgentError));
        if (greets) near.write(hello);
        for (const [index, part] of parts.entries()) near.write(index % 2 === 0 ? part : encodeFrame(part[0] ?? 1, part));
        await near.closeWrite();
        await world.pass(20_000);
        await over;
        assert.deepEqual(
          a.messages.filter((message) => !greets || !message.startsWith("x: ")),
          [],
        );
      }),
      { numRuns: 60 },
    );
  });
});

describe("a write whose leader was lost", () => {
  it("the peer transport keeps the error code leadership-lost between servers", () => {
    const message = `rpc error making call: ${leadershipLostMessage}`;
    const sent = encodeFailure(new AgentError("leadership-lost", { message }));
    assert.equal(decodeFailure(sent).code, "leadership-lost");
  });
});

describe("a link after a change of the TLS settings", () => {
  /** Each request names the milliseconds that its response takes. */
  async function linkWithPendingRequest(duration: number) {
    const world = new VirtualWorld();
    let edition = 0;
    const a = await side(world, "a", "10.0.0.1", { edition: () => edition });
    await side(world, "b", "10.0.0.2", {
      respond: (_from, body) => new Promise((resolve) => world.clock.after(Number(text(body)), () => resolve(utf8("done")))),
    });
    a.peers.connectTo(new Map([["b", located("10.0.0.2")]]));
    await world.pass(1000);
    const send = (millis: number) => a.peers.request("b", utf8(String(millis)), 10_000).then(text, ({ code }) => code);
    const pending = send(duration);
    edition++;
    a.resets.length = 0;
    return { world, send, pending, resets: a.resets };
  }

  it("a server link reconnects with new TLS settings although requests always overlap, and aborts none", async () => {
    const { world, send, pending, resets } = await linkWithPendingRequest(100);
    const results = [pending];
    for (let count = 0; count < 10; count++) {
      await world.pass(50);
      results.push(send(100));
    }
    assert.deepEqual(resets, ["b", "b"], "the old connection has ended, and a new one is open");
    await world.pass(200);
    assert.match((await Promise.all(results)).join(" "), /^done( connection-refused)+( done)+$/);
  });

  it("a server link with outdated TLS settings accepts requests again while a slow one keeps it open", async () => {
    const { world, send, pending } = await linkWithPendingRequest(5000);
    await world.pass(1000);
    const later = send(10);
    await world.pass(5000);
    assert.deepEqual([await pending, await later], ["done", "done"]);
  });
});
