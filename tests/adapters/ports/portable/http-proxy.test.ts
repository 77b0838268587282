import { createHttpClient } from "../../../../adapters/ports/portable/http/http-client.ts";
import { text, utf8 } from "../../../../core/base/bytes.ts";
import { messageOf } from "../../../../core/base/errors/errors.ts";
import { proxyFromEnvironment } from "../../../../core/formats/go/http-proxy.ts";
import type { HttpClientResponse } from "../../../../core/ports/http.ts";
import type { ByteStream } from "../../../../core/ports/streams.ts";
import { World } from "../../../simulator/world.ts";
import { assert, describe, it } from "../../../support/harness.ts";

/** Asks for http://far.example:81/a through a proxy that says `lines`, one after each message. */
async function through(
  scheme: string,
  lines: readonly (string | readonly number[])[],
): Promise<{ said: string[]; result: string }> {
  const world = new World("proxy");
  const { runtime, address } = world.host("a");
  const { streams, clock } = runtime;
  const said: string[] = [];
  const converse = async (stream: ByteStream): Promise<void> => {
    for (const line of lines) {
      const received = (await stream.read()) ?? utf8("");
      said.push(received[0] === 5 || received[0] === 1 ? received.toHex() : (text(received).split("\r\n\r\n")[0] ?? ""));
      stream.write(typeof line === "string" ? utf8(line) : Uint8Array.from(line));
    }
  };
  const send = async (): Promise<HttpClientResponse> => {
    const listener = await streams.listen({ host: address, port: 0 }, (stream) => void converse(stream));
    const proxies = proxyFromEnvironment({ HTTP_PROXY: `${scheme}${address}:${listener.local.port}` });
    const client = createHttpClient({
      clock,
      proxies,
      tls: { wrap: () => Promise.reject(new Error("no TLS")) },
      connect: (to, options) => ("path" in to ? Promise.reject(new Error("no sockets")) : streams.connect(to, options)),
    });
    return client.request({ method: "GET", url: "http://far.example:81/a" }).finally(() => listener.close());
  };
  const result = await world.run(send().then((response) => text(response.body), messageOf));
  return { said, result };
}

const ok = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
const farExample = "0b6661722e6578616d706c650051";

describe("a request through a proxy", () => {
  it("the HTTP client sends the absolute URL and Proxy-Authorization to an HTTP proxy", async () => {
    const { said, result } = await through("http://me:secret@", [ok]);
    assert.match(
      said[0] ?? "",
      /^GET http:\/\/far\.example:81\/a HTTP\/1\.1\r\nProxy-Authorization: Basic bWU6c2VjcmV0\r\nHost: far/,
    );
    assert.equal(result, "ok");
  });

  it("the HTTP client lets a SOCKS5 proxy resolve the host name, then sends its request through it", async () => {
    const { said, result } = await through("socks5://", [[5, 0], [5, 0, 0, 1, 10, 0, 0, 1, 0, 80], ok]);
    assert.deepEqual(said.slice(0, 2), ["050100", `05010003${farExample}`]);
    assert.match(said[2] ?? "", /^GET \/a HTTP\/1\.1\r\nHost: far\.example:81\r\n/);
    assert.equal(result, "ok");
  });

  it("the HTTP client sends user name and password to a SOCKS5 proxy that requires them", async () => {
    const { said } = await through("socks5h://me:pw@", [[5, 2], [1, 0], [5, 0, 0, 3, 1, 97, 0, 80], ok]);
    assert.deepEqual(said.slice(0, 3), ["05020002", "01026d65027077", `05010003${farExample}`]);
  });

  it("the HTTP client reports a SOCKS5 proxy's connection and authentication errors", async () => {
    const rejection = 'Get "http://far.example:81/a": socks connect tcp far.example:81: ';
    assert.equal(
      (
        await through("socks5://", [
          [5, 0],
          [5, 5, 0, 1],
        ])
      ).result,
      `${rejection}connection refused`,
    );
    assert.equal((await through("socks5://", [[5, 255]])).result, `${rejection}no acceptable authentication methods`);
    assert.equal(
      (
        await through("socks5://me:pw@", [
          [5, 2],
          [1, 1],
        ])
      ).result,
      `${rejection}username/password authentication failed`,
    );
  });
});
