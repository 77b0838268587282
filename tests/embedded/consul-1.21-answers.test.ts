/** Unusual requests to which Consul 1.21 responds differently from 1.8.7. */

import { aclConfig, hcl, managementSecret, tokenWith } from "../support/acl.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { waitFor } from "../support/wait-limit.ts";

/** Sends a GET, or a PUT if there is a body. */
async function request(agent: AgentHandle, path: string, body?: object, token = managementSecret) {
  const init = body === undefined ? {} : { method: "PUT", body: JSON.stringify(body) };
  const response = await agent.fetch(`/v1/${path}`, { ...init, headers: { "X-Consul-Token": token } });
  return { status: response.status, text: await response.text() };
}

const list = async (agent: AgentHandle, path: string) => JSON.parse((await request(agent, path)).text);
const register = (agent: AgentHandle, service: object) => request(agent, "agent/service/register", service);
const withSidecar = (SidecarService: object) => ({ Name: "web", Port: 80, Connect: { SidecarService } });
const upstream = { DestinationName: "db", LocalBindPort: 5432 };

describe("a registration that the servers would refuse", () => {
  const cases: Readonly<Record<string, readonly [object, RegExp]>> = {
    "a sidecar's upstream without a port": [withSidecar({ Proxy: { Upstreams: [{ DestinationName: "db" }] } }), /bind port/],
    "a sidecar with the same upstream twice": [withSidecar({ Proxy: { Upstreams: [upstream, upstream] } }), /duplicates/],
    "a sidecar that exposes an empty path": [withSidecar({ Proxy: { Expose: { Paths: [{ ListenerPort: 1 }] } } }), /empty path/],
    "a sidecar for a wildcard": [withSidecar({ Proxy: { DestinationServiceName: "*" } }), /wildcard/],
    "a sidecar that is Connect-native": [withSidecar({ Connect: { Native: true } }), /cannot also be Connect Native/],
    "a sidecar with the address 0.0.0.0": [withSidecar({ Address: "0.0.0.0" }), /Invalid service address/],
    "a zone without a region": [{ Name: "web", Locality: { Zone: "a" } }, /zone cannot be set without region/],
  };
  for (const [name, [service, message]] of Object.entries(cases))
    it(`an agent responds with 400 to ${name}, and registers nothing`, async () => {
      await using agent = await createAgent({ listen: "none" });
      const { status, text } = await register(agent, service);
      assert.equal(status, 400);
      assert.match(text, message);
      assert.deepEqual(await list(agent, "agent/services"), {});
    });

  it("the catalog refuses a service with a zone but no region", async () => {
    await using agent = await createAgent({ listen: "none" });
    const Service = { Service: "web", Locality: { Zone: "a" } };
    assert.match((await request(agent, "catalog/register", { Node: "n", Address: "10.0.0.1", Service })).text, /without region/);
  });

  it("an agent does not start with a proxy that has reserved metadata in its configuration", async () => {
    const proxy = { destination_service_name: "web" };
    const service = { name: "proxy", kind: "connect-proxy", port: 80, proxy, meta: { "consul-x": "1" } };
    await assert.rejects(createAgent({ listen: "none", config: { service } }), /reserved for internal use/);
  });

  it("an agent starts with a mesh gateway that has the metadata consul-wan-federation in a file, but not over HTTP", async () => {
    const service = { name: "gateway", kind: "mesh-gateway", port: 443, meta: { "consul-wan-federation": "1" } };
    await using agent = await createAgent({ listen: "none", logger() {}, config: { service } });
    assert.match(agent.config.warnings.join(), /servers will refuse service "gateway".*reserved for internal use/);
    assert.match((await register(agent, service)).text, /reserved for internal use/);
  });

  it("an agent with a service at 0.0.0.0 in its configuration starts, and syncs its other services", async () => {
    const services = [{ name: "bad", address: "0.0.0.0" }, { name: "good" }];
    await using agent = await createAgent({ listen: "none", config: { services } });
    const names = await waitFor(
      () => list(agent, "catalog/services"),
      (found) => "good" in found,
    );
    assert.ok(!("bad" in names));
  });

  it("GET /v1/catalog/gateway-services/ returns an empty list for an unknown gateway", async () => {
    await using agent = await createAgent({ listen: "none" });
    assert.deepEqual(await list(agent, "catalog/gateway-services/none"), []);
  });

  it("a registration whose checks repeat a long name is refused before its permissions are looked up", async () => {
    await using agent = await createAgent({ listen: "none", config: aclConfig });
    const name = "n".repeat(2000);
    const checks = (check: object) => Array.from({ length: 600 }, () => check);
    const Checks = checks({ TTL: "1m" });
    const requests = [
      ["agent/service/register", { Name: name, Checks }],
      ["agent/service/register", { Name: "web", ID: name, Checks }],
      ["agent/service/register", { ...withSidecar({ Checks }), ID: name }],
      ["catalog/register", { Node: name, Address: "10.0.0.1", Checks: checks({ Name: "c" }) }],
    ] as const;
    for (const [path, body] of requests) assert.match((await request(agent, path, body, "")).text, /shorten the names/);
  });

  it("an error quotes only the start of a very long value", async () => {
    await using agent = await createAgent({ listen: "none" });
    const { text } = await request(agent, "agent/check/register", { Name: "c", TTL: "1m", ServiceID: "\x7f".repeat(5000) });
    assert.equal(text, `ServiceID "${"\\x7f".repeat(4096)}..." does not exist`);
  });

  it("an agent does not start with an invalid proxy in its configuration", async () => {
    const service = { name: "proxy", kind: "connect-proxy", port: 80 };
    await assert.rejects(createAgent({ listen: "none", config: { service } }), /service "proxy": .*DestinationServiceName/s);
  });

  it("a service with more checks than one command may have reaches the catalog with all of them", async () => {
    await using agent = await createAgent({ listen: "none" });
    await register(agent, { Name: "web", Checks: Array.from({ length: 1001 }, () => ({ TTL: "1h" })) });
    // A registration waits only a limited time for the catalog.
    await waitFor(
      async () => (await list(agent, "health/checks/web")).length,
      (count) => count === 1001,
    );
  });
});

describe("the tagged addresses of a service", () => {
  it("a service gets lan_ipv4 or lan_ipv6 only if its address is an IP address of that family", async () => {
    await using agent = await createAgent({ listen: "none" });
    const expected = {
      "192.0.2.1": "ipv4",
      "::ffff:192.0.2.1": "ipv4",
      "2001:db8::1": "ipv6",
      "192.0.2.1:80": undefined,
      "192.0.2.999": undefined,
      "[2001:db8::1]": undefined,
    };
    for (const [Address, family] of Object.entries(expected)) {
      await register(agent, { Name: "web", Address });
      const { TaggedAddresses = {} } = await list(agent, "agent/service/web");
      assert.deepEqual(Object.keys(TaggedAddresses), family ? [`lan_${family}`, `wan_${family}`] : [], Address);
    }
  });

  it("an agent refuses a tagged address that is not of the family in its tag", async () => {
    await using agent = await createAgent({ listen: "none" });
    for (const [tag, Address] of Object.entries({ lan_ipv4: "::1", wan_ipv4: "example.com", lan_ipv6: "192.0.2.1" })) {
      const { text } = await register(agent, { Name: "web", TaggedAddresses: { [tag]: { Address } } });
      assert.equal(text, `Service tagged address "${tag}" must be a valid ${tag.slice(4)} address`);
    }
  });
});

describe("lookups", () => {
  it("a check of an unknown service gets 404, also with a token that may write only that service", async () => {
    await using agent = await createAgent({ listen: "none", config: aclConfig });
    const token = await tokenWith(agent.fetch, hcl("service:web:write"));
    const response = await request(agent, "agent/check/register", { Name: "c", TTL: "1m", ServiceID: "web" }, token);
    assert.deepEqual(response, { status: 404, text: 'ServiceID "web" does not exist' });
  });

  it("?servicename finds a token that has the service's templated policy, but not one with a node's", async () => {
    await using agent = await createAgent({ listen: "none", config: aclConfig });
    for (const TemplateName of ["builtin/service", "builtin/node"])
      await request(agent, "acl/token", {
        Description: TemplateName,
        TemplatedPolicies: [{ TemplateName, TemplateVariables: { Name: "web" } }],
      });
    const tokens: { Description: string }[] = await list(agent, "acl/tokens?servicename=WEB");
    assert.deepEqual(
      tokens.map(({ Description }) => Description),
      ["builtin/service"],
    );
  });

  it("a blocking query of a health state in capitals returns when a check enters that state", async () => {
    await using agent = await createAgent({ listen: "none" });
    const index = (await agent.fetch("/v1/health/state/WARNING")).headers.get("X-Consul-Index");
    const changed = list(agent, `health/state/WARNING?index=${index}`);
    await request(agent, "agent/check/register", { Name: "c", TTL: "1m", Status: "warning" });
    assert.equal((await changed)[0].CheckID, "c");
  });

  it("filters on the partition of nodes and intentions compare with an empty name", async () => {
    await using agent = await createAgent({ listen: "none" });
    await request(agent, "connect/intentions/exact?source=a&destination=b", { Action: "allow" });
    const selectors = [
      ["catalog/nodes", "Partition"],
      ["internal/ui/nodes", "Partition"],
      ["health/service/consul", "Node.Partition"],
      ["connect/intentions", "SourcePartition"],
      ["connect/intentions", "DestinationPartition"],
      ["connect/intentions", "SourceSamenessGroup"],
    ];
    for (const [path, selector] of selectors) {
      const count = async (value: string) => (await list(agent, `${path}?filter=${selector}=="${value}"`)).length;
      assert.deepEqual([await count(""), await count("east")], [1, 0], `${path} ${selector}`);
    }
  });

  it("a prepared query with a session ID that is no UUID is refused like one with an unknown session", async () => {
    await using agent = await createAgent({ listen: "none" });
    const body = JSON.stringify({ Session: "x", Service: { Service: "web" } });
    assert.equal(await (await agent.fetch("/v1/query", { method: "POST", body })).text(), 'invalid session "x"');
  });
});
