/** The limits of the HTTP server. The test controls the clock. */

import {
  createHttpServer,
  idleTimeout,
  readHeaderTimeout,
  readRequestTimeout,
  timeoutSweepInterval,
  writeTimeout,
} from "../../../adapters/ports/node-api/http/http-server.ts";
import { ConnectionAdmission } from "../../../adapters/ports/node-api/net/admission.ts";
import { createStreams } from "../../../adapters/ports/node-api/net/streams.ts";
import { createClock } from "../../../adapters/ports/node-api/system/clock.ts";
import { ExhaustionRetrier } from "../../../adapters/ports/node-api/system/resource-exhaustion.ts";
import { createTls } from "../../../adapters/ports/node-api/tls/tls.ts";
import { text, utf8 } from "../../../core/base/bytes.ts";
import type { Address } from "../../../core/ports/net.ts";
import type { ByteStream } from "../../../core/ports/streams.ts";
import { ConnectionBudget } from "../../../core/scheduling/limits/connection-budget.ts";
import { tlsOptions } from "../../contract/certificates.ts";
import { ample } from "../../contract/subject.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { frame, frameType, Http2Peer, requestFrame } from "../../support/http2-peer.ts";
import { waitFor } from "../../support/wait-limit.ts";

/** A clock that fires everything that is due, in order. */
class HandClock {
  #now = 0;
  #timers: { due: number; fire: () => void }[] = [];

  timersSet = 0;

  monotonic = (): number => this.#now;
  wall = (): number => Math.floor(this.#now);
  after = (delay: number, fire: () => void): { cancel(): void } => {
    const timer = { due: this.#now + delay, fire };
    this.#timers.push(timer);
    this.timersSet++;
    return { cancel: () => void this.#timers.splice(this.#timers.indexOf(timer), this.#timers.includes(timer) ? 1 : 0) };
  };

  /**
   * Lets time pass while nothing runs, as if the process were suspended. Everything that fell due
   * is then late.
   */
  stall(millis: number): void {
    this.#now += millis;
    for (const timer of this.#timers.filter(({ due }) => due <= this.#now)) {
      this.#timers.splice(this.#timers.indexOf(timer), 1);
      timer.fire();
    }
  }

  turn(millis: number): void {
    const end = this.#now + millis;
    for (;;) {
      const next = this.#timers.filter((timer) => timer.due <= end).sort((left, right) => left.due - right.due)[0];
      if (next === undefined) break;
      this.#timers.splice(this.#timers.indexOf(next), 1);
      this.#now = next.due;
      next.fire();
    }
    this.#now = end;
  }
}

const silent = { log() {}, enabled: () => false, child: () => silent };

const connectionsPerClientMax = 100;

type Dial = (options?: { allowsHalfOpen: boolean }) => Promise<ByteStream>;

async function serving(
  act: (dial: Dial, clock: HandClock) => Promise<void>,
  { isSecure = false, descriptorsMax = 8192 } = {},
): Promise<void> {
  const clock = new HandClock();
  // One address may hold 150 MB of it, which is seven large responses.
  const budget = new ConnectionBudget(200_000_000);
  const admission = new ConnectionAdmission(
    () => descriptorsMax,
    { log() {} },
    () => budget,
  );
  const streams = createStreams({
    clock: createClock(),
    names: () => assert.fail("all addresses are literal"),
    admission,
    resourceExhaustion: new ExhaustionRetrier(clock, silent),
  });
  const large = new Uint8Array(20_000_000);
  const bodyOf = (target: string) => (target === "/large" ? large : target === "/own" ? large.subarray(1) : utf8("ok"));
  const listener = await createHttpServer(clock, silent, admission).serve({
    at: { host: "127.0.0.1", port: 0 },
    ...(isSecure && { tls: () => ({ ...tlsOptions("server"), verifyPeer: false }) }),
    fetch: () => new Response("") as never,
    direct: (request) =>
      request.method === "PUT"
        ? request.body(1000).then((body) => ({ status: 200, headers: [], body }))
        : { status: 200, headers: [], body: bodyOf(request.target) },
    limits: { headerBytesMax: 65_536, connectionsPerClientMax: () => connectionsPerClientMax },
  });
  try {
    await act((options) => streams.connect(listener.local as Address, { timeout: ample, ...options }), clock);
  } finally {
    const closed = listener.close(0);
    clock.turn(1);
    await closed;
  }
}

const request = utf8("GET /a HTTP/1.1\r\nHost: x\r\n\r\n");

/** Makes a few requests, after which the server has read what other connections sent before. */
async function waitForServerToRead(stream: ByteStream): Promise<void> {
  for (let round = 0; round < 3; round++) {
    stream.write(request);
    assert.match(text((await stream.read()) ?? utf8("")), /200 OK/);
  }
}

/**
 * Sends `begin`, and waits for the end of the connection. Before that, it makes sure that the
 * server has read the bytes, by requests on another connection.
 */
async function hangs(begin: string, limit: number): Promise<void> {
  await serving(async (dial, clock) => {
    const stream = await dial();
    stream.write(utf8(begin));
    const other = await dial();
    await waitForServerToRead(other);
    let ended = false;
    const end = stream.read().then(
      () => undefined,
      () => undefined,
    );
    void end.then(() => {
      ended = true;
    });
    clock.turn(limit - 2 * timeoutSweepInterval);
    other.write(request);
    assert.match(text((await other.read()) ?? utf8("")), /200 OK/);
    assert.equal(ended, false, "still within the limit");
    clock.turn(3 * timeoutSweepInterval);
    await end;
  });
}

describe("time limits of the HTTP server", () => {
  it("the HTTP server times out a request with incomplete headers", () => hangs("GET /a HTTP/1.1\r\nHo", readHeaderTimeout));
  it("the HTTP/1.1 server times out a request with an incomplete body", () =>
    hangs("PUT /a HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n12345", readRequestTimeout));
  it("the HTTP server closes a connection without a request after the idle timeout", () => hangs("", idleTimeout));

  it("the HTTP server rarely wakes for an idle connection, and still times out its next request", () =>
    serving(async (dial, clock) => {
      const stream = await dial();
      const other = await dial();
      await waitForServerToRead(other);
      const timersBefore = clock.timersSet;
      clock.turn(65_000);
      assert.ok(clock.timersSet - timersBefore <= 8, `${clock.timersSet - timersBefore} timers in 65 s`);

      stream.write(utf8("GET /a HTTP/1.1\r\nHo"));
      await waitForServerToRead(other);
      clock.turn(readHeaderTimeout - 2 * timeoutSweepInterval);
      stream.write(utf8("st: x\r\n\r\nGET /a HTTP/1.1\r\nHo"));
      assert.match(text((await stream.read()) ?? utf8("")), /200 OK/);

      await waitForServerToRead(other);
      clock.turn(readHeaderTimeout + timeoutSweepInterval);
      assert.equal(await stream.read().catch(() => undefined), undefined);
    }));

  it("the HTTP server's header timeout does not count time in which the process was paused", () =>
    serving(async (dial, clock) => {
      const stream = await dial();
      stream.write(utf8("GET /a HTTP/1.1\r\nHo"));
      const other = await dial();
      await waitForServerToRead(other);
      clock.stall(3 * readHeaderTimeout);
      stream.write(utf8("st: x\r\n\r\n"));
      assert.match(text((await stream.read()) ?? utf8("")), /200 OK/);
    }));

  it("the HTTP server delivers a large `Connection: close` response that is read within the write timeout", () =>
    serving(async (dial, clock) => {
      const stream = await dial();
      stream.write(utf8("GET /large HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"));
      const first = (await stream.read()) ?? utf8("");
      const head = text(first).indexOf("\r\n\r\n") + 4;
      assert.match(text(first), /200 OK/);
      clock.turn(writeTimeout - 2 * timeoutSweepInterval);
      let length = first.length;
      for (let part = await stream.read(); part !== undefined; part = await stream.read()) length += part.length;
      assert.equal(length, head + 20_000_000);
    }));

  it("the HTTP server aborts an unread `Connection: close` response after the write timeout", () =>
    serving(async (dial, clock) => {
      const stream = await dial();
      stream.write(utf8("GET /large HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"));
      let length = (await stream.read())?.length ?? 0;
      clock.turn(writeTimeout + 2 * timeoutSweepInterval);
      const rest = async (): Promise<void> => {
        for (let part = await stream.read(); part !== undefined; part = await stream.read()) length += part.length;
      };
      await rest().catch(() => {});
      assert.ok(length < 20_000_000, `${length} bytes`);
    }));

  it("the HTTP server closes a keep-alive connection with an unread response after the write timeout", () =>
    serving(async (dial, clock) => {
      const stream = await dial();
      stream.write(utf8("GET /large HTTP/1.1\r\nHost: x\r\n\r\n"));
      const first = await stream.read();
      assert.match(text(first ?? utf8("")), /200 OK/);
      clock.turn(writeTimeout + 2 * timeoutSweepInterval);
      let length = first?.length ?? 0;
      // The connection is cut either by a reset or by an early end.
      const read = () => stream.read().catch(() => undefined);
      for (let part = await read(); part !== undefined; part = await read()) {
        length += part.length;
        assert.ok(length < 20_000_000, "the whole response has arrived");
      }
    }));
});

describe("a connection beyond a client's limit", () => {
  /** Uses up the limit. Returns a function that waits until the server has seen all earlier I/O. */
  async function fillLimit(dial: Dial): Promise<() => Promise<void>> {
    const admitted = await dial();
    for (let count = 1; count < connectionsPerClientMax; count++) await dial();
    return () => waitForServerToRead(admitted);
  }

  /** Connects, and reads the 429 up to the end of the stream. The client's side stays open. */
  async function dialRefused(dial: Dial): Promise<ByteStream> {
    const refused = await dial({ allowsHalfOpen: true });
    assert.match(text((await refused.read()) ?? utf8("")), /^HTTP\/1.1 429/);
    assert.equal(await refused.read(), undefined);
    return refused;
  }

  /** Writes twice, because the first write only causes the reset, and the second one fails. */
  async function isReset(refused: ByteStream, settle: () => Promise<void>): Promise<boolean> {
    for (let count = 0; count < 2; count++) {
      refused.write(request);
      await settle();
    }
    return refused.drained().then(
      () => false,
      () => true,
    );
  }

  it("the HTTP server accepts the request of a refused connection without a reset, but not for long", () =>
    serving(async (dial, clock) => {
      const settle = await fillLimit(dial);
      const refused = await dialRefused(dial);
      assert.equal(await isReset(refused, settle), false);

      clock.turn(readHeaderTimeout / 2);

      await waitFor(() => isReset(refused, settle), Boolean);
    }));

  for (const [descriptorsMax, openMax] of [
    [8192, 64],
    [1024, 16],
  ] as const)
    it(`the HTTP server with ${descriptorsMax} descriptors keeps ${openMax} refused connections of a client open`, () =>
      serving(
        async (dial) => {
          const settle = await fillLimit(dial);
          for (let count = 1; count < openMax; count++) await dialRefused(dial);
          const last = await dialRefused(dial);
          const beyond = await dialRefused(dial);
          await waitFor(() => isReset(beyond, settle), Boolean);
          assert.equal(await isReset(last, settle), false);

          await last.closeWrite();

          const staysOpen = async () => !(await isReset(await dialRefused(dial), settle));
          await waitFor(staysOpen, Boolean);
        },
        { descriptorsMax },
      ));

  it("the HTTP server stops reading a refused connection that keeps sending", () =>
    serving(async (dial, clock) => {
      const settle = await fillLimit(dial);
      const refused = await dialRefused(dial);
      for (let count = 0; count < 32; count++) refused.write(new Uint8Array(1_000_000));
      const hasSentAll = refused.drained().then(
        () => true,
        () => false,
      );
      for (let count = 0; count < 32; count++) await settle();

      clock.turn(readHeaderTimeout / 2);

      assert.equal(await hasSentAll, false);
    }));
});

describe("time limits in HTTP/2", () => {
  const endsAfter = (limit: number, begin: readonly Uint8Array[], hasEnded: (peer: Http2Peer) => boolean): Promise<void> =>
    serving(
      async (dial, clock) => {
        const peer = new Http2Peer(
          await createTls(createClock()).wrap(await dial(), "client", { ...tlsOptions("client"), protocols: ["h2"] }),
        );
        peer.send(...begin);
        for (let round = 0; round < 3; round++) await peer.ping();
        clock.turn(limit - 2 * timeoutSweepInterval);
        await peer.ping();
        assert.equal(hasEnded(peer), false, "still within the limit");
        clock.turn(3 * timeoutSweepInterval);
        await peer.until(() => hasEnded(peer));
      },
      { isSecure: true },
    );
  const isReset = (peer: Http2Peer): boolean => peer.stream(1).reset !== undefined && !peer.isClosed;

  it("the HTTP/2 server resets a stream with an incomplete body after the request timeout", () =>
    endsAfter(
      readRequestTimeout,
      [requestFrame(1, { ":method": "PUT" }, 0), frame(frameType.data, 0, 1, utf8("12345"))],
      isReset,
    ));
  it("the HTTP/2 server resets a stream with an unread response after the write timeout", () =>
    endsAfter(writeTimeout, [requestFrame(1, { ":path": "/large" })], isReset));
  it("the HTTP/2 server closes a connection that only sends pings after the idle timeout", () =>
    endsAfter(idleTimeout, [], (peer) => peer.isClosed));
});

describe("responses that a client of HTTP/2 has not read", () => {
  it("the HTTP/2 server answers no write with 429 while a client leaves too many responses unread", () =>
    serving(
      async (dial) => {
        const peer = new Http2Peer(
          await createTls(createClock()).wrap(await dial(), "client", { ...tlsOptions("client"), protocols: ["h2"] }),
        );
        const statusOn = (id: number) => peer.stream(id).headers[":status"];
        for (let id = 1; id < 15; id += 2) peer.send(requestFrame(id, { ":path": "/own" }));
        await peer.until(() => statusOn(13) !== undefined);
        peer.send(
          requestFrame(15, { ":path": "/own" }),
          requestFrame(17, { ":method": "POST" }),
          requestFrame(19, { ":method": "POST", ":path": "/own" }),
        );
        await peer.until(() => [15, 17, 19].every((id) => (statusOn(id) ?? peer.stream(id).reset) !== undefined));
        assert.deepEqual([15, 17, 19].map(statusOn), ["429", "200", undefined]);
      },
      { isSecure: true },
    ));
});

describe("responses that a client of HTTP/1.1 has not read", () => {
  /** Reads only the start of the response. */
  async function statusOf(stream: ByteStream, target: string, method = "GET"): Promise<string> {
    stream.write(utf8(`${method} ${target} HTTP/1.1\r\nHost: x\r\n\r\n`));
    return text((await stream.read())?.subarray(9, 12) ?? utf8(""));
  }

  it("the HTTP/1.1 server refuses only further large responses while a client leaves too many unread", () =>
    serving(async (dial) => {
      const stalled = await dial();
      const statuses = [await statusOf(stalled, "/own")];
      for (const target of ["/large", ...Array(5).fill("/own"), "/large", "/small"])
        statuses.push(await statusOf(await dial(), target));
      assert.deepEqual(statuses, Array(9).fill("200"));
      assert.equal(await statusOf(await dial(), "/own"), "429");
      stalled.abort(new Error("gone"));
      await waitFor(
        async () => statusOf(await dial(), "/own"),
        (status) => status === "200",
      );
    }));

  it("the HTTP/1.1 server counts unread responses to writes, and sends only the head of one too many", () =>
    serving(async (dial) => {
      for (let count = 0; count < 7; count++) assert.equal(await statusOf(await dial(), "/own", "POST"), "200");
      assert.equal(await statusOf(await dial(), "/own"), "429");
      const stream = await dial();
      stream.write(utf8("POST /own HTTP/1.1\r\nHost: x\r\n\r\n"));
      assert.match(text((await stream.read()) ?? utf8("")), /^HTTP\/1.1 200 OK.*Content-Length: 19999999.*\r\n\r\n$/s);
      assert.equal(await stream.read(), undefined);
    }));

  it("the HTTP/1.1 server no longer counts a large response that was read", () =>
    serving(async (dial) => {
      for (let count = 0; count < 8; count++) {
        const stream = await dial();
        assert.equal(await statusOf(stream, "/own"), "200");
        stream.write(utf8("GET /small HTTP/1.1\r\nHost: x\r\n\r\n"));
        for (let last: number | undefined; last !== "k".charCodeAt(0);) last = (await stream.read())?.at(-1);
      }
    }));
});
