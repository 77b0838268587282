/**
 * A cluster of real Consul agents moves to this program (docs/guides/moving.md). First its clients
 * move, one at a time, while their services stay resolvable. Then its server moves, through a
 * snapshot.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { ownPortRange } from "../support/port-range.ts";
import { needsDig, RunningAgent, temporaryFolder } from "../support/program.ts";
import { withoutChangesSince18 } from "../support/since-1.8.ts";
import { until } from "../support/until.ts";
import { findPeer } from "./peers.ts";

const found = findPeer("consul");
const consul = "path" in found ? found.path : "";
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);

const network = `${(await ownPortRange()).network}.11`;

interface Instance {
  readonly Checks: readonly unknown[];
}

describe("migration of a Consul cluster, clients first", { skip }, () => {
  const folder = temporaryFolder();
  const serverAddress = `${network}.1`;
  let server: RunningAgent;
  const clients = new Map<string, RunningAgent>();
  const snapshot = join(folder, "moving.snap");

  const startServer = (command: string | undefined, dataDir: string): Promise<RunningAgent> =>
    RunningAgent.start({
      ...(command === undefined ? {} : { command }),
      address: serverAddress,
      args: ["-server", "-bootstrap-expect=1", "-node=server", `-data-dir=${join(folder, dataDir)}`],
    });
  /**
   * A client keeps its data directory, whichever program it runs. The directory contains the node's
   * ID and its registrations.
   */
  const startClient = (name: string, at: number, command: string | undefined): Promise<RunningAgent> =>
    RunningAgent.start({
      ...(command === undefined ? {} : { command }),
      address: `${network}.${at}`,
      args: [
        `-node=${name}`,
        `-data-dir=${join(folder, name)}`,
        `-config-dir=${join(folder, `${name}.d`)}`,
        `-retry-join=${serverAddress}`,
        "-retry-interval=1s",
      ],
      ready: /EventMemberJoin: server/,
    });
  /** Consul may register its service again while it leaves. That node has no check `serfHealth`. */
  const bothRegistered = () =>
    until<Instance[]>(server, "/v1/health/service/web?passing", (found) => found.flatMap(({ Checks }) => Checks).length === 4);

  before(async () => {
    server = await startServer(consul, "server");
    for (const [at, name] of ["one", "two"].entries()) {
      mkdirSync(join(folder, `${name}.d`));
      writeFileSync(
        join(folder, `${name}.d/web.json`),
        '{"service": {"name": "web", "port": 80, "check": {"ttl": "1h", "status": "passing"}}}',
      );
      clients.set(name, await startClient(name, at + 2, consul));
    }
    await bothRegistered();
  });
  after(async () => {
    for (const agent of [...clients.values(), server]) await agent?.stop();
  });

  for (const [at, name] of ["one", "two"].entries()) {
    it(`a service stays resolvable while Consul client ${name} is replaced by Proconsul`, needsDig, async () => {
      const other = clients.get(name === "one" ? "two" : "one") as RunningAgent;
      let watching = true;
      const empty: string[] = [];
      const watch = (async () => {
        while (watching) {
          for (const agent of [server, other]) {
            const response = await agent.dig("web.service.consul", "+short");
            if (!response.includes(network)) empty.push(`${agent.address}: ${response}`);
          }
        }
      })();
      const before = (await server.json(`/v1/catalog/node/${name}`)) as { Node: { ID: string } };
      try {
        const old = clients.get(name) as RunningAgent;
        assert.equal((await old.consul(["leave"])).stdout, "Graceful leave complete\n");
        await old.ended();
        clients.set(name, await startClient(name, at + 2, undefined));
        await bothRegistered();
      } finally {
        watching = false;
      }
      await watch;
      assert.deepEqual(empty, []);
      const now = (await server.json(`/v1/catalog/node/${name}`)) as { Node: { ID: string } };
      assert.equal(now.Node.ID, before.Node.ID);
    });
  }

  it("a Proconsul server restored from a Consul server's snapshot returns the same keys, sessions and catalog", async () => {
    assert.equal((await server.request("PUT", "/v1/kv/a?flags=18446744073709551615", "1")).status, 200);
    const { ID } = JSON.parse((await server.request("PUT", "/v1/session/create", '{"Name": "s", "TTL": "3600s"}')).body);
    assert.equal((await server.request("PUT", `/v1/kv/lock?acquire=${ID}`, "held")).body.trim(), "true");
    assert.equal(
      (
        await server.request(
          "PUT",
          "/v1/catalog/register",
          '{"Node": "ext", "Address": "10.0.0.1", "NodeMeta": {"external-node": "true"}, "Service": {"Service": "db", "Port": 1, "Weights": {"Passing": 3, "Warning": 2}}, "Check": {"Name": "c", "Status": "passing", "Definition": {"HTTP": "http://x", "Interval": "5s"}}}',
        )
      ).status,
      200,
    );
    assert.match((await server.consul(["snapshot", "save", snapshot])).stdout, /^Saved and verified snapshot/);
    const paths = [
      "/v1/kv/?recurse",
      "/v1/session/list",
      "/v1/catalog/service/db",
      "/v1/catalog/node/ext",
      "/v1/health/node/ext",
    ];
    const held = new Map<string, string>();
    for (const path of paths) held.set(path, withoutChangesSince18((await server.request("GET", path)).body));
    await server.stop();

    // A server that started empty in the old directory would look as if all data were lost, so ours
    // refuses.
    await assert.rejects(startServer(undefined, "server"), /holds a log of Consul in its folder raft/);
    server = await startServer(undefined, "ours");
    assert.equal((await server.consul(["snapshot", "restore", snapshot])).stdout, "Restored snapshot\n");
    for (const path of paths)
      assert.deepEqual([path, withoutChangesSince18((await server.request("GET", path)).body)], [path, held.get(path)]);
  });

  it(
    "clients reconnect after Proconsul replaces their Consul server, and their service resolves everywhere",
    needsDig,
    async () => {
      await bothRegistered();
      for (const agent of [server, ...clients.values()])
        assert.deepEqual((await agent.dig("web.service.consul", "+short")).trimEnd().split("\n").sort(), [
          `${network}.2`,
          `${network}.3`,
        ]);
      assert.equal((await (clients.get("one") as RunningAgent).request("PUT", "/v1/kv/b", "2")).status, 200);
    },
  );
});
