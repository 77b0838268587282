/** The fields of auth methods and binding rules. tests/plugins/acl has the signatures. */
import { after, before } from "node:test";
import { override, tokens as ports } from "../../adapters/composition/internals/tokens.ts";
import { utf8 } from "../../core/base/bytes.ts";
import type { EpochMillis } from "../../core/base/types/ids.ts";
import type { HttpClient } from "../../core/ports/http.ts";
import { Authenticator } from "../../plugins/acl/login/login.ts";
import { recordingLogger } from "../core/interfaces/endpoints/rpc-pair.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { testIssuer } from "../support/jwt.ts";
import { constantRandom, VirtualClock } from "../support/virtual-clock.ts";
import { createPolicy, type Json, MemoryCluster, manage, saveAndRestore, send, statusOf } from "./memory-cluster.ts";

const [issuer, otherIssuer] = await Promise.all([testIssuer(), testIssuer()]);
const minute = 60_000;

const audience = { BoundAudiences: ["consul", "mesh"] };

/** The claims `iat`, `nbf` and `exp` are given in seconds from now, and null leaves one out. */
function signAt(now: EpochMillis, claims: Json): Promise<string> {
  const signed = { iat: 0, exp: 600, ...claims };
  for (const time of ["iat", "nbf", "exp"])
    signed[time] = typeof signed[time] === "number" ? signed[time] + Math.floor(now / 1000) : undefined;
  return issuer.sign(signed);
}

describe("the claims of a JWT", () => {
  async function verify(Config: object, claims: object): Promise<void> {
    const clock = new VirtualClock();
    const httpClient = { request: () => assert.fail("the keys are in the Config") };
    const logins = new Authenticator({ clock, httpClient, logger: recordingLogger([]), random: constantRandom() });
    const config = { JWTValidationPubKeys: [issuer.pem], ...Config };
    await logins.bind({ id: "m", type: "jwt", config }, [], await signAt(clock.wall(), claims), "dc1");
  }

  const cases: readonly (readonly [config: object, accepted: object, refused: object, error: RegExp])[] = [
    [{ BoundIssuer: "us" }, { iss: "us" }, { iss: "them" }, /invalid issuer/],
    [{ BoundIssuer: "us" }, { iss: "us" }, {}, /invalid issuer/],
    [audience, { aud: ["other", "mesh"] }, { aud: "other" }, /does not match any bound audience/],
    [audience, { aud: "consul" }, {}, /does not match any bound audience/],
    [{ BoundIssuer: "", BoundAudiences: [] }, { iss: "anybody" }, { aud: "other" }, /no audiences are bound/],
    [{}, { iat: -600, exp: -60 }, { iat: -600, exp: -61 }, /token is expired/],
    [{}, { nbf: 60 }, { nbf: 61 }, /not valid yet/],
    [{}, { nbf: 0, iat: 60 }, { nbf: 0, iat: 61 }, /issued in the future/],
    [{}, { iat: -210, exp: null }, { iat: -211, exp: null }, /token is expired/],
    [{}, { iat: null, exp: 210 }, { iat: null, exp: 211 }, /not valid yet/],
    [{}, {}, { iat: null, exp: null }, /no issue time/],
    [{ ClockSkewLeeway: "10s" }, { iat: -600, exp: -10 }, { iat: -600, exp: -11 }, /token is expired/],
    [{ ClockSkewLeeway: 10e9 }, { nbf: 10 }, { nbf: 11 }, /not valid yet/],
    [{ ClockSkewLeeway: "-1s" }, { iat: -600, exp: 0 }, { iat: -600, exp: -1 }, /token is expired/],
    [{ ExpirationLeeway: "10s" }, { iat: -70, exp: null }, { iat: -71, exp: null }, /token is expired/],
    [{ NotBeforeLeeway: "10s" }, { iat: null, exp: 70 }, { iat: null, exp: 71 }, /not valid yet/],
  ];
  const json = JSON.stringify;
  for (const [Config, accepted, refused, error] of cases)
    it(`an auth method with the Config ${json(Config)} accepts the claims ${json(accepted)}, but not ${json(refused)}`, async () => {
      await verify(Config, accepted);
      await assert.rejects(verify(Config, refused), error);
    });
});

describe("logins at a client agent", () => {
  const cluster = new MemoryCluster();
  let server: AgentHandle;
  let client: AgentHandle;
  let secondary: AgentHandle;

  before(async () => {
    server = await cluster.startServer("server", { primary_datacenter: "dc1" });
    client = await cluster.startClient("client", server, { acl: { token_ttl: "0s" } });
    secondary = await cluster.startSecondary("dc2", server, { acl: { enable_token_replication: true } });
  });
  after(() => cluster.stop());

  /** Creates a method that trusts `issuer`, with a rule that binds the service "web". */
  async function createMethod(fields: Json = {}, ruleFields: object = {}): Promise<{ method: Json; rule: Json }> {
    const Config = { JWTValidationPubKeys: [issuer.pem], ClaimMappings: { sub: "name" }, ...fields.Config };
    const method = await manage(client, "PUT acl/auth-method", { Name: crypto.randomUUID(), Type: "jwt", ...fields, Config });
    const binding = { AuthMethod: method.Name, BindType: "service", BindName: "web", ...ruleFields };
    return { method, rule: await manage(client, "PUT acl/binding-rule", binding) };
  }

  /** Returns the token, or the text of the error. */
  async function logIn(method: Json, claims: object = {}): Promise<Json> {
    // Failed logins are rate limited.
    await cluster.pass(1000);
    const BearerToken = await signAt(cluster.clock.wall(), claims);
    return (await send(client, "", "POST acl/login", { AuthMethod: method.Name, BearerToken })).body;
  }

  const isValidAt = async (agent: AgentHandle, token: Json) =>
    (await statusOf(agent, token.SecretID, "GET catalog/nodes")) === 200;
  const mayWrite = async ({ SecretID }: Json, resource: "service" | "node", name: string, agent = server) =>
    (await agent.api.acl.resolve(SecretID)).authorizer.allows(resource, "write", name);

  /** Writes the records back as they were read, and passes them through a snapshot. */
  async function updateAndRestore(...created: readonly { method: Json; rule: Json }[]): Promise<void> {
    for (const { method, rule } of created)
      for (const path of [`acl/auth-method/${method.Name}`, `acl/binding-rule/${rule.ID}`])
        await manage(client, `PUT ${path}`, await manage(client, `GET ${path}`));
    await saveAndRestore(client);
  }

  it("an update of the Config applies to the next login with an auth method that is in use, also after a restore", async () => {
    const { method } = await createMethod();
    assert.equal(await isValidAt(server, await logIn(method)), true);
    const update = (change: object) =>
      manage(client, `PUT acl/auth-method/${method.Name}`, { ...method, Config: { ...method.Config, ...change } });

    await update({ JWTValidationPubKeys: [otherIssuer.pem] });
    assert.match(await logIn(method), /no known key/);

    await update({ ...audience, BoundIssuer: "us", ClockSkewLeeway: "-1s" });
    await saveAndRestore(client);
    const claims = { iss: "us", aud: "mesh" };
    assert.match(await logIn(method, { ...claims, iss: "them" }), /invalid issuer/);
    assert.match(await logIn(method, { ...claims, aud: "other" }), /does not match any bound audience/);
    assert.match(await logIn(method, { ...claims, nbf: 10 }), /not valid yet/);
    assert.equal(await isValidAt(server, await logIn(method, claims)), true);
  });

  it("a login's token expires after MaxTokenTTL, also after updates and a restore, and never without it", async () => {
    const limited = await createMethod({ MaxTokenTTL: "5m" });
    const unlimited = await createMethod({ MaxTokenTTL: "0s" });
    const early = await logIn(limited.method);
    await manage(client, `PUT acl/token/${early.AccessorID}`, { ...early, ExpirationTime: undefined });
    await updateAndRestore(limited);
    const tokens = [early, await logIn(limited.method), await logIn(unlimited.method)];
    const validities = () => Promise.all(tokens.map((token) => isValidAt(client, token)));

    cluster.stepWallClock(5 * minute - 5000);
    assert.deepEqual(await validities(), [true, true, true]);
    cluster.stepWallClock(5001);
    assert.deepEqual(await validities(), [false, false, true]);
  });

  it("a MaxTokenTTL that an update adds applies to the next login, even of a global token", async () => {
    const { method } = await createMethod({ TokenLocality: "global" });
    await manage(client, `PUT acl/auth-method/${method.Name}`, { ...method, MaxTokenTTL: "1m" });
    const token = await logIn(method);
    assert.equal(await isValidAt(client, token), true);

    cluster.stepWallClock(minute + 1);
    assert.equal(await isValidAt(client, token), false);
  });

  it("a login's token is valid in another datacenter only with the TokenLocality global, also after an update and a restore", async () => {
    const created = await Promise.all(["", "local", "global"].map((TokenLocality) => createMethod({ TokenLocality })));
    await updateAndRestore(...created);

    const tokens: Json[] = [];
    for (const { method } of created) tokens.push(await logIn(method));
    await cluster.pass(1500);
    assert.deepEqual(await Promise.all(tokens.map((token) => isValidAt(client, token))), [true, true, true]);
    assert.deepEqual(await Promise.all(tokens.map((token) => isValidAt(secondary, token))), [false, false, true]);
  });

  it("a binding rule binds only the bearers that its Selector matches, also after an update and a restore", async () => {
    const created = await createMethod({}, { Selector: "" });
    assert.equal(await mayWrite(await logIn(created.method, { sub: "eve" }), "service", "web"), true);

    await manage(client, `PUT acl/binding-rule/${created.rule.ID}`, { ...created.rule, Selector: "value.name == ann" });
    await updateAndRestore(created);
    assert.equal(await mayWrite(await logIn(created.method, { sub: "ann" }), "service", "web"), true);
    assert.match(await logIn(created.method, { sub: "eve" }), /no binding rule grants/);

    await manage(client, `DELETE acl/binding-rule/${created.rule.ID}`);
    assert.match(await logIn(created.method, { sub: "ann" }), /no binding rule grants/);
  });

  it("a binding rule grants only the record of its BindType, although the other types have the same name", async () => {
    await createPolicy(client, "service:by-policy:write", { Name: "shared" });
    await manage(client, "PUT acl/role", { Name: "shared", ServiceIdentities: [{ ServiceName: "by-role" }] });
    const permissions = {
      service: ["service", "shared"],
      node: ["node", "shared"],
      policy: ["service", "by-policy"],
      role: ["service", "by-role"],
    } as const;

    const { method, rule } = await createMethod();
    for (const BindType of Object.keys(permissions)) {
      await manage(client, `PUT acl/binding-rule/${rule.ID}`, { ...rule, BindType, BindName: "shared" });
      const token = await logIn(method);
      for (const [type, [resource, name]] of Object.entries(permissions))
        assert.equal(await mayWrite(token, resource, name), type === BindType, `${BindType} and ${type}`);
    }
  });

  for (const BindType of ["policy", "role"]) {
    const addRule = (method: Json, BindName: string) =>
      manage(client, "PUT acl/binding-rule", { AuthMethod: method.Name, BindType, BindName, Selector: "value.name == guest" });

    it(`a login is denied while the ${BindType} of a matching binding rule is missing, although another rule grants access`, async () => {
      const { method } = await createMethod();
      const rule = await addRule(method, "limits");
      const denial = new RegExp(
        `^(?!.*limits).*Permission denied: the ${BindType} of the binding rule ${rule.ID} does not exist`,
      );
      assert.match(await logIn(method, { sub: "guest" }), denial);
      assert.equal(await mayWrite(await logIn(method, { sub: "ann" }), "service", "web"), true);

      const record = await manage(client, `PUT acl/${BindType}`, { Name: "Limits" });
      assert.equal(await mayWrite(await logIn(method, { sub: "guest" }), "service", "web"), true);
      await manage(client, `PUT acl/${BindType}/${record.ID}`, { Name: "renamed" });
      assert.match(await logIn(method, { sub: "guest" }), denial);
    });

    it(`a login skips a missing ${BindType} whose name comes from a claim`, async () => {
      const { method } = await createMethod();
      await addRule(method, `team-\${value.name}`);
      assert.equal(await mayWrite(await logIn(method, { sub: "guest" }), "service", "web"), true);
    });
  }

  it("the node identity of a global login token applies only in the datacenter of the login", async () => {
    const { method } = await createMethod({ TokenLocality: "global" }, { BindType: "node", BindName: "n1" });
    const token = await logIn(method);
    await cluster.pass(1500);
    assert.deepEqual([await mayWrite(token, "node", "n1"), await mayWrite(token, "node", "n1", secondary)], [true, false]);
  });

  it("deleting an auth method revokes its tokens in all datacenters, also after an update and a restore", async () => {
    const { method } = await createMethod({ TokenLocality: "global" });
    const token = await logIn(method);
    await manage(client, `PUT acl/token/${token.AccessorID}`, { ...token, AuthMethod: "" });
    await assert.rejects(manage(client, `PUT acl/token/${token.AccessorID}/clone`, {}), /created from an auth method/);
    await saveAndRestore(client);
    await cluster.pass(1500);
    assert.equal(await isValidAt(secondary, token), true);

    await manage(client, `DELETE acl/auth-method/${method.Name}`);
    await cluster.pass(1500);
    assert.deepEqual([await isValidAt(client, token), await isValidAt(secondary, token)], [false, false]);
    assert.match(await logIn(method), /ACL not found/);
  });

  it("a logout revokes only its own token, and only one that a login has created", async () => {
    const { method } = await createMethod({ TokenLocality: "global" });
    const tokens = [await logIn(method), await logIn(method), await manage(client, "PUT acl/token", {})];
    await cluster.pass(1500);

    assert.equal(await statusOf(secondary, tokens[0].SecretID, "POST acl/logout"), 200);
    assert.equal(await statusOf(client, tokens[2].SecretID, "POST acl/logout"), 403);
    await cluster.pass(1500);
    for (const agent of [client, secondary])
      assert.deepEqual(await Promise.all(tokens.map((token) => isValidAt(agent, token))), [false, true, true]);
    await assert.rejects(manage(client, "PUT acl/token", { AuthMethod: method.Name }), /disallowed outside of Login/);
  });
});

describe("a login that waits for the keys of its issuer", () => {
  for (const record of ["binding rule", "auth method"])
    it(`a login gets no token if its ${record} is restricted while its JWT is being verified`, async () => {
      let onRequest = async (): Promise<unknown> => undefined;
      const httpClient: HttpClient = {
        async request() {
          await onRequest();
          return {
            status: 200,
            statusText: "",
            headers: {},
            body: utf8(JSON.stringify({ keys: [issuer.jwk] })),
            truncated: false,
          };
        },
      };
      await using cluster = new MemoryCluster();
      const server = await cluster.startServer(
        "server",
        {},
        { overrides: [override(ports.port("httpClient"), () => httpClient)] },
      );
      const method = await manage(server, "PUT acl/auth-method", {
        Name: "m",
        Type: "jwt",
        Config: { JWKSURL: "https://id.test/keys" },
      });
      const rule = await manage(server, "PUT acl/binding-rule", { AuthMethod: "m", BindType: "service", BindName: "web" });

      const Config = { JWTValidationPubKeys: [otherIssuer.pem] };
      onRequest = () =>
        record === "binding rule"
          ? manage(server, `DELETE acl/binding-rule/${rule.ID}`)
          : manage(server, "PUT acl/auth-method/m", { ...method, Config });
      const BearerToken = await signAt(cluster.clock.wall(), {});
      const { body } = await send(server, "", "POST acl/login", { AuthMethod: "m", BearerToken });
      assert.match(JSON.stringify(body), /the auth method has just changed/);
    });
});
