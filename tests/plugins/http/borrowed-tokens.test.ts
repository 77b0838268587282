/** A caller must not make an agent use a stronger token on a row that the caller may not write. */
import { aclConfig, managementSecret, tokenWith } from "../../support/acl.ts";
import { createAgent } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";

const check = { TTL: "1h", Status: "passing" };

async function withAgent(act: (fixture: Awaited<ReturnType<typeof start>>) => Promise<void>): Promise<void> {
  const fixture = await start();
  await act(fixture).finally(() => fixture.agent.stop());
}

/** An agent with the service "kv" of its own, and "far", which only the catalog has on its node. */
async function start() {
  const agent = await createAgent({ config: { ...aclConfig, node_name: "n1" } });
  const send = (token: string, method: string, path: string, body?: object) =>
    agent.fetch(`/v1/${path}`, { method, headers: { "X-Consul-Token": token }, body: JSON.stringify(body) });
  const put = async (token: string, path: string, body?: object) => (await send(token, "PUT", path, body)).status;
  const get = async (path: string) => (await send(managementSecret, "GET", path)).text();
  const web = await tokenWith(agent.fetch, 'service_prefix "web" { policy = "write" }');
  const kv = { Name: "kv", Check: check, Connect: { SidecarService: { Check: check } } };
  assert.equal(await put(managementSecret, "agent/service/register", kv), 200);
  const far = {
    Node: "n1",
    SkipNodeUpdate: true,
    Service: { ID: "far-sidecar-proxy", Service: "far" },
    Check: { CheckID: "far", Name: "far", ServiceID: "far-sidecar-proxy", Status: "passing" },
  };
  assert.equal(await put(managementSecret, "catalog/register", far), 200);
  const rows = () => Promise.all(["kv", "kv-sidecar-proxy", "far", "consul"].map((name) => get(`health/service/${name}`)));
  return { agent, put, get, web, rows };
}

describe("a service token on the /v1/agent routes", () => {
  const ids = ["kv", "KV", "\u212av", "KV-sidecar-proxy", "far", "FAR-sidecar-proxy", "Consul", "SERVICE:kv", "serfhealth"];

  it("a service token cannot change another service through colliding service or check IDs at the agent", () =>
    withAgent(async ({ put, web, rows }) => {
      const before = await rows();
      const failing = { TTL: "1h", Status: "critical" };
      for (const ID of [...ids, "_SERVICE_MAINTENANCE:kv"]) {
        const path = encodeURIComponent(ID);
        const requests: readonly (readonly [path: string, body?: object])[] = [
          ["service/register", { ID, Name: "web", Check: check }],
          [`check/fail/service:${path}`],
          [`service/maintenance/${path}?enable=true`],
          [`service/deregister/${path}`],
          ["service/register", { ID, Name: "web", Connect: { SidecarService: { Check: failing } } }],
          [`service/deregister/${path}`],
          ["service/register", { Name: "web", Check: { ...check, CheckID: ID } }],
          ["check/register", { ID, Name: "far", ServiceID: "web", ...failing }],
          [`check/fail/${path}`],
          [`check/deregister/${path}`],
          ["check/register", { Name: "down", ServiceID: ID, ...failing }],
        ];
        for (const [route, body] of requests) {
          await put(web, `agent/${route}`, body);
          assert.deepEqual(await rows(), before, `${ID}: ${route} ${JSON.stringify(body)}`);
        }
      }
    }));

  it("a service token cannot register an alias check for a local service that it may not read", () =>
    withAgent(async ({ put, web }) => {
      assert.equal(await put(web, "agent/service/register", { Name: "web", Check: { AliasService: "KV" } }), 403);
      assert.equal(await put(web, "agent/service/register", { Name: "web" }), 200);
      assert.equal(await put(web, "agent/check/register", { Name: "a", ServiceID: "web", AliasService: "kv" }), 403);
    }));

  it("a service token cannot register a check under another service's maintenance check ID", () =>
    withAgent(async ({ put, web }) => {
      for (const ID of ["web", "db"]) await put(web, "agent/service/register", { ID, Name: "web" });
      const CheckID = "_service_maintenance:db";
      for (const enable of [false, true]) {
        assert.equal(await put(web, `agent/service/maintenance/db?enable=${enable}`), 200);
        assert.equal(await put(web, "agent/check/register", { Name: CheckID, ServiceID: "web", ...check }), 403);
        assert.equal(await put(web, "agent/service/register", { Name: "web", Check: { ...check, CheckID } }), 403);
      }
    }));

  it("the agent removes a service's checks when a service of another name takes over its ID", () =>
    withAgent(async ({ put, get, web }) => {
      await put(web, "agent/service/register", { ID: "db", Name: "web", Check: { ...check, CheckID: "planted" } });
      assert.match(await get("health/node/n1"), /planted/);
      await put(managementSecret, "agent/service/register", { ID: "db", Name: "db" });
      assert.doesNotMatch(await get("agent/checks"), /planted/);
      assert.doesNotMatch(await get("health/node/n1"), /planted/);
    }));

  it("a service token updates and deregisters its own service under any letter case of the ID", () =>
    withAgent(async ({ put, get, web }) => {
      await put(web, "agent/service/register", { ID: "Web", Name: "web", Port: 1, Check: check });
      await put(web, "agent/service/register", { ID: "WEB", Name: "web", Port: 2, Check: check });
      assert.equal(await put(web, "agent/check/warn/service:web"), 200);
      const [{ Service, Checks }, ...others] = JSON.parse(await get("health/service/web"));
      assert.deepEqual([Service.ID, Service.Port, Checks.at(-1).Status, others], ["Web", 2, "warning", []]);
      assert.equal(await put(web, "agent/service/deregister/web"), 200);
      assert.deepEqual(JSON.parse(await get("health/service/web")), []);
    }));
});

describe("catalog registration with SkipNodeUpdate", () => {
  it("an agent's catalog registration with SkipNodeUpdate is rejected if another node has its name", () =>
    withAgent(async ({ put, web }) => {
      await put(managementSecret, "catalog/register", { Node: "c1", Address: "10.0.0.9" });
      const ofAgent = { ID: "00000000-0000-0000-0000-000000000001", NodeMeta: { "consul-network-segment": "" } };
      const send = (node: object) => put(web, "catalog/register", { ...node, SkipNodeUpdate: true, Service: { Service: "web" } });
      assert.equal(await send({ ...ofAgent, Node: "c1", Address: "10.0.0.2" }), 500);
      assert.equal(await send({ ...ofAgent, Node: "C1", Address: "10.0.0.9" }), 500);
      assert.equal(await send({ ...ofAgent, Node: "c1", Address: "10.0.0.9" }), 200);
      assert.equal(await send({ Node: "c1", Address: "10.0.0.2" }), 200);
    }));
});
