/** A connection of HTTP/1.1. */
import http from "node:http";
import type { Socket } from "node:net";
import type { Connection, RequestStream } from "./exchange.ts";
import type { EncodedRequest } from "./request.ts";
import { headerBytesMax, type ResponseHead } from "./response.ts";
import { createSocketAgent } from "./socket-agent.ts";

/**
 * A POST fails if the server closes the idle connection just as it is sent. So a connection is
 * reused for only half of the server's keep-alive time. If the server announces none, this default
 * applies, which is Gunicorn's and the shortest among common servers.
 */
const keepAliveSecondsDefault = 2;
const keepAliveSecondsMax = 60;
const keepAliveTimeoutPattern = /\btimeout=(\d+)/i;

export class Http1Connection implements Connection {
  requests = 1;
  expiresAt = 0;
  readonly socket: Socket;
  readonly agent: http.Agent;

  constructor(socket: Socket) {
    this.socket = socket;
    this.agent = createSocketAgent(socket, () => {
      this.requests = 0;
    });

    // Bytes between two requests, such as a 408, must not become the next response.
    socket.on("data", () => {
      if (this.requests === 0) this.close();
    });
  }

  get hasCapacity(): boolean {
    return this.requests === 0 && this.socket.writable && this.socket.readable;
  }

  get isClosed(): boolean {
    return this.socket.destroyed;
  }

  start(request: EncodedRequest, onHead: (head: ResponseHead) => void): RequestStream {
    const { route, method, path, body } = request;
    const isChunked = body && !request.headers["content-length"];
    const headers = isChunked ? { ...request.headers, "transfer-encoding": "chunked" } : request.headers;

    const options = {
      host: route.name,
      port: route.address.port,
      method,
      path,
      headers,
      agent: this.agent,
      maxHeaderSize: headerBytesMax,
    };

    let outgoing: http.ClientRequest;
    try {
      // OpenTelemetry replaces this property of the module, and would miss a named import.
      outgoing = http.request(options);
    } catch (error) {
      this.close();
      throw error;
    }

    // Node would drop the headers beyond a count. `headerBytesMax` bounds them.
    outgoing.maxHeadersCount = 0;
    this.socket.ref();

    // msw and nock replace the agent and the socket, and would never release this connection.
    outgoing.on("socket", (used) => {
      if (used !== this.socket) outgoing.on("close", () => this.close());
    });

    const cancel = (): void => {
      outgoing.destroy();
    };

    outgoing.on("response", (message) => {
      const { statusCode: status = 0, statusMessage: statusText = "", rawHeaders } = message;
      this.updateExpiry(message);
      onHead({ request, status, statusText, rawHeaders, body: message, isComplete: () => message.complete, cancel });
    });

    // The head is sent at once, because the first piece of a stream may wait for the response.
    // `flushHeaders` is not used, because it would write the headers as UTF-8.
    if (body && Symbol.asyncIterator in body) outgoing.write(new Uint8Array());
    return { outgoing, cancel };
  }

  updateExpiry({ headers }: http.IncomingMessage): void {
    const announced = keepAliveTimeoutPattern.exec(`${headers["keep-alive"]}`)?.[1];
    const seconds = Math.min(Number(announced ?? keepAliveSecondsDefault), keepAliveSecondsMax);
    this.expiresAt = performance.now() + (seconds * 1000) / 2;
  }

  close(): void {
    this.socket.destroy();
  }
}
