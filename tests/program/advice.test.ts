/** The first mistakes of a new user. tests/cases/cli has the commands that find no agent. */
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, run } from "../support/program.ts";

describe("advice", () => {
  it("follows Consul's error if `consul agent` has no data directory", async () => {
    const { code, stderr } = await run(consulPath, ["agent", "-bind=127.0.0.1"]);
    assert.equal(code, 1);
    assert.match(stderr, /^==> data_dir cannot be empty\n.*consul agent -dev\n.*-data-dir/);
  });

  it("is in the 404 for the web UI of an agent without -ui, and in no other", async () => {
    const agent = await RunningAgent.start({ args: ["-dev", "-ui=false"] });
    try {
      for (const path of ["/ui", "/ui/", "/ui/dc1/services"]) {
        const { status, body } = await agent.request("GET", path);
        assert.match(`${status} ${body}`, /^404 The web UI is off.* -ui/);
      }
      const { status, body } = await agent.request("GET", "/uix");
      assert.deepEqual([status, body], [404, ""]);
    } finally {
      await agent.stop();
    }
  });
});
