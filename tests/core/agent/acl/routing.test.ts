import { entryKinds } from "../../../../core/connect/entry-schema.ts";
import { copiedIntentions } from "../../../../plugins/connect/config-entries.ts";
import { tableCopy } from "../../../../plugins/connect/table-copy.ts";
import { Catalog } from "../../../../core/catalog/catalog.ts";
import type { Command } from "../../../../core/catalog/model/commands.ts";
import { unlessHidden } from "../../../../core/catalog/model/connect-records.ts";
import { CancelSource } from "../../../../core/time/cancel-source.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { putDefaults, putIntention, putQuery } from "../../../support/routing-records.ts";
import { Rig } from "./rig.ts";

const as = (token: string) => ({ consistency: "default", token }) as const;

function filled(): Rig {
  const rig = new Rig();
  rig.apply(putQuery("q", { token: "secret" }), putQuery("unnamed", { name: "" }), putDefaults("web"), putDefaults("db"));
  rig.apply(putIntention("a", "web => db"), putIntention("b", "api => db"));
  rig.grant("t", "query_prefix::read query:own:write service:web:write");
  rig.grant("all", "service_prefix::read");
  return rig;
}

describe("prepared queries, config entries and intentions", () => {
  it("prepared queries, config entries and intentions survive a snapshot and restore", () => {
    const [{ catalog }, restored] = [filled(), new Catalog()];
    const restoring = restored.restore();
    for (const bytes of catalog.snapshot()) restoring.push(bytes);
    restoring.finish();
    for (const query of [{ kind: "preparedQueries" }, { kind: "configEntries", entryKinds }, { kind: "intentions" }] as const)
      assert.deepEqual(restored.evaluate<typeof query.kind>(query), catalog.evaluate<typeof query.kind>(query));
  });

  it("AclStore filters prepared queries, config entries and intentions, and redacts captured tokens", async () => {
    const { aclStore } = filled();
    const queries = await aclStore.read<"preparedQueries">({ kind: "preparedQueries" }, as("t"));
    assert.equal(queries.answer.map(({ id, token }) => `${id} ${token}`).join(), "q <hidden>");
    const entries = await aclStore.read<"configEntries">({ kind: "configEntries", entryKinds }, as("t"));
    assert.equal(entries.answer.map(({ entry }) => entry.Name).join(), "web");
    await assert.rejects(
      aclStore.read({ kind: "configEntry", entryKind: "service-defaults", name: "DB" }, as("t")),
      /service:read/,
    );
    assert.equal((await aclStore.read<"intentions">({ kind: "intentions" }, as("t"))).answer.map(({ id }) => id).join(), "a");
  });

  it("a denied prepared query or intention read reports the accessor and permission, not the hidden name", async () => {
    const rig = filled();
    const render = (answer: unknown) => ({ answer: unlessHidden(answer) });
    for (const [query, resource] of [
      [{ kind: "preparedQuery", id: "q" }, "query"],
      [{ kind: "preparedLookup", idOrName: "q" }, "query"],
      [{ kind: "intention", id: "a" }, "intention"],
    ] as const)
      for (const token of ["first", "second"]) {
        rig.grant(token, "key:a:read");
        const message = `Permission denied: token with AccessorID 'id-${token}' lacks permission '${resource}:read'`;
        await assert.rejects(rig.aclStore.read(query, as(token)), { message });
        await assert.rejects(rig.aclStore.readShared({ key: query.kind, query, options: as(token), render }), { message });
      }
  });

  it("prepared query, config entry and intention writes need permission on all they replace or reference", async () => {
    const { aclStore } = filled();
    const denied: readonly Command[] = [
      putDefaults("DB"),
      { kind: "configEntryPut", entry: { Kind: "service-resolver", Name: "web", Redirect: { Service: "db" } } },
      { kind: "configEntryPut", entry: { Kind: "ingress-gateway", Name: "web" } },
      { ...putQuery("q", { name: "own" }), mode: "update" },
      { kind: "intentionDelete", id: "a" },
    ];
    for (const command of denied) await assert.rejects(aclStore.write(command, as("t")), /Permission denied/);
    assert.deepEqual(await aclStore.write(putQuery("own"), as("t")), { kind: "stored", id: "own" });
  });
});

describe("a secondary datacenter", () => {
  it("a secondary datacenter forwards a config entry write to the primary without its local token", async () => {
    const rig = new Rig({ primaryDatacenter: "dc0" });
    rig.grant("local", "service:web:write", { isLocal: true });
    await rig.aclStore.write(putDefaults("web"), as("local"));
    assert.deepEqual(rig.sent, [""]);
  });

  it("intention replication copies only the difference and rejects an ACL-filtered list", async () => {
    const [primary, secondary] = [filled(), filled()];
    primary.apply({ kind: "intentionDelete", id: "b" }, putIntention("c", "api => db"));
    const parts = {
      clock: secondary.clock,
      store: secondary.store,
      raft: secondary.store,
      datacenters: { store: () => primary.aclStore },
    };
    const round = (token: string) =>
      tableCopy(parts, copiedIntentions, { ...as(token), datacenter: "", cancel: new CancelSource() }).update();
    const before = secondary.catalog.lastIndex;
    await assert.rejects(round("t"), /replication token/);
    await round("all");
    await round("all");
    assert.equal(secondary.catalog.lastIndex, before + 2);
    const { answer } = secondary.catalog.evaluate({ kind: "intentions" });
    assert.equal(answer.map(({ id }) => id).join(), "c,a");
  });
});
