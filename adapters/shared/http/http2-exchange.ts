/** One request of the HTTP client, on a TLS connection whose server has chosen HTTP/2. */

import type { Header } from "../../../core/codec/hpack.ts";
import { Http2Connection } from "../../../core/codec/http2-client.ts";
import { AgentError } from "../../../core/errors/errors.ts";
import { reasonOf } from "../../../core/go/http-status.ts";
import type { HttpUrl } from "../../../core/go/http-url.ts";
import type { HttpClientRequest, HttpClientResponse } from "../../../core/ports/http.ts";
import type { ByteStream } from "../../../core/ports/streams.ts";
import { emptyBytes, utf8 } from "../../../core/values/bytes.ts";
import { BodyParts } from "./http-message.ts";

/** HTTP/2 forbids these (RFC 9113, section 8.2.2), and has `:authority` instead of Host. */
const http1Headers = new Set(["host", "keep-alive", "proxy-connection", "upgrade"]);

export async function exchangeOverHttp2(
  stream: ByteStream,
  request: HttpClientRequest,
  url: HttpUrl,
  headers: readonly Header[],
): Promise<HttpClientResponse> {
  const connection = new Http2Connection(stream);
  connection.send(requestHeaders(request.method, url, headers), request.body ?? emptyBytes);
  connection.openReceiveWindow();
  const head = await readHead(connection);

  const body = new BodyParts(request.responseBytesMax ?? Infinity, undefined);
  try {
    while (!body.full) {
      const part = await connection.receive();
      if (part === undefined) break;
      if (part.kind === "data") await body.add(part.data);
    }
  } catch (error) {
    if (request.bodyMayBreakOff !== true) throw error;
    body.truncated = true;
  }
  return { ...head, body: body.content(), truncated: body.truncated };
}

function requestHeaders(method: string, url: HttpUrl, headers: readonly Header[]): readonly Header[] {
  const lowerCased = headers.map(([name, value]): Header => [name.toLowerCase(), value]);
  const host = lowerCased.find(([name]) => name === "host")?.[1];
  return [
    [":method", method],
    [":scheme", "https"],
    [":path", url.target],
    [":authority", host ?? url.authority],
    ...lowerCased.filter(([name]) => !http1Headers.has(name)),
  ];
}

/** Skips interim responses. The connection limits how many of them a server can send. */
async function readHead(connection: Http2Connection): Promise<Pick<HttpClientResponse, "status" | "statusText" | "headers">> {
  for (;;) {
    const part = await connection.receive();
    const received = part?.kind === "headers" ? part.headers : [];
    const status = Number(received.find(([name]) => name === ":status")?.[1]);
    if (!Number.isInteger(status)) throw new AgentError("connection-closed", { message: "http2: the response has no status" });
    if (status < 200) continue;

    const headers: Record<string, string> = Object.create(null);
    for (const [name, value] of received) {
      if (name.startsWith(":")) continue;
      // As with HTTP/1.1, each character of a value stands for one byte.
      const latin1 = Array.from(utf8(value), (byte) => String.fromCharCode(byte)).join("");
      headers[name] = headers[name] === undefined ? latin1 : `${headers[name]}, ${latin1}`;
    }
    return { status, statusText: reasonOf(status), headers };
  }
}
