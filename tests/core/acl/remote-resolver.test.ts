import { webCrypto } from "../../../adapters/web/crypto.ts";
import { RemoteResolver } from "../../../core/agent/acl/remote-resolver.ts";
import type { TokenWithRolesAndPolicies } from "../../../core/catalog/model/acl-records.ts";
import type { AclConfig } from "../../../core/config/acl.ts";
import { CacheBudget } from "../../../core/types/cache-budget.ts";
import { AgentError, type ErrorCode } from "../../../core/types/errors.ts";
import { grantsWith } from "../../support/acl-grants.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { settle, VirtualClock } from "../../support/virtual-clock.ts";

const secret = "secret-t";
const ttl = 30_000;

function resolving(more: Partial<AclConfig> = {}) {
  const clock = new VirtualClock();
  const servers = {
    grants: grantsWith(['operator = "read"']) as TokenWithRolesAndPolicies | undefined,
    failure: undefined as ErrorCode | "silence" | undefined,
    callCount: 0,
  };
  const acl = {
    defaultPolicy: "deny",
    downPolicy: "extend-cache",
    tokenTtl: ttl,
    policyTtl: ttl,
    roleTtl: ttl,
    ...more,
  } as AclConfig;
  const fetch = async (given: string) => {
    servers.callCount++;
    if (servers.failure === "silence") return new Promise<never>(() => {});
    if (servers.failure !== undefined) throw new AgentError(servers.failure, { message: "down" });
    return given === secret ? structuredClone(servers.grants) : undefined;
  };
  const cacheBudget = new CacheBudget({ clock });
  cacheBudget.start();
  const resolver = new RemoteResolver({ clock, crypto: webCrypto, config: { acl, datacenter: "dc1" }, fetch, cacheBudget });
  /** The caller's level for "operator", or the code of the error. */
  const level = (given = secret) =>
    resolver.resolve(given).then(
      ({ authorizer }) => (["write", "read"] as const).find((action) => authorizer.allows("operator", action)),
      (error: AgentError) => error.code,
    );
  return { cacheBudget, clock, servers, resolver, level };
}

describe("RemoteResolver", () => {
  it("RemoteResolver fetches a token once for concurrent requests, and again after the shortest relevant TTL", async () => {
    const { clock, servers, resolver, level } = resolving({ policyTtl: 5000, roleTtl: 1 });
    await Promise.all([level(), level(), level()]);
    servers.grants = grantsWith(['operator = "write"']);
    await clock.advance(4999);
    assert.deepEqual([await level(), servers.callCount], ["read", 1]);
    await clock.advance(1);
    assert.deepEqual([resolver.resolveNow(secret), await level()], [undefined, "write"]);
  });

  it("RemoteResolver reuses the authorizer when a refetched token's policies are unchanged", async () => {
    const { resolver } = resolving({ tokenTtl: 0 });
    assert.equal((await resolver.resolve(secret)).authorizer, (await resolver.resolve(secret)).authorizer);
  });

  it("RemoteResolver reuses a known token's authorizer after the compiled rules were evicted", async () => {
    const { resolver, cacheBudget } = resolving({ tokenTtl: 0 });
    const { authorizer } = await resolver.resolve(secret);
    cacheBudget.trim(cacheBudget.bytes - 1, () => false);
    assert.equal((await resolver.resolve(secret)).authorizer, authorizer);
  });

  it("RemoteResolver with async-cache serves an expired cache entry once while it refreshes", async () => {
    const { clock, servers, level } = resolving({ downPolicy: "async-cache" });
    await level();
    servers.grants = undefined;
    await clock.advance(ttl);
    assert.equal(await level(), "read");
    await settle();
    assert.equal(await level(), "permission-denied");
  });

  for (const [downPolicy, cached, uncached] of [
    ["extend-cache", "read", "permission-denied"],
    ["async-cache", "read", "permission-denied"],
    ["deny", "permission-denied", "permission-denied"],
    ["allow", "write", "write"],
  ] as const) {
    for (const failure of ["connection-refused", "silence"] as const) {
      it(`RemoteResolver with ${downPolicy} on ${failure}: cached token ${cached}, others ${uncached}`, async () => {
        const { clock, servers, level } = resolving({ downPolicy, defaultPolicy: "allow" });
        await level();
        servers.failure = failure;
        for (let round = 0; round < 2; round++) {
          await clock.advance(ttl);
          const levels = Promise.all([level(), level("guess"), level("anonymous")]);
          await clock.advance(10_000);
          assert.deepEqual(await levels, [cached, uncached, uncached]);
        }
      });
    }
  }

  it("RemoteResolver with extend-cache denies an expired or revoked token during an outage", async () => {
    for (const end of ["expired", "revoked"]) {
      const { clock, servers, level } = resolving();
      servers.grants = grantsWith(['operator = "read"'], end === "expired" ? { expires: clock.wall() + ttl + 2000 } : {});
      assert.equal(await level(), "read");
      if (end === "revoked") servers.grants = undefined;
      await clock.advance(ttl);
      await level();
      servers.failure = "connection-refused";
      await clock.advance(2000);
      assert.equal(await level(), "permission-denied", end);
    }
  });

  it("RemoteResolver's down_policy allow excludes errors a caller can cause, and never grants acl:read", async () => {
    const { servers, resolver, level } = resolving({ downPolicy: "allow" });
    for (const failure of ["rate-limited", "exhausted", "permission-denied"] as const) {
      servers.failure = failure;
      assert.equal(await level(), "permission-denied", failure);
    }
    servers.failure = "connection-closed";
    assert.equal(await level("x".repeat(100_000)), "permission-denied");
    assert.equal((await resolver.resolve("guess")).authorizer.allows("acl", "read"), false);
  });

  it("RemoteResolver refreshes a cached token while it rate-limits a flood of unknown ones", async () => {
    const { clock, level } = resolving();
    await level();
    await clock.advance(ttl);
    const levels = await Promise.all([...Array.from({ length: 600 }, (_, at) => level(`guess-${at}`)), level()]);
    assert.deepEqual(levels.slice(-2), ["rate-limited", "read"]);
  });

  it("RemoteResolver.watch reports a revoked token after its TTL and leaves no timer", async () => {
    const { clock, servers, resolver } = resolving();
    let changes = 0;
    resolver.watch(await resolver.resolve(secret), () => changes++);
    await clock.advance(2 * ttl);
    assert.deepEqual([changes, servers.callCount], [0, 3]);
    servers.grants = undefined;
    await clock.advance(ttl + 1000);
    assert.deepEqual([changes, clock.pending], [1, 0]);
  });

  for (const downPolicy of ["extend-cache", "async-cache"] as const)
    it(`RemoteResolver with ${downPolicy} stops extending a token whose refresh stays rate-limited`, async () => {
      const { clock, servers, level } = resolving({ downPolicy });
      await level();
      servers.failure = "rate-limited";
      for (const expected of ["read", "permission-denied"]) {
        await clock.advance(ttl);
        await level();
        await settle();
        assert.equal(await level(), expected);
      }
    });
});
