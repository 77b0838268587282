/** The queue of the client's requests to an agent. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { withEnvironment } from "../../adapters/client/mesh/environment.ts";
import { assert, it } from "../support/harness.ts";
import { waitLimit } from "../support/wait-limit.ts";

it("the client sends renewals, heartbeats and the requests of a shutdown while its queue to the agent is full", async () => {
  const server = createServer(({ method }, response) => method === "PUT" && response.end("true"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const api = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  const { channel } = withEnvironment({});
  const send = (method: string, path: string, cancel: AbortSignal) =>
    channel({ method, url: new URL(`${api}/${path}`), token: "", body: null, cancel });
  const stop = new AbortController();
  const burst = Promise.allSettled(Array.from({ length: 40 }, () => send("GET", "kv/a", stop.signal)));
  try {
    for (const path of [
      "session/renew/1",
      "agent/check/update/web",
      "agent/service/deregister/web",
      "txn",
      "session/destroy/1",
    ]) {
      const response = await send("PUT", path, AbortSignal.timeout(waitLimit));
      assert.equal(await response.text(), "true");
    }
  } finally {
    stop.abort();
    await burst;
    server.close().closeAllConnections();
  }
});
