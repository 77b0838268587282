/**
 * Answers that the tests of the Go package `api` of Consul 2.1 check, and that no recording has.
 * No distribution packages those tests, so their requests are repeated here. The second group has
 * answers and effects that follow from Consul's source.
 */
import { hostname } from "node:os";
import { type Address, formatAddress } from "../../core/ports/mod.ts";
import { aclConfig, managementSecret, tokenWith } from "../support/acl.ts";
import { lookUp } from "../support/dns.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { waitFor } from "../support/wait-limit.ts";

type Agent = Pick<Awaited<ReturnType<typeof createAgent>>, "fetch">;

/** Resolves with the JSON of the answer, or rejects with its status and text. */
async function send({ fetch }: Agent, line: string, body?: unknown, token = "") {
  const [method = "", path] = line.split(" ");
  const response = await fetch(`/v1/${path}`, {
    method,
    headers: { "X-Consul-Token": token },
    body: JSON.stringify(body) ?? null,
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text}`);
  return JSON.parse(text || "null");
}

describe("responses that the Go client of Consul 2.1 expects", () => {
  it("GET /v1/config/ingress-gateway returns all limits in Defaults, and only the set ones in a service", async () => {
    await using agent = await createAgent();
    const Listeners = [{ Port: 1, Protocol: "tcp", Services: [{ Name: "a", Hosts: null, MaxConnections: 7 }] }];
    await send(agent, "PUT config", { Kind: "ingress-gateway", Name: "g", Defaults: { MaxConnections: 5 }, Listeners });
    const Defaults = { MaxConnections: 5, MaxPendingRequests: 0, MaxConcurrentRequests: 0 };
    for (const read of [await send(agent, "GET config/ingress-gateway/g"), ...(await send(agent, "GET config/ingress-gateway"))])
      assert.deepEqual([read.Defaults, read.Listeners], [Defaults, Listeners]);
  });

  it("PUT /v1/config?cas keeps the headers, TLS settings and limits of an ingress gateway", async () => {
    await using agent = await createAgent();
    await send(agent, "PUT config", { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
    const PassiveHealthCheck = { Interval: 500_000_000, MaxFailures: 20 };
    const entry = { Kind: "ingress-gateway", Name: "g", Meta: { a: "b" }, Defaults: { PassiveHealthCheck } };
    await send(agent, "PUT config", { ...entry, TLS: { Enabled: true, TLSMinVersion: "TLSv1_2" }, Listeners: null });
    const { ModifyIndex } = await send(agent, "GET config/ingress-gateway/g");
    const SDS = { ClusterName: "c", CertResource: "r" };
    const service = {
      Name: "a",
      Hosts: ["a.example.com"],
      TLS: { SDS },
      RequestHeaders: { Set: { "x-a": "b" } },
      ResponseHeaders: { Remove: ["x-a"] },
      MaxConnections: 1,
      MaxPendingRequests: 2,
      MaxConcurrentRequests: 3,
      PassiveHealthCheck,
    };
    const Listeners = [{ Port: 1, Protocol: "http", TLS: { Enabled: false, SDS }, Services: [service] }];
    const update = (index: number) =>
      send(agent, `PUT config?cas=${index}`, { ...entry, TLS: { Enabled: false, SDS }, Listeners });
    assert.deepEqual([await update(0), await update(ModifyIndex)], [false, true]);
    const [read] = await send(agent, "GET config/ingress-gateway");
    assert.deepEqual([read.Meta, read.Listeners, read.Defaults.PassiveHealthCheck], [entry.Meta, Listeners, PassiveHealthCheck]);
  });

  it("/v1/connect/ca/configuration returns RootCertTTL, and accepts TTLs in nanoseconds", async () => {
    await using agent = await createAgent();
    const first = await send(agent, "GET connect/ca/configuration");
    assert.deepEqual(first.Config, { IntermediateCertTTL: "8760h", LeafCertTTL: "72h", RootCertTTL: "87600h" });
    const day = 86_400e9;
    const lifetimes = { IntermediateCertTTL: 300 * day, RootCertTTL: 11 * 365 * day };
    const Config = { ...first.Config, ...lifetimes, PrivateKey: "", test_state: { foo: "bar" } };
    await send(agent, "PUT connect/ca/configuration", { ...first, Config });
    const second = await send(agent, "GET connect/ca/configuration");
    assert.deepEqual([second.Config, second.State], [Config, { foo: "bar" }]);
  });

  it("POST /v1/agent/connect/authorize gives ACLs as the reason for the default, even with ACLs off", async () => {
    await using agent = await createAgent();
    const request = { Target: "foo", ClientCertSerial: "fake", ClientCertURI: "spiffe://a.consul/ns/default/dc/ny1/svc/web" };
    const verdict = { Authorized: true, Reason: "Default behavior configured by ACLs" };
    assert.deepEqual(await send(agent, "POST agent/connect/authorize", request), verdict);
  });

  it("gauge names include the hostname even when no telemetry sink is configured", async () => {
    await using agent = await createAgent({ config: { telemetry: { disable_hostname: false } } });
    await waitFor(
      async () => JSON.stringify(await send(agent, "GET agent/metrics")),
      (text) => text.includes(`"consul.${hostname()}.runtime.alloc_bytes"`),
    );
  });

  it("GET /v1/acl/tokens filters by service name, and rejects two filters at once", async () => {
    await using agent = await createAgent({ config: aclConfig });
    const asRoot = (line: string, body?: unknown) => send(agent, line, body, managementSecret);
    const token = await asRoot("PUT acl/token", { ServiceIdentities: [{ ServiceName: "s" }] });
    assert.deepEqual([await asRoot("GET acl/tokens?servicename=s"), await asRoot("GET acl/tokens?servicename=t")], [[token], []]);
    const message = "500 can only filter by one of policy, role, serviceName, or methodName at a time";
    for (const filters of ["servicename=s&authmethod=a", `policy=${token.AccessorID}&role=${token.AccessorID}`])
      await assert.rejects(asRoot(`GET acl/tokens?${filters}`), { message });
  });

  it("403 errors explain the anonymous token, and that ACLs are not bootstrapped yet", async () => {
    await using agent = await createAgent({ config: { acl: { enabled: true, default_policy: "deny" } } });
    const list = (token: string) => send(agent, "GET acl/tokens", undefined, token);
    await assert.rejects(list(""), {
      message:
        "403 Permission denied: anonymous token lacks permission 'acl:read'. " +
        "The anonymous token is used implicitly when a request does not specify a token.",
    });
    await assert.rejects(list("root"), {
      message: "403 ACL system must be bootstrapped before making any requests that require authorization: ACL not found",
    });
    assert.equal((await list((await send(agent, "PUT acl/bootstrap")).SecretID)).length, 2);
    await assert.rejects(list("root"), { message: "403 ACL not found" });
  });

  it("GET /v1/agent/service/:id returns the same ContentHash as Consul 2.1 for a service", async () => {
    await using agent = await createAgent();
    const Checks = [{ TTL: "15s" }, { TTL: "30s" }];
    await send(agent, "PUT agent/service/register", { Name: "foo", Tags: ["bar", "baz"], Port: 8000, Checks });
    assert.deepEqual(await send(agent, "GET agent/service/foo"), {
      ID: "foo",
      Service: "foo",
      Tags: ["bar", "baz"],
      Meta: {},
      Port: 8000,
      Address: "",
      Weights: { Passing: 1, Warning: 1 },
      EnableTagOverride: false,
      ContentHash: "1d5d568c14309fa8",
      Datacenter: "dc1",
    });
  });

  it("GET /v1/agent/service/:id returns the same ContentHash as Consul 2.1 for a sidecar proxy", async () => {
    await using agent = await createAgent();
    const Config = { protocol: "http" };
    const Upstreams = [{ DestinationName: "web", LocalBindPort: 9191, Config }];
    const SidecarService = { Proxy: { Mode: "transparent", Config, Upstreams } };
    await send(agent, "PUT agent/service/register", { Name: "m", Port: 82, Connect: { SidecarService } });
    assert.equal((await send(agent, "GET agent/service/m-sidecar-proxy")).ContentHash, "ad9e2ca1ccf31b46");
  });

  it("GET /v1/agent/service/:id returns the same ContentHash as Consul 2.1 for a service with named ports", async () => {
    await using agent = await createAgent();
    const Ports = [
      { Name: "http", Port: 8080, Default: true },
      { Name: "metrics", Port: 9090 },
    ];
    await send(agent, "PUT agent/service/register", { Name: "p", Ports });
    assert.equal((await send(agent, "GET agent/service/p")).ContentHash, "7c2a504a7c99b592");
  });

  it("GET /v1/acl/token/:id?expanded on a client agent returns the server's ACL settings", async () => {
    await using server = await createAgent({ config: { ...aclConfig, node_name: "s" } });
    const acl = { enabled: true, down_policy: "deny", tokens: { default: managementSecret } };
    await using client = await createAgent({ config: { acl, server: false, node_name: "c", retry_join: [server.joinAddress] } });
    const read = await send(client, `GET acl/token/${(await send(client, "PUT acl/token", {})).AccessorID}?expanded=true`);
    assert.deepEqual([read.ResolvedByAgent, read.AgentACLDefaultPolicy, read.AgentACLDownPolicy], ["s", "deny", "extend-cache"]);
  });

  it("GET /v1/internal/ui/services reports ConnectedWithProxy, TransparentProxy and ConnectNative", async () => {
    await using agent = await createAgent();
    const sidecar = (Mode: string) => ({ SidecarService: { Proxy: { Mode } } });
    const instances = { a1: sidecar("transparent"), b1: sidecar(""), b2: sidecar("transparent"), c1: { Native: true } };
    for (const [ID, Connect] of Object.entries(instances))
      await send(agent, "PUT agent/service/register", { ID, Name: ID[0], Port: 80, Connect });
    const all: Record<string, unknown>[] = await send(agent, "GET internal/ui/services");
    const fields = ["Datacenter", "ConnectedWithProxy", "TransparentProxy", "ConnectNative"];
    assert.deepEqual(
      ["a", "b", "c"].map((name) => fields.map((field) => all.find((each) => each["Name"] === name)?.[field])),
      [
        ["dc1", true, true, false],
        ["dc1", true, false, false],
        ["dc1", false, false, true],
      ],
    );
  });
});

describe("behaviour derived from the source of Consul 1.21", () => {
  it("PUT /v1/operator/autopilot/configuration resets omitted settings to their defaults", async () => {
    await using agent = await createAgent();
    const write = async (settings: object) => {
      await send(agent, "PUT operator/autopilot/configuration", settings);
      const read = await send(agent, "GET operator/autopilot/configuration");
      return [read.CleanupDeadServers, read.LastContactThreshold, read.MaxTrailingLogs, read.ServerStabilizationTime];
    };
    const zeros = { CleanupDeadServers: false, LastContactThreshold: "0s", MaxTrailingLogs: 0, ServerStabilizationTime: null };
    assert.deepEqual(await write(zeros), [false, "0s", 0, "0s"]);
    assert.deepEqual(await write({ MinQuorum: 3 }), [true, "200ms", 250, "10s"]);
  });

  it("agent and catalog registration reject a Connect-native service without a port or socket path", async () => {
    await using agent = await createAgent();
    const Connect = { Native: true };
    const atAgent = (more: object) => send(agent, "PUT agent/service/register", { Name: "a", Connect, ...more });
    const inCatalog = (more: object) =>
      send(agent, "PUT catalog/register", { Node: "far", Address: "192.0.2.1", Service: { Service: "a", Connect, ...more } });
    await assert.rejects(atAgent({}), { message: /^400 .*Port or SocketPath must be set for a Connect native service/s });
    await assert.rejects(inCatalog({}), { message: /^500 .*Port or SocketPath must be set for a Connect native service/s });
    for (const more of [{ Port: 1 }, { SocketPath: "/a" }, { Ports: [{ Name: "http", Port: 1, Default: true }] }])
      await Promise.all([atAgent(more), inCatalog(more)]);
  });

  it("PUT /v1/catalog/register accepts a check whose node name differs only in case", async () => {
    await using agent = await createAgent();
    await send(agent, "PUT catalog/register", { Node: "far", Address: "192.0.2.1", Check: { Node: "FAR", Name: "c" } });
    assert.equal((await send(agent, "GET health/node/far"))[0].CheckID, "c");
  });

  it("Connect and ingress lookups without service:read return 403 from /v1/health and NXDOMAIN from DNS", async () => {
    const ports = { dns: 0 };
    await using server = await createAgent({ config: { ...aclConfig, ports } });
    const config = { ...aclConfig, ports, server: false, node_name: "c", retry_join: [server.joinAddress] };
    await using client = await createAgent({ config });
    const Service = { Service: "web", Port: 80, Connect: { Native: true } };
    await send(client, "PUT catalog/register", { Node: "far", Address: "192.0.2.1", Service }, managementSecret);
    const reader = await tokenWith(server.fetch, 'service "web" { policy = "read" } node "far" { policy = "read" }');
    for (const agent of [server, client]) {
      const dns = { address: "127.0.0.1", ports: { dns: (agent.api.addresses("dns")[0] as Address).port } };
      for (const list of ["connect", "ingress"]) {
        for (const query of ["", "?cached", "?index=1"])
          await assert.rejects(send(agent, `GET health/${list}/web${query}`), { message: /^403 .*'service:read' on "web"/ });
        assert.equal(await lookUp(dns, `web.${list}.consul`), "NXDOMAIN");
      }
      assert.equal((await send(agent, "GET health/connect/web", undefined, reader)).length, 1);
      assert.deepEqual([await send(agent, "GET health/service/web"), await send(agent, "GET catalog/connect/web")], [[], []]);
    }
  });

  it("GET /v1/operator/usage with ?index blocks until the catalog changes", async () => {
    await using agent = await createAgent();
    const register = (Node: string) => send(agent, "PUT catalog/register", { Node, Address: "192.0.2.1" });
    await register("first");
    const { Index } = await send(agent, "GET operator/usage");
    const waiting = send(agent, `GET operator/usage?index=${Index}`);
    // This read begins later, so a read that did not block would have ended before it.
    await send(agent, "GET operator/usage");
    await register("second");
    assert.ok((await waiting).Index > Index);
  });

  it("GET /v1/operator/usage?global omits a datacenter that denies the token", async () => {
    await using agent = await createAgent();
    await using other = await createAgent({ config: { ...aclConfig, datacenter: "dc2" } });
    await agent.cluster.join([formatAddress(other.api.addresses("serf_wan")[0] as Address)], "wan");
    const counted = async (token: string) =>
      Object.keys((await send(agent, "GET operator/usage?global", undefined, token)).Usage);
    await waitFor(
      () => counted(managementSecret),
      (names) => names.length === 2,
    );
    assert.deepEqual(await counted(""), ["dc1"]);
  });
});
