/** The ports do not take a pause of this process for the silence of a peer. */
import { createServer, type Server, Socket } from "node:net";
import { connectSocket } from "../../../adapters/ports/node-api/net/streams.ts";
import { createRuntime as createDenoRuntime } from "../../../adapters/runtimes/deno/runtime.ts";
import { selfHealingListeners } from "../../../adapters/runtimes/deno/self-healing-listener.ts";
import { createRuntime as createNodeRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import { PauseAwareClock } from "../../../core/scheduling/time/pause-aware-clock.ts";
import { deferred } from "../../contract/subject.ts";
import { assert, describe, it } from "../../support/harness.ts";

const create = "Deno" in globalThis ? createDenoRuntime : createNodeRuntime;

describe("a connection that is made while the process is paused", () => {
  it("connectSocket() does not time out because the process was paused", async () => {
    const listener = await create().streams.listen({ host: "127.0.0.1", port: 0 }, () => {});
    let now = 0;
    const timers = new Set<() => void>();
    const after = (_delay: number, fire: () => void) => {
      timers.add(fire);
      return { cancel: () => void timers.delete(fire) };
    };
    const plain = { monotonic: () => now, wall: () => now, after };
    const clock = { ...plain, pauseAware: new PauseAwareClock(plain) };
    const connected = connectSocket(clock, () => assert.fail("the address is literal"), listener.local, { timeout: 1000 });
    // Timers fire before the runtime looks at its sockets.
    now = 5000;
    for (const fire of [...timers]) fire();
    try {
      (await connected).destroy();
    } finally {
      await listener.close();
    }
  });
});

describe("selfHealingListeners() with a slow event loop", () => {
  it("selfHealingListeners() keeps a listener that takes ten event loop turns to accept its probe connection", async () => {
    const servers: Server[] = [];
    let planned = deferred<() => void>();
    let turns = 0;
    const after = (delay: number, fire: () => void) => {
      if (delay >= 500) planned.resolve(fire);
      else {
        if (++turns === 10) servers[0]?.emit("connection", new Socket());
        queueMicrotask(fire);
      }
      return { cancel() {} };
    };
    const listener = await selfHealingListeners({ monotonic: () => 0, wall: () => 0, after })(
      { host: "127.0.0.1", port: 0 },
      (accept) => servers[servers.push(createServer(accept)) - 1] as Server,
      (socket) => socket.destroy(),
    );
    const look = await planned.promise;
    planned = deferred();
    look();
    await planned.promise;
    await listener.close();
    assert.equal(servers.length, 1);
  });
});

it("selfHealingListeners() drops its probe connection, but not a client with the same port at another address", async () => {
  const timers: (() => void)[] = [];
  const after = (_delay: number, fire: () => void) => {
    timers.push(fire);
    return { cancel() {} };
  };
  const probeClosed = deferred<void>();
  const accepted: unknown[] = [];
  const listener = await selfHealingListeners({ monotonic: () => 0, wall: () => 0, after })(
    { host: "127.0.0.1", port: 0 },
    (accept) =>
      createServer((probe) => {
        accept({ remoteAddress: "10.0.0.1", remotePort: probe.remotePort, destroy() {} } as Socket);
        accept(probe.on("close", () => probeClosed.resolve()));
      }),
    (socket) => {
      accepted.push(socket.remoteAddress);
      socket.destroy();
    },
  );
  timers[0]?.();
  await probeClosed.promise;
  await listener.close();
  assert.deepEqual(accepted, ["10.0.0.1"]);
});
