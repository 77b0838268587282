/**
 * Several servers as an operator runs them. They form a group, lose members, take them back, and
 * forget nothing that they have acknowledged.
 */
import { after, before } from "node:test";
import { Group, portsFor, read, readJson, type Server, until, waitForResponse, write } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { type Ports, type Response, type RunningAgent, request } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const nobody = "00000000-0000-0000-0000-000000000000";

interface Check {
  readonly CheckID: string;
  readonly Status: string;
}
const isOf =
  (status: string) =>
  (checks: readonly Check[]): boolean =>
    checks.some(({ CheckID, Status }) => CheckID === "serfHealth" && Status === status);

describe("three servers with -bootstrap-expect=3", () => {
  let group: Group;
  let servers: readonly Server[];
  let extra: RunningAgent | undefined;

  const joinFirst = (): string => `-retry-join=127.0.0.1:${(servers[0] as Server).ports.serfLan}`;

  before(async () => {
    group = await Group.start();
    ({ servers } = group);
  });
  after(async () => {
    await Promise.all([group?.stop(), extra?.stop()]);
  });

  it("three servers with -bootstrap-expect=3 form one cluster and report the same Raft peers", async () => {
    await group.leader();
    const peers = await Promise.all(servers.map(async ({ agent }) => (await agent.json("/v1/status/peers")) as string[]));
    for (const said of peers) assert.deepEqual(said.sort(), servers.map(({ ports }) => `127.0.0.1:${ports.server}`).sort());
    const { stdout } = await (servers[1] as Server).agent.retryConsul(["operator", "raft", "list-peers"]);
    assert.equal(stdout.match(/follower {2}true/g)?.length, 2);
    assert.equal(stdout.match(/leader {4}true/g)?.length, 1);
  });

  it("a KV write to any server is immediately visible to default and consistent reads on every server", async () => {
    for (const { ports, name } of servers) {
      await write(ports.http, "round", name);
      for (const other of servers)
        for (const mode of ["", "&consistent"]) {
          const response = await read(other.ports.http, `/v1/kv/round?raw${mode}`);
          assert.deepEqual([response.body, response.headers["x-consul-knownleader"]], [name, "true"]);
        }
    }
  });

  it("every server is registered in the catalog as a passing instance of the consul service", async () => {
    const entries = await until<{ Node: { Node: string } }[]>(
      (servers[2] as Server).ports.http,
      "/v1/health/service/consul?passing",
      (found) => found.length === 3,
    );
    assert.deepEqual(entries.map(({ Node }) => Node.Node).sort(), ["s0", "s1", "s2"]);
  });

  it("a follower wakes blocking queries on the leader's writes, and creates and renews sessions", async () => {
    const leading = await group.leader();
    const [follower] = group.others(leading) as [Server];
    const before = await read(follower.ports.http, "/v1/kv/round");
    // Unless the write below wakes it, this read blocks for longer than the test lasts.
    const waiting: Promise<Response> = read(
      follower.ports.http,
      `/v1/kv/round?raw&wait=10m&index=${before.headers["x-consul-index"]}`,
    );
    await write(leading.ports.http, "round", "woken");
    assert.equal((await waiting).body, "woken");

    const put = (path: string, body?: string): Promise<Response> =>
      waitFor(
        () => follower.agent.request("PUT", path, body),
        ({ status }) => status !== 500,
      );
    const made = await put("/v1/session/create", JSON.stringify({ TTL: "1h", Node: follower.name }));
    assert.equal(made.status, 200, made.body);
    const { ID } = JSON.parse(made.body) as { ID: string };
    assert.equal((await put(`/v1/session/renew/${ID}`)).status, 200);
    assert.equal((await put(`/v1/session/renew/${nobody}`)).status, 404);
  });

  it("a service registered on a follower's agent is synced to the catalog", async () => {
    const leading = await group.leader();
    const [follower] = group.others(leading) as [Server];
    await follower.agent.request("PUT", "/v1/agent/service/register", JSON.stringify({ Name: "web", Port: 80 }));
    const found = await until<{ Node: string }[]>(leading.ports.http, "/v1/catalog/service/web", ({ length }) => length === 1);
    assert.equal(found[0]?.Node, follower.name);
  });

  it("a cluster loses no acknowledged write after kill -9 of the leader, and marks that node critical", async () => {
    const killed = await group.leader();
    const [survivor, other] = group.others(killed) as [Server, Server];
    const acknowledged: string[] = [];
    let stop = false;
    const writer = (async () => {
      for (let at = 0; !stop; at++) {
        const key = `kept/${at}`;
        const response = await request(survivor.ports.http, "PUT", `/v1/kv/${key}`, "x");
        if (response.status === 200 && response.body.trim() === "true") acknowledged.push(key);
      }
    })();
    while (acknowledged.length < 50) await write(other.ports.http, "beside", "x");
    await group.kill(killed);
    await write(other.ports.http, "after", "x");
    stop = true;
    await writer;

    const lost = async ({ ports }: Server): Promise<readonly string[]> => {
      const kept = new Set(await readJson<string[]>(ports.http, "/v1/kv/kept/?keys"));
      return acknowledged.filter((key) => !kept.has(key));
    };
    for (const server of [survivor, other]) assert.deepEqual(await lost(server), []);
    await until<Check[]>(survivor.ports.http, `/v1/health/node/${killed.name}`, isOf("critical"));

    await group.restart(killed, { remembers: true });
    assert.match(killed.agent.output, /Raft data found, disabling bootstrap mode/);
    await until<Check[]>(survivor.ports.http, `/v1/health/node/${killed.name}`, isOf("passing"));
    assert.deepEqual(await lost(killed), []);
  });

  it("a restarted follower rejoins as a Raft peer and returns the writes that it missed", async () => {
    const leading = await group.leader();
    const [follower] = group.others(leading) as [Server];
    await group.terminate(follower);
    await write(leading.ports.http, "meanwhile", "written");
    await group.restart(follower, { remembers: true });
    assert.equal((await read(follower.ports.http, "/v1/kv/meanwhile?raw")).body, "written");
    assert.equal(((await follower.agent.json("/v1/status/peers")) as string[]).length, 3);
  });

  it("`consul leave` on a server is rejected right after another was killed, because quorum would be lost", async () => {
    const leading = await group.leader();
    const [killed, leaving] = group.others(leading) as [Server, Server];
    await group.kill(killed);
    const refused = await leaving.agent.consul(["leave"]);
    assert.match(refused.stderr, /Not leaving: of the 2 other voters, 1 is alive, which is not a quorum/);
    await group.restart(killed, { remembers: true });
  });

  it("a fourth server joins, is promoted to voter, and is removed again by `consul leave`", async () => {
    const [spare] = (await portsFor(1)) as [Ports];
    extra = await group.run({ name: "s3", ports: spare, extra: [joinFirst()] });
    interface Configuration {
      readonly Servers: readonly { readonly Node: string; readonly Voter: boolean }[];
    }
    const [first, second] = servers as [Server, Server];
    const configured = (holds: (configuration: Configuration) => boolean): Promise<Configuration> =>
      until<Configuration>(first.ports.http, "/v1/operator/raft/configuration", holds);
    await group.said(/Promoted server to voter/);
    await configured(({ Servers }) => Servers.some(({ Node, Voter }) => Node === "s3" && Voter));
    await write(spare.http, "from/s3", "x");
    assert.equal((await read(second.ports.http, "/v1/kv/from/s3?raw")).body, "x");

    const left = await extra.consul(["leave"]);
    assert.equal(left.stdout, "Graceful leave complete\n");
    assert.deepEqual(await extra.ended(), { code: 0, signal: null });
    // The leaving server waits for its removal, but not forever.
    await configured(({ Servers }) => Servers.length === 3 && Servers.every(({ Node }) => Node !== "s3"));
    await waitForResponse(
      second.ports.http,
      "/v1/catalog/node/s3",
      ({ status, body }) => status === 200 && body.trim() === "null",
    );
  });

  it("an agent of another datacenter, or with a member's node ID, logs why -join fails", async () => {
    const [first] = servers as [Server];
    const { Config } = (await first.agent.json("/v1/agent/self")) as { Config: { NodeID: string } };
    const [ports] = (await portsFor(1)) as [Ports];
    for (const [name, flag, reason] of [
      ["far", "-datacenter=dc2", /will retry[\s\S]*part of wrong datacenter 'dc/],
      ["twin", `-node-id=${Config.NodeID}`, /will retry[\s\S]*conflicting node ID/],
    ] as const) {
      const agent = await group.run({ name, ports, extra: ["-bootstrap", `-join=127.0.0.1:${first.ports.serfLan}`, flag] });
      await agent.said(reason).finally(() => agent.stop());
    }
  });

  it("the leader does not add a server whose data belongs to another cluster as a Raft peer", async () => {
    const [first] = servers as [Server];
    const [ports] = (await portsFor(1)) as [Ports];
    const lone = await group.run({ name: "lone", ports, extra: ["-bootstrap"] });
    await write(ports.http, "its/own", "x");
    assert.equal((await lone.consul(["join", `127.0.0.1:${first.ports.serfLan}`])).code, 0);
    await group.said(/not adding Raft peer: its data belongs to another cluster/);
    await group.fresh();
    for (const { agent } of servers) assert.equal(((await agent.json("/v1/status/peers")) as string[]).length, 3);
    assert.equal((await request(ports.http, "GET", "/v1/kv/its/own?raw")).body, "x");
    await lone.stop();
  });

  it("`consul operator raft remove-peer` removes the leader, and the next write succeeds without a retry", async () => {
    const removed = await group.leader();
    const [other] = group.others(removed) as [Server];
    const address = `127.0.0.1:${removed.ports.server}`;
    const done = await other.agent.consul(["operator", "raft", "remove-peer", `-address=${address}`]);
    assert.deepEqual([done.code, done.stdout], [0, `Removed peer with address "${address}"\n`]);
    assert.equal((await request(other.ports.http, "PUT", "/v1/kv/goes/on", "x")).body.trim(), "true");
    const { stdout } = await other.agent.retryConsul(["operator", "raft", "list-peers"]);
    assert.doesNotMatch(stdout, new RegExp(`${address} .* true`));
  });
});
