/** From a secret to a caller, and how a waiting request learns that the caller has changed. */

import { withDefaultAndRecoveryTokens } from "../../../../core/agent/acl/acl.ts";
import { CallerFactory } from "../../../../core/agent/acl/callers.ts";
import { serverResolver } from "../../../../core/agent/acl/secondary-resolver.ts";
import { noLeader } from "../../../../core/base/errors/errors.ts";
import type { AclConfig } from "../../../../core/config/acl.ts";
import { noMetrics } from "../../../../core/ports/telemetry.ts";
import {
  aclIdentityCharacterCost,
  singleTurnAclRulesLengthMax,
  tokenRulesCharactersMax,
} from "../../../../core/scheduling/limits/work-limits.ts";
import { CancelSource } from "../../../../core/scheduling/time/cancel-source.ts";
import { anonymousToken } from "../../../../core/state/acl/acl.ts";
import { hashSecret } from "../../../../core/state/acl/secrets.ts";
import { grantsWith } from "../../../support/acl-grants.ts";
import { linksTo, putPolicy, putRole, putToken, tokenOf } from "../../../support/acl-records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";
import { crypto, Fixture } from "./fixture.ts";

/** The secret "secret-t" has the accessor "id-secret-t" here, and "t" at the primary. */
function serverWith(more: Partial<AclConfig>) {
  const fixture = new Fixture();
  fixture.grant("secret-t", "");
  const state = { hasLeader: true, fresh: ["stale", "default"], waits: [] as string[] };
  const store = {
    hasLeader: () => state.hasLeader,
    isFresh: (consistency: string) => state.fresh.includes(consistency),
    async fresh(consistency: string) {
      if (state.fresh.includes(consistency)) return;
      state.waits.push(consistency);
      throw noLeader();
    },
  };
  const acl = {
    defaultPolicy: "deny",
    downPolicy: "extend-cache",
    primaryDatacenter: "dc1",
    tokenTtl: 1000,
    ...more,
  } as AclConfig;
  const { clock, catalog } = fixture;
  const resolver = serverResolver({
    clock,
    catalog,
    crypto,
    store,
    metrics: noMetrics,
    config: { datacenter: "dc1", acl },
    fetch: async () => grantsWith([]),
    checkAvailability: async () => "down",
  });
  return { fixture, state, resolver };
}

describe("the resolver of a server", () => {
  for (const replicatesTokens of [true, false])
    it(`a secondary datacenter asks the primary for tokens ${replicatesTokens ? "until it has a copy" : "without replication"}`, async () => {
      const { fixture, resolver } = serverWith({ primaryDatacenter: "dc0", replicatesTokens });
      assert.equal((await resolver.resolve("secret-t")).accessor, "t");
      for (const command of [
        putToken(anonymousToken.accessor),
        { kind: "aclDelete", table: "tokens", id: anonymousToken.accessor } as const,
      ]) {
        fixture.apply(command);
        assert.equal(resolver.resolveNow("secret-t")?.accessor, replicatesTokens ? "id-secret-t" : "t");
      }
      let isChanged = false;
      resolver.watch(await resolver.resolve("secret-t"), () => (isChanged = true));
      fixture.grant("secret-t", "key:a:read");
      await settle();
      assert.equal(isChanged, replicatesTokens);
      if (replicatesTokens) await assert.rejects(resolver.resolve("guess"), { message: "ACL not found" });
    });

  for (const primaryDatacenter of ["dc1", "dc0"])
    it(`a server in dc1 with the primary ${primaryDatacenter} resolves a token only at the request's consistency`, async () => {
      const { state, resolver } = serverWith({ primaryDatacenter });
      state.fresh = ["stale"];
      const caller = await resolver.resolve("secret-t", undefined, "stale");
      assert.deepEqual(
        [resolver.resolveNow("secret-t", "stale"), resolver.resolveNow("secret-t", "default")],
        [caller, undefined],
      );
      await assert.rejects(resolver.resolve("secret-t", undefined, "default"), { code: "no-leader" });
      assert.deepEqual(state.waits, ["default"]);
    });

  it("a server waits for its catalog only while there is a leader, and then falls back on what it has", async () => {
    const { state, resolver } = serverWith({});
    Object.assign(state, { fresh: ["stale"], hasLeader: false });
    await resolver.resolve("secret-t");
    await assert.rejects(resolver.resolve("guess", undefined, "stale"), /must be bootstrapped/);
    state.hasLeader = true;
    assert.equal((await resolver.resolve("secret-t")).accessor, "id-secret-t");
    assert.deepEqual(state.waits, ["default"]);
    const cancel = new CancelSource();
    cancel.abort();
    await assert.rejects(resolver.resolve("secret-t", cancel), { code: "no-leader" });
    state.fresh = [];
    await assert.rejects(resolver.resolve("secret-t"), { code: "permission-denied" });
  });

  it("tokens that differ only in identities, templates, legacy rules or roles get their own permissions", async () => {
    const fixture = new Fixture();
    fixture.apply(putRole("r", { nodeIdentities: [{ node: "n2", datacenter: "dc1" }] }));
    const ids = new Set<string>();
    for (const more of [
      {},
      { serviceIdentities: [{ service: "web", datacenters: [] }] },
      { nodeIdentities: [{ node: "n1", datacenter: "dc1" }] },
      { templatedPolicies: [{ template: "builtin/dns", name: "", datacenters: [] }] },
      { legacy: { type: "client", rules: 'operator = "read"' } },
      { roles: linksTo("r") },
    ]) {
      const secret = `t${ids.size}`;
      fixture.grant(secret, "", { policies: [], ...more });
      ids.add((await fixture.acl.resolve(secret)).authorizer.id);
    }
    assert.equal(ids.size, 6);
  });

  it("a token's rules may have exactly the maximum length", async () => {
    const fixture = new Fixture();
    fixture.grant("t", "");
    fixture.apply(putPolicy("t", { rules: " ".repeat(tokenRulesCharactersMax) }));
    assert.equal((await fixture.acl.resolve("t")).accessor, "id-t");
  });

  it("an unknown secret is only reported as not found once ACLs are bootstrapped", async () => {
    const fixture = new Fixture({ primaryDatacenter: "dc1" });
    fixture.apply({ kind: "aclBootstrap", token: tokenOf("first"), resetIndex: 0 });
    await assert.rejects(fixture.acl.resolve("guess"), { code: "permission-denied", message: "ACL not found" });
  });

  it("policies, identities and legacy rules together decide whether a token is compiled in turns", async () => {
    const config = { datacenter: "dc1", acl: { defaultPolicy: "deny" } as AclConfig };
    const callers = new CallerFactory({ clock: new VirtualClock(), crypto, config });
    const grantsOf = (rules: string) =>
      grantsWith([" ".repeat(singleTurnAclRulesLengthMax - aclIdentityCharacterCost)], {
        nodeIdentities: [{ node: "n1", datacenter: "dc1" }],
        legacy: { type: "client", rules },
      });
    const long = grantsOf(" ");
    assert.deepEqual([callers.now(grantsOf(""))?.accessor, callers.now(long)], ["t", undefined]);
    const [first, second] = await Promise.all([callers.of(long), callers.of(long)]);
    assert.equal(first.authorizer, second.authorizer);
    assert.equal((await callers.of(long)).authorizer, first.authorizer);
  });
});

describe("watches of a caller", () => {
  for (const [title, ...commands] of [
    ["its policy changes", putPolicy("t", { rules: 'acl = "read"' })],
    ["its role changes", putRole("r", { nodeIdentities: [{ node: "n1", datacenter: "dc1" }] })],
    [
      "its secret passes to another token",
      { kind: "aclDelete", table: "tokens", id: "id-t" },
      putToken("other", { secret: "t", secretHash: hashSecret(crypto, "t") }),
    ],
  ] as const)
    it(`each open watch of a token, and a late one, is told once that ${title}`, async () => {
      const fixture = new Fixture();
      fixture.apply(putRole("r"));
      fixture.grant("t", "", { roles: linksTo("r") });
      fixture.grant("u", "");
      const caller = await fixture.acl.resolve("t");
      const told = [] as string[];
      const watch = (name: string) => fixture.acl.watch(caller, () => told.push(name));
      for (const other of ["u", ""]) fixture.acl.watch(await fixture.acl.resolve(other), () => told.push("other"));
      const closeAgain = watch("closed");
      closeAgain();
      ["first", "closed", "second"].map(watch)[1]?.();
      closeAgain();
      fixture.apply(...commands);
      await settle();
      assert.deepEqual(told, ["first", "second"]);
      watch("late");
      await settle();
      assert.deepEqual(told, ["first", "second", "late"]);
    });

  it("watches of a token leave no timer, and notice within a minute that the clock was set past its expiry", async () => {
    const fixture = new Fixture();
    const { acl, clock } = fixture;
    fixture.grant("t", "", { expires: clock.wall() + 3_600_000 });
    const caller = await acl.resolve("t");
    const timers = clock.pending;
    let changes = 0;
    const watch = () => acl.watch(caller, () => changes++);
    for (const unwatch of [watch(), watch()]) unwatch();
    assert.equal(clock.pending, timers);
    watch();
    clock.wallOffset = 3_600_000;
    await clock.advance(60_000);
    assert.equal(changes, 1);
  });
});

describe("an agent's own tokens", () => {
  function agentWith(secrets: Record<string, string>) {
    const fixture = new Fixture();
    fixture.grant("t", "");
    const { clock } = fixture;
    const tokens = { get: (name: string) => secrets[name] ?? "" };
    return { clock, acl: withDefaultAndRecoveryTokens(fixture.acl, { clock, crypto, config: { nodeName: "n1" }, tokens }) };
  }

  it("a request without a token uses the default token, and only the exact secret is the recovery token", async () => {
    const { acl } = agentWith({ default: "t", recovery: "rescue" });
    for (const [secret, accessor] of Object.entries({ "": "id-t", rescue: "agent-recovery:n1" }))
      assert.deepEqual([(await acl.resolve(secret)).accessor, acl.resolveNow(secret)?.accessor], [accessor, accessor]);
    for (const guess of ["rescue!", "rescu", "Rescue", "rescuE"]) await assert.rejects(acl.resolve(guess), /ACL not found/);
    assert.equal(agentWith({}).acl.resolveNow("")?.accessor, anonymousToken.accessor);
  });

  it("the recovery token may write its own agent and read nodes, and its denials are remembered", async () => {
    const { acl } = agentWith({ recovery: "rescue" });
    const caller = await acl.resolve("rescue");
    acl.demand(caller, { resource: "agent", action: "write", name: "n1" });
    acl.demand(caller, { resource: "node", action: "read", name: "any" });
    const denied = [
      { resource: "agent", action: "read", name: "n10" },
      { resource: "node", action: "write", name: "n1" },
    ] as const;
    for (const permission of denied) assert.throws(() => acl.demand(caller, permission), /lacks permission/);
    assert.deepEqual(acl.denied(caller.accessor), denied);
  });

  it("an open watch of the recovery token is told within a second that the token was replaced", async () => {
    const secrets = { recovery: "rescue" };
    const { acl, clock } = agentWith(secrets);
    const told: string[] = [];
    const watch = async (secret: string) => acl.watch(await acl.resolve(secret), () => told.push(secret));
    const [close] = await Promise.all(["rescue", "rescue", "t"].map(watch));
    await clock.advance(2000);
    close?.();
    secrets.recovery = "new";
    await clock.advance(1000);
    assert.deepEqual(told, ["rescue"]);
  });
});
