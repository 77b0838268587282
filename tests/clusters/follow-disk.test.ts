/** A live replica (docs/guides/follow.md) whose disk is full. */
import { join } from "node:path";
import type { AgentHandle } from "../../adapters/compose/embed.ts";
import { createAgent } from "../support/embedded.ts";
import { FullDisk } from "../support/full-disk.ts";
import { assert, describe, it } from "../support/harness.ts";
import { insist } from "../support/wait-limit.ts";

const read = async (agent: AgentHandle, path: string) => (await agent.fetch(path)).text();
const keysOf = async (agent: AgentHandle) => (await read(agent, "/v1/kv/?keys&stale")).replace(/\s/g, "");
const hasKeys = (agent: AgentHandle, count: number) =>
  insist(
    () => keysOf(agent),
    (keys) => keys.startsWith("[") && JSON.parse(keys).length === count,
  );

describe("a replica whose disk is full", () => {
  it("starts, keeps its rows when a large change arrives, and catches up when there is room", async (test) => {
    const disk = await FullDisk.make();
    if (!disk.isMounted) return test.skip("a limit on file sizes would apply to the test itself");
    await using origin = await createAgent();
    const follow = { address: origin.url, kv_prefixes: [""] };
    const start = () => createAgent({ listen: "none", config: { follow }, dataDir: join(disk.folder, "data") });
    await origin.fetch("/v1/kv/old", { method: "PUT", body: "" });
    {
      await using replica = await start();
      await hasKeys(replica, 1);
    }
    // These need more than one transaction.
    await Promise.all(Array.from({ length: 200 }, (_, at) => origin.fetch(`/v1/kv/${at}`, { method: "PUT", body: "" })));
    await disk.fill(process.pid);
    await using replica = await start();
    // The first read waits until the replica has tried to load the change.
    assert.equal(await keysOf(replica), '["old"]');
    await disk.clear(process.pid);
    await hasKeys(replica, 201);
  });
});
