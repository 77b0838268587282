/** An operator looks at the checks of another agent, and repairs it from the command line. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { Group, until } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

describe("repairs from the command line", () => {
  const folder = temporaryFolder();
  const mended = join(folder, "mended");
  const file = join(folder, "owner.json");
  const config = { services: [{ name: "web", check: { args: ["grep", "well", mended], interval: "10000h" } }, { name: "old" }] };
  let server: RunningAgent;
  let owner: RunningAgent;
  let far: RunningAgent;

  const start = (name: string, ...flags: readonly string[]) =>
    RunningAgent.start({
      args: ["-bind=127.0.0.1", `-node=${name}`, `-data-dir=${join(folder, name)}`, ...flags],
      ready: /Consul agent running!/,
    });
  const type = async (line: string, at = server): Promise<string> => {
    const { code, stdout, stderr } = await at.consul(line.split(" "));
    return `${code} ${stdout}${stderr}`;
  };
  const shows = (line: string, wanted: RegExp, at = server) =>
    waitFor(
      () => type(line, at),
      (said) => wanted.test(said),
    );

  before(async () => {
    writeFileSync(file, JSON.stringify(config));
    server = await start("server", "-server", "-bootstrap");
    [owner, far] = await Promise.all([
      start("owner", `-config-file=${file}`, "-enable-local-script-checks", `-retry-join=127.0.0.1:${server.ports.serfLan}`),
      start("far", "-server", "-bootstrap", "-datacenter=dc2", `-retry-join-wan=127.0.0.1:${server.ports.serfWan}`),
    ]);
  });
  after(() => Promise.all([server, owner, far].map((agent) => agent?.stop())));

  it("`consul checks list -failing` shows a failing check, and `consul checks run` reruns it on its agent", async () => {
    await shows("checks list -failing -service=web", /Since\nowner +service:web +web +critical +20\S+Z\n$/);
    assert.match(await type("checks run -node=owner service:web"), /^2 .*FailuresInARow +1\n.*Target +grep\n/s);
    writeFileSync(mended, "all is well");
    assert.match(await type("checks run service:web", owner), /^0 .*passing.*FailuresInARow +0\n.*all is well/s);
  });

  it("`consul maint -node` and `consul services deregister -node` reach an agent in another datacenter", async () => {
    await shows("catalog nodes -datacenter=dc1", /owner/, far);
    assert.equal(
      await type("maint -enable -reason=disks -node=owner -datacenter=dc1", far),
      "0 Node maintenance is now enabled\n",
    );
    assert.match(await type("maint", owner), /Reason: disks/);
    await shows("maint -node=owner", /Reason: disks/);
    assert.equal(await type("services deregister -node=owner -id=old -datacenter=dc1", far), "0 Deregistered service: old\n");
    assert.deepEqual(Object.keys((await owner.json("/v1/agent/services")) as object), ["web"]);
  });

  it("reloading with disable_remote_repair rejects `consul maint -node`, and keeps a check's Since time", async () => {
    const since = async () =>
      /Since.*/.exec(await type("checks read service:web", owner))?.[0] ?? assert.fail("no time is shown");
    const before = await since();
    writeFileSync(file, JSON.stringify({ ...config, disable_remote_repair: true }));
    assert.match(await type("reload", owner), /^0/);
    assert.match(await type("maint -disable -node=owner"), /^1 .*disable_remote_repair is set/);
    assert.equal(await since(), before);
  });

  it("for a failed agent, `consul maint -node` fails and `services deregister -node` changes only the catalog", async () => {
    await owner.stop();
    await shows("maint -disable -node=owner", /^1 .*its status is "failed"/);
    assert.match(await type("services deregister -node=owner -id=web"), /^0 .*only the catalog has changed/s);
    assert.deepEqual(await server.json("/v1/catalog/service/web"), []);
  });

  it("the Since times of `consul checks list` survive a snapshot save and restore", async () => {
    const before = await type("checks list -service=consul");
    assert.match(before, /passing +20/);
    for (const verb of ["save", "restore"]) assert.match(await type(`snapshot ${verb} ${join(folder, "snap")}`), /^0/);
    assert.equal(await type("checks list -service=consul"), before);
  });

  it("a server without a leader still serves `consul maint -node` and GET /v1/internal/ui/nodes", async () => {
    const group = await Group.start();
    try {
      const last = await group.follower();
      await until<unknown[]>(last.ports.http, "/v1/catalog/nodes?stale", (nodes) => nodes.length === 3);
      for (const other of group.others(last)) await group.kill(other);
      await waitFor(
        () => last.agent.json("/v1/status/leader"),
        (leader) => leader === "",
      );
      assert.match(await type(`maint -enable -node=${last.name}`, last.agent), /^0/);
      assert.equal(((await last.agent.json("/v1/internal/ui/nodes")) as unknown[]).length, 3);
    } finally {
      await group.stop();
    }
  });
});
