/**
 * Consul's tutorials for several machines, each of which is a loopback address with Consul's
 * default ports: a server and a client, and what happens when the client leaves, is killed, or
 * comes back.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../../support/harness.ts";
import { ownPortRange } from "../../support/port-range.ts";
import { needsDig, RunningAgent, temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";

const folder = temporaryFolder();
/** 127.N.x.y belongs to this process, so that two runs do not meet. */
const { network } = await ownPortRange();
const running = /Consul agent running!/;

interface Check {
  readonly CheckID: string;
  readonly Status: string;
}
const statusOf = (checks: readonly Check[], id: string): string | undefined =>
  checks.find(({ CheckID }) => CheckID === id)?.Status;

describe("a server with -bootstrap-expect=1 and a client", () => {
  const serverAddress = `${network}.1.2`;
  const clientAddress = `${network}.1.3`;
  let server: RunningAgent;
  let client: RunningAgent;

  const startClient = (): Promise<RunningAgent> =>
    RunningAgent.start({
      address: clientAddress,
      args: ["-node=agent-two", `-data-dir=${join(folder, "two")}`, `-config-dir=${join(folder, "two.d")}`],
      ready: running,
    });

  before(async () => {
    mkdirSync(join(folder, "two.d"));
    writeFileSync(
      join(folder, "two.d/web.json"),
      '{"service": {"name": "web", "tags": ["rails"], "port": 80, "check": {"name": "alive", "ttl": "1h", "status": "passing"}}}',
    );
    server = await RunningAgent.start({
      address: serverAddress,
      args: ["-server", "-bootstrap-expect=1", "-node=agent-one", `-data-dir=${join(folder, "one")}`],
    });
    client = await startClient();
  });
  after(async () => {
    await client?.stop();
    await server?.stop();
  });

  it("a client agent knows no servers until `consul join` on the server adds it", async () => {
    assert.match(
      (await client.consul(["members"])).stdout,
      /^Node .*\nagent-two {2}\S+:8301 {2}alive {3}client {2}2\.1\.1 {2}2 {9}dc1 {2}default {4}<default>\n$/,
    );
    const refused = await client.request("GET", "/v1/catalog/nodes");
    assert.deepEqual([refused.status, refused.body], [500, "No known Consul servers"]);
    const joined = await server.consul(["join", clientAddress]);
    assert.equal(joined.stdout, "Successfully joined cluster by contacting 1 nodes.\n");
    await client.said(/adding server: server="agent-one/);
  });

  it("`consul members` lists both the server and the joined client, on either agent", async () => {
    const rows = [
      `agent-one  ${serverAddress}:8301  alive   server  2.1.1  2         dc1  default    <all>`,
      `agent-two  ${clientAddress}:8301  alive   client  2.1.1  2         dc1  default    <default>`,
    ];
    for (const agent of [server, client]) {
      const { stdout } = await agent.consul(["members"]);
      assert.deepEqual(stdout.trimEnd().split("\n").slice(1), rows);
    }
  });

  it(
    "a client agent's service is synced to the catalog, and resolves by DNS on the server and the client",
    needsDig,
    async () => {
      await until<Check[]>(server, "/v1/health/node/agent-two", (checks) => statusOf(checks, "service:web") === "passing");
      for (const agent of [server, client]) {
        assert.equal(await agent.dig("agent-two.node.consul", "+short"), `${clientAddress}\n`);
        assert.equal(await agent.dig("rails.web.service.consul", "SRV", "+short"), "1 1 80 agent-two.node.dc1.consul.\n");
      }
    },
  );

  it("keys, locks and transactions written through a client agent are visible on the server", async () => {
    assert.equal((await client.consul(["kv", "put", "a/b", "1"])).stdout, "Success! Data written to: a/b\n");
    assert.equal((await server.consul(["kv", "get", "a/b"])).stdout, "1\n");
    const { ID } = JSON.parse((await client.request("PUT", "/v1/session/create", '{"TTL": "60s"}')).body) as { ID: string };
    assert.equal((await client.request("PUT", `/v1/kv/lock?acquire=${ID}`, "mine")).body.trim(), "true");
    assert.equal((await server.request("PUT", `/v1/kv/lock?acquire=${ID}x`, "mine")).status, 500);
    const [locked] = (await server.json("/v1/kv/lock")) as { Session: string }[];
    assert.equal(locked?.Session, ID);
    assert.equal((await client.request("PUT", `/v1/session/renew/${ID}`)).status, 200);
    const txn = await client.request("PUT", "/v1/txn", '[{"KV": {"Verb": "set", "Key": "t", "Value": "dHg="}}]');
    assert.equal(txn.status, 200, txn.body);
    assert.equal((await server.request("GET", "/v1/kv/t?raw")).body, "tx");
    assert.equal((await client.request("PUT", `/v1/session/destroy/${ID}`)).status, 200);
  });

  it("a blocking KV query on a client agent returns when the key is written on the server", async () => {
    const { headers } = await client.request("GET", "/v1/kv/wait-for-me");
    const waiting = client.request("GET", `/v1/kv/wait-for-me?index=${headers["x-consul-index"]}&wait=60s`);
    assert.equal((await server.consul(["kv", "put", "wait-for-me", "now"])).code, 0);
    assert.match((await waiting).body, /"Key":"wait-for-me"/);
  });

  it("a client agent reports the leader, the Raft peers and the datacenters", async () => {
    await until<string>(client, "/v1/status/leader", (leader) => leader === `${serverAddress}:8300`);
    assert.deepEqual(await client.json("/v1/status/peers"), [`${serverAddress}:8300`]);
    assert.deepEqual(await client.json("/v1/catalog/datacenters"), ["dc1"]);
    assert.match((await client.consul(["operator", "raft", "list-peers"])).stdout, /\nagent-one .* leader {2}true {3}3\b/);
    assert.match((await client.consul(["info"])).stdout, /\nconsul:\n\tacl = disabled\n\tknown_servers = 1\n\tserver = false\n/);
  });

  it("`consul snapshot save` and `restore` work through a client agent", async () => {
    const file = join(folder, "backup.snap");
    assert.match((await client.consul(["snapshot", "save", file])).stdout, /^Saved and verified snapshot to index \d+\n$/);
    assert.equal((await client.consul(["kv", "delete", "a/b"])).code, 0);
    assert.equal((await client.consul(["snapshot", "restore", file])).stdout, "Restored snapshot\n");
    assert.equal((await server.consul(["kv", "get", "a/b"])).stdout, "1\n");
  });

  it("a killed client agent turns critical and its service stops passing, until it restarts", async () => {
    client.signal("SIGKILL");
    await client.ended();
    await until<Check[]>(server, "/v1/health/node/agent-two", (checks) => statusOf(checks, "serfHealth") === "critical");
    assert.match((await server.consul(["members"])).stdout, /\nagent-two .* failed {2}client/);
    assert.deepEqual(await server.json("/v1/health/service/web?passing"), []);
    client = await startClient();
    // The client finds the server again through its gossip snapshot.
    await until<Check[]>(server, "/v1/health/node/agent-two", (checks) => statusOf(checks, "serfHealth") === "passing");
    await until<unknown[]>(client, "/v1/health/service/web?passing", (instances) => instances.length === 1);
  });

  it("SIGINT makes a client agent leave, which removes its node and services from the catalog", async () => {
    client.signal("SIGINT");
    assert.equal((await client.ended()).code, 0);
    await until<unknown[]>(server, "/v1/catalog/nodes", (nodes) => nodes.length === 1);
    assert.match((await server.consul(["members"])).stdout, /\nagent-two .* left {4}client/);
    assert.deepEqual(await server.json("/v1/catalog/service/web"), []);
  });
});

describe("manual bootstrap of three servers", () => {
  const servers: RunningAgent[] = [];
  const start = (at: number, ...args: readonly string[]): Promise<RunningAgent> =>
    RunningAgent.start({
      address: `${network}.2.${at}`,
      args: ["-server", `-node=server-${at}`, `-data-dir=${join(folder, `manual-${at}`)}`, ...args],
      ready: running,
    });
  const at = (number: number): RunningAgent => servers[number] as RunningAgent;

  after(async () => {
    await Promise.all(servers.map((server) => server.stop()));
  });

  it("a server with -bootstrap leads alone, while servers that have not joined it have no leader", async () => {
    servers.push(await start(1, "-bootstrap"));
    await at(0).said(/cluster leadership acquired/);
    servers.push(await start(2), await start(3));
    assert.equal(await at(1).json("/v1/status/leader"), "");
    // They do not say that the catalog is empty either, not even to clients that accept stale data.
    const refused = await at(2).request("GET", "/v1/catalog/nodes?stale");
    assert.deepEqual([refused.status, refused.body], [500, "No cluster leader"]);
  });

  it("`consul join` adds two servers to a -bootstrap server, and they become voters", async () => {
    const joined = await at(0).consul(["join", at(1).address, at(2).address]);
    assert.equal(joined.stdout, "Successfully joined cluster by contacting 2 nodes.\n");
    interface Configuration {
      readonly Servers: readonly { readonly Voter: boolean }[];
    }
    await until<Configuration>(
      at(2),
      "/v1/operator/raft/configuration",
      ({ Servers }) => Servers.length === 3 && Servers.every(({ Voter }) => Voter),
    );
    await at(2).retryConsul(["kv", "put", "joined", "yes"]);
    assert.equal((await at(1).retryConsul(["kv", "get", "joined"])).stdout, "yes\n");
  });

  it("a cluster keeps working while its bootstrap server is stopped and restarted without -bootstrap", async () => {
    await at(0).terminate();
    await until<string>(at(1), "/v1/status/leader", (leader) => leader !== "" && leader !== `${at(0).address}:8300`);
    await at(1).retryConsul(["kv", "put", "alone", "two"]);
    servers[0] = await start(1);
    await until<{ Value: string }[]>(at(0), "/v1/kv/alone?stale", (pairs) => pairs.length === 1);
    assert.equal((await at(0).retryConsul(["kv", "get", "joined"])).stdout, "yes\n");
  });
});
