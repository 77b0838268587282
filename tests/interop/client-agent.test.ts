/**
 * Our client agent with three real Consul servers. A change at one agent is visible at the other,
 * and a server may die.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { assert, describe, it } from "../support/harness.ts";
import { ownPortRange } from "../support/port-range.ts";
import { needsDig, type Response, RunningAgent, run, temporaryFolder } from "../support/program.ts";
import { withoutChangesSince18 } from "../support/since-1.8.ts";
import { until } from "../support/until.ts";
import { waitFor } from "../support/wait-limit.ts";
import { findPeer } from "./peers.ts";

const found = findPeer("consul");
const consul = "path" in found ? found.path : "";
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);

const network = `${(await ownPortRange()).network}.7`;

interface Check {
  readonly CheckID: string;
  readonly Status: string;
}
const serfHealth = (checks: readonly Check[]): string | undefined =>
  checks.find(({ CheckID }) => CheckID === "serfHealth")?.Status;

describe("our client agent under three real Consul servers", { skip }, () => {
  const folder = temporaryFolder();
  const servers: RunningAgent[] = [];
  let client: RunningAgent;
  /** The real Consul's command line, which asks our agent. */
  const theirs = (...args: readonly string[]) => run(consul, args, { env: { CONSUL_HTTP_ADDR: `${client.address}:8500` } });
  const server = (): RunningAgent => servers[0] as RunningAgent;

  before(async () => {
    servers.push(
      ...(await Promise.all(
        [1, 2, 3].map((at) =>
          RunningAgent.start({
            command: consul,
            address: `${network}.${at}`,
            args: [
              "-server",
              "-bootstrap-expect=3",
              `-node=s${at}`,
              `-data-dir=${join(folder, `s${at}`)}`,
              ...(at === 1 ? [] : [`-retry-join=${network}.1`, "-retry-interval=1s"]),
            ],
            ready: /New leader elected/,
          }),
        ),
      )),
    );
    client = await RunningAgent.start({
      address: `${network}.9`,
      args: ["-node=ours", `-data-dir=${join(folder, "ours")}`, `-retry-join=${network}.1`],
      ready: /Synced node info/,
    });
  });
  after(async () => {
    for (const agent of [client, ...servers]) await agent?.stop();
  });

  it("`consul members` of both CLIs lists a Proconsul client and its three Consul servers", async () => {
    const expected = /\nours .* client .*\n(s\d .* server .*\n){3}$|\n(s\d .* server .*\n){3}ours .* client .*\n$/;
    for (const agent of [client, server()])
      await waitFor(
        async () => {
          const asTheirs = await run(consul, ["members"], { env: { CONSUL_HTTP_ADDR: `${agent.address}:8500` } });
          return [(await agent.consul(["members"])).stdout, asTheirs.stdout] as const;
        },
        ([our, their]) => expected.test(our) && withoutChangesSince18(their) === withoutChangesSince18(our),
      );
  });

  it("a Proconsul client syncs a service and its check updates to Consul servers", needsDig, async () => {
    const definition = JSON.stringify({
      Name: "web",
      Port: 80,
      Tags: ["v1"],
      Meta: { a: "b" },
      Check: { CheckID: "alive", TTL: "1h", Status: "passing" },
    });
    assert.equal((await client.request("PUT", "/v1/agent/service/register", definition)).status, 200);
    await until<unknown[]>(server(), "/v1/health/service/web?passing", (instances) => instances.length === 1);
    // Any server may answer DNS from its own data, so each of them must know the service.
    for (const each of servers)
      await until<unknown[]>(each, "/v1/health/service/web?passing&stale", (instances) => instances.length === 1);
    for (const agent of [client, server()])
      assert.equal(await agent.dig("v1.web.service.consul", "SRV", "+short"), "1 1 80 ours.node.dc1.consul.\n");
    assert.equal((await client.request("PUT", "/v1/agent/check/fail/alive?note=down")).status, 200);
    await until<unknown[]>(server(), "/v1/health/service/web?passing", (instances) => instances.length === 0);
    assert.equal((await client.request("PUT", "/v1/agent/check/pass/alive")).status, 200);
    await until<unknown[]>(server(), "/v1/health/service/web?passing", (instances) => instances.length === 1);
  });

  it("a Proconsul client returns the same catalog and health responses as its Consul servers", async () => {
    for (const path of [
      "/v1/catalog/nodes",
      "/v1/catalog/services",
      "/v1/catalog/service/web",
      "/v1/catalog/node/ours",
      "/v1/health/node/ours",
      "/v1/health/service/web",
      "/v1/health/service/consul",
      "/v1/health/checks/web",
      "/v1/health/state/any",
      "/v1/status/leader",
      "/v1/catalog/datacenters",
      "/v1/operator/raft/configuration",
      "/v1/session/list",
      "/v1/kv/?keys",
    ]) {
      // The catalog may change between the two requests, for example while the servers come to
      // rest.
      const shown = ({ status, headers, body }: Response) => [
        path,
        status,
        withoutChangesSince18(body),
        headers["x-consul-index"],
      ];
      await waitFor(
        async () => [shown(await client.request("GET", path)), shown(await server().request("GET", path))],
        ([our, their]) => isDeepStrictEqual(our, their),
      );
    }
  });

  it("PUT /v1/agent/on/:node returns 501 for a Consul agent, and works locally under Consul servers", async () => {
    const refused = await waitFor(
      () => client.request("PUT", "/v1/agent/on/s1/maintenance?enable=true"),
      ({ body }) => !body.includes("does not answer"),
    );
    assert.equal(refused.status, 501);
    assert.match(refused.body, /"s1" is an original Consul/);
    assert.equal((await client.request("GET", "/v1/health/since")).status, 501);
    assert.equal((await client.request("PUT", "/v1/agent/on/ours/maintenance?enable=false")).status, 200);
    assert.match((await server().consul(["checks", "list"])).stderr, /this agent does not support the request/);
  });

  it("a client of Consul servers returns 501 for Proconsul-only routes without sending an RPC", async () => {
    for (const path of ["/v1/changes", "/v1/health/since", "/v1/operator/snapshot-schedule"]) {
      const { status, body } = await client.request("GET", path);
      assert.match(`${status} ${body}`, /^501 .*: s\d runs Consul/s, path);
    }
    for (const each of servers) assert.doesNotMatch(each.output, /can't find (?:method|service)/);
  });

  it("a Proconsul client forwards KV, session, lock and transaction requests to Consul servers", async () => {
    assert.equal((await theirs("kv", "put", "a", "1")).stdout, "Success! Data written to: a\n");
    assert.equal((await server().request("GET", "/v1/kv/a?raw")).body, "1");
    const { ID } = JSON.parse((await client.request("PUT", "/v1/session/create", '{"LockDelay": "0s", "TTL": "30s"}')).body);
    assert.equal((await client.request("PUT", `/v1/kv/lock?acquire=${ID}`, "x")).body.trim(), "true");
    const [lock] = (await server().json("/v1/kv/lock")) as { Session: string }[];
    assert.equal(lock?.Session, ID);
    assert.equal((await client.request("PUT", `/v1/session/renew/${ID}`)).status, 200);
    const txn = '[{"KV": {"Verb": "cas", "Index": 0, "Key": "a", "Value": "Mg=="}}]';
    const our = await client.request("PUT", "/v1/txn", txn);
    const their = await server().request("PUT", "/v1/txn", txn);
    assert.deepEqual([our.status, our.body], [their.status, their.body]);
    assert.equal((await client.request("PUT", `/v1/session/destroy/${ID}`)).status, 200);
  });

  it("a blocking query on a Proconsul client wakes on a write to a Consul server", async () => {
    const first = await client.request("GET", "/v1/kv/a");
    const waiting = client.request("GET", `/v1/kv/a?index=${first.headers["x-consul-index"]}&wait=60s`);
    await server().request("PUT", "/v1/kv/a", "9");
    assert.equal(JSON.parse((await waiting).body)[0].Value, "OQ==");
  });

  it("a Proconsul client forwards snapshot save and restore to Consul servers", async () => {
    const file = join(folder, "backup.snap");
    assert.match((await theirs("snapshot", "save", file)).stdout, /^Saved and verified snapshot to index \d+\n$/);
    assert.match((await client.consul(["snapshot", "inspect", file])).stdout, /^ ID {11}\d+-\d+-\d+\n/);
    assert.equal((await client.request("DELETE", "/v1/kv/a")).status, 200);
    assert.equal((await theirs("snapshot", "restore", file)).stdout, "Restored snapshot\n");
    assert.equal((await server().request("GET", "/v1/kv/a?raw")).body, "9");
    const broken = join(folder, "broken.snap");
    writeFileSync(broken, "no archive");
    assert.match((await theirs("snapshot", "restore", broken)).stderr, /failed to decompress snapshot: gzip: invalid header/);
  });

  it("reads and writes through a Proconsul client resume after the Consul leader is killed", async () => {
    const leader = await until<string>(client, "/v1/status/leader", (address) => address !== "");
    const at = servers.findIndex(({ address }) => leader === `${address}:8300`);
    const [killed] = servers.splice(at, 1) as [RunningAgent];
    await killed.stop();
    await waitFor(
      () => client.request("PUT", "/v1/kv/after", "1"),
      ({ status }) => {
        if (status !== 200) assert.equal(status, 500);
        return status === 200;
      },
    );
    const read = await waitFor(
      () => client.request("GET", "/v1/kv/after?raw"),
      ({ status }) => status !== 500,
    );
    assert.equal(read.body, "1");
    await until<Check[]>(client, `/v1/health/node/s${at + 1}`, (checks) => serfHealth(checks) === "critical");
  });

  it("a Proconsul client serves stale DNS answers while its Consul servers are paused", needsDig, async () => {
    const shows = (name: string, pattern: RegExp) =>
      waitFor(
        () => client.dig(name),
        (output) => pattern.test(output),
      );
    const fresh = /\s0\s+IN\s+A\s/;
    await shows("web.service.consul", fresh);
    for (const each of servers) each.signal("SIGSTOP");
    try {
      for (const name of ["web.service.consul", "v1.web.service.consul", "ours.node.consul"])
        await shows(name, /EDE: 3 \(Stale Answer\)[\s\S]*\s5\s+IN\s+A\s/);
    } finally {
      for (const each of servers) each.signal("SIGCONT");
    }
    await shows("web.service.consul", fresh);
  });

  it("Consul's `consul leave` stops a Proconsul client and removes it from the Consul servers' catalog", async () => {
    assert.equal((await theirs("leave")).stdout, "Graceful leave complete\n");
    await until<{ Node: string }[]>(server(), "/v1/catalog/nodes", (nodes) => nodes.every(({ Node }) => Node !== "ours"));
    assert.equal((await client.ended()).code, 0);
  });
});
