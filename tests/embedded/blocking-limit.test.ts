import { inProcessBlockingQueriesMax } from "../../plugins/http/in-process-limit.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";

describe("blocking queries from inside the process", () => {
  it("an embedded agent refuses blocking queries beyond its limit until some end, and serves other requests", async () => {
    await using agent = await createAgent({});
    const put = () => agent.fetch("/v1/kv/key", { method: "PUT", body: String(Math.random()) });
    await put();
    const index = (await agent.fetch("/v1/kv/key")).headers.get("X-Consul-Index");
    const watch = async (name = "index") => (await agent.fetch(`/v1/kv/key?${name}=${index}`)).status;

    const waiting = Array.from({ length: inProcessBlockingQueriesMax }, () => watch());
    assert.deepEqual([await watch(), await watch("%69ndex")], [429, 429]);
    assert.equal((await put()).status, 200);
    assert.deepEqual(new Set(await Promise.all(waiting)), new Set([200]));
    assert.equal(await watch(), 200);
  });
});
