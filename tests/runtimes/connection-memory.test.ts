/** The charges of each listener. tests/program/long/hostile-peers.test.ts measures their effect. */
import { Buffer } from "node:buffer";
import { createHttpServer } from "../../adapters/ports/node-api/http/http-server.ts";
import { ConnectionAdmission } from "../../adapters/ports/node-api/net/admission.ts";
import { createStreams } from "../../adapters/ports/node-api/net/streams.ts";
import { ExhaustionRetrier } from "../../adapters/ports/node-api/system/resource-exhaustion.ts";
import { concat, text, utf8 } from "../../core/base/bytes.ts";
import { encodeAll } from "../../core/formats/codec/msgpack.ts";
import type { DirectRequest, DirectResponse } from "../../core/ports/http.ts";
import type { Address } from "../../core/ports/net.ts";
import type { ByteStream } from "../../core/ports/streams.ts";
import { RpcClient } from "../../core/protocols/rpc/client.ts";
import { firstByte } from "../../core/protocols/rpc/first-byte.ts";
import { createRpcServer, type RpcHandler } from "../../core/protocols/rpc/server.ts";
import { ConnectionBudget } from "../../core/scheduling/limits/connection-budget.ts";
import { tlsOptions } from "../contract/certificates.ts";
import { ample, deferred } from "../contract/subject.ts";
import { assert, type Cleanup, describe, itWithCleanup as it } from "../support/harness.ts";
import { flag, frame, frameType, Http2Peer, preface, requestFrame, word } from "../support/http2-peer.ts";
import { createRuntime } from "../support/this-runtime.ts";
import { waitFor } from "../support/wait-limit.ts";

const { clock, logger, tls, http2 } = createRuntime({ logSink() {} });
const kibibyte = 1024;
const mebibyte = 1024 * 1024;
const at = { host: "127.0.0.1", port: 0 };

function limitedTo(bytesMax: number) {
  const budget = new ConnectionBudget(bytesMax);
  const resourceExhaustion = new ExhaustionRetrier(clock, logger);
  const admission = new ConnectionAdmission(
    () => undefined,
    resourceExhaustion,
    () => budget,
  );
  const streams = createStreams({ clock, names: () => assert.fail("all addresses are literal"), admission, resourceExhaustion });
  const holds = (isExpected: (bytes: number) => boolean) => waitFor(async () => budget.bytes, isExpected);
  return { admission, streams, holds };
}

const sharedPiece = new Uint8Array(20 * mebibyte);

function respond({ target, cancel }: DirectRequest): DirectResponse | Promise<DirectResponse> {
  const response = { status: 200, headers: [], body: new Uint8Array(target === "/large" ? 20 * mebibyte : 2) };
  if (target === "/stream")
    return { ...response, stream: new ReadableStream({ start: (controller) => controller.enqueue(sharedPiece) }) };
  return target === "/wait" ? new Promise((resolve) => cancel.addEventListener("abort", () => resolve(response))) : response;
}

async function servingHttp(test: Cleanup, bytesMax: number, isSecure: boolean) {
  const { admission, streams, holds } = limitedTo(bytesMax);
  const listener = await createHttpServer(clock, logger, admission).serve({
    at,
    ...(isSecure && { tls: () => ({ ...tlsOptions("server"), verifyPeer: false }) }),
    fetch: () => new Response(""),
    direct: respond,
    limits: { headerBytesMax: mebibyte, connectionsPerClientMax: () => 100 },
  });
  test.after(() => listener.close(0));
  const dial = async (): Promise<ByteStream> => {
    const stream = await streams.connect(listener.local as Address, { timeout: ample });
    test.after(() => stream.abort(new Error("the test is done")));
    return stream;
  };
  const peer = async (window = 65_535): Promise<Http2Peer> =>
    new Http2Peer(
      await tls.wrap(await dial(), "client", { ...tlsOptions("client"), protocols: ["h2"], timeout: ample }),
      concat([preface, frame(frameType.settings, 0, 0, concat([Uint8Array.of(0, 4), word(window)]))]),
    );
  return { dial, peer, holds };
}

describe("the memory of HTTP/1.1", () => {
  for (const [what, request, bytesMin] of [
    ["the head of a request that waits", `GET /wait HTTP/1.1\r\nHost: a\r\nX: ${"x".repeat(500_000)}\r\n\r\n`, mebibyte],
    ["what a client sends ahead", `GET /wait HTTP/1.1\r\nHost: a\r\n\r\n${"x".repeat(500_000)}`, 192 * kibibyte],
    ["an unread response", "GET /large HTTP/1.1\r\nHost: a\r\n\r\n", 20 * mebibyte],
  ] as const)
    it(`the HTTP/1.1 server charges ${what}`, async (test) => {
      const { dial, holds } = await servingHttp(test, 64 * mebibyte, false);
      (await dial()).write(utf8(request));
      await holds((bytes) => bytes >= bytesMin);
    });

  it("the HTTP/1.1 server charges a piece that streams share once, until all have read it", async (test) => {
    const { dial, holds } = await servingHttp(test, 32 * mebibyte, false);
    const clients = [await dial(), await dial(), await dial()];
    for (const client of clients) client.write(utf8("GET /stream HTTP/1.1\r\nHost: a\r\n\r\n"));
    for (const client of clients) {
      await holds((bytes) => bytes >= sharedPiece.length);
      for (let left = sharedPiece.length; left > 0;) left -= (await client.read())?.length ?? assert.fail("the stream ended");
    }
    await holds((bytes) => bytes < mebibyte);
  });

  it("the HTTP/1.1 server ends a stream before a piece for which no memory is left", async (test) => {
    const client = await (await servingHttp(test, 24 * mebibyte, false)).dial();
    client.write(utf8("GET /stream HTTP/1.1\r\nHost: a\r\n\r\n"));
    for (let bytes = await client.read(); bytes !== undefined; bytes = await client.read()) assert.ok(!bytes.includes(0));
  });

  it("the HTTP server answers 429 to a connection for which no memory is left, and gives all back at the end", async (test) => {
    const { dial, holds } = await servingHttp(test, 32 * kibibyte, false);
    const first = await dial();
    await holds((bytes) => bytes > 0);
    assert.match(text((await (await dial()).read()) ?? utf8("")), /^HTTP\/1.1 429/);
    first.abort(new Error("gone"));
    await holds((bytes) => bytes === 0);
  });

  it("the HTTPS listener refuses a handshake for which no memory is left", async (test) => {
    await assert.rejects((await servingHttp(test, 128 * kibibyte, true)).peer(), /handshake failed/);
  });
});

describe("the memory of HTTP/2", () => {
  const wait = { ":path": "/wait" };
  const ids = (count: number, from = 0): number[] => Array.from({ length: count }, (_, index) => 2 * (from + index) + 1);
  /** A header of 4,000 bytes enters HPACK's table, and is then named by single bytes. */
  const compressed = (id: number, count: number, flags: number): Buffer => {
    const entry = concat([Uint8Array.of(0x40, 1, 0x78, 0x7f, 0xa1, 0x1e), utf8("v".repeat(4000))]);
    return frame(frameType.headers, flags, id, concat([requestFrame(id, wait).subarray(9), entry, Buffer.alloc(count, 0xbe)]));
  };

  it("the HTTP/2 server resets streams for which no memory is left, and accepts others when some have ended", async (test) => {
    const client = await (await servingHttp(test, mebibyte, true)).peer();
    client.send(...ids(60).map((id) => requestFrame(id, wait)));
    // Bun ends such a stream without a reset, and without headers.
    assert.deepEqual((await client.response(119)).headers, {});
    client.send(...ids(10).map((id) => frame(frameType.reset, 0, id, word(8))));
    await client.ping();
    client.send(requestFrame(121));
    assert.equal((await client.response(121)).headers[":status"], "200");
  });

  it("the HTTP/2 server closes a connection that keeps exceeding its share of the memory", async (test) => {
    const { peer, holds } = await servingHttp(test, 2 * mebibyte, true);
    const client = await peer();
    client.send(...ids(60).map((id) => compressed(id, 50, flag.endHeaders | flag.endStream)));
    await client.until(() => client.isClosed);
    await holds((bytes) => bytes === 0);
  });

  it("the HTTP/2 server resets a refused request whose client has no window for the refusal", async (test) => {
    const client = await (await servingHttp(test, mebibyte, true)).peer(0);
    client.send(requestFrame(1, { expect: "much" }));
    await client.until(() => client.stream(1).reset !== undefined);
    assert.equal(client.stream(1).headers[":status"], "417");
  });

  it("the HTTP/2 server takes little of a response while a client with a wide window does not read", async (test) => {
    const { streams, holds } = limitedTo(64 * mebibyte);
    const isFull = deferred<void>();
    let taken = 0;
    const listener = await streams.listen(at, (connection) => {
      const drained = connection.drained.bind(connection);
      connection.drained = () => {
        isFull.resolve();
        return drained();
      };
      http2.serve(connection, {
        streamsMax: 10,
        headerBytesMax: kibibyte,
        headTimeout: ample,
        async handleRequest(stream) {
          stream.respond([":status", "200"], "body");
          for (; taken < 40 * mebibyte; taken += mebibyte) await stream.write(sharedPiece.subarray(0, mebibyte));
        },
      });
    });
    test.after(() => listener.close());
    const client = await streams.connect(listener.local, { timeout: ample });
    const settings = frame(frameType.settings, 0, 0, concat([Uint8Array.of(0, 4), word(2 ** 30)]));
    client.write(concat([preface, settings, frame(frameType.window, 0, 0, word(2 ** 30)), requestFrame(1)]));
    await isFull.promise;
    // These iterations would be enough for the whole response.
    for (let count = 0; count < 5000; count++) await new Promise((resolve) => setImmediate(resolve));
    const takenUnread = taken;
    client.abort(new Error("gone"));
    assert.ok(takenUnread < 20 * mebibyte, `${takenUnread} bytes`);
    await holds((bytes) => bytes === 0);
  });

  it("the HTTP/2 server charges compressed headers before their last frame", async (test) => {
    const { peer, holds } = await servingHttp(test, 64 * mebibyte, true);
    (await peer()).send(compressed(1, 50, 0));
    await holds((bytes) => bytes > 400_000);
  });

  it("the HTTP/2 server charges each frame of a body that its handler does not read", async (test) => {
    const { peer, holds } = await servingHttp(test, 64 * mebibyte, true);
    const client = await peer(0);
    client.send(requestFrame(1, { ":method": "PUT", ":path": "/wait" }, 0));
    for (let round = 0; round < 4; round++) {
      client.send(frame(frameType.data, 0, 1, Buffer.alloc(16_383)));
      await client.ping();
    }
    await client.until(() => client.frames.some(({ type, stream }) => type === frameType.window && stream === 1));
    client.send(...Array(4000).fill(frame(frameType.data, 0, 1, Buffer.alloc(1))));
    await holds((bytes) => bytes > mebibyte);
  });

  it("the HTTP/2 server closes a connection that goes on sending after a malformed frame", async (test) => {
    const client = await (await servingHttp(test, 64 * mebibyte, true)).peer();
    client.send(frame(frameType.headers, 12, 1, Uint8Array.of(200, 0x82)));
    client.send(...Array(64).fill(frame(0x55, 0, 0, Buffer.alloc(16_384))));
    await client.until(() => client.isClosed);
  });
});

describe("the memory of RPC", () => {
  const hold: RpcHandler = (_args, { cancel }) => new Promise((resolve) => cancel.addEventListener("abort", () => resolve(0)));
  const handlers = new Map<string, RpcHandler>([
    ["Test.Hold", hold],
    ["Test.Large", async () => new Uint8Array(20 * mebibyte)],
  ]);
  const call = (method: string): Uint8Array => encodeAll({ Seq: 1, ServiceMethod: method }, {});
  const onStream = (content: Uint8Array): Uint8Array =>
    concat([Uint8Array.of(firstByte.multiplexV2, 0, 0, 0, 1), word(1), word(content.length), content]);
  const more = concat([Uint8Array.of(0, 0, 0, 0), word(1), word(100_000), new Uint8Array(100_000)]);

  async function servingRpc(test: Cleanup, bytesMax: number) {
    const { streams, holds } = limitedTo(bytesMax);
    const limits = { connectionsPerClientMax: () => 10, handshakeTimeout: ample };
    const server = createRpcServer({ streams, clock, logger, at, handlers, limits });
    const address = { ...at, ...(await server.start()) };
    const client = new RpcClient({ streams, clock });
    test.after(() => client.close().then(() => server.stop()));
    return { streams, address, client, holds };
  }

  for (const [what, bytes, bytesMin] of [
    ["an unread answer", onStream(call("Test.Large")), 20 * mebibyte],
    ["bytes in the same frame as a call that waits", onStream(concat([call("Test.Hold"), new Uint8Array(200_000)])), 200_000],
    ["frames behind a call that waits", concat([onStream(call("Test.Hold")), more, more]), 200_000],
  ] as const)
    it(`the RPC server charges ${what}, until the connection ends`, async (test) => {
      const { streams, address, holds } = await servingRpc(test, 64 * mebibyte);
      const stream = await streams.connect(address, { timeout: ample });
      stream.write(bytes);
      await holds((held) => held >= bytesMin);
      stream.abort(new Error("gone"));
      await holds((held) => held === 0);
    });

  it("the RPC server refuses short arguments that would take too much memory when decoded", async (test) => {
    const { address, client } = await servingRpc(test, 4 * mebibyte);
    await assert.rejects(client.call(address, "Test.Hold", { X: Array(50_000).fill({}) }), { code: "rate-limited" });
  });

  it("the RPC server resets streams for which no memory is left", async (test) => {
    const { address, client } = await servingRpc(test, mebibyte);
    await assert.rejects(Promise.all(Array.from({ length: 200 }, () => client.call(address, "Test.Hold", {}))));
  });

  it("a listener charges the bytes that its consumer has not read, until it reads them", async (test) => {
    const { streams, holds } = limitedTo(64 * mebibyte);
    const accepted: ByteStream[] = [];
    const listener = await streams.listen(at, (stream) => accepted.push(stream));
    test.after(() => listener.close());
    const near = await streams.connect(listener.local, { timeout: ample });
    test.after(() => near.abort(new Error("the test is done")));
    near.write(new Uint8Array(mebibyte));
    await holds((bytes) => bytes > 128 * kibibyte);
    const far = accepted[0] as ByteStream;
    for (let left = mebibyte; left > 0;) left -= (await far.read())?.length ?? left;
    far.read().catch(() => {});
    await holds((bytes) => bytes < 32 * kibibyte);
    far.write(new Uint8Array(20 * mebibyte));
    await holds((bytes) => bytes > 10 * mebibyte);
  });
});
