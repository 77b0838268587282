/** The parts that every resolver uses: callers, their watches, and the demand of a permission. */
import { webCrypto as crypto } from "../../../../adapters/runtimes/web/crypto.ts";
import { aclFromResolver } from "../../../../core/agent/acl/acl.ts";
import { PermissionWatches } from "../../../../core/agent/acl/caller-watches.ts";
import { CallerFactory } from "../../../../core/agent/acl/callers.ts";
import { unstablePermissionsError } from "../../../../core/agent/acl/resolver.ts";
import type { AclConfig } from "../../../../core/config/acl.ts";
import { CacheBudget } from "../../../../core/scheduling/limits/cache-budget.ts";
import {
  aclIdentityCharacterCost,
  pendingAclCompilationsMax,
  singleTurnAclRulesLengthMax,
  tokenRulesCharactersMax,
} from "../../../../core/scheduling/limits/work-limits.ts";
import { anonymousToken, type Caller } from "../../../../core/state/acl/acl.ts";
import { DenialLog } from "../../../../core/state/acl/denials.ts";
import { callerWith, grantsWith } from "../../../support/acl-grants.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

function factory(clock = new VirtualClock()) {
  const cacheBudget = new CacheBudget({ clock });
  const config = { datacenter: "dc1", acl: { defaultPolicy: "deny" } as AclConfig };
  return { cacheBudget, callers: new CallerFactory({ clock, crypto, config, cacheBudget }) };
}

const longRules = " ".repeat(singleTurnAclRulesLengthMax + 1);

describe("CallerFactory", () => {
  it("CallerFactory does not reuse the previous permissions of a token whose policy has changed", () => {
    const { callers } = factory();
    const previous = callers.now(grantsWith(['operator = "write"']));
    assert.equal(callers.now(grantsWith(['operator = "read"']), previous)?.authorizer.allows("operator", "write"), false);
  });

  it("CallerFactory compiles short rules at once, and has long ones at once after their compilation", async () => {
    const { callers } = factory();
    const long = grantsWith([longRules]);
    const { authorizer } = await callers.of(long);
    assert.equal(callers.now(long)?.authorizer, authorizer);
    assert.equal(callers.now(grantsWith([""]))?.accessor, "t");
  });

  it("CallerFactory denies a token whose policies and identities together exceed the maximum length", async () => {
    const node = { node: "n1", datacenter: "dc1" };
    const rules = " ".repeat(tokenRulesCharactersMax - 2 * aclIdentityCharacterCost + 1);
    const denied = factory().callers.of(grantsWith([rules], { nodeIdentities: [node, node] }));
    await assert.rejects(denied, { code: "permission-denied", message: /rules of the token t have more than/ });
  });

  it("CallerFactory rate-limits long rules while too many wait for their compilation, but not short ones", async () => {
    // Work on this clock uses up its turn at once, and never gets another.
    const clock = new VirtualClock();
    let now = 0;
    Object.assign(clock, { monotonic: () => (now += 1000), soon: () => {} });
    const { callers } = factory(clock);
    const first = grantsWith([longRules]);
    void callers.of(first);
    for (let count = 1; count < pendingAclCompilationsMax; count++) void callers.of(grantsWith([longRules]));
    await assert.rejects(callers.of(grantsWith([longRules])), { code: "rate-limited", message: /Try again/ });
    assert.equal((await callers.of(grantsWith([""]))).accessor, "t");
    assert.equal(await Promise.race([callers.of(first), settle().then(() => "waits")]), "waits");
  });
});

describe("PermissionWatches", () => {
  function watching() {
    const clock = new VirtualClock();
    const revoked = new Set<Caller>();
    const checked: string[] = [];
    const told: string[] = [];
    const holds = (caller: Caller) => {
      checked.push(caller.accessor);
      return !revoked.has(caller);
    };
    const watches = new PermissionWatches({ clock, holds });
    const watch = (caller: Caller, name = caller.accessor) => watches.watch(caller, () => told.push(name));
    return { clock, revoked, checked, told, watches, watch };
  }

  it("PermissionWatches checks a token once, however many requests wait and changes arrive together", async () => {
    const { clock, checked, watches, watch } = watching();
    const caller = callerWith(grantsWith([]));
    for (let count = 0; count < 3; count++) watch(caller);
    await clock.advance(0);
    assert.deepEqual([checked, clock.pending], [["t"], 0]);
    for (let count = 0; count < 3; count++) watches.check();
    await clock.advance(0);
    assert.deepEqual(checked, ["t", "t"]);
  });

  it("PermissionWatches tells only the requests that have the old permissions of a token", async () => {
    const { clock, revoked, told, watches, watch } = watching();
    const old = callerWith(grantsWith(['operator = "write"']));
    watch(callerWith(grantsWith([])), "new");
    watch(old, "old");
    watches.check();
    await clock.advance(0);
    revoked.add(old);
    watches.check();
    await clock.advance(0);
    assert.deepEqual(told, ["old"]);
  });

  it("PermissionWatches checks a token at the moment of its expiry, and not before", async () => {
    const { clock, revoked, told, watch } = watching();
    const caller = callerWith(grantsWith([], { expires: clock.wall() + 90_000 }));
    watch(caller);
    revoked.add(caller);
    await clock.advance(89_999);
    assert.deepEqual(told, []);
    await clock.advance(1);
    assert.deepEqual([told, clock.pending], [["t"], 0]);
  });
});

describe("aclFromResolver", () => {
  const caller = callerWith(grantsWith(['node "seen" { policy = "read" }']));

  function api() {
    const secrets: string[] = [];
    const resolveNow = (secret: string) => {
      secrets.push(secret);
      return caller;
    };
    const resolver = { resolveNow, resolve: async (secret: string) => resolveNow(secret), watch: () => () => {} };
    return { secrets, acl: aclFromResolver(resolver, new DenialLog(new VirtualClock())) };
  }

  it("a request with an empty or missing secret resolves the anonymous token", async () => {
    const { secrets, acl } = api();
    await acl.resolve("");
    acl.resolveNow(undefined);
    acl.resolveNow("given");
    assert.deepEqual(secrets, [anonymousToken.secret, anonymousToken.secret, "given"]);
  });

  for (const [what, name, isStored, isNamed] of [
    ["a stored name that the token may not read", "hidden", true, false],
    ["a stored name that the token may read", "seen", true, true],
    ["a name from the request", "hidden", false, true],
  ] as const)
    it(`a denial ${isNamed ? "shows and remembers" : "neither shows nor remembers"} ${what}`, () => {
      const { acl } = api();
      const permission = { resource: "node", action: "write", name, ...(isStored && { isStored }) } as const;
      const message = `Permission denied: token with AccessorID 't' lacks permission 'node:write'${isNamed ? ` on "${name}"` : ""}`;
      assert.throws(() => acl.demand(caller, permission), { message });
      assert.equal(acl.denied("t").length, isNamed ? 1 : 0);
    });

  it("a request whose permissions keep changing is told to try again", () => {
    const { code, message } = unstablePermissionsError();
    assert.deepEqual([code, message.endsWith("Try again")], ["rate-limited", true]);
  });
});
