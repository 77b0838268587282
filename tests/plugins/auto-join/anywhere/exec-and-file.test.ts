import { renameSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { CancelSource } from "../../../../core/time/cancel-source.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { insist } from "../../../support/wait-limit.ts";
import { run, temporaryFolder } from "../../../support/system.ts";
import { find, play, threeJoin, together } from "./scene.ts";

const folder = temporaryFolder();
const exec = (command: string): string => `provider=exec command=${JSON.stringify(command)}`;

describe("provider=exec", () => {
  play("joins three agents, and tells the command which pool they look for", (scene) =>
    threeJoin(scene, async (port) => exec(`[ $CONSUL_JOIN_POOL.$CONSUL_JOIN_DATACENTER = lan.dc1 ] && echo 127.0.0.1:${port}`)),
  );

  it("reads standard output alone", async () => {
    assert.deepEqual(await find(exec("echo warning >&2; printf 'a:1 b,c\\r\\n[::1]:2'")), ["[::1]:2", "a:1", "b", "c"]);
  });

  for (const [command, error] of [
    ["echo a; echo no credentials >&2; exit 3", /exited with 3: no credentials$/],
    ["/no/such/program", /exited with 127/],
    ["echo a; kill -9 $$", /ended by SIGKILL/],
    ["yes 10.0.0.1 | head -n 1000000", /printed more than 262144 bytes/],
    ["printf '\\377\\033[2J'", /are not HOST/],
    ["cat", /found no addresses/],
  ] as const)
    it(`reports the command ${command}`, () => assert.rejects(find(exec(command)), error));

  it("kills a command that hangs when the agent stops", async () => {
    const [path, cancel] = [join(folder, "pid"), new CancelSource()];
    const ended = assert.rejects(find(exec(`echo $$ >${path}; exec sleep 600`), "lan", cancel), /cancel/);
    const pid = await insist(() => readFile(path, "utf8").catch(() => ""), Boolean);
    cancel.abort();
    await ended;
    await insist(
      () => run("sh", ["-c", `kill -0 ${pid}`]),
      ({ code }) => code !== 0,
    );
  });
});

describe("provider=file", () => {
  const file = (name: string, content: string): string => {
    writeFileSync(join(folder, "new"), content);
    renameSync(join(folder, "new"), join(folder, name));
    return `provider=file path=${join(folder, name)}`;
  };

  play("joins three agents, one of which is added after the retries have ended", async (scene) => {
    const server = await scene.agent();
    const client = await scene.agent({ server: false, retry_join: [file("seeds", `${server.joinAddress}`)] });
    const late = await scene.agent({ bootstrap_expect: 3 });
    await together([server, client]);
    file("seeds", `${late.joinAddress}`);
    await together([server, client, late]);
  });

  it("leaves out comments, and words that are no addresses", async () => {
    assert.deepEqual(await find(file("odd", "\ufeffa # b\r\n\n#c\nd:99999 <e> f:1")), ["a", "f:1"]);
  });

  it("refuses a missing file, a huge one, a folder and a device", async () => {
    await assert.rejects(find(`provider=file path=${folder}/none`), /none: no such file/);
    for (const entry of [file("huge", "a\n".repeat(200_000)), `provider=file path=${folder}`, "provider=file path=/dev/zero"])
      await assert.rejects(find(entry), /must be a regular file of at most/);
  });
});

describe("a file with credentials", () => {
  for (const entry of [
    "http url=http://127.0.0.1:1 token_file",
    "consul address=127.0.0.1:1 ca_file",
    "atlas infrastructure=me/a endpoint=127.0.0.1:1 token=s3cret ca_file",
    "gce project_name=p tag_value=v credentials_file",
  ])
    it(`may not be a device: ${entry}`, () =>
      assert.rejects(find(`provider=${entry}=/dev/null`), /must be a regular file of at most/));
});
