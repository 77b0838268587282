/** examples/shop, and the demo that runs it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { assert, describe, it, itWithCleanup } from "../support/harness.ts";
import { RunningAgent, root } from "../support/program.ts";
import { assertShopLosesNothing, shopSize } from "../support/shop.ts";

describe("examples/shop", () => {
  itWithCleanup(`examples/shop loses no request in ${shopSize.restarts} restarts, and only POSTs in a crash`, async (test) => {
    const agent = await RunningAgent.start();
    test.after(() => agent.stop());
    agent.discardOutput();
    await assertShopLosesNothing(`127.0.0.1:${agent.ports.http}`);
  });

  it("`npm run demo` serves the UI, deploys without a failure, and leaves no process after Ctrl-C", async () => {
    const occupant = createServer().on("error", () => {});
    occupant.listen(8500, "127.0.0.1").unref();
    const demo = spawn("npm", ["run", "demo"], { cwd: root, detached: true });
    demo.stderr.pipe(process.stderr);
    // All services inherit stderr, so it closes only when the last one has ended.
    const closed = once(demo, "close");
    let output = "";
    for await (const line of createInterface({ input: demo.stdout })) {
      output += `${line}\n`;
      const url = /UI is at (\S+)/.exec(line)?.[1];
      if (url) {
        occupant.close();
        assert.match(await (await fetch(url)).text(), /<html/);
      }
      if (line.startsWith("Crash") && demo.exitCode === null) process.kill(-demo.pid!, "SIGINT");
    }
    await closed;
    assert.deepEqual(output.match(/\d+ failed/g)?.slice(0, 6), Array(6).fill("0 failed"), output);
    assert.match(output, /payments .*v3: \d+/);
  });
});
