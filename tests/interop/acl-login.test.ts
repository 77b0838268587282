/** The same auth methods, binding rules and JWTs go to our agent and to the real Consul. */
import { after, before } from "node:test";
import { aclConfig, managementSecret } from "../support/acl.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { testIssuer, variable } from "../support/jwt.ts";
import { findPeer } from "../support/peer.ts";
import { RunningAgent } from "../support/program.ts";
import { selectorCases, selectorClaims, selectorMappings } from "../support/selectors.ts";

const found = findPeer("consul");
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);

const issuer = await testIssuer();

/** Changes to a login that succeeds. `times` are seconds from now. */
interface Case {
  readonly config?: object;
  readonly rule?: object;
  readonly claims?: object;
  readonly times?: Readonly<Record<string, number>>;
  readonly bearer?: string;
}

const cases: readonly Case[] = [
  ...[{}, { iat: -100 }, { iat: -400 }, { iat: 400 }, { exp: -10 }, { exp: -100 }, { exp: 100 }, { exp: 400 }].map((times) => ({
    times,
  })),
  { times: { nbf: 400, exp: 900 } },
  { times: { nbf: 0, iat: 400, exp: 900 } },
  { times: { exp: -10 }, config: { ClockSkewLeeway: -1 } },
  { times: { iat: -400 }, config: { ExpirationLeeway: 600e9 } },
  ...[{}, { iss: "a" }, { iss: "b" }].map((claims) => ({ claims, config: { boundissuer: "a" } })),
  ...[{}, { aud: "a" }, { aud: ["b", "a"] }, { aud: "ab" }].map((claims) => ({ claims, config: { BoundAudiences: ["a"] } })),
  ...[{ aud: "a" }, { svc: "WEB" }, { svc: 7 }, { svc: true }, { svc: {} }, { svc: "a b" }, { svc: null }].map((claims) => ({
    claims,
  })),
  { config: { ClaimMappings: { "/a/b~1c/0": "name" } }, claims: { a: { "b/c": ["deep"] } } },
  ...[["ops"], "ops", ["devops"], null].map((groups) => ({ claims: { groups }, rule: { Selector: "ops in list.groups" } })),
  ...["value.name != web", "value.zz == a", "serviceaccount.name == a", "list.groups == a"].map((Selector) => ({
    rule: { Selector },
  })),
  ...selectorCases.map(([Selector]) => ({
    config: selectorMappings,
    claims: selectorClaims,
    rule: { Selector, BindName: "web" },
  })),
  ...["", "Web", "${", variable("value.zz"), `a-${variable("list.groups")}`].map((BindName) => ({ rule: { BindName } })),
  ...["", "zz", "node", "role"].map((BindType) => ({ rule: { BindType } })),
  ...["", "a.b"].map((bearer) => ({ bearer })),
  ...[
    { Zed: 1 },
    { JWTValidationPubKeys: [] },
    { JWTValidationPubKeys: ["zz"] },
    { JWKSURL: "http://127.0.0.1:1" },
    { JWKSCACert: "zz" },
    { JWTSupportedAlgs: ["HS256"] },
    { ClaimMappings: { a: "x", b: "x" } },
  ].map((config) => ({ config })),
];

/** Returns the first refusal, or else the identities of the token. */
async function logIn(
  url: string,
  AuthMethod: string,
  { config, rule, claims, times = { iat: 0 }, bearer }: Case,
): Promise<unknown> {
  const moments = Object.fromEntries(
    Object.entries(times).map(([claim, seconds]) => [claim, Math.floor(Date.now() / 1000) + seconds]),
  );
  const Config = {
    JWTValidationPubKeys: [issuer.pem],
    ClaimMappings: { svc: "name" },
    ListClaimMappings: { groups: "groups" },
    ...config,
  };
  let result = "";
  for (const [method, path, body] of [
    ["PUT", "auth-method", { Name: AuthMethod, Type: "jwt", Config }],
    ["PUT", "binding-rule", { AuthMethod, BindType: "service", BindName: variable("value.name"), ...rule }],
    ["POST", "login", { AuthMethod, BearerToken: bearer ?? (await issuer.sign({ svc: "web", ...moments, ...claims })) }],
  ] as const) {
    const response = await fetch(`${url}/v1/acl/${path}?token=${managementSecret}`, { method, body: JSON.stringify(body) });
    result = await response.text();
    // Our denials go on with their reason, and one of Consul's texts has a typo.
    if (!response.ok)
      return `${path} ${response.status} ${result.replace(/^(Permission denied).*/, "$1").replace("validation field", "validation failed")}`;
  }
  const { ServiceIdentities, NodeIdentities } = JSON.parse(result);
  return { ServiceIdentities, NodeIdentities };
}

describe("logins at our agent and at Consul 1.8.7", { skip }, () => {
  let theirs: RunningAgent;
  let ours: AgentHandle;
  before(async () => {
    const args = [
      "-dev",
      "-grpc-port=-1",
      `-hcl=disable_update_check = true acl { enabled = true tokens { master = "${managementSecret}" } }`,
    ];
    theirs = await RunningAgent.start({
      command: "path" in found ? found.path : "",
      args,
      ready: /member joined, marking health alive/,
    });
    ours = await createAgent({ config: aclConfig });
  });
  after(() => Promise.all([theirs?.stop(), ours?.stop()]));

  cases.forEach((given, at) => {
    it(`JWT login has the same result as in Consul for ${JSON.stringify(given)}`, async () => {
      assert.deepEqual(
        await logIn(`${ours.url}`, `m${at}`, given),
        await logIn(`http://127.0.0.1:${theirs.ports.http}`, `m${at}`, given),
      );
    });
  });
});
