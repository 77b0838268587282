/**
 * Snapshots of a group of three. Any server can save and restore one, and it takes effect on all
 * servers, even on one that was away.
 */

import { join } from "node:path";
import { after, before } from "node:test";
import { Group, readJson, type Server, until, waitForResponse, write } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";

describe("consul snapshot with three servers", () => {
  let group: Group;
  let file: string;

  before(async () => {
    group = await Group.start();
    file = join(group.root, "backup.snap");
    await until<unknown[]>((group.servers[0] as Server).ports.http, "/v1/catalog/nodes", ({ length }) => length === 3);
  });
  after(() => group.stop());

  /** Resolves when the server's own state contains this value. */
  const shows = (server: Server, key: string, value: string): Promise<unknown> =>
    waitForResponse(server.ports.http, `/v1/kv/${key}?stale&raw`, ({ status, body }) => status === 200 && body === value);

  it("`consul snapshot save` and `restore` through a follower roll back the state of every server", async () => {
    const { agent, ports } = await group.follower();
    for (let at = 0; at < 10; at++) await write(ports.http, `big/${at}`, String(at).repeat(200_000));
    await agent.retryConsul(["snapshot", "save", file]);
    await write(ports.http, "big/0", "changed");
    await write(ports.http, "late", "x");
    const restored = await agent.retryConsul(["snapshot", "restore", file]);
    assert.deepEqual([restored.stdout, restored.stderr], ["Restored snapshot\n", ""]);
    for (const server of group.servers) {
      await waitForResponse(server.ports.http, "/v1/kv/late?stale", ({ status }) => status === 404);
      await shows(server, "big/9", "9".repeat(200_000));
      await shows(server, "big/0", "0".repeat(200_000));
    }
  });

  it("a service registered on a follower is in the next catalog read, and is resynced after a snapshot restore", async () => {
    const { agent, ports } = await group.follower();
    const path = "/v1/catalog/service/web";
    const register = { method: "PUT", body: '{"Name": "web"}' };
    assert.equal((await fetch(`http://127.0.0.1:${ports.http}/v1/agent/service/register`, register)).status, 200);
    assert.equal((await readJson<unknown[]>(ports.http, path)).length, 1);
    await agent.retryConsul(["snapshot", "restore", file]);
    await until<unknown[]>(ports.http, path, ({ length }) => length === 1);
  });

  it("a server that was down during a snapshot restore catches up to the restored state and later writes", async () => {
    const away = await group.follower();
    await group.kill(away);
    const target = await group.leader();
    await target.agent.retryConsul(["snapshot", "restore", file]);
    await write(target.ports.http, "after", "1");
    await group.restart(away);
    await shows(away, "after", "1");
    await shows(away, "big/0", "0".repeat(200_000));
  });

  it("`consul snapshot save` without a leader succeeds only with -stale", async () => {
    const [first, second, third] = group.servers as [Server, Server, Server];
    for (const server of [second, third]) await group.kill(server);
    const stale = await first.agent.consul(["snapshot", "save", "-stale", join(group.root, "stale.snap")]);
    assert.equal(stale.code, 0, stale.stderr);
    const refused = await first.agent.consul(["snapshot", "save", join(group.root, "none.snap")]);
    assert.match(refused.stderr, /^Error saving snapshot: Unexpected response code: 500 \(/);
  });
});
