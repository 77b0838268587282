/** What the first leader does if it has no snapshot itself. */
import { InitialRestore } from "../../../../core/agent/server/initial-restore.ts";
import { Catalog } from "../../../../core/catalog/catalog.ts";
import { assert, describe, it } from "../../../support/harness.ts";

function leaderOf(catalog: Catalog): InitialRestore {
  const raft = { readIndex: async () => 0, whenApplied: async () => {} };
  return new InitialRestore({ config: { restore: "" }, catalog, members: { members: () => [] }, raft } as never);
}

describe("a leader that knows no server with -restore", () => {
  it("begins a new cluster", () => leaderOf(new Catalog()).run());

  it("does not begin empty if such a server was lost in the middle of its restore", async () => {
    const catalog = new Catalog();
    catalog.apply(1, { kind: "restoreBegin", id: "r", onlyIfNew: true });
    await assert.rejects(leaderOf(catalog).run(), /one has begun, but is gone/);
  });
});
