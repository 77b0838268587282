/** The caches of the ACL layer under the agent's cache budget. */
import { CallerFactory } from "../../../../core/agent/acl/callers.ts";
import { FilteredCatalogs } from "../../../../core/agent/acl/view.ts";
import type { AclConfig } from "../../../../core/config/acl.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle } from "../../../support/virtual-clock.ts";
import { crypto, deleteTree, Fixture, set } from "./fixture.ts";

const keys = { kind: "kvKeys", prefix: "", separator: "" } as const;
const config = { datacenter: "dc1", acl: { defaultPolicy: "deny" } as AclConfig };
const optionsOf = ({ clock, catalog, cacheBudget }: Fixture) => ({ clock, catalog, cacheBudget, crypto, config });

describe("the ACL caches", () => {
  it("compiled ACL rules count towards the cache budget by their length", async () => {
    const fixture = new Fixture();
    fixture.grant("t", `key:${"k".repeat(3000)}:read`);
    const { grants } = await fixture.acl.resolve("t");
    const before = fixture.cacheBudget.bytes;
    await new CallerFactory(optionsOf(fixture)).of(grants ?? assert.fail("the token is unknown"));
    assert.ok(fixture.cacheBudget.bytes - before > 4 * 3000);
  });

  it("the filtered catalog of each set of ACL permissions counts towards the cache budget", async () => {
    const fixture = new Fixture();
    fixture.grant("t", "key:a:read");
    const caller = await fixture.acl.resolve("t");
    const before = fixture.cacheBudget.bytes;
    new FilteredCatalogs(optionsOf(fixture)).of(caller);
    assert.ok(fixture.cacheBudget.bytes > before);
  });

  it("the ACL caches shrink after a token is deleted whose blocking query has ended", async () => {
    const fixture = new Fixture();
    const readPrefixes = async (token: string, count: number) => {
      for (let at = 0; at < count; at++)
        await fixture.aclStore.read({ ...keys, prefix: `${at}` }, { token, consistency: "default" });
    };
    fixture.grant("old", "key:a:read");
    fixture.grant("new", "key:b:read");
    const waiting = fixture.read("old", keys, fixture.catalog.lastIndex);
    await settle();
    fixture.apply(set("a"));
    await waiting;
    // The caches keep 2,048 answers that nobody needs, and free the others as new ones arrive.
    await readPrefixes("old", 2200);
    fixture.apply({ kind: "aclDelete", table: "tokens", id: "id-old" });
    const before = fixture.cacheBudget.bytes;
    await readPrefixes("new", 50);
    assert.ok(fixture.cacheBudget.bytes < before, `${before} bytes, then ${fixture.cacheBudget.bytes}`);
  });

  it("a response that tokens with different permissions can share counts towards the cache budget", async () => {
    const fixture = new Fixture();
    const bytes = 1_000_000;
    fixture.grant("t", "node:n1:read");
    const options = { token: "t", consistency: "default" } as const;
    await fixture.aclStore.readShared<"nodes", object>({
      key: "k",
      query: { kind: "nodes" },
      options,
      render: () => ({ bytes }),
    });
    assert.ok(fixture.cacheBudget.bytes > bytes);
  });

  it("a caller without rules has the same permissions as a token with an empty policy", async () => {
    const fixture = new Fixture();
    fixture.grant("t", "");
    const { authorizer } = new CallerFactory(optionsOf(fixture)).withoutRules("deny");
    assert.equal(authorizer.id, (await fixture.acl.resolve("t")).authorizer.id);
  });

  it("an ACL-filtered index reaches that of a reader from another server despite an eviction", async () => {
    const fixture = new Fixture();
    fixture.grant("t", "key:a:read");
    const view = new FilteredCatalogs(optionsOf(fixture)).of(await fixture.acl.resolve("t"));
    view.evaluate<"kvKeys">(keys);
    fixture.apply(set("a"), deleteTree("a"));
    const { lastIndex } = fixture.catalog;
    const { bytes } = fixture.cacheBudget;
    // A cache keeps its latest entry, so a second one must follow.
    for (const prefix of ["", "b"]) view.forgetBelow({ ...keys, prefix }, lastIndex);
    assert.ok(fixture.cacheBudget.bytes > bytes);
    fixture.cacheBudget.trim(0);
    assert.equal(view.evaluate<"kvKeys">(keys).index, lastIndex);
  });

  it("the ACL caches do not keep the long name of a query", async () => {
    const fixture = new Fixture();
    const prefix = "k".repeat(100_000);
    fixture.grant("t", "key:a:read");
    await fixture.read("t", { ...keys, prefix });
    assert.ok(fixture.cacheBudget.bytes < prefix.length);
  });
});
