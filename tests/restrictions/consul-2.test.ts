/**
 * What Consul 1.22 to 2.1 added to the records, through a client agent and in a secondary
 * datacenter.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { gunzipSync } from "node:zlib";
import { Fields } from "../../core/formats/codec/fields.ts";
import type { Struct } from "../../core/interfaces/endpoints/wire/values.ts";
import { aclConfig, managementSecret } from "../support/acl.ts";
import { type AgentHandle, createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { testIssuer, variable } from "../support/jwt.ts";
import { root } from "../support/system.ts";
import { createToken, type Json, MemoryCluster, manage, saveAndRestore, send, statusOf } from "./memory-cluster.ts";

const recorded = (name: string) => readFileSync(join(root, "tests/vectors/consul-2.1/additions", name));
const recordedJson = (name: string): Json => JSON.parse(recorded(`${name}.json`).toString());
const contentOf = ({ CreateIndex: _created, ModifyIndex: _modified, Hash: _hash, ...content }: Json) => content;
const propagation = 1500;

it("a snapshot of Consul 2.1 is restored with the names of its tokens, their format, and the curves of the mesh", async () => {
  await using agent = await createAgent({ listen: "none", config: aclConfig });
  const headers = { "X-Consul-Token": managementSecret };
  const restored = await agent.fetch("/v1/snapshot", { method: "PUT", headers, body: recorded("named-tokens.snap") });
  assert.equal(restored.status, 200, await restored.text());

  const read = async (path: string) => (await send(agent, "11111111-2222-4333-8444-555555555555", `GET ${path}`)).body;
  const tokens = await read("acl/tokens");
  for (const { AccessorID, Name } of recordedJson("acl-tokens"))
    assert.equal(tokens.find((token: Json) => token.AccessorID === AccessorID).Name, Name);
  assert.deepEqual(await read("acl/auth-method/jw"), recordedJson("acl-auth-method-jw"));
  assert.deepEqual(contentOf(await read("config/mesh/mesh")), contentOf(recordedJson("config-mesh-mesh")));
});

it("a snapshot has no Datacenters beside the failover Targets of a query, because Consul cannot update such a query", async () => {
  await using agent = await createAgent({ listen: "none", config: aclConfig });
  await manage(agent, "POST query", {
    Name: "q",
    Service: { Service: "web", Failover: { Targets: [{ Datacenter: "faraway" }] } },
  });
  const saved = await agent.fetch("/v1/snapshot", { headers: { "X-Consul-Token": managementSecret } });
  const archive = gunzipSync(await saved.arrayBuffer()).toString("latin1");
  assert.equal(archive.match(/faraway/g)?.length, 1);
  assert.match(archive, /Targets.{1,30}faraway/s);
});

describe("the additions of Consul 2.1", () => {
  const cluster = new MemoryCluster();
  let server: AgentHandle;
  let client: AgentHandle;
  let replica: AgentHandle;

  before(async () => {
    server = await cluster.startServer("server", { primary_datacenter: "dc1" });
    client = await cluster.startClient("client", server);
    replica = await cluster.startSecondary("dc2", server, { acl: { enable_token_replication: true } });
  });
  after(() => cluster.stop());

  it("the config entries of Consul 2.1 keep their fields in a snapshot and in a secondary datacenter", async () => {
    const entries = [recordedJson("config-mesh-mesh"), ...recordedJson("config-service-defaults")].map(contentOf);
    for (const entry of entries) await manage(client, "PUT config", entry);
    await saveAndRestore(client);
    await cluster.pass(propagation);

    for (const agent of [client, replica])
      for (const entry of entries)
        assert.deepEqual(contentOf(await manage(agent, `GET config/${entry.Kind}/${entry.Name ?? "mesh"}`)), entry);
  });

  for (const [body, error] of [
    [{ Kind: "mesh", TLS: { Incoming: { ECDHCurves: ["P-1"] } } }, /ECDHCurves\[0\] must be one of/],
    [{ Kind: "mesh", TLS: { Incoming: { TLSMinVersion: "TLSv1_1", ECDHCurves: ["P-256"] } } }, /TLSv1_2 or higher/],
    [{ Kind: "mesh", TLS: { Outgoing: { ECDHCurves: ["X25519"] } } }, /lacks P-256/],
    [
      { Kind: "service-defaults", Name: "a", UpstreamConfig: { Defaults: { PassiveHealthCheck: { consecutive_5xx: 0 } } } },
      /at least 1/,
    ],
  ] as const)
    it(`PUT /v1/config refuses an entry with ${error}`, async () => {
      assert.match((await send(client, managementSecret, "PUT config", body)).body, error);
    });

  const proxy = { Kind: "connect-proxy", Name: "proxy", Port: 1 };
  const catalogRegistration = { Node: "far", Address: "10.0.0.1" };
  const gateway = { Kind: "terminating-gateway", Name: "out" };
  for (const [field, line, body, reason] of [
    ["AI", "PUT agent/service/register", { Name: "a", AI: { Role: "agent" } }, /Consul Enterprise/],
    ["AI", "PUT catalog/register", { ...catalogRegistration, Service: { AI: { Role: "agent" } } }, /Consul Enterprise/],
    ["AI", "PUT txn", [{ Service: { Verb: "set", Service: { AI: { Role: "agent" } } } }], /Consul Enterprise/],
    [
      "LocalServicePorts",
      "PUT agent/service/register",
      { ...proxy, Proxy: { LocalServicePorts: [{ Port: 1 }] } },
      /Consul Enterprise/,
    ],
    ["Token", "PUT catalog/register", { ...catalogRegistration, Token: "secret" }, /X-Consul-Token/],
    ["IDPLogoutURL", "PUT acl/token", { IDPLogoutURL: "https://idp.test" }, /OIDC/],
    ["CredentialInjection", "PUT config", { ...gateway, CredentialInjection: { UDSPath: "a" } }, /Consul Enterprise/],
    ["Credential", "PUT config", { ...gateway, Services: [{ Name: "a", Credential: { Mode: "a" } }] }, /Consul Enterprise/],
    ["Partition", "PUT config", { ...gateway, Partition: "east" }, /Consul Enterprise/],
  ] as const)
    it(`${line} says why it refuses the field ${field} of Consul 2.1, and does not call it unknown`, async () => {
      const { status, body: text } = await send(client, managementSecret, line, body);
      assert.equal(status, 400);
      assert.ok(text.includes(field), text);
      assert.match(text, reason);
      assert.doesNotMatch(text, /unknown|invalid/);
    });

  it("PUT /v1/catalog/register accepts the indexes of a node, and empty fields of Consul Enterprise", async () => {
    const Service = { Service: "a", AI: null, Proxy: { LocalServicePorts: [] } };
    assert.equal(
      await manage(client, "PUT catalog/register", { ...catalogRegistration, CreateIndex: 5, ModifyIndex: 6, Service }),
      true,
    );
  });

  it("the Name of a token is stored, changed, removed and replicated", async () => {
    const { AccessorID } = await manage(client, "PUT acl/token", { Name: "first" });
    for (const Name of ["second", undefined]) {
      await manage(client, `PUT acl/token/${AccessorID}`, { Name });
      await cluster.pass(propagation);
      for (const agent of [client, replica]) assert.equal((await manage(agent, `GET acl/token/${AccessorID}`)).Name, Name);
    }
  });

  it("a login names its token by the TokenNameFormat, which has a default and may use only known variables", async () => {
    const issuer = await testIssuer();
    const method = {
      Name: "ci",
      Type: "jwt",
      Config: { JWTValidationPubKeys: [issuer.pem], JWTSupportedAlgs: ["ES256"], ClaimMappings: { sub: "who" } },
    };
    const BearerToken = await issuer.sign({ sub: "Ana", iat: 1, exp: 4_000_000_000 });
    const loginName = async () => (await send(client, "", "POST acl/login", { AuthMethod: "ci", BearerToken })).body.Name;
    const setFormat = (TokenNameFormat: string) => manage(client, "PUT acl/auth-method/ci", { ...method, TokenNameFormat });
    await manage(client, "PUT acl/auth-method", method);
    await manage(client, "PUT acl/binding-rule", { AuthMethod: "ci", BindType: "service", BindName: "web" });
    assert.match(await loginName(), /^jwt-ci-\d+$/);

    await setFormat(`by-${variable("value.who")}`);
    assert.match(await loginName(), /^by-Ana-\d+$/);
    await assert.rejects(setFormat(variable("value.other")), /TokenNameFormat.*unknown variable/);
  });

  it("a service with named ports has the default port in its tagged addresses, and a proxy cannot have such ports", async () => {
    const { Service } = recordedJson("data-dir-service-file");
    const registration = { Name: "shop", Address: Service.Address, Port: 8080, Ports: Service.Ports };
    await manage(client, "PUT agent/service/register", { ...registration, Port: 0 });
    assert.deepEqual((await manage(client, "GET agent/service/shop")).TaggedAddresses, Service.TaggedAddresses);

    const gateway = manage(client, "PUT agent/service/register", { ...registration, Kind: "mesh-gateway" });
    await assert.rejects(gateway, /Ports cannot be set for a mesh-gateway/);
  });

  const proxyWith = (settings: object) => ({
    Kind: "connect-proxy",
    Port: 21_000,
    Proxy: { DestinationServiceName: "web", ...settings },
  });
  const catalogBody = (proxy: object) => ({ Node: "server", SkipNodeUpdate: true, Service: { Service: "web-proxy", ...proxy } });

  it("raw configuration for Envoy in a proxy needs mesh:write at the agent, in the catalog and in a transaction", async () => {
    const { SecretID } = await createToken(client, "service_prefix::write node_prefix::read");
    const Upstreams = [{ DestinationName: "db", LocalBindPort: 1, Config: { EnvoyClusterJSON: "{}" } }];
    for (const proxy of [proxyWith({ Config: { envoy_public_listener_json: "{}" } }), proxyWith({ Upstreams })]) {
      const sidecar = { Name: "web", Connect: { SidecarService: { Proxy: proxy.Proxy } } };
      for (const [line, body] of [
        ["PUT agent/service/register", { Name: "web-proxy", ...proxy }],
        ["PUT agent/service/register", sidecar],
        ["PUT catalog/register", catalogBody(proxy)],
        ["PUT txn", [{ Service: { Verb: "set", Node: "server", Service: catalogBody(proxy).Service } }]],
      ] as const) {
        assert.match(JSON.stringify((await send(client, SecretID, line, body)).body), /Permission denied.*mesh/, line);
        assert.equal(await statusOf(client, managementSecret, line, body), 200, line);
      }
    }
  });

  it("raw configuration for Envoy that an agent has merged from proxy-defaults needs no mesh:write", async () => {
    const { SecretID } = await createToken(client, "service_prefix::write");
    await manage(client, "PUT config", { Kind: "proxy-defaults", Name: "global", Config: { envoy_tracing_json: "central" } });
    const register = (envoy_tracing_json: string) =>
      statusOf(client, SecretID, "PUT catalog/register", catalogBody(proxyWith({ Config: { envoy_tracing_json } })));
    assert.deepEqual([await register("central"), await register("own")], [200, 403]);
  });

  const writes: readonly (readonly [method: string, args: (later: Struct) => Struct])[] = [
    ["KVS.Apply", (later) => ({ Op: "set", DirEnt: { Key: "a", ...later } })],
    ["Txn.Apply", (later) => ({ Ops: [{ KV: { Verb: "set", DirEnt: { Key: "a", ...later } } }] })],
    ["Catalog.Register", (later) => ({ Node: "x", Address: "10.0.0.1", ...later })],
    ["Catalog.Register", (later) => ({ Node: "x", Address: "10.0.0.1", Service: { Service: "s", ...later } })],
    ["Catalog.Register", (later) => ({ Node: "x", Address: "10.0.0.1", Check: { CheckID: "c", ...later } })],
    ["Session.Apply", (later) => ({ Op: "create", Session: { Node: "server", ...later } })],
    ["PreparedQuery.Apply", (later) => ({ Op: "create", Query: { Name: "q", Service: { Service: "s", ...later } } })],
    ["ACL.TokenSet", (later) => ({ Create: true, ACLToken: later })],
    ["ACL.PolicySet", (later) => ({ Policy: { Name: "p", ...later } })],
    ["ConfigEntry.Apply", (later) => ({ Op: "upsert", EntryKind: "service-defaults", Entry: { Name: "s", ...later } })],
    [
      "Intention.Apply",
      (later) => ({ Op: "upsert", Intention: { SourceName: "a", DestinationName: "b", Action: "deny", ...later } }),
    ],
  ];
  for (const [method, args] of writes)
    it(`${method} refuses ${JSON.stringify(args({ Rack: 1 }))}, and accepts it if the unknown field is empty`, async () => {
      const call = (Rack: number) => cluster.call(server, method, { Token: managementSecret, ...args({ Rack }) });
      await assert.rejects(call(1), /cannot store the field (Service\.)?Rack of/);
      await call(0);
    });

  it("Operator.FeatureGateGet tells an agent that may write its node that there are no gates", async () => {
    const { SecretID } = await createToken(client, "node:n1:write");
    const call = (Node: string) => cluster.call(server, "Operator.FeatureGateGet", { Token: SecretID, Node, AllowStale: true });
    const reply = new Fields(await call("n1"));
    assert.deepEqual([reply.list("Features"), reply.flag("Uninitialized")], [[], true]);
    await assert.rejects(call("n2"), /Permission denied/);
  });
});
