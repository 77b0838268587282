import { webCrypto } from "../../../../adapters/runtimes/web/crypto.ts";
import { RemoteResolver, type ServerAvailability } from "../../../../core/agent/acl/remote-resolver.ts";
import { AgentError, type ErrorCode } from "../../../../core/base/errors/errors.ts";
import type { AclConfig } from "../../../../core/config/acl.ts";
import { CacheBudget } from "../../../../core/scheduling/limits/cache-budget.ts";
import { requestLimitError } from "../../../../core/scheduling/limits/request-limit-errors.ts";
import { singleTurnAclRulesLengthMax, tokenRulesCharactersMax } from "../../../../core/scheduling/limits/work-limits.ts";
import type { TokenWithRolesAndPolicies } from "../../../../core/state/catalog/model/acl-records.ts";
import { grantsWith } from "../../../support/acl-grants.ts";
import { CountedMetrics } from "../../../support/counted.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { eventLoopClock, settle, VirtualClock } from "../../../support/virtual-clock.ts";

const secret = "secret-t";
const ttl = 30_000;

function resolving(more: Partial<AclConfig> = {}, outageCause?: AgentError, clock = new VirtualClock()) {
  const servers = {
    grants: grantsWith(['operator = "read"']) as TokenWithRolesAndPolicies | undefined,
    failure: undefined as ErrorCode | Error | "silence" | undefined,
    /** The time that a reply takes. */
    delay: 0,
    callCount: 0,
    availability: "down" as ServerAvailability | "silence",
    checkCount: 0,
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
    if (servers.delay > 0) await new Promise<void>((resolve) => clock.after(servers.delay, resolve));
    if (servers.failure instanceof Error) throw servers.failure;
    if (servers.failure !== undefined) throw new AgentError(servers.failure, { message: "down" });
    if (given.startsWith("app-") && servers.grants)
      return { ...servers.grants, token: { ...servers.grants.token, secret: given } };
    return given === secret ? structuredClone(servers.grants) : undefined;
  };
  const checkAvailability = async () => {
    servers.checkCount++;
    await settle();
    return servers.availability === "silence" ? new Promise<never>(() => {}) : servers.availability;
  };
  const config = { acl, datacenter: "dc1" };
  const cacheBudget = new CacheBudget({ clock });
  cacheBudget.start();
  const metrics = new CountedMetrics();
  const resolver = new RemoteResolver({
    ...(outageCause && { outageCause: () => outageCause }),
    clock,
    metrics,
    crypto: webCrypto,
    config,
    fetch,
    checkAvailability,
    cacheBudget,
  });
  /** The caller's level for "operator", or the code of the error. */
  const level = (given = secret) =>
    resolver.resolve(given).then(
      ({ authorizer }) => (["write", "read"] as const).find((action) => authorizer.allows("operator", action)),
      (error: AgentError) => error.code,
    );
  return { cacheBudget, metrics, clock, servers, resolver, level };
}

describe("RemoteResolver", () => {
  for (const downPolicy of ["extend-cache", "async-cache"] as const)
    it(`RemoteResolver counts cache hits, and a new or expired token as a miss, with ${downPolicy}`, async () => {
      const { clock, metrics, level } = resolving({ downPolicy });
      for (let count = 0; count < 4; count++) await level();
      await clock.advance(ttl);
      await level();
      assert.deepEqual(
        [...metrics.told],
        [
          ["Counters acl.token.cache_hit ", 3],
          ["Counters acl.token.cache_miss ", 2],
        ],
      );
    });

  it("RemoteResolver fetches a token once for concurrent requests, and again after the shortest relevant TTL", async () => {
    const { clock, servers, resolver, level } = resolving({ policyTtl: 5000, roleTtl: 1 });
    await Promise.all([level(), level(), level()]);
    servers.grants = grantsWith(['operator = "write"']);
    await clock.advance(4999);
    assert.deepEqual([await level(), servers.callCount], ["read", 1]);
    await clock.advance(1);
    assert.deepEqual([resolver.resolveNow(secret), await level()], [undefined, "write"]);
  });

  it("RemoteResolver resumes the requests that have shared a lookup one turn at a time", async () => {
    const { clock, level } = resolving({}, undefined, eventLoopClock());
    let resumed = 0;
    for (let count = 0; count < 10; count++) void level().then(() => resumed++);
    await settle();
    assert.equal(resumed, 1);
    await clock.advance(0);
    assert.equal(resumed, 10);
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

  for (const availability of ["up", "unknown"] as const)
    for (const failure of ["connection-closed", "rejected", "closed", "silence"] as const)
      it(`RemoteResolver's down_policy allow grants nothing after ${failure} if the servers are ${availability}`, async () => {
        const { clock, servers, level } = resolving({ downPolicy: "allow" });
        Object.assign(servers, { failure, availability });
        const result = level("guess");
        await clock.advance(10_000);
        assert.equal(await result, "permission-denied");
      });

  for (const [availability, second] of [
    ["up", "permission-denied"],
    ["unknown", "read"],
  ] as const)
    it(`RemoteResolver with extend-cache gives ${second} after two timeouts if the servers are ${availability}`, async () => {
      const { clock, servers, level } = resolving();
      await level();
      Object.assign(servers, { failure: "silence", availability });
      for (const expected of ["read", second]) {
        await clock.advance(ttl);
        const result = level();
        await clock.advance(10_000);
        assert.equal(await result, expected);
      }
    });

  it("RemoteResolver with extend-cache prolongs a token without waiting for the check of the servers", async () => {
    const { clock, servers, level } = resolving();
    await level();
    Object.assign(servers, { failure: "connection-refused", availability: "silence" });
    await clock.advance(ttl);
    assert.equal(await level(), "read");
  });

  it("RemoteResolver checks the servers once for lookups that fail together", async () => {
    const { servers, level } = resolving({ downPolicy: "allow" });
    servers.failure = "connection-refused";
    await Promise.all([level("a"), level("b"), level("c")]);
    assert.equal(servers.checkCount, 1);
  });

  it("RemoteResolver refreshes a cached token while it rate-limits a flood of unknown ones", async () => {
    const { clock, level } = resolving();
    await level();
    await clock.advance(ttl);
    const levels = await Promise.all([...Array.from({ length: 600 }, (_, at) => level(`guess-${at}`)), level()]);
    assert.deepEqual(levels.slice(-2), ["rate-limited", "read"]);
    assert.equal(levels.indexOf("rate-limited"), 512);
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

  it("RemoteResolver applies role_ttl to a token with roles, and no policy_ttl to one without policies", async () => {
    const { clock, servers, resolver } = resolving({ policyTtl: 1, roleTtl: 5000 });
    const grants = grantsWith([]);
    servers.grants = { ...grants, roles: [{ ...grants.token, name: "ops" }] };
    const caller = await resolver.resolve(secret);
    await clock.advance(4999);
    assert.equal(resolver.resolveNow(secret), caller);
    await clock.advance(1);
    assert.equal(resolver.resolveNow(secret), undefined);
  });

  for (const shortest of ["token", "policy", "role"])
    it(`RemoteResolver drops the permissions of a revoked role after ${shortest}_ttl if that is the shortest TTL`, async () => {
      const { clock, servers, level } = resolving({ [`${shortest}Ttl`]: 5000 });
      const { token, policies } = grantsWith(['operator = "write"']);
      servers.grants = { ...grantsWith([]), roles: [{ ...token, name: "ops" }], policies };
      assert.equal(await level(), "write");
      servers.grants = grantsWith([]);
      await clock.advance(4999);
      assert.equal(await level(), "write");
      await clock.advance(1);
      assert.equal(await level(), undefined);
    });

  it("RemoteResolver remembers an unknown secret for a second, and never asks for the hidden one", async () => {
    const { clock, servers, level } = resolving();
    for (const [pause, callCount] of [
      [0, 1],
      [999, 1],
      [1, 2],
    ] as const) {
      await clock.advance(pause);
      const levels = [await level("x".repeat(1024)), await level("<hidden>")];
      assert.deepEqual([...levels, servers.callCount], ["permission-denied", "permission-denied", callCount]);
    }
  });

  it("RemoteResolver applies the default policy for one TTL while the anonymous token is missing", async () => {
    const { clock, resolver, level } = resolving({ defaultPolicy: "allow" });
    assert.equal(await level("anonymous"), "write");
    const caller = await resolver.resolve("anonymous");
    const toldAt: number[] = [];
    resolver.watch(caller, () => toldAt.push(clock.monotonic()));
    resolver.watch(caller, () => toldAt.push(-1))();
    await clock.advance(2 * ttl);
    assert.deepEqual(toldAt, [ttl]);
  });

  it("RemoteResolver with extend-cache asks again only one TTL after a failure", async () => {
    const { clock, servers, level } = resolving();
    await level();
    servers.failure = "connection-refused";
    for (const pause of [ttl, ttl - 1]) {
      await clock.advance(pause);
      assert.deepEqual([await level(), servers.callCount], ["read", 2]);
    }
  });

  it("RemoteResolver compiles long rules, and drops a token's old permissions if the new rules are too long", async () => {
    const { servers, level } = resolving({ tokenTtl: 0 });
    servers.grants = grantsWith(['operator = "write"', " ".repeat(singleTurnAclRulesLengthMax)]);
    assert.equal(await level(), "write");
    servers.grants = grantsWith([" ".repeat(tokenRulesCharactersMax + 1)]);
    assert.equal(await level(), "permission-denied");
    servers.failure = "connection-refused";
    assert.equal(await level(), "permission-denied");
  });

  for (const [change, grants, delay] of [
    ["other rules", grantsWith([]), 0],
    ["another accessor", grantsWith(['operator = "read"'], { id: "u" }), 1000],
  ] as const)
    it(`RemoteResolver.watch reports within ${delay} ms that a request has fetched ${change}`, async () => {
      const { clock, servers, resolver, level } = resolving({ tokenTtl: 1 });
      let changes = 0;
      resolver.watch(await resolver.resolve(secret), () => changes++);
      servers.grants = grants;
      await clock.advance(1);
      await level();
      await clock.advance(delay);
      assert.equal(changes, 1);
    });

  it("RemoteResolver says why it cannot check a token, and which token still works", async () => {
    const { servers, resolver } = resolving();
    servers.failure = "connection-refused";
    await assert.rejects(resolver.resolve(secret), /Permission denied: cannot check the token \(down\).*agent_recovery/);
  });

  it("RemoteResolver stops serving a cached token when it expires", async () => {
    const { clock, servers, resolver } = resolving();
    servers.grants = grantsWith([], { expires: clock.wall() + 1 });
    await resolver.resolve(secret);
    await clock.advance(1);
    assert.equal(resolver.resolveNow(secret), undefined);
  });

  for (const downPolicy of ["extend-cache", "allow"] as const)
    for (const [what, failure] of [
      ["a denial", "permission-denied"],
      ["a malformed reply", new TypeError("malformed")],
    ] as const)
      it(`RemoteResolver with ${downPolicy} drops a cached token after ${what}`, async () => {
        const { clock, servers, resolver, level } = resolving({ downPolicy });
        await level();
        await clock.advance(ttl);
        servers.failure = failure;
        assert.equal(await level(), "permission-denied");
        servers.failure = "connection-refused";
        assert.notEqual(await level(), "read");
        assert.equal(resolver.resolveNow(secret), undefined);
      });

  it("RemoteResolver passes on a server's request limit, so that the caller tries again", async () => {
    const { servers, level } = resolving({ downPolicy: "allow" });
    servers.failure = requestLimitError("retry-elsewhere");
    assert.equal(await level(), "rate-limited");
  });

  it("RemoteResolver explains a timeout, and no other failure, with the known cause of an outage", async () => {
    const { clock, servers, resolver } = resolving({}, new AgentError("connection-closed", { message: "bad certificate" }));
    servers.failure = new AgentError("no-leader", { message: "No cluster leader" });
    await assert.rejects(resolver.resolve(secret), { message: /No cluster leader/, cause: servers.failure });
    servers.failure = "silence";
    await Promise.all([assert.rejects(resolver.resolve(secret), /bad certificate/), clock.advance(10_000)]);
  });

  it("RemoteResolver's down_policy allow ends as soon as the servers are up again", async () => {
    const { servers, level } = resolving({ downPolicy: "allow" });
    servers.failure = "connection-closed";
    assert.equal(await level("guess"), "write");
    servers.availability = "up";
    assert.equal(await level("guess"), "permission-denied");
  });

  it("RemoteResolver's down_policy allow does not apply to a secret that was just found unknown", async () => {
    const { servers, level } = resolving({ downPolicy: "allow" });
    await level("guess");
    servers.failure = "connection-refused";
    assert.equal(await level("guess"), "permission-denied");
  });

  it("RemoteResolver counts a token's TTL from the request, however late the reply comes", async () => {
    const { clock, servers, resolver, level } = resolving();
    servers.delay = 9000;
    await Promise.all([level(), clock.advance(ttl - 1)]);
    assert.equal(resolver.resolveNow(secret)?.accessor, "t");
    await clock.advance(1);
    assert.equal(resolver.resolveNow(secret), undefined);
  });

  it("RemoteResolver denies a token that a server returns after its expiry", async () => {
    const { clock, servers, level } = resolving();
    servers.grants = grantsWith(['operator = "read"'], { expires: clock.wall() });
    assert.equal(await level(), "permission-denied");
  });

  it("RemoteResolver with extend-cache does not count overload from before a successful lookup", async () => {
    const { clock, servers, level } = resolving();
    for (const failure of [undefined, "rate-limited", undefined, "rate-limited"] as const) {
      servers.failure = failure;
      assert.equal(await level(), "read");
      await clock.advance(ttl);
    }
  });

  it("RemoteResolver with extend-cache keeps a token if an outage follows overload", async () => {
    const { clock, servers, level } = resolving();
    for (const failure of [undefined, "rate-limited", "connection-refused", "connection-refused"] as const) {
      servers.failure = failure;
      assert.equal(await level(), "read");
      await clock.advance(ttl);
    }
  });

  it("RemoteResolver shares the compiled rules of tokens with the same policies", async () => {
    const { servers, resolver } = resolving();
    const first = await resolver.resolve("app-1");
    servers.grants = structuredClone(servers.grants);
    assert.equal((await resolver.resolve("app-2")).authorizer, first.authorizer);
  });

  it("RemoteResolver's tokens and policies count towards the cache budget, and guessed secrets do not", async () => {
    const { cacheBudget, servers, level } = resolving();
    await level("guess");
    assert.equal(cacheBudget.bytes, 0);
    servers.grants = grantsWith([" ".repeat(1000)]);
    await level("app-1");
    const token = 4096;
    const policy = 1024 + 1000;
    const compiled = 4096 + 8000;
    assert.ok(cacheBudget.bytes >= token + policy + compiled);
  });

  for (const [change, grants] of [
    ["is revoked", undefined],
    ["loses a permission", grantsWith([])],
  ] as const)
    it(`RemoteResolver.watch tells a late watch at once that its token ${change}`, async () => {
      const { clock, servers, resolver, level } = resolving({ tokenTtl: 1 });
      const caller = await resolver.resolve(secret);
      servers.grants = grants;
      await clock.advance(1);
      await level();
      let changes = 0;
      resolver.watch(caller, () => changes++);
      await clock.advance(0);
      assert.equal(changes, 1);
    });

  it("RemoteResolver.watch ends fallback permissions after a second if token_ttl is shorter", async () => {
    const { clock, servers, resolver } = resolving({ downPolicy: "allow", tokenTtl: 0 });
    servers.failure = "connection-refused";
    const toldAt: number[] = [];
    resolver.watch(await resolver.resolve("guess"), () => toldAt.push(clock.monotonic()));
    await clock.advance(2000);
    assert.deepEqual(toldAt, [1000]);
  });

  for (const [count, uses] of [
    [4000, 1],
    [6000, 3],
  ] as const) {
    it(`RemoteResolver with extend-cache keeps ${count} tokens with ${uses} use(s) each through an outage`, async () => {
      const { cacheBudget, clock, servers, level } = resolving();
      const useAll = async () => {
        const levels = new Set<unknown>();
        for (let at = 0; at < count; at++) levels.add(await level(`app-${at}`));
        return [...levels];
      };
      await useAll();
      assert.ok(cacheBudget.bytes < 17 * 2 ** 20, "tokens with a single use take at most half of the cache");
      for (let use = 1; use < uses; use++) await useAll();
      await clock.advance(3_600_000);
      servers.failure = "connection-refused";
      assert.deepEqual(await useAll(), ["read"]);
    });
  }
});
