/** The first leader, if it has no snapshot itself, or if the servers have different ones. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createRuntime } from "../../../../adapters/runtimes/node/runtime.ts";
import { standaloneMember } from "../../../../core/agent/members/tags.ts";
import { InitialRestore } from "../../../../core/agent/server/initial-restore.ts";
import { forcedMigrationPath } from "../../../../core/config/migration.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { root } from "../../../support/system.ts";

function leaderOf(catalog: Catalog, members: readonly object[] = []): InitialRestore {
  const raft = { readIndex: async () => 0, whenApplied: async () => {}, servers: () => [] };
  return new InitialRestore({
    config: { restore: "", datacenter: "dc1" },
    catalog,
    members: { members: () => members },
    raft,
  } as never);
}

describe("a leader that knows no server with -restore", () => {
  it("InitialRestore lets a new cluster start when no server has -restore", () => leaderOf(new Catalog()).run());

  it("InitialRestore rejects an empty start when the restoring server was lost mid-restore", async () => {
    const catalog = new Catalog();
    catalog.apply(1, { kind: "restoreBegin", id: "r", onlyIfNew: true });
    await assert.rejects(leaderOf(catalog).run(), /the server that began the restore is gone/);
  });
});

describe("a leader whose servers have different files", () => {
  it("InitialRestore rejects differing -restore files and reports each server's hash", async () => {
    const holder = (name: string, restore: string) => ({
      ...standaloneMember(name, "10.0.0.1", 8301, { role: "consul", dc: "dc1", id: name, port: "8300", restore }),
    });
    const leader = leaderOf(new Catalog(), [holder("a", "0123"), holder("b", "4567")]);
    await assert.rejects(leader.run(), /different files for -restore \(by SHA-256, a has 0123, b has 4567\)/);
  });
});

describe("a leader that consul migrate in has prepared", () => {
  it("InitialRestore takes the first voters from raft/restore.snap, and continues at a much higher term", async () => {
    const { crypto, compression } = createRuntime();
    const content = readFileSync(join(root, "tests/vectors/consul-1.21/snapshots/1.21-plain.snap"));
    const stat = async (path: string) => (path === "data/raft/restore.snap" ? { size: 0 } : undefined);
    const restore = new InitialRestore({
      runtime: { crypto, compression, host: { stat, readFile: async () => content } },
      config: { restore: "", dataDir: "data" },
      files: { get: async () => new Uint8Array() },
    } as never);
    await restore.prepare();

    // The snapshot ends at index 25 of term 2.
    const servers = [{ id: "f10a926e-a97b-6f78-a8c4-fb8c6426d3b7", address: "127.9.0.1:8300", voter: true }];
    assert.deepEqual(await restore.readInitialState?.(), { servers, term: 2 + 25 * 1024 });
  });
  it("InitialRestore restores the prepared file only when a majority of the voters announces it", async () => {
    const holders = ["a"];
    const restores: (boolean | undefined)[] = [];
    let isForced = false;
    const member = (id: string) =>
      standaloneMember(id, "10.0.0.1", 8301, {
        role: "consul",
        dc: "dc1",
        id,
        port: "8300",
        restore: id === "c" ? "4567" : "0123",
      });
    const servers = () => ["a", "b", "c"].map((id) => ({ id, address: id, voter: true }));
    const leader = new InitialRestore({
      runtime: {
        crypto: { sha256: () => ({ update: () => ({ digest: () => Uint8Array.of(0x01, 0x23) }) }) },
        compression: {},
        host: { stat: async () => ({ size: 0 }), readFile: async () => new Uint8Array() },
      },
      config: { restore: "", datacenter: "dc1", dataDir: "data" },
      files: { get: async (name: string) => (name !== forcedMigrationPath || isForced ? new Uint8Array() : undefined) },
      catalog: new Catalog(),
      members: { members: () => holders.map(member) },
      raft: { readIndex: async () => 0, whenApplied: async () => {}, servers },
      archives: { restore: async (_archive: unknown, { isComplete }: { isComplete?: boolean }) => restores.push(isComplete) },
    } as never);
    await leader.prepare();
    await assert.rejects(leader.run(), /waiting for a majority .*: b, c$/);
    holders.push("c");
    await assert.rejects(leader.run(), /different files/);
    holders.push("b");
    await leader.run();
    assert.deepEqual(restores, [true]);

    // With -force, the file may lack writes, so the indexes must jump.
    isForced = true;
    await leader.run();
    assert.deepEqual(restores, [true, false]);
  });
});
