/**
 * The tutorials for a cluster, with three servers and a client on one machine: joining, a health
 * check, a lock, the loss of the leader, and the recovery from an outage.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { lookUp } from "../support/dns.ts";
import { Group, read, type Server, write } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent, temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { waitFor } from "../support/wait-limit.ts";

describe("three servers and a client", () => {
  let group: Group;
  let client: RunningAgent;

  /** Waits until DNS at the client gives this answer for the service. */
  const webResolvesTo = (expected: readonly string[] | string): Promise<unknown> =>
    waitFor(
      () => lookUp(client, "web.service.consul"),
      (response) => String(response) === String(expected),
    );

  before(async () => {
    const config = join(temporaryFolder(), "web.json");
    writeFileSync(config, JSON.stringify({ service: { name: "web", port: 80, check: { ttl: "1h", status: "passing" } } }));
    const args = ["-node=client", "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`, `-config-file=${config}`];
    [group, client] = await Promise.all([Group.start(), RunningAgent.start({ args, ready: /Consul agent running!/ })]);
  });
  after(() => Promise.all([group?.stop(), client?.stop()]));

  it("`consul join` to one server makes a client discover all three servers", async () => {
    const joined = await client.consul(["join", `127.0.0.1:${group.servers[0]?.ports.serfLan}`]);
    assert.equal(joined.stdout, "Successfully joined cluster by contacting 1 nodes.\n");
    await until<unknown[]>(client, "/v1/catalog/nodes", ({ length }) => length === 4);
    assert.match(
      (await client.consul(["members"])).stdout,
      /^Node .*\n(s\d .* alive +server .*\n){3}client .* alive +client .*\n$/,
    );
  });

  it("DNS returns a service only while its health check passes", async () => {
    await webResolvesTo(["127.0.0.1"]);
    assert.equal((await client.request("PUT", "/v1/agent/check/fail/service:web")).status, 200);
    await webResolvesTo("NXDOMAIN");
    assert.equal((await client.request("PUT", "/v1/agent/check/pass/service:web")).status, 200);
    await webResolvesTo(["127.0.0.1"]);
  });

  it("keys, locks and services survive a leader failure, and the old leader catches up after a restart", async () => {
    const put = async (path: string, body: string): Promise<string> => {
      const response = await waitFor(
        () => client.request("PUT", path, body),
        ({ status }) => status === 200,
      );
      return response.body.trim();
    };
    const createSession = async (): Promise<string> => JSON.parse(await put("/v1/session/create", '{"NodeChecks": []}')).ID;
    const holder = await createSession();
    const contender = await createSession();
    assert.equal(await put(`/v1/kv/lock?acquire=${holder}`, "holder"), "true");
    await client.retryConsul(["kv", "put", "before", "1"]);

    const leader = await group.leader();
    await group.kill(leader);
    assert.notEqual(await group.leader(), leader);
    await client.retryConsul(["kv", "put", "after", "2"]);
    assert.equal(await put(`/v1/kv/lock?acquire=${contender}`, "rival"), "false");
    await webResolvesTo(["127.0.0.1"]);

    await group.restart(leader);
    assert.deepEqual(Object.fromEntries(await group.sameEverywhere()), { after: "2", before: "1", lock: "holder" });
  });

  it("one server continues alone with peers.json after the other two are lost", async () => {
    const last = group.servers[0] as Server;
    await Promise.all(group.servers.map((server) => group.kill(server)));
    const id = readFileSync(join(last.folder, "node-id"), "utf8").trim();
    const address = `127.0.0.1:${last.ports.server}`;
    writeFileSync(join(last.folder, "raft/peers.json"), JSON.stringify([{ id, address, non_voter: false }]));
    await group.restart(last, { remembers: true });
    await write(last.ports.http, "recovered", "3");
    assert.equal((await read(last.ports.http, "/v1/kv/after?raw")).body, "2");
  });
});
