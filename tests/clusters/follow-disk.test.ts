/** A live replica (docs/guides/follow.md) whose disk is full. */
import { join } from "node:path";
import type { AgentHandle } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { FullDisk } from "../support/full-disk.ts";
import { assert, describe, it } from "../support/harness.ts";
import { waitFor } from "../support/wait-limit.ts";

const read = async (agent: AgentHandle, path: string) => (await agent.fetch(path)).text();
const keysOf = async (agent: AgentHandle) => (await read(agent, "/v1/kv/?keys&stale")).replace(/\s/g, "");
const hasKeys = (agent: AgentHandle, count: number) =>
  waitFor(
    () => keysOf(agent),
    (keys) => keys.startsWith("[") && JSON.parse(keys).length === count,
  );

describe("a replica whose disk is full", () => {
  it("a `follow` replica with a full disk starts, keeps its old keys, and catches up once there is space", async (test) => {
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

  it("a `follow` replica whose token was deleted while its disk was full returns 503 after a restart", async (test) => {
    const disk = await FullDisk.make();
    if (!disk.isMounted) return test.skip("a limit on file sizes would apply to the test itself");
    const acl = { enabled: true, default_policy: "deny", tokens: { master: "root", agent: "root" } };
    const asRoot = { method: "PUT", headers: { "X-Consul-Token": "root" } };
    let start: () => Promise<AgentHandle>;
    {
      await using origin = await createAgent({ config: { acl } });
      await origin.fetch("/v1/kv/old", { ...asRoot, body: "" });
      const created = await origin.fetch("/v1/acl/token", { ...asRoot, body: '{"Policies":[{"Name":"global-management"}]}' });
      const { AccessorID, SecretID } = (await created.json()) as { AccessorID: string; SecretID: string };
      const follow = { address: origin.url, token: SecretID, kv_prefixes: [""] };
      start = () => createAgent({ listen: "none", config: { follow }, dataDir: join(disk.folder, "data") });
      await using replica = await start();
      const says = (pattern: RegExp) =>
        waitFor(
          () => read(replica, "/v1/kv/old?stale"),
          (body) => pattern.test(body),
        );
      await hasKeys(replica, 1);
      await disk.fill(process.pid);
      await origin.fetch(`/v1/acl/token/${AccessorID}`, { ...asRoot, method: "DELETE" });
      await says(/has no data/);
      await disk.clear(process.pid);
      await says(/has no data.*403/);
    }
    await using replica = await start();
    assert.equal((await replica.fetch("/v1/kv/old?stale")).status, 503);
  });
});
