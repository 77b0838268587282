/** The cache of blocking queries, before agents that misbehave. */
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { BlockingQueryCache } from "../../../adapters/client/fetch/watches.ts";
import { withEnvironment } from "../../../adapters/client/mesh/environment.ts";
import type { BasicClientOptions } from "../../../adapters/client/options.ts";
import { createTransport } from "../../../adapters/client/transport.ts";
import { assert, type Cleanup, describe, itWithCleanup } from "../../support/harness.ts";
import { waitFor, waitLimit } from "../../support/wait-limit.ts";

const respond = (body: string) => Response.json(body, { headers: { "X-Consul-Index": "1" } });

function openCache(test: Cleanup, fetch: NonNullable<BasicClientOptions["fetch"]>) {
  const cache = new BlockingQueryCache(createTransport({ address: "agent", timeout: waitLimit, fetch }), 2 * waitLimit, () => {});
  test.after(() => cache.stop());
  return async (key = "key") => cache.latest<string, string>(key, () => ({ path: "/", shape: (body) => body }));
}

describe("BlockingQueryCache", () => {
  itWithCleanup("BlockingQueryCache asks again after a freeze, also if its timer runs before the next call", async (test) => {
    let state = "old";
    let blocked: AbortSignal | undefined;
    const read = openCache(test, async (url, { signal }) =>
      url.includes("index=") ? new Promise(() => (blocked = signal!)) : respond(state),
    );
    await read();
    await waitFor(async () => blocked, Boolean);
    state = "new";
    const { now } = performance;
    performance.now = () => now.call(performance) + 4000;
    test.after(() => (performance.now = now));
    await waitFor(async () => blocked!.aborted, Boolean);
    assert.equal(await read(), "new");
  });

  itWithCleanup("BlockingQueryCache lets a first call wait if the agent closes a new connection", async (test) => {
    const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    test.after(() => server.close());
    await once(server, "listening");
    let attempts = 0;
    const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    const { channel } = withEnvironment({ address: url.href });
    const send = (cancel: AbortSignal) => channel({ method: "GET", url, token: "", body: null, cancel }) as Promise<Response>;
    const read = openCache(test, async (_, { signal }) => (attempts++ < 2 ? send(signal!) : respond("room")));
    assert.equal(await read(), "room");
  });

  for (const [text, expected] of [
    ["rate limit exceeded", 10],
    ["Your IP is issuing too many concurrent connections", 6],
  ] as const)
    itWithCleanup(`BlockingQueryCache holds ${expected} of 10 blocking queries after a 429 with "${text}"`, async (test) => {
      const failures = [new Response(text, { status: 429 })];
      let blocked = 0;
      const read = openCache(test, async (url) =>
        url.includes("index=") ? new Promise(() => blocked++) : (failures.pop() ?? respond("state")),
      );
      for (let key = 0; key < 10; key++) await read(`${key}`);
      await waitFor(
        async () => blocked,
        (count) => count >= expected,
      );
      assert.equal(blocked, expected);
    });

  itWithCleanup("BlockingQueryCache does not take an agent for full because of the text of its error", async (test) => {
    const responses = [new Response("rpc error: ECONNRESET", { status: 500 })];
    await assert.rejects(
      openCache(test, async () => responses.pop() ?? respond("later")),
      { agentStatus: 500 },
    );
  });
});
