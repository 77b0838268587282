import { once } from "node:events";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { Exchange } from "../../../../adapters/node-api/http/connection/exchange.ts";
import { HttpConnection, type SharedServerContext } from "../../../../adapters/node-api/http/connection/http-connection.ts";
import { RequestQueue } from "../../../../adapters/node-api/http/connection/request-queue.ts";
import { createClock } from "../../../../adapters/node-api/system/clock.ts";
import { SocketIoBatcher } from "../../../../adapters/shared/batches.ts";
import { unlimitedAccount } from "../../../../core/limits/connection-budget.ts";
import { SharedTurns } from "../../../../core/limits/turns.ts";
import type { Http2ServerStream } from "../../../../core/ports/http2.ts";
import { CancelSource } from "../../../../core/time/cancel-source.ts";
import { emptyBytes } from "../../../../core/values/bytes.ts";
import { assert, describe, it } from "../../../support/harness.ts";

const bodyBytesMax = 2000;
const iteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const get = (target: string): string => `GET ${target} HTTP/1.1\r\nHost: x\r\n\r\n`;

/** A server whose clock stands still, except that a request for "/slow" takes 100 ms. */
function server() {
  let now = 0;
  const clock = { ...createClock(), monotonic: () => now };
  const handled: string[] = [];
  const connections: HttpConnection[] = [];
  const owner: SharedServerContext = {
    async direct(request) {
      if (request.method === "PUT") await request.body(bodyBytesMax);
      handled.push(request.cancel.aborted ? `cancelled ${request.target}` : request.target);
      if (request.target === "/slow") now += 100;
      return { status: 200, headers: [], body: emptyBytes };
    },
    fetch: () => assert.fail("nothing streams"),
    failed: (error) => assert.fail(String(error)),
    headerBytesMax: 1024,
    now: () => 0,
    turns: new SharedTurns(clock),
    queue: new RequestQueue(clock),
    batches: new SocketIoBatcher(clock),
  };
  const clientAt = (host: string) => ({ address: { host, port: 1 }, account: unlimitedAccount, left() {} });
  return {
    handled,
    connections,
    /** Uses up the time of this iteration of the event loop. */
    overload(): void {
      owner.queue.mustWait();
      now += 100;
    },
    connect(host: string, sent: string): Duplex {
      const socket = new Duplex({ read() {}, write: (_response, _encoding, done) => done() });
      connections.push(new HttpConnection(owner, socket as Socket, clientAt(host)));
      socket.emit("data", Buffer.from(sent));
      return socket;
    },
    openStream(host: string, target: string): void {
      const headers = [":method", "GET", ":path", target, ":authority", "x"];
      const stream = { headers, hasBody: false, cancel: new CancelSource(), respond() {}, async end() {} };
      void new Exchange(owner, stream as unknown as Http2ServerStream, clientAt(host)).run();
    },
    async handle(count: number): Promise<void> {
      while (handled.length < count) await iteration();
    },
  };
}

describe("a server with more requests than it can handle", () => {
  for (const protocol of ["HTTP/1.1", "HTTP/2"])
    it(`the ${protocol} server lets cheap requests overtake the expensive ones of another address`, async () => {
      const { handled, overload, connect, openStream, handle } = server();
      const send = protocol === "HTTP/2" ? openStream : (host: string, target: string) => connect(host, get(target));
      overload();
      for (let count = 0; count < 5; count++) send("10.0.0.1", "/slow");
      for (let count = 0; count < 3; count++) send("10.0.0.2", "/fast");
      await handle(8);
      assert.deepEqual(handled.slice(0, 5), ["/slow", "/fast", "/fast", "/fast", "/slow"]);
    });

  it("the HTTP server lets other work run between expensive bodies that end together", async () => {
    const { handled, overload, connect, handle } = server();
    const sockets = [1, 2, 3].map(() => connect("10.0.0.1", "PUT /slow HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\n"));
    await iteration();
    overload();
    for (const socket of sockets) socket.emit("data", Buffer.from("x"));
    await handle(1);
    assert.equal(handled.length, 1);
    await handle(3);
  });

  it("the HTTP server lets other work run between expensive requests of 2 KB that follow a cheap one", async () => {
    const { handled, connect, handle } = server();
    const put = `PUT /slow HTTP/1.1\r\nHost: x\r\nContent-Length: ${bodyBytesMax}\r\n\r\n${"x".repeat(bodyBytesMax)}`;
    // Like the events of sockets, these are separate tasks of one iteration.
    for (const request of [get("/fast"), put, put, put]) setImmediate(() => connect("10.0.0.1", request));
    await handle(2);
    assert.deepEqual(handled, ["/fast", "/slow"]);
    await handle(4);
  });

  it("the HTTP server forgets a waiting request when its connection closes", async () => {
    const { handled, overload, connect, handle } = server();
    const socket = connect("10.0.0.1", "PUT /gone HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\n");
    overload();
    socket.emit("data", Buffer.from("x"));
    socket.destroy();
    connect("10.0.0.1", get("/fast"));
    await handle(1);
    assert.deepEqual(handled, ["/fast"]);
  });

  it("the HTTP server handles a waiting request before it closes the connection for a shutdown", async () => {
    const { handled, connections, overload, connect } = server();
    overload();
    const socket = connect("10.0.0.1", get("/fast"));
    connections[0]?.closeSoon();
    await once(socket, "finish");
    assert.deepEqual(handled, ["/fast"]);
  });

  it("the HTTP server does not begin a waiting request as cancelled if its client has closed its side", async () => {
    const { handled, overload, connect } = server();
    overload();
    const socket = connect("10.0.0.1", get("/fast"));
    socket.emit("end");
    await once(socket, "finish");
    assert.deepEqual(handled, ["/fast"]);
  });
});
