import { type CatalogFreshness, CatalogResolver } from "../../../../core/agent/acl/catalog-resolver.ts";
import { behindLeaderError } from "../../../../core/agent/server/read-barrier.ts";
import { AgentError, messageOf, noLeader, tooManyHeldError } from "../../../../core/base/errors/errors.ts";
import type { AclConfig } from "../../../../core/config/acl.ts";
import { hashSecret } from "../../../../core/state/acl/secrets.ts";
import { putToken } from "../../../support/acl-records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { crypto, Fixture } from "./fixture.ts";

function resolverOf({ clock, catalog }: Fixture, downPolicy: AclConfig["downPolicy"], store: CatalogFreshness): CatalogResolver {
  const config = { datacenter: "dc1", acl: { defaultPolicy: "deny", downPolicy } as AclConfig };
  return new CatalogResolver({ clock, catalog, crypto, config, store });
}

describe("CatalogResolver", () => {
  for (const [downPolicy, hasCaughtUp, secret, outcome] of [
    ["extend-cache", true, "t", /^acl$/],
    ["extend-cache", true, "unknown", /ACL not found/],
    ["extend-cache", false, "t", /cannot check/],
    ["deny", true, "t", /cannot check/],
    ["allow", false, "t", /^agent$/],
  ] as const) {
    it(`CatalogResolver applies ${downPolicy} without a leader (caught up: ${hasCaughtUp}, token: ${secret})`, async () => {
      const fixture = new Fixture();
      fixture.grant("t", 'acl = "read"');
      const resolver = resolverOf(fixture, downPolicy, {
        isFresh: (consistency) => hasCaughtUp && consistency === "stale",
        fresh: () => Promise.reject(noLeader()),
        hasLeader: () => false,
      });
      const readable = resolver
        .resolve(secret)
        .then(({ authorizer }) => (["acl", "agent"] as const).filter((kind) => authorizer.allows(kind, "read")));
      assert.match(await readable.then(String, messageOf), outcome);
    });
  }

  for (const [when, error, hasLeader] of [
    ["catches up with a leader", behindLeaderError(), true],
    ["has too many requests that wait for a leader", tooManyHeldError, false],
    ["shuts down", new AgentError("closed", { message: "the server is shutting down" }), false],
  ] as const) {
    it(`down_policy allow grants nothing while a server that has just started ${when}`, async () => {
      const store = { isFresh: () => false, fresh: () => Promise.reject(error), hasLeader: () => hasLeader };
      await assert.rejects(resolverOf(new Fixture(), "allow", store).resolve("guess"), /cannot check the token/);
    });
  }

  it("CatalogResolver keeps a caller while other tokens change, but not when its own token changes", () => {
    const fixture = new Fixture();
    fixture.grant("t", 'acl = "read"');
    const resolver = resolverOf(fixture, "deny", { isFresh: () => true, fresh: async () => {}, hasLeader: () => true });
    const grants = resolver.resolveNow("t")?.grants;
    assert.ok(grants);

    fixture.apply(putToken("other"));
    assert.equal(resolver.resolveNow("t")?.grants, grants);

    fixture.apply(putToken("id-t", { secret: "t", secretHash: hashSecret(crypto, "t") }));
    assert.equal(resolver.resolveNow("t")?.authorizer.allows("acl", "read"), false);

    fixture.apply({ kind: "aclDelete", table: "tokens", id: "id-t" }, putToken("id-t"));
    assert.equal(resolver.resolveNow("t"), undefined);
  });

  it("CatalogResolver catches up with the leader before it rejects a stale read's token as unknown", async () => {
    const fixture = new Fixture();
    const resolver = resolverOf(fixture, "deny", {
      isFresh: (consistency) => consistency === "stale",
      fresh: async (consistency) => (consistency === "stale" ? undefined : fixture.grant("t", "")),
      hasLeader: () => true,
    });
    assert.equal((await resolver.resolve("t", undefined, "stale")).accessor, "id-t");
  });
});
