/** Follows the recovery guide for a single server whose log is corrupt. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { read, write } from "../support/group.ts";
import { assert, describe, itExceptOn } from "../support/harness.ts";
import { consulPath, portFlags, RunningAgent, root, run, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const guide = readFileSync(join(root, "docs/guides/recovery.md"), "utf8");
const procedure = /## The log of the only server is corrupt.*?```sh\n(.*?)```/s.exec(guide)?.[1] ?? "";

describe("a single server with a corrupt log", () => {
  itExceptOn(
    { win32: "the guide's commands need sh" },
    "a single server with a corrupt log recovers from its snapshot",
    async () => {
      const data = temporaryFolder();
      const hcl = '-hcl=raft_snapshot_threshold = 10 raft_snapshot_interval = "1s"';
      const args = ["-server", "-bootstrap", "-bind=127.0.0.1", `-data-dir=${data}`, hcl];
      const first = await RunningAgent.start({ args });
      const { ports } = first;
      await write(ports.http, "kept", "early-value");
      await waitFor(
        async () => {
          await write(ports.http, "filler", "");
          return readdirSync(join(data, "raft/snapshots"));
        },
        (files) => files.some((file) => file.endsWith(".snap")),
      );
      await first.stop();

      const [segment = ""] = readdirSync(join(data, "raft/wal")).filter((file) => file.endsWith(".wal"));
      const path = join(data, "raft/wal", segment);
      writeFileSync(path, readFileSync(path).fill(0xaa, 0, 32));
      const refused = await run(consulPath, ["agent", ...args, ...portFlags(ports)]);
      assert.match(refused.stdout + refused.stderr, /is corrupt at byte 0.*Keep the data directory/);

      const commands = procedure.replace("10.1.0.1:8300", `127.0.0.1:${ports.server}`);
      assert.equal((await run("sh", ["-ec", commands], { cwd: data })).code, 0);
      const second = await RunningAgent.start({ args, ports });
      try {
        assert.match(second.output, /resuming from the last snapshot without the Raft log; all later writes are lost: index=\d+/);
        assert.equal((await read(ports.http, "/v1/kv/kept?raw")).body, "early-value");
        await write(ports.http, "later", "value");
      } finally {
        await second.stop();
      }
    },
  );
});
