import { CatalogResolver } from "../../../../core/agent/acl/catalog-resolver.ts";
import type { AclConfig } from "../../../../core/config/acl.ts";
import { policyCharactersMax, tokenRulesCharactersMax } from "../../../../core/scheduling/limits/work-limits.ts";
import { parseRules } from "../../../../core/state/acl/rules.ts";
import { linksTo, putPolicy } from "../../../support/acl-records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { crypto, Fixture } from "./fixture.ts";

const long = Array.from({ length: 1000 }, (_, at) => `key:k${at}:read`).join(" ");

/** Begins to resolve a token with long rules, on a clock that moves whenever it is read. */
async function compiling() {
  const fixture = new Fixture();
  const { clock, catalog } = fixture;
  fixture.grant("long", long);
  fixture.grant("short", "key:a:read");
  const monotonic = clock.monotonic.bind(clock);
  let reads = 0;
  clock.monotonic = () => monotonic() + reads++ / 100;
  const config = { datacenter: "dc1", acl: { defaultPolicy: "deny" } as AclConfig };
  const store = { isFresh: () => true, fresh: async () => {}, hasLeader: () => true };
  const resolver = new CatalogResolver({ clock, catalog, crypto, config, store });
  const outcome = resolver
    .resolve("long")
    .then(({ authorizer }) => `allowed: ${authorizer.allows("key", "read", "k999")}`, String);
  await resolver.resolve("short");
  assert.ok(reads > 0);
  assert.equal(resolver.resolveNow("long"), undefined);
  return { fixture, outcome };
}

describe("long ACL policies", () => {
  for (const [name, meanwhile, expected] of [
    ["CatalogResolver serves other tokens while it compiles a long policy", () => {}, /allowed: true/],
    [
      "CatalogResolver uses the new rules when a long policy is replaced during compilation",
      (fixture: Fixture) => fixture.grant("long", `${long} key:k999:deny`),
      /allowed: false/,
    ],
    [
      "CatalogResolver rejects a token that is deleted while its long policy compiles",
      (fixture: Fixture) => fixture.apply({ kind: "aclDelete", table: "tokens", id: "id-long" }),
      /ACL not found/,
    ],
  ] as const) {
    it(name, async () => {
      const { fixture, outcome } = await compiling();
      meanwhile(fixture);
      await fixture.clock.advance(1000);
      assert.match(await outcome, expected);
    });
  }

  it("parseRules yields repeatedly within long blocks, lists, labels and JSON", () => {
    const many = (part: string) => part.repeat(5000);
    for (const text of [`a { ${many("b = 1 ")} }`, `a = [${many("1,")}]`, `${many("a ")} {}`, `{"a": [${many("1,")}]}`])
      assert.ok([...parseRules(text)].length > 10, text.slice(0, 20));
  });

  it("a token is rejected when its policies together exceed tokenRulesCharactersMax", async () => {
    const fixture = new Fixture();
    const ids = Array.from({ length: tokenRulesCharactersMax / policyCharactersMax + 1 }, (_, at) => `p${at}`);
    fixture.apply(...ids.map((id) => putPolicy(id, { rules: " ".repeat(policyCharactersMax) })));
    fixture.grant("t", "", { policies: linksTo(...ids) });
    await assert.rejects(fixture.read("t", { kind: "nodes" }), /id-t have more than \d+ characters. Detach/);
  });
});
