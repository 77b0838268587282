/**
 * gRPC, H2PING and TLS checks, over real sockets. The servers play
 * back what an HTTP/2 server of Node.js sent.
 */
import { runGrpc, runHttp2Ping, runSecureTcp } from "../../core/agent/checks/connections.ts";
import { type Bytes, fromHex, utf8 } from "../../core/base/bytes.ts";
import type { CheckDefinition } from "../../core/config/definitions/definitions.ts";
import type { ByteStream, TlsOptions } from "../../core/ports/streams.ts";
import { CancelSource } from "../../core/scheduling/time/cancel-source.ts";
import { ample } from "../contract/subject.ts";
import { noCheck } from "../core/agent/checks/script.ts";
import { assert, describe, it } from "../support/harness.ts";
import { createRuntime } from "../support/this-runtime.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const { streams, http2 } = createRuntime({ logLevel: "error", logSink: () => {} });

const settings = "000000040000000000" + "000000040100000000";
const accepted = "0000290104000000" + "0120880f108b1d75d0620d263d4c4d65640f1296d07abe941054be52282009c500d5c65bb8d3aa62d1bf";
const lengthOf = (hex: string, digits: number): string => (hex.length / 2).toString(16).padStart(digits, "0");
const dataFrame = (payload: string): string => `${lengthOf(payload, 6)}000000000001${payload}`;
const response = (message: string): string => settings + accepted + dataFrame(`00${lengthOf(message, 8)}${message}`);
const trailers = "00000c01050000000100889acac8b21234da8f0130";
const paddedServing = "00000a000800000001" + "02" + "00000000020801" + "0000";
const resetWithoutError = "000004030000000001" + "00000000";
const goAwayWithError = "000008070000000000" + "00000001" + "0000000b";
const notFound =
  "00005101050000000120880f108b1d75d0620d263d4c4d656400889acac8b21234da8f013500899acac8b5254207317f90b6aeb51fc54a20b677310aa88151eb2f0f1296d07abe941054be52282009c500d5c65bb8d3aa62d1bf";

type Server = (connection: ByteStream, clock: VirtualClock) => Promise<unknown>;

/** Matches the service's name in a gRPC request, or the head of a PING frame. */
const requestEnd = new RegExp(`${utf8("orders").toHex()}|000008060000000000`);

/** Waits for the check's request, and sends these bytes. */
const playBack =
  (hex: string, then: "stay" | "close" | "time out" = "stay"): Server =>
  async (connection, clock) => {
    for (let received = ""; !requestEnd.test(received);) received += ((await connection.read()) as Bytes).toHex();
    connection.write(fromHex(hex) as Bytes);
    if (then === "close") await connection.closeWrite();
    if (then === "time out") await clock.advance(ample);
    while ((await connection.read()) !== undefined);
  };

/** Runs a check once. Returns its result, the address that it dialed, and its TLS options. */
async function runAgainst(server: Server, run: typeof runGrpc, fields: Partial<CheckDefinition>) {
  const clock = new VirtualClock();
  const listener = await streams.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
    const close = () => connection.abort(new Error("the server is done"));
    void server(connection, clock).then(close, close);
  });
  let dialed = "";
  let tlsOptions: TlsOptions | undefined;
  const { status, output } = await run(
    {
      clock,
      http2,
      streams: {
        listen: streams.listen,
        connect: ({ host, port }, options) => {
          dialed = `${host}:${port}`;
          return streams.connect(listener.local, options);
        },
      },
      tls: {
        wrap: async (plain, _side, options) => {
          tlsOptions = options;
          return plain;
        },
      },
    },
    { ...noCheck, ...fields },
    { timeout: ample, outputBytesMax: 4096, cancel: new CancelSource() },
  );
  await listener.close();
  return { result: `${status} ${output}`, dialed, tlsOptions };
}

/** An HTTP/2 server that records the path and the body of each request. */
const recording =
  (requests: string[] = []): Server =>
  (connection) =>
    http2.serve(connection, {
      streamsMax: 1,
      headerBytesMax: 4096,
      headTimeout: ample,
      async handleRequest(stream) {
        requests.push(`${stream.headers[stream.headers.indexOf(":path") + 1]} ${((await stream.read()) as Bytes).toHex()}`);
        stream.respond([":status", "200"], "trailers");
        await stream.write(fromHex("00000000020801") as Bytes);
        await stream.end(["grpc-status", "0"]);
      },
    }).closed;

const http1 = playBack(utf8("HTTP/1.1 400 Bad Request\r\n\r\n").toHex(), "close");
const goAway = playBack(`${settings}000008070000000000000000000000000b`, "close");

describe("gRPC checks", () => {
  const grpc = "db:50051/orders";
  const passing = `passing gRPC check ${grpc}: success`;
  const notServing = (status: string): string => `critical gRPC ${grpc} serving status: ${status}`;
  const failed = (code: string, description: string): string => `critical rpc error: code = ${code} desc = ${description}`;
  const cases: readonly [name: string, server: Server, expected: string][] = [
    ["passes when the status is SERVING", playBack(response("0801") + trailers), passing],
    ["passes when the server closes right after its response", playBack(response("0801") + trailers, "close"), passing],
    ["passes when a DATA frame has padding", playBack(settings + accepted + paddedServing + trailers), passing],
    ["passes when a reset follows its response", playBack(response("0801") + trailers + resetWithoutError), passing],
    ["passes when a failing GOAWAY follows its response", playBack(response("0801") + trailers + goAwayWithError), passing],
    [
      "is critical when a reset without an error cuts its response short",
      playBack(response("0801") + resetWithoutError),
      failed("Unavailable", "http2: the server refused the request with code 0"),
    ],
    ["ignores unknown fields of the response", playBack(response("1201ff18ac0208012501020304") + trailers), passing],
    ["is critical when a field of the response is truncated", playBack(response("08011205ff") + trailers), notServing("UNKNOWN")],
    ["is critical when the status is NOT_SERVING", playBack(response("0802") + trailers), notServing("NOT_SERVING")],
    ["is critical when the service is unknown", playBack(settings + notFound), failed("NotFound", "unknown service nope")],
    ["is critical after its timeout", playBack(settings, "time out"), failed("DeadlineExceeded", "context deadline exceeded")],
    ["is critical when the connection ends", playBack(settings, "close"), failed("Unavailable", "http2: unexpected EOF")],
    [
      "is critical when the trailers are missing",
      playBack(response("0801"), "close"),
      failed("Unavailable", "http2: unexpected EOF"),
    ],
    [
      "is critical after RST_STREAM",
      playBack(`${settings}00000403000000000100000007`),
      failed("Unavailable", "http2: the server refused the request with code 7"),
    ],
    ["is critical when the server speaks HTTP/1", http1, failed("Unavailable", "http2: the server does not speak HTTP/2")],
    ["is critical after GOAWAY", goAway, failed("Unavailable", "http2: the server closed the connection with code 11")],
  ];
  for (const [name, server, result] of cases)
    it(`a gRPC check ${name}`, async () => {
      assert.deepEqual(await runAgainst(server, runGrpc, { grpc }), { result, dialed: "db:50051", tlsOptions: undefined });
    });

  it("a gRPC check sends the service's name, and uses TLS if grpc_use_tls is set", async () => {
    const requests: string[] = [];
    const { result, tlsOptions } = await runAgainst(recording(requests), runGrpc, {
      grpc,
      grpcUseTls: true,
      tlsSkipVerify: true,
    });
    assert.equal(result, passing);
    assert.deepEqual(requests, [`/grpc.health.v1.Health/Check 00000000080a06${utf8("orders").toHex()}`]);
    assert.deepEqual(tlsOptions, { serverName: "db", verifyPeer: false, protocols: ["h2"] });
  });
});

describe("H2PING checks", () => {
  const fields = { h2ping: "web:443", h2pingUseTls: true, tlsServerName: "web.example" };

  it("an H2PING check passes when its ping is acknowledged, and verifies tls_server_name", async () => {
    const { result, tlsOptions } = await runAgainst(recording(), runHttp2Ping, fields);
    assert.equal(result, "passing HTTP2 ping was successful");
    assert.deepEqual(tlsOptions, { serverName: "web.example", verifyPeer: true, protocols: ["h2"] });
  });

  const cases: readonly [name: string, server: Server, expected: string][] = [
    ["after its timeout", playBack(settings, "time out"), "context deadline exceeded"],
    ["when the connection ends", playBack(settings, "close"), "http2: unexpected EOF"],
    ["when the server speaks HTTP/1", http1, "http2: the server does not speak HTTP/2"],
    [
      "after HEADERS on stream 2 and GOAWAY",
      playBack(`${settings}00000101040000000288000008070000000000${"00".repeat(8)}`),
      "http2: the server closed the connection with code 0",
    ],
    ["after GOAWAY", goAway, "http2: the server closed the connection with code 11"],
    [
      "when the server floods it with frames",
      playBack(settings + `004000ff${"00".repeat(16_389)}`.repeat(9)),
      "http2: the server sent more data than a health check accepts",
    ],
  ];
  for (const [name, server, expected] of cases)
    it(`an H2PING check is critical ${name}`, async () => {
      assert.equal((await runAgainst(server, runHttp2Ping, fields)).result, `critical HTTP2 ping failed: ${expected}`);
    });

  it("an H2PING check is critical when the server floods it with pings", async () => {
    const pings = playBack(settings + `00000806${"00".repeat(13)}`.repeat(10_000));
    assert.match(
      (await runAgainst(pings, runHttp2Ping, fields)).result,
      /^critical HTTP2 ping failed: http2: the server sent more data than a health check accepts/,
    );
  });
});

describe("TCP checks with TLS", () => {
  it("a TCP check with tcp_use_tls passes after the handshake", async () => {
    const { result, tlsOptions } = await runAgainst((connection) => connection.read(), runSecureTcp, {
      tcp: "web:443",
      tcpUseTls: true,
    });
    assert.equal(result, "passing TCP connect web:443: Success");
    assert.deepEqual(tlsOptions, { serverName: "web", verifyPeer: true });
  });
});
