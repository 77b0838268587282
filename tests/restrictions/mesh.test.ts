/** The fields of intentions, config entries and the CA. tests/plugins/connect has the rest. */
import { X509Certificate } from "node:crypto";
import { after, before } from "node:test";
import type { AgentHandle } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { createToken, MemoryCluster, manage, saveAndRestore, statusOf } from "./memory-cluster.ts";

const hour = 3_600_000;
const propagation = 1500;

describe("the service mesh in two datacenters", () => {
  const cluster = new MemoryCluster();
  let server: AgentHandle;
  let client: AgentHandle;
  let secondary: AgentHandle;

  before(async () => {
    // With this default, a restriction that gets lost allows the connection.
    const config = { connect: { enabled: true }, default_intention_policy: "allow" };
    server = await cluster.startServer("server", { ...config, primary_datacenter: "dc1" });
    client = await cluster.startClient("client", server, config);
    secondary = await cluster.startSecondary("dc2", server, config);
    await manage(client, "PUT config", { Kind: "proxy-defaults", Config: { protocol: "http" } });
    await manage(client, "PUT config", { Kind: "jwt-provider", Name: "sso", JSONWebKeySet: { Local: { Filename: "keys" } } });
  });
  after(() => cluster.stop());

  /** Returns the verdict on a connection, on which all agents must agree. */
  async function isAuthorized(source: string, Target: string): Promise<boolean> {
    const request = { Target, ClientCertURI: `spiffe://a.consul/ns/default/dc/dc1/svc/${source}` };
    const verdicts = new Set<boolean>();
    for (const agent of [server, client, secondary])
      verdicts.add((await manage(agent, "POST agent/connect/authorize", request)).Authorized);
    assert.equal(verdicts.size, 1, `the agents disagree about ${source} => ${Target}`);
    return verdicts.has(true);
  }

  const denyAll = { Name: "*", Action: "deny" };
  const allowWeb = { Name: "web", Action: "allow" };
  /** The fields of each destination's intentions, and which of "web" and "api" they allow. */
  const destinations: Record<string, readonly [fields: object, allowed: readonly string[]]> = {
    deny: [{ Sources: [{ Name: "web", Action: "deny" }] }, ["api"]],
    allow: [{ Sources: [allowWeb] }, ["web", "api"]],
    "deny-others": [{ Sources: [denyAll, allowWeb] }, ["web"]],
    "allow-others": [
      {
        Sources: [
          { Name: "*", Action: "allow" },
          { Name: "web", Action: "deny" },
        ],
      },
      ["api"],
    ],
    permissions: [{ Sources: [{ Name: "web", Permissions: [{ Action: "allow", HTTP: { PathPrefix: "/v1" } }] }] }, ["api"]],
    peer: [{ Sources: [denyAll, { ...allowWeb, Peer: "partner" }] }, []],
    jwt: [{ Sources: [allowWeb], JWT: { Providers: [{ Name: "sso" }] } }, ["api"]],
  };

  it("the Action, Permissions, Peer and JWT of intentions replace cached verdicts at every agent, and survive a restore", async () => {
    for (const Name of Object.keys(destinations)) assert.equal(await isAuthorized("web", Name), true);

    for (const [Name, [fields]] of Object.entries(destinations)) {
      await manage(client, "PUT config", { Kind: "service-intentions", Name, ...fields });
      await manage(client, "PUT config", await manage(client, `GET config/service-intentions/${Name}`));
    }
    await saveAndRestore(client);
    await cluster.pass(propagation);

    for (const [name, [, allowed]] of Object.entries(destinations))
      for (const source of ["web", "api"])
        assert.equal(await isAuthorized(source, name), allowed.includes(source), `${source} => ${name}`);
  });

  it("an intention with an ID denies at every agent after its Action is updated, and no longer after its deletion", async () => {
    const intention = { SourceName: "web", DestinationName: "legacy" };
    const { ID } = await manage(client, "POST connect/intentions", { ...intention, Action: "allow" });
    await cluster.pass(propagation);
    assert.equal(await isAuthorized("web", "legacy"), true);

    await manage(client, `PUT connect/intentions/${ID}`, { ...intention, Action: "deny" });
    await cluster.pass(propagation);
    assert.equal(await isAuthorized("web", "legacy"), false);

    await manage(client, `DELETE connect/intentions/${ID}`);
    await cluster.pass(propagation);
    assert.equal(await isAuthorized("web", "legacy"), true);
  });

  it("the fields of config entries that restrict proxies reach every agent unchanged, also after a restore", async () => {
    const HTTP = { PathExact: "/admin", Methods: ["GET"], Header: [{ Name: "role", Exact: "guest", Invert: true }] };
    const restricting = [
      { Kind: "service-intentions", Name: "admin", Sources: [{ Name: "web", Permissions: [{ Action: "deny", HTTP }] }] },
      { Kind: "service-defaults", Name: "admin", Protocol: "http", MutualTLSMode: "strict", MaxInboundConnections: 5 },
      { Kind: "mesh", TransparentProxy: { MeshDestinationsOnly: true }, TLS: { Incoming: { TLSMinVersion: "TLSv1_3" } } },
    ];
    for (const entry of restricting) await manage(client, "PUT config", entry);
    await saveAndRestore(client);
    await cluster.pass(propagation);

    for (const agent of [server, client, secondary]) {
      const { Sources } = await manage(agent, "GET config/service-intentions/admin");
      assert.deepEqual(Sources[0].Permissions, [{ Action: "deny", HTTP }]);
      const { MutualTLSMode, MaxInboundConnections } = await manage(agent, "GET config/service-defaults/admin");
      assert.deepEqual([MutualTLSMode, MaxInboundConnections], ["strict", 5]);
      const { TransparentProxy, TLS } = await manage(agent, "GET config/mesh/mesh");
      assert.deepEqual([TransparentProxy.MeshDestinationsOnly, TLS.Incoming.TLSMinVersion], [true, "TLSv1_3"]);
    }
  });

  it("a leaf certificate names one service and datacenter, is no CA, and is not served from the cache to other tokens", async () => {
    const owner = await createToken(client, "service:web:write");
    const reader = await createToken(client, "service:web:read service:api:write");
    await cluster.pass(propagation);

    for (const agent of [client, secondary]) {
      const leaf = new X509Certificate((await manage(agent, "GET agent/connect/ca/leaf/web")).CertPEM);
      const onlyName = new RegExp(`^URI:spiffe://[\\w-]+\\.consul/ns/default/dc/${agent.config.datacenter}/svc/web$`);
      assert.match(leaf.subjectAltName ?? "", onlyName);
      assert.equal(leaf.ca, false);

      const statusWith = (secret: string) => statusOf(agent, secret, "GET agent/connect/ca/leaf/web");
      assert.deepEqual(
        [await statusWith(owner.SecretID), await statusWith(reader.SecretID), await statusWith("")],
        [200, 403, 403],
      );
    }
  });

  it("a leaf certificate expires after 72 hours by default, or after LeafCertTTL, also when the CA was restored", async () => {
    const hoursOf = async (service: string) => {
      const { validTo } = new X509Certificate((await manage(client, `GET agent/connect/ca/leaf/${service}`)).CertPEM);
      return Math.round((Date.parse(validTo) - cluster.clock.wall()) / hour);
    };
    await cluster.pass(1000);
    assert.equal(await hoursOf("first"), 72);

    const { Provider, Config } = await manage(client, "GET connect/ca/configuration");
    await manage(client, "PUT connect/ca/configuration", { Provider, Config: { ...Config, LeafCertTTL: "2h" } });
    await saveAndRestore(client);
    await cluster.pass(1000);
    assert.equal(await hoursOf("second"), 2);
  });
});
