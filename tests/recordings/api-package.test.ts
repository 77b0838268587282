/**
 * Answers that the tests of the Go package `api` of Consul 1.21 check, and that no recording has.
 * No distribution packages those tests, so their requests are repeated here.
 */
import { hostname } from "node:os";
import { aclConfig, managementSecret } from "../support/acl.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { insist } from "../support/wait-limit.ts";

type Agent = Pick<Awaited<ReturnType<typeof createAgent>>, "fetch">;

/** Resolves with the JSON of the answer, or rejects with its status and text. */
async function ask({ fetch }: Agent, line: string, body?: unknown, token = "") {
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

describe("as the Go client of Consul 1.21 expects, an agent", () => {
  it("shows all limits in the defaults of an ingress gateway, and only the given ones of its services", async () => {
    await using agent = await createAgent();
    const Listeners = [{ Port: 1, Protocol: "tcp", Services: [{ Name: "a", Hosts: null, MaxConnections: 7 }] }];
    await ask(agent, "PUT config", { Kind: "ingress-gateway", Name: "g", Defaults: { MaxConnections: 5 }, Listeners });
    const Defaults = { MaxConnections: 5, MaxPendingRequests: 0, MaxConcurrentRequests: 0 };
    for (const read of [await ask(agent, "GET config/ingress-gateway/g"), ...(await ask(agent, "GET config/ingress-gateway"))])
      assert.deepEqual([read.Defaults, read.Listeners], [Defaults, Listeners]);
  });

  it("shows the lifetime of the CA's root, and takes its configuration back with nanoseconds", async () => {
    await using agent = await createAgent();
    const first = await ask(agent, "GET connect/ca/configuration");
    assert.deepEqual(first.Config, { IntermediateCertTTL: "8760h", LeafCertTTL: "72h", RootCertTTL: "87600h" });
    const day = 86_400e9;
    const lifetimes = { IntermediateCertTTL: 300 * day, RootCertTTL: 11 * 365 * day };
    const Config = { ...first.Config, ...lifetimes, PrivateKey: "", test_state: { foo: "bar" } };
    await ask(agent, "PUT connect/ca/configuration", { ...first, Config });
    const second = await ask(agent, "GET connect/ca/configuration");
    assert.deepEqual([second.Config, second.State], [Config, { foo: "bar" }]);
  });

  it("names the ACLs as the reason of a default authorization, even if they are off", async () => {
    await using agent = await createAgent();
    const question = { Target: "foo", ClientCertSerial: "fake", ClientCertURI: "spiffe://a.consul/ns/default/dc/ny1/svc/web" };
    const verdict = { Authorized: true, Reason: "Default behavior configured by ACLs" };
    assert.deepEqual(await ask(agent, "POST agent/connect/authorize", question), verdict);
  });

  it("has the host name in its gauges, even if nothing collects them", async () => {
    await using agent = await createAgent({ config: { telemetry: { disable_hostname: false } } });
    await insist(
      async () => JSON.stringify(await ask(agent, "GET agent/metrics")),
      (text) => text.includes(`"consul.${hostname()}.runtime.alloc_bytes"`),
    );
  });

  it("lists tokens by one filter, and refuses two", async () => {
    await using agent = await createAgent({ config: aclConfig });
    const asRoot = (line: string, body?: unknown) => ask(agent, line, body, managementSecret);
    const token = await asRoot("PUT acl/token", { ServiceIdentities: [{ ServiceName: "s" }] });
    assert.deepEqual([await asRoot("GET acl/tokens?servicename=s"), await asRoot("GET acl/tokens?servicename=t")], [[token], []]);
    const message = "500 can only filter by one of policy, role, serviceName, or methodName at a time";
    for (const filters of ["servicename=s&authmethod=a", `policy=${token.AccessorID}&role=${token.AccessorID}`])
      await assert.rejects(asRoot(`GET acl/tokens?${filters}`), { message });
  });

  it("explains the anonymous token, and an unknown one before the bootstrap", async () => {
    await using agent = await createAgent({ config: { acl: { enabled: true, default_policy: "deny" } } });
    const list = (token: string) => ask(agent, "GET acl/tokens", undefined, token);
    await assert.rejects(list(""), {
      message:
        "403 Permission denied: anonymous token lacks permission 'acl:read'. " +
        "The anonymous token is used implicitly when a request does not specify a token.",
    });
    await assert.rejects(list("root"), {
      message: "403 ACL system must be bootstrapped before making any requests that require authorization: ACL not found",
    });
    assert.equal((await list((await ask(agent, "PUT acl/bootstrap")).SecretID)).length, 2);
    await assert.rejects(list("root"), { message: "403 ACL not found" });
  });

  it("gives a service Consul's ContentHash", async () => {
    await using agent = await createAgent();
    const Checks = [{ TTL: "15s" }, { TTL: "30s" }];
    await ask(agent, "PUT agent/service/register", { Name: "foo", Tags: ["bar", "baz"], Port: 8000, Checks });
    assert.deepEqual(await ask(agent, "GET agent/service/foo"), {
      ID: "foo",
      Service: "foo",
      Tags: ["bar", "baz"],
      Meta: {},
      Port: 8000,
      Address: "",
      Weights: { Passing: 1, Warning: 1 },
      EnableTagOverride: false,
      ContentHash: "3e352f348d44f7eb",
      Datacenter: "dc1",
    });
  });

  it("gives a proxy the ContentHash that the recordings have", async () => {
    await using agent = await createAgent();
    const Config = { protocol: "http" };
    const Upstreams = [{ DestinationName: "web", LocalBindPort: 9191, Config }];
    const SidecarService = { Proxy: { Mode: "transparent", Config, Upstreams } };
    await ask(agent, "PUT agent/service/register", { Name: "m", Port: 82, Connect: { SidecarService } });
    assert.equal((await ask(agent, "GET agent/service/m-sidecar-proxy")).ContentHash, "7a533b08fd5e803b");
  });

  it("expands a token with the settings of the server, if it is a client", async () => {
    await using server = await createAgent({ config: { ...aclConfig, node_name: "s" } });
    const acl = { enabled: true, down_policy: "deny", tokens: { default: managementSecret } };
    await using client = await createAgent({ config: { acl, server: false, node_name: "c", retry_join: [server.joinAddress] } });
    const read = await ask(client, `GET acl/token/${(await ask(client, "PUT acl/token", {})).AccessorID}?expanded=true`);
    assert.deepEqual([read.ResolvedByAgent, read.AgentACLDefaultPolicy, read.AgentACLDownPolicy], ["s", "deny", "extend-cache"]);
  });

  it("says in the summary of a service whether it has proxies, and whether all are transparent", async () => {
    await using agent = await createAgent();
    const sidecar = (Mode: string) => ({ SidecarService: { Proxy: { Mode } } });
    const instances = { a1: sidecar("transparent"), b1: sidecar(""), b2: sidecar("transparent"), c1: { Native: true } };
    for (const [ID, Connect] of Object.entries(instances))
      await ask(agent, "PUT agent/service/register", { ID, Name: ID[0], Port: 80, Connect });
    const all: Record<string, unknown>[] = await ask(agent, "GET internal/ui/services");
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
