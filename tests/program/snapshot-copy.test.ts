import { join } from "node:path";
import { assert, it } from "../support/harness.ts";
import { needsDig, RunningAgent, root, temporaryFolder } from "../support/program.ts";

it("consul agent -snapshot-copy answers DNS from Consul's snapshot, and refuses writes", needsDig, async (test) => {
  const args = ["-snapshot-copy", "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`];
  const copy = await RunningAgent.start({ args, ready: /leadership acquired/ });
  test.after(() => copy.stop());
  const { stderr } = await copy.consul([
    "snapshot",
    "restore",
    "-partial",
    join(root, "tests/vectors/consul-snapshot-full.snap"),
  ]);
  assert.equal(stderr, "");
  assert.match(await copy.dig("+short", "consul.service.consul"), /^[\d.]+\n$/);
  assert.match((await copy.consul(["kv", "put", "a", "1"])).stderr, /403.*read-only copy/);
});
