/** HTTP checks of HTTPS servers that offer only HTTP/2, and gRPC checks at a Unix socket. */
import { runGrpc, runHttp2Ping } from "../../core/agent/checks/connections.ts";
import { runHttp } from "../../core/agent/checks/runs.ts";
import { type Bytes, fromHex, utf8 } from "../../core/base/bytes.ts";
import type { CheckDefinition } from "../../core/config/definitions/definitions.ts";
import type { Http2ServerStream } from "../../core/ports/http2.ts";
import { formatAddress } from "../../core/ports/net.ts";
import type { ByteStream } from "../../core/ports/streams.ts";
import { CancelSource } from "../../core/scheduling/time/cancel-source.ts";
import { ample } from "../contract/subject.ts";
import { noCheck } from "../core/agent/checks/script.ts";
import { identities, presenting, runtime } from "../restrictions/loopback.ts";
import { assert, describe, it } from "../support/harness.ts";

const { streams, tls, http2 } = runtime;
const limits = { timeout: ample, outputBytesMax: 64, cancel: new CancelSource() };

type Server = (connection: ByteStream) => Promise<unknown>;

const serving =
  (handleRequest: (stream: Http2ServerStream) => Promise<void>): Server =>
  (connection) =>
    http2.serve(connection, { streamsMax: 1, headerBytesMax: 60_000, headTimeout: ample, handleRequest }).closed;

function headerOf({ headers }: Http2ServerStream, name: string): string {
  return headers[headers.indexOf(name) + 1] ?? "";
}

async function respond(stream: Http2ServerStream, status: string, body: string): Promise<void> {
  stream.respond([":status", status], "body");
  await stream.write(utf8(body));
  await stream.end();
}

/** Runs an HTTP check against a server that speaks only HTTP/2. Omits the URL from the result. */
async function check(server: Server, fields: Partial<CheckDefinition> = {}): Promise<string> {
  const options = { ...presenting(identities.server), verifyPeer: false, protocols: ["h2"] };
  const listener = await streams.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
    const close = () => connection.abort(new Error("the server is done"));
    void tls.wrap(connection, "server", options).then(server).then(close, close);
  });

  const http = `https://${formatAddress(listener.local)}/health`;
  const { status, output } = await runHttp(runtime, { ...noCheck, http, tlsSkipVerify: true, ...fields }, limits);
  await listener.close();
  return `${status} ${output.replace(` ${http}`, "")}`;
}

describe("HTTP checks over HTTP/2", () => {
  it("an HTTP check passes at a server that offers only HTTP/2, and sends its Host as the authority", async () => {
    const server = serving((stream) => respond(stream, "200", `${headerOf(stream, ":authority")}${headerOf(stream, ":path")}`));
    const header = { Host: ["web.test"], "Keep-Alive": ["5"] };
    assert.equal(await check(server, { header }), "passing HTTP GET: 200 OK Output: web.test/health");
  });

  it("an HTTP check over HTTP/2 follows a redirect, and is critical for status 503", async () => {
    const server = serving(async (stream) => {
      if (headerOf(stream, ":path") !== "/health") return respond(stream, "503", "down");

      stream.respond([":status", "302", "location", "/other"], "nothing");
      // The server resets a stream that its handler has not ended.
      await stream.end();
    });
    assert.equal(await check(server), "critical HTTP GET: 503 Service Unavailable Output: down");
  });

  it("an HTTP check over HTTP/2 reads a response that exceeds the initial flow-control window", async () => {
    const server = serving((stream) => respond(stream, "200", `${"a".repeat(500_000)}end`));
    assert.match(await check(server), /^passing .*aend$/);
  });

  it("an HTTP check over HTTP/2 sends headers and a body that need several frames", async () => {
    const server = serving(async (stream) => {
      let length = 0;
      for (let chunk = await stream.read(); chunk !== undefined; chunk = await stream.read()) length += chunk.length;
      await respond(stream, "200", `${headerOf(stream, "x-long").length} ${length}`);
    });
    const fields = { method: "POST", header: { "X-Long": ["h".repeat(20_000)] }, body: "b".repeat(200_000) };
    assert.equal(await check(server, fields), "passing HTTP POST: 200 OK Output: 20000 200000");
  });

  it("an HTTP check over HTTP/2 sends a header as UTF-8, and may repeat a header", async () => {
    const server = serving((stream) => {
      const agents = stream.headers.filter((_, at) => stream.headers[at - 1] === "user-agent");
      return respond(stream, "200", `${headerOf(stream, "x-city") === "K\xc3\xb6ln"} ${agents}`);
    });
    const header = { "X-City": ["Köln"], "User-Agent": ["a", "b"] };
    assert.equal(await check(server, { header }), "passing HTTP GET: 200 OK Output: true a,b");
  });

  for (const [name, refusal] of [
    ["a graceful GOAWAY", "0000080700000000000000000000000000"],
    ["REFUSED_STREAM", "00000403000000000100000007"],
  ] as const)
    it(`an HTTP check over HTTP/2 repeats a request that the server has refused with ${name}, up to three times`, async () => {
      const refusing = (count: number): Server => {
        let left = count;
        return async (connection) => {
          if (left-- <= 0) return serving((stream) => respond(stream, "200", "up"))(connection);
          connection.write(fromHex(`000000040000000000${refusal}`) as Bytes);
          while ((await connection.read()) !== undefined);
        };
      };
      assert.equal(await check(refusing(3)), "passing HTTP GET: 200 OK Output: up");
      assert.match(await check(refusing(4)), /^critical .*http2: the server/);
    });

  it("an HTTP check uses HTTP/1.1 if the server refuses its request with HTTP_1_1_REQUIRED", async () => {
    const server: Server = async (connection) => {
      const isHttp2 = (await connection.read())?.[1] === "R".charCodeAt(0);
      const refusal = fromHex("0000000400000000000000040300000000010000000d") as Bytes;
      connection.write(isHttp2 ? refusal : utf8("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nup"));
      while ((await connection.read()) !== undefined);
    };
    assert.equal(await check(server), "passing HTTP GET: 200 OK Output: up");
  });

  it("an HTTP check over HTTP/2 passes when a graceful GOAWAY and an interim response come first", async () => {
    const settings = "000000040000000000";
    const goAwayAfterStream1 = "0000080700000000000000000100000000";
    const earlyHints = "0000050104000000010803313033";
    const ok = "00000101050000000188";
    const server: Server = async (connection) => {
      await connection.read();
      connection.write(fromHex(settings + goAwayAfterStream1 + earlyHints + ok) as Bytes);
      while ((await connection.read()) !== undefined);
    };
    assert.equal(await check(server), "passing HTTP GET: 200 OK Output: ");
  });
});

describe("h2ping and gRPC checks of a server that reloads", () => {
  for (const [kind, run] of [
    ["h2ping", runHttp2Ping],
    ["grpc", runGrpc],
  ] as const)
    it(`a check of the type ${kind} connects again after a graceful GOAWAY, up to three times`, async () => {
      let connections = 0;
      const listener = await streams.listen({ host: "127.0.0.1", port: 0 }, async (connection) => {
        connections++;
        connection.write(fromHex("0000080700000000000000000000000000") as Bytes);
        while ((await connection.read().catch(() => undefined)) !== undefined);
        connection.abort(new Error("the server is done"));
      });
      await run(runtime, { ...noCheck, [kind]: formatAddress(listener.local), h2pingUseTls: false }, limits);
      await listener.close();
      assert.equal(connections, 4);
    });
});

describe("gRPC checks at a Unix socket", () => {
  it("a gRPC check of unix:FILE connects to that Unix socket", async () => {
    const { status, output } = await runGrpc(runtime, { ...noCheck, grpc: "unix:missing.sock/orders" }, limits);
    assert.equal(status, "critical");
    assert.match(output, /dial unix missing\.sock: /);
  });
});
