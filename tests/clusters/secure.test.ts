/** The cluster of `consul tls init`, and the steps that its output and the guides name. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { needsDig, type RunningAgent, temporaryFolder } from "../support/program.ts";
import { secureCluster } from "../support/secure-cluster.ts";
import { waitFor } from "../support/wait-limit.ts";

describe("a cluster from `consul tls init`", () => {
  it(
    "a cluster from `consul tls init` denies anonymous requests, answers DNS and enrolls agents by join code",
    needsDig,
    async (test) => {
      const { folder, printed, management, servers, addressOf, start, manage, invite, createToken } = await secureCluster(
        test,
        2,
      );
      const [first, second] = servers as [RunningAgent, RunningAgent];
      assert.match(printed, /export CONSUL_HTTP_TOKEN=.*management\.token/);
      assert.ok(!printed.includes(management));
      for (const other of ["client", "cli"])
        for (const name of readdirSync(join(folder, other)))
          assert.doesNotMatch(readFileSync(join(folder, other, name), "utf8"), new RegExp(`${management}|tokens`), name);

      for (const line of [
        "GET /v1/operator/keyring",
        "PUT /v1/operator/invites",
        "GET /v1/snapshot",
        "PUT /v1/acl/bootstrap",
        "PUT /v1/kv/a",
      ]) {
        const [method, path] = line.split(" ") as [string, string];
        assert.equal((await first.request(method, path)).status, 403, line);
      }
      for (const command of ["members", "invite"])
        assert.match((await first.consul([command])).stderr, /Give a token with -token or CONSUL_HTTP_TOKEN/);
      assert.equal((await first.request("GET", "/ui/")).status, 200);

      // One machine has nothing but a code. The other also has the files for clients.
      const home = temporaryFolder();
      const code = await invite();
      const [web] = await Promise.all([
        start(3, home, [code, "-node=Web-1.example"]),
        start(4, join(folder, "client"), ["-config-dir=.", await invite(), "-node=db"]),
      ]);
      const token = await createToken({ ServiceIdentities: [{ ServiceName: "web" }] });
      const register = async (headers = {}) =>
        (await web.request("PUT", "/v1/agent/service/register", '{"name":"web"}', headers)).status;
      assert.deepEqual([await register(), await register({ "X-Consul-Token": token })], [403, 200]);
      for (const agent of [second, web])
        await waitFor(
          () => agent.dig("+short", "web.service.consul"),
          (response) => response === `${addressOf(3)}\n`,
        );
      assert.equal((await manage<unknown[]>("GET", "/v1/catalog/nodes")).length, 4);

      await web.stop();
      const again = await start(3, home, [code], /upgraded to TLS/);
      assert.equal(await manage("PUT", "/v1/kv/a", "1", again), true);
      assert.equal(
        (await manage<{ Config: { NodeName: string } }>("GET", "/v1/agent/self", undefined, again)).Config.NodeName,
        "Web-1.example",
      );
      for (const agent of [first, second, web]) assert.doesNotMatch(agent.output, /blocked by ACLs|has no agent token/);
    },
  );
});
