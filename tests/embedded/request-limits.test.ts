/** The callers that `limits.request_limits` sees. tests/clusters has the limits themselves. */
import { RequestLimiter } from "../../core/agent/server/request-limiter.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";

describe("a server with request limits", () => {
  // The log has one warning a minute, which the server's own requests could take.
  it("the rate limiter gets the address of each HTTP caller, also for a repeated read", async (test) => {
    const request_limits = { mode: "permissive", read_rate: 1000, write_rate: 1000 };
    await using agent = await createAgent({ config: { limits: { request_limits } } });
    const reads = test.mock.method(RequestLimiter.prototype, "admitQuery");
    const writes = test.mock.method(RequestLimiter.prototype, "admitCommand");

    for (const method of ["PUT", "GET", "GET"]) await (await fetch(`${agent.url}/v1/kv/a`, { method })).text();

    const kvSources = (calls: readonly { readonly arguments: readonly [string, (string | undefined)?] }[]) =>
      calls.filter((call) => call.arguments[0].startsWith("kv")).map((call) => call.arguments[1]);
    assert.deepEqual(kvSources(writes.mock.calls), ["127.0.0.1"]);
    assert.deepEqual(kvSources(reads.mock.calls), ["127.0.0.1", "127.0.0.1"]);
  });
});
