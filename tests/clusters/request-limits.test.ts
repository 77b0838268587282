/** `limits.request_limits` in a cluster with ACLs. Each agent gets its limits by a reload. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, afterEach, before, beforeEach } from "node:test";
import { lookUp } from "../support/dns.ts";
import { portsFor } from "../support/group.ts";
import { connectTo, GrpcClient } from "../support/grpc.ts";
import { assert, describe, it } from "../support/harness.ts";
import { type Ports, RunningAgent, request, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const elsewhere = "rate limit exceeded, try again later or against a different server";
const later = "rate limit exceeded for operation that can only be performed by the leader, try again later";
const forwarded = "rpc error making call: ";
const folder = temporaryFolder();
const hcl = `performance { rpc_hold_timeout = "500ms" }
  telemetry { prometheus_retention_time = "1h" }
  acl { enabled = true default_policy = "deny" down_policy = "allow" tokens { initial_management = "root" agent = "root" } }`;

describe("a cluster with request limits", () => {
  const agents: RunningAgent[] = [];
  const limited = new Set<RunningAgent>();
  let leader: RunningAgent;
  let follower: RunningAgent;
  let client: RunningAgent;
  const servers = () => agents.slice(0, 3);
  const fileOf = (at: number): string => join(folder, `limits${at}.hcl`);

  async function send(agent: RunningAgent, line: string, body?: string, token = "root"): Promise<string> {
    const [method = "", path = ""] = line.split(" ");
    const { status, body: text } = await request(agent.ports.http, method, path, body, { "X-Consul-Token": token });
    return status === 200 ? "ok" : `${status} ${text}`;
  }

  async function configure(agent: RunningAgent, settings: string): Promise<void> {
    writeFileSync(fileOf(agents.indexOf(agent)), `limits { request_limits { ${settings} } }`);
    assert.equal(await send(agent, "PUT /v1/agent/reload"), "ok");
  }

  function limit(agent: RunningAgent, rates: string, mode = "enforcing"): Promise<void> {
    limited.add(agent);
    return configure(agent, `mode = "${mode}" ${rates}`);
  }

  async function findLeader(): Promise<RunningAgent | undefined> {
    const address = await client.json("/v1/status/leader");
    return servers().find(({ ports }) => address === `127.0.0.1:${ports.server}`);
  }

  before(async () => {
    const ports = await portsFor(4);
    const started = ports.map((own, at) => {
      writeFileSync(fileOf(at), "");
      const args = [
        ...(at < 3 ? ["-server", "-bootstrap-expect=3"] : []),
        "-bind=127.0.0.1",
        `-node=limited${at}`,
        `-data-dir=${join(folder, `limited${at}`)}`,
        `-config-file=${fileOf(at)}`,
        `-hcl=${hcl}`,
        `-retry-join=127.0.0.1:${(ports[0] as Ports).serfLan}`,
      ];
      return RunningAgent.start({ args, ports: own, ready: /Consul agent running!/ });
    });
    agents.push(...(await Promise.all(started)));
    client = agents[3] as RunningAgent;
  });

  // A busy machine can cause an election at any time.
  beforeEach(async () => {
    for (const agent of agents)
      await waitFor(
        () => send(agent, "PUT /v1/kv/a", "1"),
        (result) => result === "ok",
      );
    leader = (await waitFor(findLeader, Boolean, () => "that no leader is known")) as RunningAgent;
    follower = servers().find((server) => server !== leader) as RunningAgent;
  });

  afterEach(async () => {
    for (const agent of limited) await configure(agent, "");
    limited.clear();
  });

  after(() => Promise.all(agents.map((agent) => agent.stop())));

  it("a server refuses HTTP, DNS and gRPC reads beyond read_rate, and logs the setting", async () => {
    assert.equal(await send(leader, "GET /v1/kv/a"), "ok");
    await limit(leader, "read_rate = 0");
    for (const path of ["/v1/kv/a", "/v1/kv/a?stale", "/v1/acl/tokens", "/v1/query/web/execute", "/v1/operator/invites"])
      assert.equal(await send(leader, `GET ${path}`), `429 ${elsewhere}`, path);
    assert.equal(await lookUp(leader, "consul.service.consul"), "SERVFAIL");
    const grpc = new GrpcClient(await connectTo({ host: "127.0.0.1", port: leader.ports.server }));
    assert.equal(await grpc.subscribe("web").status(), `8 ${elsewhere}`);
    await leader.said(/RPC exceeded allowed rate limit.*limits\.request_limits\.read_rate/);
    assert.equal(await send(leader, "PUT /v1/kv/a", "1"), "ok");
    assert.doesNotMatch(leader.output, /(Request error|rpc error: question).*rate limit exceeded/);
  });

  it("the leader refuses writes beyond write_rate with 503, whichever agent received them", async () => {
    const created = await waitFor(
      () => follower.request("PUT", "/v1/session/create", '{"TTL":"1h"}', { "X-Consul-Token": "root" }),
      ({ status }) => status === 200,
    );
    const renew = `PUT /v1/session/renew/${JSON.parse(created.body).ID}`;
    await limit(leader, "write_rate = 0");
    for (const line of ["PUT /v1/kv/a", renew, "PUT /v1/acl/token", "PUT /v1/event/fire/deploy"])
      assert.equal(await send(leader, line, "{}"), `503 ${later}`, line);
    for (const line of ["PUT /v1/kv/a", renew]) assert.equal(await send(follower, line, "1"), `503 ${forwarded}${later}`, line);
    assert.match(await send(client, "PUT /v1/kv/a", "1"), new RegExp(`^503 (${forwarded})+${later}$`));
    assert.equal(await send(client, "GET /v1/kv/a"), "ok");
  });

  it("a follower refuses writes beyond its own write_rate with 429", async () => {
    await limit(follower, "write_rate = 0");
    assert.equal(await send(follower, "PUT /v1/kv/a", "1"), `429 ${elsewhere}`);
  });

  it("a client agent finds the one server that accepts its reads", async () => {
    for (const accepting of servers()) {
      for (const server of servers()) await limit(server, `read_rate = ${server === accepting ? -1 : 0}`);
      assert.equal(await send(client, "GET /v1/kv/a"), "ok");
    }
  });

  it("a client agent returns 429 when all servers limit it, and does not apply the ACL down_policy", async () => {
    for (const server of servers()) await limit(server, "read_rate = 0");
    assert.equal(await send(client, "GET /v1/kv/a"), `429 ${forwarded}${elsewhere}`);
    assert.equal(await send(client, "GET /v1/agent/self", undefined, "unknown"), `429 ${forwarded}${elsewhere}`);
  });

  it("a server in permissive mode serves requests beyond its rates, and counts them", async () => {
    await limit(follower, "read_rate = 0 write_rate = 0", "permissive");
    assert.deepEqual([await send(follower, "PUT /v1/kv/a", "1"), await send(follower, "GET /v1/kv/a")], ["ok", "ok"]);
    // The JSON format shows a count only during the next interval of ten seconds.
    const { body } = await follower.request("GET", "/v1/agent/metrics?format=prometheus", "", { "X-Consul-Token": "root" });
    assert.match(body, /^consul_rpc_rate_limit_exceeded\{[^}]*"permissive"/m);
  });

  it("operators can inspect a cluster and change its leader while it refuses all other requests", async () => {
    for (const server of servers()) await limit(server, "read_rate = 0 write_rate = 0");
    for (const agent of [client, follower]) {
      for (const path of ["status/leader", "status/peers", "operator/raft/configuration"])
        assert.equal(await send(agent, `GET /v1/${path}`), "ok", path);
      assert.equal(await send(agent, "PUT /v1/operator/autopilot/configuration", '{"MaxTrailingLogs":300}'), "ok");
    }
    assert.equal(await send(follower, "POST /v1/operator/raft/transfer-leader"), "ok");
    await waitFor(
      () => client.json("/v1/status/leader"),
      (address) => address !== "" && address !== `127.0.0.1:${leader.ports.server}`,
    );
  });
});
