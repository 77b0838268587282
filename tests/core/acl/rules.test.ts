/** tests/interop/acl-rules.test.ts compares errors and decisions with those of the real Consul. */
import { comparedName } from "../../../core/acl/authorizer.ts";
import { checkNewRules, parseRules } from "../../../core/acl/rules.ts";
import { templates } from "../../../core/acl/templates.ts";
import { AgentError } from "../../../core/types/errors.ts";
import { finish } from "../../../core/types/steps.ts";
import { policyCharactersMax } from "../../../core/types/work-limits.ts";
import { callerWith, grantsWith } from "../../support/acl-grants.ts";
import { damaged, permissions, policyTexts } from "../../support/acl-rules.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { fc } from "../../support/property.ts";
import { rulesText } from "../../../plugins/acl/explain.ts";
import { templateFault } from "../../../plugins/acl/admin/sources.ts";

const accessBy = (...texts: string[]) => callerWith(grantsWith(texts)).authorizer;

describe("the rules of a policy", () => {
  it("mean the same in HCL and JSON, in any order of policies, and when repeated", () => {
    fc.assert(
      fc.property(
        policyTexts,
        policyTexts,
        (one, two) => accessBy(one.hcl, two.hcl).id === accessBy(two.json, one.json, two.hcl).id,
      ),
    );
  });

  it("are parsed or rejected, however damaged they are", () => {
    const texts = policyTexts.chain(({ hcl, json }) => fc.constantFrom(hcl, json));
    const survives = (text: string): boolean => {
      try {
        return Array.isArray(finish(parseRules(text)));
      } catch (error) {
        return error instanceof AgentError && error.code === "rejected";
      }
    };
    fc.assert(fc.property(damaged(damaged(texts)), survives), { numRuns: 1000 });
  });

  it("are rejected if their JSON is broken, too deep or too long", () => {
    assert.throws(() => finish(parseRules('{"acl":"read"\n "key":{"a":{"policy":"deny"}}}')), /At 2:2: expected ',' or '}'/);
    assert.throws(() => finish(parseRules('{"key":')), /Failed to parse ACL rules: At 1:8/);
    assert.throws(() => finish(parseRules(`{"a":${"[".repeat(100_000)}`)), /nesting is deeper/);
    assert.throws(() => finish(parseRules(" ".repeat(policyCharactersMax + 1))), /split them into several policies/);
  });

  it("are written so that no name can add a rule", () => {
    const unit = fc.constantFrom('"', "\\", "${", "}", "\n", "\r", "\0", "\x1b", "é", "😀", "\u202e", ' acl = "write" ');
    fc.assert(
      fc.property(fc.string({ unit }), (name) => {
        const rules = [{ resource: "key", name, isPrefix: false, level: "read" }] as const;
        assert.deepEqual(finish(parseRules(rulesText(rules))), rules);
      }),
    );
  });
});

describe("an Access", () => {
  it("follows the exact rule, else the longest prefix, and the strongest of equals", () => {
    fc.assert(
      fc.property(policyTexts, fc.string({ unit: fc.constantFrom("a", "b", "c"), maxLength: 4 }), ({ hcl }, name) => {
        const ranked = finish(parseRules(hcl))
          .filter((rule) => rule.resource === "key" && (rule.isPrefix ? name.startsWith(rule.name) : name === rule.name))
          .map((rule) => ({
            rule,
            rank: (rule.isPrefix ? rule.name.length : 9) * 10 + ["read", "list", "write", "deny"].indexOf(rule.level),
          }))
          .sort((left, right) => right.rank - left.rank);
        assert.deepEqual(accessBy(hcl).decide({ resource: "key", action: "read", name }).rule, ranked[0]?.rule);
      }),
      { numRuns: 300 },
    );
  });

  it("allows all names below a prefix exactly if it allows each of them", () => {
    const names = ["", "a", "ab", "abc", "ac", "b", "A"].flatMap((name) => [name, `${name}z`]);
    fc.assert(
      fc.property(policyTexts, fc.constantFrom("allow", "deny"), ({ hcl }, defaultPolicy) => {
        const { authorizer } = callerWith(grantsWith([hcl]), defaultPolicy);
        for (const { resource, action, name = "" } of permissions) {
          if (action !== "read" && action !== "list") continue;
          const each = [`${name}z`, ...names].every(
            (other) =>
              !comparedName(resource, other).startsWith(comparedName(resource, name)) ||
              authorizer.allows(resource, action, other),
          );
          assert.equal(authorizer.allowsAll(resource, action, name), each, `${resource}:${action} ${name}`);
        }
      }),
    );
  });

  it("ignores the case of the names that the catalog folds, except for a certificate", () => {
    const access = accessBy('service "Kv" { policy = "write" } node_prefix "N" { policy = "read" } key "a" { policy = "read" }');
    const allowed = [access.allows("service", "write", "\u212aV"), access.allows("node", "read", "n1")];
    assert.deepEqual([...allowed, access.allows("key", "read", "A")], [true, true, false]);
    const mayBe = (name: string) => access.decide({ resource: "service", action: "write", name, isIdentity: true }).isAllowed;
    assert.deepEqual(["Kv", "kv"].map(mayBe), [true, false]);
  });

  it("has another id for each difference in permissions", () => {
    const texts = [
      "",
      ...['key "a"', 'key "b"', 'key_prefix "a"', 'node "a"'].flatMap((head) => [
        `${head} { policy = "read" }`,
        `${head} { policy = "deny" }`,
      ]),
    ];
    const ids = texts.flatMap((text) => [accessBy(text).id, callerWith(grantsWith([text]), "allow").authorizer.id]);
    assert.equal(new Set(ids).size, ids.length);
  });

  it("lets a denial win in any case of letters", () => {
    assert.equal(accessBy('key "a" { policy = "write" }', 'key "a" { policy = "DENY" }').allows("key", "read", "a"), false);
  });

  it("allows nothing if a policy cannot be parsed", () => {
    const { authorizer } = callerWith(grantsWith(['key "a" { policy = "write" }', '{"key":']), "allow");
    assert.deepEqual(
      permissions.filter((permission) => authorizer.decide(permission).isAllowed),
      [],
    );
  });
});

describe("identities and templated policies", () => {
  it("count only in their datacenters", () => {
    for (const datacenter of ["dc1", "dc2"]) {
      const { authorizer } = callerWith(
        grantsWith([], {
          serviceIdentities: [{ service: "web", datacenters: [datacenter] }],
          nodeIdentities: [{ node: "n1", datacenter }],
          templatedPolicies: [{ template: "builtin/dns", name: "", datacenters: [datacenter] }],
        }),
      );
      const allowed = [
        authorizer.allows("service", "write", "web-sidecar-proxy"),
        authorizer.allows("node", "write", "n1"),
        authorizer.allows("query", "read", "q"),
      ];
      assert.deepEqual(allowed, Array(3).fill(datacenter === "dc1"));
      assert.equal(authorizer.allows("service", "write", "web2"), false);
    }
  });

  it("write nothing beyond their purpose (CVE-2023-2816)", () => {
    const resources = [
      "acl",
      "agent",
      "event",
      "intention",
      "key",
      "keyring",
      "node",
      "operator",
      "query",
      "service",
      "session",
    ] as const;
    const writes = (template: string): string => {
      const { authorizer } = callerWith(grantsWith([], { templatedPolicies: [{ template, name: "own", datacenters: [] }] }));
      const allowed = (name: string) => resources.filter((resource) => authorizer.allows(resource, "write", name)).join();
      return `${template}: ${allowed("own")} / ${allowed("other")}`.trim();
    };
    assert.deepEqual([...templates.keys()].map(writes), [
      "builtin/service: service /",
      "builtin/node: node /",
      "builtin/dns:  /",
      "builtin/api-gateway: service /",
      "builtin/nomad-server: acl,service / acl,service",
      "builtin/nomad-client: service / service",
    ]);
  });

  it("lets an API gateway read the mesh", () => {
    const templatedPolicies = [{ template: "builtin/api-gateway", name: "own", datacenters: [] }];
    const { authorizer } = callerWith(grantsWith([], { templatedPolicies }));
    assert.deepEqual([authorizer.allows("mesh", "read", ""), authorizer.allows("mesh", "write", "")], [true, false]);
  });

  it("need a known template and a valid name", () => {
    assert.equal(templateFault({ template: "builtin/service", name: "web" }), undefined);
    assert.match(templateFault({ template: "constructor", name: "web" }) ?? "", /no such/);
    assert.match(templateFault({ template: "builtin/node", name: "" }) ?? "", /name is required/);
    assert.match(templateFault({ template: "builtin/node", name: 'a" {' }) ?? "", /invalid name/);
  });
});

describe("the rules of a new policy", () => {
  const unknown = {
    key_prefx: 'key_prefix "" { policy = "read" } key_prefx "secret/" { policy = "deny" }',
    intention: 'service "web" { policy = "write" intention = "DENY" }',
    keys: '{"keys": {"secret": {"policy": "deny"}}}',
    kee: '{"kee": {"secret": {"policy": "\\u0064eny"}}}',
    namespace: 'namespace "default" { key "secret" { policy = "deny" } }',
  };
  for (const [word, text] of Object.entries(unknown)) {
    it(`are refused for a deny under the unknown word ${word}, but stay valid once stored`, () => {
      assert.throws(() => finish(checkNewRules(text)), { message: new RegExp(`the word "${word}" is unknown`) });
      finish(parseRules(text));
    });
  }

  it("are refused for a deny that a later value overrides, and for a prefix rule in the legacy syntax", () => {
    assert.throws(() => finish(checkNewRules('operator = "deny" operator = "write"')), /root.operator is set again/);
    assert.throws(() => finish(checkNewRules('key "a" { policy = "deny" policy = "read" }')), /key\[0\].Policy is set again/);
    assert.throws(() => finish(checkNewRules('key_prefix "a" { policy = "deny" }', "legacy")), /"key_prefix" is unknown/);
  });

  it("may have unknown words that deny nothing, and the resources of later versions", () => {
    finish(checkNewRules('key "a" { policy = "deny" } later "deny" { policy = "read" } mesh = "deny" peering = "deny"'));
  });
});
