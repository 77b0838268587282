/** The example check type, against a real Redis. */
import { once } from "node:events";
import redisCheck from "../../examples/plugins/redis-check.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { needsRedis, startRedis } from "../support/redis.ts";

describe("examples/plugins/redis-check.ts", needsRedis, () => {
  it("the Redis check passes only while Redis responds and accepts the password", async () => {
    const password = "sésame";
    using redis = await startRedis(password);
    await using agent = await createAgent({ listen: "none", plugins: [redisCheck] });

    async function runCheck(more: { password?: string }, timeout = "30s"): Promise<string> {
      const settings = { port: redis.port, ...more };
      await agent.local.registerCheck({ name: "redis", type: "redis", settings, interval: "1h", timeout });
      const { status, output } = await agent.api.local.runCheck("redis");
      return `${status}: ${output}`;
    }

    assert.equal(await runCheck({ password }), "passing: PONG");
    assert.equal(await runCheck({ password: "wrong" }), "critical: Redis replied -WRONGPASS");
    assert.equal(await runCheck({}), "critical: Redis replied -NOAUTH");

    // On Deno, `child.kill` sends only its first signal.
    process.kill(redis.child.pid!, "SIGSTOP");
    assert.equal(await runCheck({ password }, "100ms"), "critical: Timed out (100ms) running check");

    redis.child.kill("SIGKILL");
    await once(redis.child, "exit");
    assert.match(await runCheck({ password }), /^critical: .*ECONNREFUSED/);
  });
});
