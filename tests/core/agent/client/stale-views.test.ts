/** No server checks a stale answer, so the client agent must decide which tokens may get one. */
import { StaleViews } from "../../../../core/agent/client/stale-views.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { TokenWithRolesAndPolicies } from "../../../../core/state/catalog/model/acl-records.ts";
import { grantsWith } from "../../../support/acl-grants.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { constantRandom, settle, VirtualClock } from "../../../support/virtual-clock.ts";
import { register } from "../../state/catalog/random-commands.ts";

const tokenTtl = 30_000;
/** The agent fetches the grants of its tokens this often. */
const refreshInterval = 60_000;
const outage = new AgentError("no-leader", { message: "No cluster leader" });
const overload = new AgentError("rate-limited", { message: "Too many requests" });
const readsWeb = grantsWith(['service "web" { policy = "read" }']);
const query = { kind: "checkedInstances", service: "web", passingOnly: false } as const;

type Lookup = TokenWithRolesAndPolicies | "acls-disabled" | AgentError | undefined;

/** Returns a client agent that has read the service "web" with the token "t". */
async function clientAfterRead(lookup: Lookup, downPolicy = "extend-cache") {
  const clock = new VirtualClock();
  const catalog = new Catalog();
  catalog.apply(1, register("n1", { service: "web" }));
  const servers = { lookup };
  const dns = { allowStale: true, serveStaleMaxAge: 3_600_000, maxStale: 3_600_000 };
  const views = new StaleViews({
    clock,
    random: constantRandom(),
    config: () => ({ datacenter: "dc1", acl: { downPolicy, tokenTtl }, dns }) as AgentConfig,
    probe: async () => true,
    send: () => Promise.reject(new Error("no server")),
    async grantsOf() {
      if (servers.lookup instanceof AgentError) throw servers.lookup;
      return servers.lookup;
    },
    memory: { bytes: 0 },
    bytesMax: 1_000_000,
    liveViewsOf: () => [],
    onOutage: () => {},
  });
  const requestOf = (token: string) => ({
    key: "web",
    query,
    options: { consistency: "stale", token } as const,
    render: () => ({}),
  });
  const meta = { index: 1, knownLeader: true, lastContact: 0 };
  await views.read(requestOf("t"), async () => ({ meta, rendered: {} }));
  views.retainResult(requestOf("t"), catalog.evaluate(query).result, meta);
  await settle();
  /** Whether a read that finds no server gets an answer. */
  const isServed = (token = "t") =>
    views
      .read(requestOf(token), () => Promise.reject(outage))
      .then(
        () => true,
        () => false,
      );
  return { clock, servers, views, isServed };
}

describe("the tokens of stale views", () => {
  it("a stale view answers only the token that has read it, until that token is revoked", async () => {
    const { views, isServed } = await clientAfterRead(readsWeb);
    assert.deepEqual([await isServed("t"), await isServed("other"), await isServed("")], [true, false, false]);
    views.revoke("t");
    assert.equal(await isServed(), false);
  });

  it("a stale view does not answer a token that no server has confirmed", async () => {
    const { isServed } = await clientAfterRead(outage);
    assert.equal(await isServed(), false);
  });

  it("a stale view stops answering when its token expires", async () => {
    const { clock, isServed } = await clientAfterRead(grantsWith([], { expires: new VirtualClock().wall() + 1000 }));
    assert.equal(await isServed(), true);
    await clock.advance(1000);
    assert.equal(await isServed(), false);
  });

  it("with down_policy deny, a stale view answers for token_ttl, unless the servers have no ACLs", async () => {
    for (const lookup of [readsWeb, "acls-disabled"] as const) {
      const { clock, isServed } = await clientAfterRead(lookup, "deny");
      await clock.advance(tokenTtl - 1);
      assert.equal(await isServed(), true);
      await clock.advance(1);
      assert.equal(await isServed(), lookup === "acls-disabled");
    }
  });

  for (const [what, lookups, expected] of [
    ["the same grants", [structuredClone(readsWeb)], true],
    ["no server", [outage], true],
    ["other grants", [grantsWith([])], false],
    ["no token", [undefined], false],
    ["an overloaded server", [overload], false],
    ["an overloaded server, and then the same grants", [overload, readsWeb], true],
    ["an overloaded server, and then other grants", [overload, grantsWith([])], false],
  ] as const)
    it(`a stale view ${expected ? "still answers" : "does not answer"} after lookups of its token have found ${what}`, async () => {
      const { clock, servers, isServed } = await clientAfterRead(readsWeb);
      for (const lookup of lookups) {
        servers.lookup = lookup;
        await clock.advance(refreshInterval);
      }
      assert.equal(await isServed(), expected);
    });

  it("a stale view is discarded if the first lookup of its token failed, because its grants are unknown", async () => {
    const { clock, servers, isServed } = await clientAfterRead(overload);
    servers.lookup = grantsWith([]);
    await clock.advance(refreshInterval);
    assert.equal(await isServed(), false);
  });

  it("a read has a token confirmed again whose last lookup was refused", async () => {
    const { clock, servers, isServed } = await clientAfterRead(readsWeb);
    servers.lookup = overload;
    await clock.advance(refreshInterval);
    servers.lookup = readsWeb;
    await isServed();
    await settle();
    assert.equal(await isServed(), true);
  });
});
