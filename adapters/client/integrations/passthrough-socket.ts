/**
 * msw and nock ask an agent for a socket at once, and do not show it the request. The instance
 * depends on the request, so this socket connects when the head is written to it.
 */
import type { Buffer } from "node:buffer";
import { channel } from "node:diagnostics_channel";
import type { ClientRequest } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { Duplex } from "node:stream";
import type { Call } from "../fetch/call.ts";
import type { Http1Connection } from "../node-http/http1.ts";

/** Node publishes here when the head of a response has arrived. */
const responseChannel = channel("http.client.response.finish");

export interface RequestHead {
  readonly method: string;
  readonly path: string;
  readonly headers: [string, string][];
}

type Start = (head: RequestHead) => Promise<{ readonly call: Call; readonly connection: Http1Connection }>;

/** The socket carries one request, whose first write has the whole head. */
export function createPassthroughSocket(start: Start): Duplex {
  let socket: Socket | undefined;
  let cancel: (() => void) | undefined;

  async function connect(head: Buffer): Promise<void> {
    const { call, connection } = await start(parseHead(head));
    cancel = () => {
      call.report("cancelled");
      connection.close();
    };
    if (outer.destroyed) return cancel();

    socket = connection.socket;
    liftListenerLimit(socket);
    socket.once("data", (first: Buffer) => call.reportStatus(parseStatus(first)));

    socket.on("data", (chunk) => {
      const wantsMore = outer.push(chunk);
      if (!wantsMore) socket?.pause();
    });

    socket.on("error", (error) => {
      call.report("reset");
      outer.destroy(error);
    });

    socket.on("close", () => {
      call.report("reset");
      outer.push(null);
    });

    outer.emit("connect");
  }

  const outer: Duplex = new Duplex({
    allowHalfOpen: false,
    read: () => socket?.resume(),
    write(chunk: Buffer, _encoding, done) {
      if (socket) socket.write(chunk, done);
      else connect(chunk).then(() => socket?.write(chunk, done), done);
    },
    destroy(error, done) {
      cancel?.();
      done(error);
    },
  });

  return Object.assign(outer, { connecting: false, address: () => socket?.address() ?? {} });
}

/**
 * The request's own socket is a mock, which borrows the handle of a real socket. Ours has none, so
 * Node adds a listener of "connect" to the mock for each chunk. They end with the one request.
 */
function liftListenerLimit(socket: Socket): void {
  const { localPort } = socket;

  const onResponse = (message: unknown): void => {
    const mock = (message as { readonly request: ClientRequest }).request.socket;
    if ((mock?.address?.() as AddressInfo | undefined)?.port === localPort) mock?.setMaxListeners(0);
  };

  responseChannel.subscribe(onResponse);
  socket.once("close", () => responseChannel.unsubscribe(onResponse));
}

/** Reads the status from the start of a response, such as "HTTP/1.1 200 OK". */
function parseStatus(bytes: Buffer): number {
  const [, status] = bytes.toString("latin1").split(" ", 2);
  return Number(status);
}

function parseHead(bytes: Buffer): RequestHead {
  const head = bytes.toString("latin1", 0, bytes.indexOf("\r\n\r\n"));
  const [first = "", ...lines] = head.split("\r\n");
  const [method = "", path = ""] = first.split(" ");

  const headers = lines.map((line): [string, string] => {
    const colon = line.indexOf(":");
    return [line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim()];
  });

  return { method, path, headers };
}
