import { type Bytes, concat, text, utf8 } from "../../../../core/base/bytes.ts";
import type { ByteStream } from "../../../../core/ports/streams.ts";
import { type YamuxOptions, YamuxSession, type YamuxStream } from "../../../../core/protocols/rpc/yamux.ts";
import { WorkQueue } from "../../../../core/scheduling/limits/scheduler.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { type MemoryStream, streamPair, VirtualWorld } from "../../../support/virtual.ts";
import { eventLoopClock } from "../../../support/virtual-clock.ts";
import { bytesOf, vectors } from "../swim/support.ts";

const left = { host: "127.0.0.1", port: 1 };
const right = { host: "127.0.0.2", port: 2 };

function sessions(options: Partial<YamuxOptions> = {}) {
  const world = new VirtualWorld();
  const [near, far] = streamPair(left, right);
  const accepted: YamuxStream[] = [];
  const client = new YamuxSession(near, { side: "client", clock: world.clock });
  const server = new YamuxSession(far, {
    side: "server",
    clock: world.clock,
    accept: (stream) => accepted.push(stream),
    ...options,
  });
  return { world, client, server, accepted, near, far };
}

async function readAll(stream: ByteStream): Promise<Bytes> {
  const chunks: Bytes[] = [];
  for (;;) {
    const chunk = await stream.read();
    if (chunk === undefined) return concat(chunks);
    chunks.push(chunk);
  }
}

/** A session whose written bytes the test can inspect. */
function bare(side: "client" | "server", accept?: (stream: YamuxStream) => void) {
  const world = new VirtualWorld();
  const [near, far] = streamPair(left, right);
  const session = new YamuxSession(far, { side, clock: world.clock, ...(accept === undefined ? {} : { accept }) });
  const written: Bytes[] = [];
  void (async () => {
    try {
      for (;;) {
        const chunk = await near.read();
        if (chunk === undefined) return;
        written.push(chunk);
      }
    } catch {
      // The session has ended. The bytes that it wrote before are kept.
    }
  })();
  return { world, session, near, written: () => concat(written).toHex(), writes: () => written.map((bytes) => bytes.toHex()) };
}

const settled = () => new Promise((resolve) => setImmediate(resolve));

describe("yamux", () => {
  for (const hasReplied of [true, false])
    it(`yamux reads its backlog before it judges a peer that ${hasReplied ? "has" : "has not"} replied to a keep-alive`, async () => {
      const clock = eventLoopClock();
      const [near, far] = streamPair(left, right);
      const turns = new WorkQueue(clock, "critical", { throttledUntil: () => 45_000 });
      void turns.next();
      const session = new YamuxSession(far, { side: "server", clock, turns });
      await clock.advance(30_000);
      const ping = "000200010000000000000007";
      const reply = "000200020000000000000001";
      near.write(bytesOf(ping + (hasReplied ? reply : ping)));
      await settled();
      await clock.advance(14_000);
      assert.equal(session.isOpen, true);
      await clock.advance(16_000);
      assert.equal(session.isOpen, hasReplied);
    });

  it("yamux keeps a session while the reply to a keep-alive is behind other frames that keep arriving", async () => {
    const clock = eventLoopClock();
    const [near, far] = streamPair(left, right);
    const session = new YamuxSession(far, { side: "server", clock });
    await clock.advance(30_000);
    for (let count = 0; count < 5; count++) {
      near.write(bytesOf("000200010000000000000007"));
      await settled();
      await clock.advance(9000);
    }
    assert.equal(session.isOpen, true);
    await clock.advance(11_000);
    assert.match(String(session.closed.reason), /keepalive timeout/);
  });

  it("yamux accepts a stream opening recorded from Consul and acknowledges it with the same bytes as Consul", async () => {
    const [opening] = vectors(/108-rpc-yamux-open-c/);
    const accepted: YamuxStream[] = [];
    const { world, near, written } = bare("server", (stream) => accepted.push(stream));
    near.write(bytesOf(opening?.hex as string).subarray(1));
    await world.pass(11);
    assert.equal(accepted.length, 1);
    assert.equal(written(), "000100020000000100000000");
    assert.match(text((await accepted[0]?.read()) as Bytes), /Catalog\.NodeServiceList/);
    assert.match(text((await accepted[0]?.read()) as Bytes), /Health\.NodeChecks/);
  });

  it("yamux opens a stream with the same bytes as a Consul agent", async () => {
    const { session, written } = bare("client");
    session.open().write(utf8("x"));
    await settled();
    assert.equal(written(), "00010001000000010000000000000000000000010000000178");
  });

  it("yamux echoes the value of a ping", async () => {
    const { near, written } = bare("server");
    near.write(bytesOf("000200010000000012345678"));
    await settled();
    assert.equal(written(), "000200020000000012345678");
  });

  it("yamux carries more than a window both ways on concurrent streams, and leaks no stream", async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(900_000), { minLength: 1, maxLength: 6 }), async (sizes) => {
        const { client, server, accepted } = sessions();
        const echo = async (stream: YamuxStream) => {
          for (;;) {
            const chunk = await stream.read();
            if (chunk === undefined) return stream.closeWrite();
            if (!stream.write(chunk)) await stream.drained();
          }
        };
        await Promise.all(
          sizes.map(async (size, index) => {
            const content = new Uint8Array(size).fill(index + 1);
            const stream = client.open();
            const back = readAll(stream);
            await settled();
            const other = accepted.find((candidate) => candidate === accepted[index]);
            void echo(other as YamuxStream);
            if (!stream.write(content)) await stream.drained();
            await stream.closeWrite();
            assert.deepEqual(await back, content);
          }),
        );
        await settled();
        assert.deepEqual([client.streamCount, server.streamCount], [0, 0]);
      }),
      { numRuns: 10 },
    );
  });

  it("yamux blocks a writer after one unread window, without blocking other streams", async () => {
    const { client, accepted } = sessions();
    const slow = client.open();
    const quick = client.open();
    assert.equal(slow.write(new Uint8Array(300_000)), false);
    quick.write(utf8("hello"));
    await settled();
    assert.equal(text((await (accepted[1] as YamuxStream).read()) as Bytes), "hello");
    let received = 0;
    while (received < 262_144) received += ((await (accepted[0] as YamuxStream).read()) as Bytes).length;
    assert.equal(received, 262_144);
    await slow.drained();
  });

  it("a yamux session stops reading at 8 MiB of memory, even if that holds one-byte frames", async () => {
    const accepted: YamuxStream[] = [];
    const { near } = bare("server", (stream) => accepted.push(stream));
    const opening = (id: number): Bytes => Uint8Array.of(0, 1, 0, 1, 0, 0, 0, id, 0, 0, 0, 0);
    const frames = new Array<Bytes>(40_000).fill(Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1, 7));
    near.write(concat([opening(1), ...frames, opening(3)]));
    await settled();
    assert.equal(accepted.length, 1);
    for (const _ of frames) await accepted[0]?.read();
    await settled();
    assert.equal(accepted.length, 2);
  });

  /** Sends more than 8 MiB on a stream that nobody reads. */
  async function overfilled(side: "client" | "server") {
    const accepted: YamuxStream[] = [];
    const { world, session, near } = bare(side, (stream) => accepted.push(stream));
    const id = side === "client" ? 2 : 1;
    const frames = new Array<Bytes>(40_000).fill(Uint8Array.of(0, 0, 0, 0, 0, 0, 0, id, 0, 0, 0, 1, 7));
    near.write(concat([Uint8Array.of(0, 1, 0, 1, 0, 0, 0, id, 0, 0, 0, 0), ...frames]));
    await settled();
    const readFrames = async (): Promise<void> => {
      for (const _ of frames) await accepted[0]?.read();
    };
    return { world, session, readFrames };
  }

  it("a yamux client counts a server as silent only while it reads the connection", async () => {
    const { world, session, readFrames } = await overfilled("client");
    const paused = session.activity;
    await world.pass(60_000);
    assert.deepEqual([session.activity > paused, session.isOpen], [true, true]);

    await readFrames();
    const resumed = session.activity;
    await world.pass(1000);
    assert.equal(session.activity, resumed);
    await world.pass(20_000);
    assert.match(String(session.closed.reason), /keepalive timeout/);
  });

  it("a yamux server ends a session that its client has stalled", async () => {
    const { world, session } = await overfilled("server");
    await world.pass(70_000);
    assert.match(String(session.closed.reason), /keepalive timeout/);
  });

  it("yamux ends the session with a GoAway protocol error when the peer exceeds the window", async () => {
    const accepted: YamuxStream[] = [];
    const { near, session, written } = bare("server", (stream) => accepted.push(stream));
    near.write(bytesOf("000100010000000100000000"));
    near.write(bytesOf("000000000000000100040001"));
    await settled();
    assert.ok(session.closed.aborted);
    assert.ok(accepted[0]?.cancel.aborted);
    assert.ok(written().endsWith("000300000000000000000001"), written());
  });

  it("yamux ends the session on a wrong version, an unknown frame type or an invalid stream ID", async () => {
    for (const head of [
      "010000000000000100000000",
      "000400000000000100000000",
      "000100010000000200000000",
      "000100010000000000000000",
    ]) {
      const { near, session } = bare("server", () => {});
      near.write(bytesOf(head));
      await settled();
      assert.ok(session.closed.aborted, head);
    }
  });

  it("yamux resets streams beyond streamsMax and skips their frames", async () => {
    const { client, server, accepted } = sessions({ streamsMax: 1 });
    const first = client.open();
    const second = client.open();
    second.write(utf8("lost"));
    await settled();
    await assert.rejects(second.read(), /reset/);
    assert.deepEqual([server.streamCount, client.streamCount, accepted.length], [1, 1, 1]);
    first.write(utf8("kept"));
    await settled();
    assert.equal(text((await (accepted[0] as YamuxStream).read()) as Bytes), "kept");
  });

  it("aborting a yamux stream fires the cancel signal at the other end", async () => {
    const { client, accepted } = sessions();
    const stream = client.open();
    await settled();
    let received = 0;
    (accepted[0] as YamuxStream).cancel.addEventListener("abort", () => received++);
    stream.abort(new Error("changed my mind"));
    await settled();
    assert.equal(received, 1);
  });

  const twoOpenings = "000100010000000100000000" + "000100010000000300000000";
  const twoAcks = "000100020000000100000000" + "000100020000000300000000";

  it("yamux acknowledges streams that open together in one write, also if they get no response", async () => {
    const { world, near, writes } = bare("server", () => {});
    near.write(bytesOf(twoOpenings));
    await world.pass(11);
    assert.deepEqual(writes(), [twoAcks]);
  });

  it("yamux sends a stream's acknowledgement in one write with a response that takes 5 ms", async () => {
    const { world, near, writes } = bare("server", (stream) => world.clock.after(5, () => stream.write(utf8("a"))));
    near.write(bytesOf("000100010000000100000000"));
    await world.pass(20);
    assert.deepEqual(writes(), ["000100020000000100000000" + "00000000000000010000000161"]);
  });

  it("yamux sends the openings, contents and ends of streams that are written together in one write", async () => {
    const { session, writes } = bare("client");
    const first = session.open();
    const second = session.open();
    first.write(utf8("a"));
    void second.closeWrite();
    await settled();
    assert.deepEqual(writes(), [`${twoOpenings}00000000000000010000000161000100040000000300000000`]);
  });

  it("yamux sends what was written just before the session is closed", async () => {
    const { session, written } = bare("client");
    session.open().write(utf8("a"));
    session.close();
    await settled();
    assert.equal(written(), "00010001000000010000000000000000000000010000000161");
  });

  it("yamux passes on the parts of a frame as they arrive, and applies its flags after the last", async () => {
    const accepted: YamuxStream[] = [];
    const { near } = bare("server", (stream) => accepted.push(stream));
    near.write(bytesOf("00000005000000010000000261"));
    await settled();
    const stream = accepted[0] as YamuxStream;
    assert.equal(text((await stream.read()) as Bytes), "a");
    const rest = readAll(stream);
    near.write(utf8("b"));
    assert.equal(text(await rest), "b");
  });

  it("yamux sessions that open within one second send their keep-alives at the same moment", async () => {
    const world = new VirtualWorld();
    const begun = world.clock.monotonic();
    const sentAt: number[] = [];
    for (let session = 0; session < 3; session++) {
      await world.pass(300);
      const [near, far] = streamPair(left, right);
      new YamuxSession(far, { side: "server", clock: world.clock });
      void near.read().then(() => sentAt.push(world.clock.monotonic() - begun));
    }
    await world.pass(31_000);
    assert.deepEqual(sentAt, [30_000, 30_000, 30_000]);
  });

  it("a yamux server pings a client only after an interval of silence, and closes the session within 70 s", async () => {
    const { world, session, near, writes } = bare("server");
    near.write(bytesOf("000200020000000000000007"));
    await world.pass(59_000);
    assert.deepEqual(writes(), []);
    await world.pass(11_000);
    assert.deepEqual(writes(), ["000200010000000000000001"]);
    assert.match(String(session.closed.reason), /keepalive timeout/);
  });

  it("yamux ends the session only when a keepalive gets no response within 10 s", async () => {
    const { world, client, server, far } = sessions();
    await world.pass(65_000);
    assert.equal(client.closed.aborted, false);
    // From now on, nothing comes back from the other side.
    (far as MemoryStream).peer = undefined;
    server.close();
    await world.pass(36_000);
    assert.match(String(client.closed.reason), /keepalive timeout/);
  });

  it("yamux ends the session when a write is blocked for 10 s", async () => {
    const world = new VirtualWorld();
    const [near] = streamPair(left, right);
    const session = new YamuxSession(near, { side: "client", clock: world.clock });
    session.open().write(new Uint8Array(200_000));
    await world.pass(10_001);
    assert.match(String(session.closed.reason), /write timeout/);
  });

  it("yamux closes the session without crashing on random bytes and frames", async () => {
    const frame = fc
      .tuple(fc.nat(4), fc.nat(15), fc.nat(4), fc.nat(300_000), fc.uint8Array({ maxLength: 64 }))
      .map(([type, flags, id, length, content]) =>
        concat([
          Uint8Array.of(0, type, 0, flags, 0, 0, 0, id, 0, (length >> 16) & 255, (length >> 8) & 255, length & 255),
          content,
        ]),
      );
    await fc.assert(
      fc.property(fc.oneof(fc.uint8Array({ maxLength: 200 }), fc.array(frame, { maxLength: 20 }).map(concat)), async (noise) => {
        const { near, session } = bare("server", (stream) => void readAll(stream).catch(() => {}));
        near.write(noise.slice());
        await near.closeWrite();
        await settled();
        assert.ok(session.closed.aborted);
      }),
    );
  });
});
