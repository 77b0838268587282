/** A disk that hangs, made with fsfreeze. It needs root. */
import { join } from "node:path";
import { FullDisk } from "../support/full-disk.ts";
import { assert, it } from "../support/harness.ts";
import { missingProgram, RunningAgent } from "../support/program.ts";
import { waitFor, withWaitLimit } from "../support/wait-limit.ts";

const skip = process.getuid?.() === 0 ? missingProgram("fsfreeze", "util-linux") : "freezing a disk needs root";

it("a server whose disk hangs answers reads, and reports the hang", { skip }, async (test) => {
  const disk = FullDisk.makeFreezable(64);
  const files = [`-data-dir=${join(disk.folder, "data")}`, `-log-file=${join(disk.folder, "consul.log")}`, "-log-level=debug"];
  const agent = await RunningAgent.start({
    args: ["-server", "-bootstrap", ...files],
  });
  test.after(() =>
    disk
      .setFrozen(false)
      .catch(() => undefined)
      .then(() => agent.stop()),
  );
  await waitFor(
    () => agent.request("PUT", "/v1/kv/a", "before"),
    ({ status }) => status === 200,
  );
  await disk.setFrozen(true);
  const write = agent.request("PUT", "/v1/kv/a", "after");
  await waitFor(
    () => withWaitLimit(agent.request("GET", "/v1/agent/self"), () => "the agent does not respond"),
    ({ body }) => body.includes("A write to the Raft log hangs"),
  );
  assert.equal((await agent.request("GET", "/v1/kv/a?raw")).body, "before");
  await disk.setFrozen(false);
  assert.equal((await write).status, 200);
});
