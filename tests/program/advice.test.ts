/** The first mistakes of a new user. tests/cases/cli has the commands that find no agent. */
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, run } from "../support/program.ts";

describe("hints in error messages", () => {
  it("`consul agent` without a data directory prints Consul's error and suggests -dev or -data-dir", async () => {
    const { code, stderr } = await run(consulPath, ["agent", "-bind=127.0.0.1"]);
    assert.equal(code, 1);
    assert.match(stderr, /^==> data_dir cannot be empty\n.*consul agent -dev\n.*-data-dir/);
  });

  it("`consul agent` with an address that the machine does not have names the flags to change", async () => {
    const { code, stdout } = await run(consulPath, ["agent", "-dev", "-bind=192.0.2.1"]);
    assert.equal(code, 1);
    assert.match(stdout, /cannot assign requested address\. Set -bind and -client/);
  });

  it("GET /ui with the UI disabled returns 404 with a hint about -ui, unlike other unknown paths", async () => {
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
