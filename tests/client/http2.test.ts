/** The client's connections, mostly of HTTP/2, before a server that sends given frames. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { Route } from "../../adapters/client/node-http/dial.ts";
import { exchange } from "../../adapters/client/node-http/exchange.ts";
import { Http1Connection } from "../../adapters/client/node-http/http1.ts";
import { openHttp2 } from "../../adapters/client/node-http/http2.ts";
import { Pool } from "../../adapters/client/node-http/pool.ts";
import { encodeRequest } from "../../adapters/client/node-http/request.ts";
import { toResponse } from "../../adapters/client/node-http/response.ts";
import { range } from "../adapters/client/fake-agent.ts";
import { replace } from "../adapters/client/scripted/virtual-time.ts";
import { assert, type Cleanup, itWithCleanup } from "../support/harness.ts";
import { type Frame, flag, frame, framesIn, frameType, preface, word } from "../support/http2-peer.ts";
import { settle } from "../support/virtual-clock.ts";
import { waitLimit } from "../support/wait-limit.ts";

const head = (id: number, flags = 0) => frame(frameType.headers, flag.endHeaders | flags, id, Buffer.of(0x88));
const data = (id: number, content: string, flags = 0) => frame(frameType.data, flags, id, Buffer.from(content));
const closed = (socket: Socket) => socket.destroyed || new Promise((resolve) => socket.on("close", resolve));

/** The time of idle connections passes only by `clock.time`. */
async function start(test: Cleanup, { streamsMax = 100, isSilent = false } = {}) {
  const sockets: Socket[] = [];
  const frames: Frame[] = [];
  const server = createServer({ noDelay: true }, (socket) => {
    let bytes = Buffer.alloc(0);
    let handled = 0;
    sockets.push(socket.on("error", () => {}));
    if (!isSilent) socket.write(frame(frameType.settings, 0, 0, Buffer.concat([Buffer.of(0, 3), word(streamsMax)])));
    socket.on("data", (piece: Buffer) => {
      bytes = Buffer.concat([bytes, piece]);
      for (const each of framesIn(bytes.subarray(preface.length)).frames.slice(handled)) {
        handled++;
        frames.push(each);
        if (each.type === frameType.headers) server.emit("stream", socket, each.stream);
      }
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const route: Route = {
    key: "",
    name: "web",
    address,
    origin: "http://web",
    authority: "web",
    protocol: "h2",
    connectTimeout: waitLimit,
  };
  const pool = new Pool();
  const clock = { time: Math.ceil(performance.now()) };
  replace(test, performance, { now: () => clock.time });
  test.after(() => server.close() && pool.close());
  const send = (init: RequestInit = {}, timeout = 0) => pool.send(route, "/", init, timeout);
  async function begin(init?: RequestInit) {
    const response = send(init);
    const [socket, id] = (await once(server, "stream")) as [Socket, number];
    const finish = () =>
      Promise.resolve(socket.write(head(id, flag.endStream)))
        .then(async () => (await response).text())
        .then(settle);
    return { response, socket, id, finish };
  }
  return { server, route, sockets, frames, pool, clock, send, begin };
}

itWithCleanup("a connection of HTTP/2 refuses pushes, is reused for four seconds, and is closed only when idle", async (test) => {
  const { sockets, frames, pool, clock, begin } = await start(test);
  for (const [pause, connections] of [
    [0, 1],
    [3999, 1],
    [4000, 2],
  ] as const) {
    clock.time += pause;
    pool.closeIdle(clock.time);
    await (await begin()).finish();
    assert.deepEqual(sockets.length, connections);
  }
  assert.match(Buffer.from(frames[0]!.payload).toString("hex"), /000200000000/);
  assert.deepEqual(
    frames.filter(({ type }) => type === frameType.data),
    [],
  );
  const running = await begin();
  pool.closeIdle();
  await closed(sockets[0]!);
  await running.finish();
  pool.closeIdle();
  await closed(sockets[1]!);
});

itWithCleanup("calls over HTTP/2 fill each connection up to the server's limit, and all end with their pool", async (test) => {
  const { server, sockets, pool, send } = await start(test, { streamsMax: 2 });
  const calls = range(6).map(() => assert.rejects(send(), { outcome: "reset" }));
  let streams = 0;
  await new Promise((resolve) => server.on("stream", () => ++streams === 6 && resolve(streams)));
  assert.deepEqual(sockets.length, 3);
  pool.close();
  await Promise.all(calls);
  await assert.rejects(send(), { outcome: "connect-failure" });
});

itWithCleanup("a connection of HTTP/2 outlives a cancelled response, but takes no call after GOAWAY", async (test) => {
  const { sockets, begin } = await start(test);
  const first = await begin();
  first.socket.write(head(first.id));
  await (await first.response).body!.cancel().then(settle);
  const { socket, id, response } = await begin({ method: "POST", body: "a" });
  const refused = await begin();
  assert.deepEqual(sockets.length, 1);
  socket.write(Buffer.concat([frame(frameType.goAway, 0, 0, Buffer.concat([word(refused.id), word(0)])), head(id)]));
  await response;
  await (await begin()).finish();
  await refused.finish();
  assert.deepEqual([sockets.length, (await response).statusText], [2, ""]);
});

itWithCleanup(
  "a call over HTTP/2 reads padded frames that arrive byte by byte, and a body after its connection has closed",
  async (test) => {
    const { begin } = await start(test);
    const { socket, id, response } = await begin();
    for (const byte of Buffer.concat([head(id), data(id, "\x02ab\0\0", 8), data(id, "c", flag.endStream)]))
      await settle().then(() => socket.write(Buffer.of(byte)));
    assert.deepEqual(await (await response).text(), "abc");
    const long = await begin();
    socket.end(
      Buffer.concat([head(long.id), ...range(3).map(() => data(long.id, "a".repeat(16_384))), data(long.id, "", flag.endStream)]),
    );
    await closed(socket);
    assert.deepEqual((await (await long.response).text()).length, 3 * 16_384);
  },
);

for (const [what, bytes] of Object.entries({
  "too long a frame": frame(frameType.data, 0, 1, Buffer.alloc(16_385)),
  "a push": frame(5, 0, 1, word(2)),
  "a stream of its own": head(2),
}))
  itWithCleanup(`a call over HTTP/2 fails as soon as the server announces ${what}`, async (test) => {
    const { socket, response } = await (await start(test)).begin();
    socket.write(bytes.subarray(0, 9));
    await assert.rejects(response, { outcome: "reset" });
  });

itWithCleanup(
  "calls that wait for the settings of HTTP/2 share one failure, or end with their signal or timeout",
  async (test) => {
    const { server, sockets, send } = await start(test, { isSilent: true });
    server.once("connection", (socket) => socket.end());
    await Promise.all(range(3).map(() => assert.rejects(send(), { outcome: "connect-failure" })));
    const stop = new AbortController();
    server.once("connection", (socket) => socket.once("data", () => stop.abort("stop")));
    await assert.rejects(send({ signal: stop.signal }), /^stop$/);
    await closed(sockets[1]!);
    await assert.rejects(send({}, 5), { outcome: "connect-failure", message: /within the timeout/ });
  },
);

for (const isHttp2 of [true, false])
  itWithCleanup(
    `a connection of ${isHttp2 ? "HTTP/2" : "HTTP/1.1"} keeps the process alive only during a request`,
    async (test) => {
      const { server, route } = await start(test, { isSilent: !isHttp2 });
      const socket = connect(route.address);
      test.after(() => socket.destroy());
      const [[peer]] = await Promise.all([once(server, "connection"), once(socket, "connect")]);
      let isReferenced = false;
      const setTo = (value: boolean) => () => {
        isReferenced = value;
        return socket;
      };
      Object.assign(socket, { ref: setTo(true), unref: setTo(false) });
      const connection = isHttp2 ? await openHttp2(socket, route, new AbortController().signal) : new Http1Connection(socket);
      const response = exchange(connection, await encodeRequest(route, "/", {}), Infinity).then(toResponse);
      await (isHttp2 ? once(server, "stream") : once(peer, "data"));
      assert.deepEqual(isReferenced, true);
      peer.write(isHttp2 ? head(1, flag.endStream) : "HTTP/1.1 204 Empty\r\n\r\n");
      await (await response).text().then(settle);
      assert.deepEqual([isReferenced, connection.hasCapacity, connection.isClosed], [false, true, false]);
      peer.allowHalfOpen = true;
      peer.write(frame(frameType.goAway, 0, 0, Buffer.concat([word(1), word(2)])));
      await closed(socket);
      peer.destroy();
      assert.deepEqual([connection.hasCapacity, connection.isClosed], [false, true]);
    },
  );
