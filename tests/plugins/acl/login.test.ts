/** tests/interop/acl-login.test.ts compares claims, settings and errors with the real Consul. */

import { SignJWT, UnsecuredJWT } from "jose";
import { text, utf8 } from "../../../core/base/bytes.ts";
import type { JsonObject } from "../../../core/base/types/json.ts";
import type { HttpClientRequest } from "../../../core/ports/http.ts";
import type { BindingRuleWithId } from "../../../plugins/acl/login/binding.ts";
import { Authenticator } from "../../../plugins/acl/login/login.ts";
import { recordingLogger } from "../../core/interfaces/endpoints/rpc-pair.ts";
import { testAuthority } from "../../support/certificates.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { testIssuer, variable } from "../../support/jwt.ts";
import { selectorCases, selectorClaims, selectorMappings } from "../../support/selectors.ts";
import { constantRandom, VirtualClock } from "../../support/virtual-clock.ts";
import { kubernetesLogins } from "./kubernetes-logins.ts";

const [issuer, otherIssuer, { ca }] = await Promise.all([testIssuer(), testIssuer(), testAuthority()]);
const now = new VirtualClock().wall() / 1000;
const valid = { iat: now, exp: now + 3600 };
const ruleOf = (more: Partial<BindingRuleWithId> = {}): BindingRuleWithId => ({
  id: "r1",
  authMethod: "m",
  selector: "",
  bindType: "service",
  bindName: "web",
  bindVariable: "",
  ...more,
});

/** `pages` has the answers of the other system, by URL. */
function methodOf(type: string, config: JsonObject, pages: Record<string, unknown> = {}) {
  const clock = new VirtualClock();
  const requests: HttpClientRequest[] = [];
  const request = async (outgoing: HttpClientRequest) => {
    requests.push(outgoing);
    const page = pages[outgoing.url];
    return {
      status: page ? 200 : 404,
      statusText: "",
      headers: {},
      truncated: false,
      body: utf8(JSON.stringify(page ?? "private")),
    };
  };
  const logins = new Authenticator({ clock, httpClient: { request }, logger: recordingLogger([]), random: constantRandom() });
  const method = { id: "m", type, config };
  const bind = async (bearer: string | Promise<string>, rules = [ruleOf()]) => logins.bind(method, rules, await bearer, "dc1");
  const services = async (...given: Parameters<typeof bind>) =>
    (await bind(...given)).serviceIdentities.map(({ service }) => service);
  return { clock, requests, bind, services, check: () => logins.checkMethod(method) };
}

describe("a login with a JWT", () => {
  const config = { JWTValidationPubKeys: [issuer.pem], ClaimMappings: { sub: "name" }, ListClaimMappings: { groups: "groups" } };

  for (const algorithm of ["RS256", "PS256", "ES256", "ES384", "ES512", "EdDSA"]) {
    it(`JWT login verifies ${algorithm} unless JWTSupportedAlgs excludes it`, async () => {
      const { pem, sign } = await testIssuer(algorithm);
      const method = methodOf("jwt", { JWTValidationPubKeys: [otherIssuer.pem, pem] });
      await method.check();
      assert.deepEqual(await method.services(sign(valid)), ["web"]);
      await assert.rejects(
        methodOf("jwt", { JWTValidationPubKeys: [pem], JWTSupportedAlgs: ["RS512"] }).bind(sign(valid)),
        /no known key/,
      );
    });
  }

  it("JWT login rejects forged tokens and fetches no URL from their headers", async () => {
    const { bind, requests } = methodOf("jwt", config);
    const [header, payload, signature] = (await issuer.sign(valid)).split(".");
    const forgeries = {
      "no algorithm": new UnsecuredJWT(valid).encode(),
      "no signature": `${header}.${payload}.`,
      "the public key as an HMAC secret": new SignJWT(valid).setProtectedHeader({ alg: "HS256" }).sign(utf8(issuer.pem)),
      "other claims": `${header}.${(await otherIssuer.sign({ ...valid, sub: "root" })).split(".")[1]}.${signature}`,
      "its own key": otherIssuer.sign(valid, { jwk: otherIssuer.jwk }),
      "the address of its own key": otherIssuer.sign(valid, { jku: "https://outsider.test/keys", kid: "../../key" }),
    };
    for (const [name, forgery] of Object.entries(forgeries)) await assert.rejects(bind(forgery), /no known key/, name);
    assert.deepEqual(requests, []);
  });

  it("JWT login gives each concurrent bearer token only its own bindings (CVE-2023-3518)", async () => {
    const { services } = methodOf("jwt", config);
    const rules = [
      ruleOf({ selector: "value.name == ann", bindName: "ann" }),
      ruleOf({ selector: 'name in value and value.name matches "^b"', bindName: variable("value.name") }),
      ruleOf({ selector: "ops in list.groups", bindName: "ops" }),
      ruleOf({ selector: "value.unmapped == x", bindName: "unmapped" }),
      ruleOf({ authMethod: "other", bindName: "foreign" }),
    ];
    const bearers = [{ sub: "ann" }, { sub: "bob", groups: ["ops"] }, { sub: "eve", groups: "devops" }, {}];
    const bound = await Promise.all(bearers.map((claims) => services(issuer.sign({ ...valid, ...claims }), rules)));
    assert.deepEqual(bound, [["ann"], ["bob", "ops"], [], []]);
  });

  it("JWT login skips a binding rule whose `matches` selector names a missing claim, unlike Consul", async () => {
    const { services } = methodOf("jwt", { ...config, ...selectorMappings });
    const rules = [ruleOf({ selector: 'value.lacks matches "^x$"' })];
    assert.deepEqual(await services(issuer.sign({ ...valid, ...selectorClaims }), rules), []);
  });

  for (const [selector, isSelected] of selectorCases) {
    it(`JWT login ${isSelected ? "applies" : "does not apply"} the binding rule with selector ${selector}`, async () => {
      const { services } = methodOf("jwt", { ...config, ...selectorMappings });
      const bound = await services(issuer.sign({ ...valid, ...selectorClaims }), [ruleOf({ selector })]);
      assert.deepEqual(bound, isSelected ? ["web"] : []);
    });
  }

  it("JWT login fails on an invalid stored selector, naming the binding rule but not the selector", async () => {
    for (const selector of ["serviceaccount.name == private", "private =="]) {
      const rules = [ruleOf(), ruleOf({ id: "r2", selector, bindType: "role", bindName: "denials" })];
      await assert.rejects(methodOf("jwt", config).bind(issuer.sign(valid), rules), {
        message: /^(?!.*private).*rule r2: it is not valid/,
      });
    }
  });

  it("JWT login interpolates a missing claim into a bind name as an empty string", async () => {
    const rules = [ruleOf({ bindName: `web${variable("value.name")}` })];
    assert.deepEqual(await methodOf("jwt", config).services(issuer.sign(valid), rules), ["web"]);
  });

  it("JWT login supports every bind type and removes duplicate bindings", async () => {
    const name = variable("value.name");
    const rules = ["service", "service", "node", "role", "policy"].map((bindType) => ruleOf({ bindType, bindName: name }));
    rules.push(ruleOf({ bindType: "templated-policy", bindName: "builtin/node", bindVariable: name }));
    assert.deepEqual(await methodOf("jwt", config).bind(issuer.sign({ ...valid, sub: "Ann" }), rules), {
      rules,
      serviceIdentities: [{ service: "ann", datacenters: [] }],
      nodeIdentities: [{ node: "ann", datacenter: "dc1" }],
      roles: [{ id: "", name: "ann" }],
      policies: [{ id: "", name: "ann" }],
      templatedPolicies: [{ template: "builtin/node", name: "ann", datacenters: [] }],
    });
  });

  it("JWT login rejects claim values that would turn into another name or inject an ACL rule", async () => {
    for (const sub of ["", '" { policy = "write" }', "web\n", "\u212aafka", variable("value.name"), 2 ** 60]) {
      const bound = methodOf("jwt", config).bind(issuer.sign({ ...valid, sub }), [ruleOf({ bindName: variable("value.name") })]);
      await assert.rejects(bound, /is invalid|too large/, String(sub));
    }
  });

  it("JWT login fails instead of skipping a binding rule whose selector is too costly to evaluate", async () => {
    const rules = [
      ruleOf(),
      ruleOf({ selector: 'value.name matches "1.{0,60}0.{20}guest$|^guest"', bindType: "role", bindName: "denials" }),
    ];
    const bind = (sub: string) => methodOf("jwt", config).bind(issuer.sign({ ...valid, sub }), rules);
    assert.equal((await bind("guest")).roles.length, 1);
    const noise = Array.from({ length: 3000 }, (_, at) => at.toString(2)).join("");
    await assert.rejects(bind(`${noise}${"0".repeat(21)}guest`), /cannot evaluate the selector/);
  });

  it("JWT login errors omit the credentials in JWKSURL", async () => {
    const { bind } = methodOf("jwt", { JWKSURL: "https://ann:password@id.test/keys?key=password" });
    await assert.rejects(bind("a.b.c"), { message: 'fetching keys: "https://id.test/keys" answered with status 404' });
  });

  it("JWT login follows JWKS key rotation and rate-limits the refetches caused by unknown keys", async () => {
    const published = { keys: [issuer.jwk] };
    const { bind, clock, requests } = methodOf(
      "jwt",
      { JWKSURL: "https://id.test/keys", JWKSCACert: ca },
      { "https://id.test/keys": published },
    );
    await bind(issuer.sign(valid));
    for (let tries = 0; tries < 3; tries++) await assert.rejects(bind(otherIssuer.sign(valid)), /no known key/);
    assert.deepEqual(
      requests.map(({ tls }) => tls),
      [{ caPem: [ca] }],
    );
    published.keys.push(otherIssuer.jwk);
    await clock.advance(5000);
    await bind(otherIssuer.sign(valid));
    published.keys.shift();
    await clock.advance(5 * 60_000);
    await assert.rejects(bind(issuer.sign(valid)), /no known key/);
  });

  it("JWT login finds keys by OIDC discovery and requires a matching issuer and TLS", async () => {
    const iss = "https://id.test";
    const discovering = (more: object) =>
      methodOf(
        "jwt",
        { OIDCDiscoveryURL: iss },
        {
          [`${iss}/.well-known/openid-configuration`]: { issuer: iss, jwks_uri: `${iss}/keys`, ...more },
          [`${iss}/keys`]: { keys: [issuer.jwk] },
        },
      );
    assert.deepEqual(await discovering({}).services(issuer.sign({ ...valid, iss })), ["web"]);
    await assert.rejects(discovering({}).bind(issuer.sign({ ...valid, iss: `${iss}/tenant` })), /invalid issuer/);
    await assert.rejects(discovering({ issuer: "https://other.test" }).check(), /issuer did not match/);
    await assert.rejects(discovering({ jwks_uri: "http://id.test/keys" }).check(), /without TLS/);
    await assert.rejects(discovering({ jwks_uri: `${iss}/none` }).check(), /answered with status 404$/);
  });
});

describe("a login with a Kubernetes service account", () => {
  const config = { Host: "https://k8s.test", CACert: ca, ServiceAccountJWT: "the.reviewer.token" };
  const user = { username: "system:serviceaccount:shop:cart", uid: "u1" };
  const rules = [ruleOf({ selector: "serviceaccount.namespace == shop", bindName: variable("serviceaccount.name") })];
  const reviewing = (status: object, annotations = {}) =>
    methodOf("kubernetes", config, {
      "https://k8s.test/apis/authentication.k8s.io/v1/tokenreviews": { status },
      "https://k8s.test/api/v1/namespaces/shop/serviceaccounts/cart": { metadata: { annotations } },
    });

  it("Kubernetes login rate-limits TokenReview requests for invalid bearer tokens", async () => {
    const { bind, requests, clock } = reviewing({ authenticated: false });
    for (let times = 0; times < 100; times++) bind("a.b.c", rules).catch(() => {});
    await clock.advance(0);
    await clock.advance(1000);
    assert.ok(requests.length >= 40 && requests.length <= 61, `${requests.length}`);
  });

  it("Kubernetes login sends the bearer token to the API server in a TokenReview", async () => {
    const { services, check, requests } = reviewing({ authenticated: true, user });
    await check();
    assert.deepEqual(await services("a.b.c", rules), ["cart"]);
    const { method, headers, tls, body = utf8("") } = requests[0] as HttpClientRequest;
    assert.deepEqual(
      [method, headers?.["Authorization"], tls, JSON.parse(text(body)).spec],
      ["POST", "Bearer the.reviewer.token", { caPem: [ca] }, { token: "a.b.c" }],
    );
  });

  for (const { name, annotations, service } of kubernetesLogins)
    it(name, async () => {
      assert.deepEqual(await reviewing({ authenticated: true, user }, annotations).services("a.b.c", rules), [service]);
    });

  it("Kubernetes login rejects anything but an authenticated service account", async () => {
    const others = ["admin", "system:node:shop:cart", "system:serviceaccount:shop:../secrets"].map((username) => ({
      authenticated: true,
      user: { username },
    }));
    for (const status of [
      { user },
      { authenticated: "true", user },
      { authenticated: true, error: "expired", user },
      ...others,
    ]) {
      await assert.rejects(reviewing(status).bind("a.b.c", rules), { message: /^lookup failed/ });
    }
  });

  it("the Kubernetes auth method treats no setting as a file path (CVE-2026-2808)", async () => {
    for (const key of ["CACert", "ServiceAccountJWT", "token_path", "CACertFile"]) {
      const { check, requests } = methodOf("kubernetes", { ...config, [key]: "/etc/passwd" });
      await assert.rejects(check(), /Invalid Auth Method/, key);
      assert.deepEqual(requests, []);
    }
  });
});
