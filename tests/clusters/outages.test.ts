/** A service that crashed and was removed, on live agents. The order matters. */
import { join } from "node:path";
import { after, before } from "node:test";
import { managementSecret as root } from "../support/acl.ts";
import { Group } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const peer = findPeer("consul");
const hcl = `acl { enabled = true default_policy = "allow" tokens { initial_management = "${root}" } }
  telemetry { prometheus_retention_time = "1h" disable_hostname = true }`;

describe("the outage of a removed service", () => {
  let group: Group;
  let client: RunningAgent;
  const archive = join(temporaryFolder(), "saved.snap");
  const send = (method: string, path: string, { agent = client, token = root, body = undefined as object | undefined } = {}) =>
    waitFor(
      () => agent.request(method, `/v1/${path}`, JSON.stringify(body), { "X-Consul-Token": token }),
      ({ status }) => status !== 500,
    );
  const shows = (path: string, pattern: RegExp, agent = client) =>
    waitFor(
      () => send("GET", path, { agent }),
      ({ body }) => pattern.test(body),
    );
  const onlyPayments = /^\[{"Service":"payments","Since":"[^"]+"}]/;
  function startClient(name: string): Promise<RunningAgent> {
    const joins = group.servers.map(({ ports }) => `-retry-join=127.0.0.1:${ports.serfLan}`);
    const args = ["-bind=127.0.0.1", `-node=${name}`, `-data-dir=${temporaryFolder()}`, `-hcl=${hcl}`, ...joins];
    return RunningAgent.start({ args, ready: /adding server/ });
  }
  async function register(Name: string, agent: RunningAgent): Promise<void> {
    await send("PUT", "agent/service/register", { agent, body: { Name, Check: { TTL: "1h", Status: "passing" } } });
    await shows(`health/checks/${Name}`, /passing/);
  }
  async function tokenWith(policy: string): Promise<string> {
    await send("PUT", "acl/policy", { body: { Name: policy, Rules: `service "payments" { policy = "${policy}" }` } });
    const { body } = await send("PUT", "acl/token", { body: { Policies: [{ Name: policy }] } });
    await group.fresh();
    return JSON.parse(body).SecretID;
  }

  before(async () => {
    group = await Group.start({ hcl });
    client = await startClient("c1");
  });
  after(() => Promise.all([group.stop(), client.stop()]));

  it("`consul doctor` names failing services, whose deregistration or graceful leave is then no outage", async () => {
    const agent = await startClient("c2");
    for (const name of ["mail", "web"]) {
      await register(name, agent);
      await send("PUT", `agent/check/fail/service:${name}`, { agent });
      await shows(`health/checks/${name}`, /critical/);
    }
    await group.fresh();
    assert.match((await client.consul(["doctor"])).stdout, /CRITICAL \(services\): mail, web are down/);
    await send("PUT", "agent/service/deregister/mail", { agent });
    await agent.consul(["leave"]);
    await shows("catalog/services", /^{"consul":\[]}/);
    assert.deepEqual(await client.json("/v1/health/outages"), []);
  });

  it("a service stays down for `consul doctor` after autopilot has removed the killed leader that ran it", async () => {
    const leader = await group.leader();
    await register("payments", leader.agent);
    await client.consul(["operator", "autopilot", "set-config", "-cleanup-dead-servers=true"]);
    await group.kill(leader);
    await shows("health/outages", onlyPayments);
    await shows("catalog/services", /^{"consul":\[]}/);
    for (const args of [["doctor"], ["doctor", "payments"]])
      assert.match((await client.consul(args)).stdout, /CRITICAL.*payments is down.*\n.*consul services dismiss payments/);
  });

  it("`consul doctor` names a service with an outage once, and explains its new instance", async () => {
    const doctor = (...args: string[]) => group.fresh().then(async () => (await client.consul(["doctor", ...args])).stdout);
    await send("PUT", "agent/service/register", { body: { Name: "payments", Check: { TTL: "1h" } } });
    await shows("health/checks/payments", /critical/);
    assert.match(await doctor("payments"), /no result yet.*payments is down: its last instance failed/s);
    await send("PUT", "agent/check/fail/service:payments?note=broken");
    await shows("health/checks/payments", /broken/);
    assert.deepEqual((await doctor()).match(/payments is down./g), ["payments is down."]);
    assert.match(await doctor("payments"), /is critical: broken.*payments is down: 0 of 1 instances/s);
    await send("PUT", "agent/service/deregister/payments");
    await shows("catalog/services", /^{"consul":\[]}/);
  });

  it("an outage and its gauge need service:read, and its dismissal service:write", async () => {
    const { agent } = await group.leader();
    const denied = await tokenWith("deny");
    const reader = await tokenWith("read");
    for (const [path, pattern] of [
      ["health/outages", onlyPayments],
      ["agent/metrics?format=prometheus", /service_status{service_name="payments",status="down"} 1/],
      ["agent/metrics", /"service_name":"payments"/],
    ] as const) {
      await shows(path, pattern, agent);
      assert.match((await send("GET", path, { agent, token: reader })).body, pattern);
      assert.doesNotMatch((await send("GET", path, { agent, token: denied })).body, pattern);
    }
    assert.equal((await send("DELETE", "health/outage/payments", { token: reader })).status, 403);
  });

  it("an outage survives the kill and restart of all servers", async () => {
    const servers = group.running;
    await Promise.all(servers.map((server) => group.kill(server)));
    await Promise.all(servers.map((server) => group.restart(server)));
    await shows("health/outages", onlyPayments);
  });

  it("`consul services dismiss` ends an outage, and restoring an earlier snapshot brings it back", async () => {
    await client.consul(["snapshot", "save", `-token=${root}`, archive]);
    assert.equal((await client.consul(["services", "dismiss", "payments"])).code, 0);
    assert.deepEqual(await client.json("/v1/health/outages"), []);
    await client.consul(["snapshot", "restore", `-token=${root}`, archive]);
    await shows("health/outages", onlyPayments);
  });

  it("Consul restores a snapshot that has an outage", { skip: "missing" in peer && peer.missing }, async (test) => {
    const args = [
      "-server",
      "-bootstrap",
      "-bind=127.0.0.1",
      `-data-dir=${temporaryFolder()}`,
      "-hcl=disable_update_check = true",
    ];
    const consul = await RunningAgent.start({ command: "path" in peer ? peer.path : "", args });
    test.after(() => consul.stop());
    const { code, stderr } = await consul.consul(["snapshot", "restore", archive]);
    assert.equal(code, 0, stderr);
  });
});
