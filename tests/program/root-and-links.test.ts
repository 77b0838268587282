/** The agent and the commands, run by root on a directory of another user. */
import { linkSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { consulCommand, RunningAgent, run } from "../support/program.ts";
import { createDirectories, needsWeakUser, weakUser } from "../support/weak-user.ts";

const foreignLink = /refused as root, because .* is a symbolic link of user 65534/;

function startServer(data: string, ...flags: readonly string[]): Promise<RunningAgent> {
  return RunningAgent.start({ args: ["-server", "-bootstrap", "-bind=127.0.0.1", `-data-dir=${data}`, ...flags] });
}

describe("root's agent and commands in another user's directory", needsWeakUser, () => {
  const links = {
    "node-id": "ln -s ../vault/secret node-id",
    raft: "ln -s ../vault raft",
    "raft/wal": "mkdir raft; ln -s ../../vault raft/wal",
    "the log directory": "ln -s ../vault log",
    "the directory of its Unix socket": "ln -s ../vault run",
  };
  for (const [name, script] of Object.entries(links)) {
    it(`root's agent does not start if ${name} is another user's link to root's files`, async () => {
      const { data, plant, assertVaultUntouched } = createDirectories();
      plant(`${script}; [ -L log ] || mkdir log; [ -L run ] || mkdir run`);
      const started = startServer(data, `-log-file=${data}/log/`, `-hcl=addresses { http = "unix://${data}/run/api" }`);
      await assert.rejects(
        started.then((agent) => agent.stop()),
        foreignLink,
      );
      assertVaultUntouched();
    });
  }

  it("root's agent restarts in another user's directory, with that user's files and root's link to another disk", async () => {
    const { top, data, plant } = createDirectories();
    mkdirSync(join(top, "disk"));
    symlinkSync("../disk", join(data, "raft"));
    symlinkSync("data", join(top, "current"));
    plant("mkdir run; echo 1 >run/pid");
    const sockets = `addresses { http = "127.0.0.1 unix://${data}/run/api" } unix_sockets { user = "${weakUser}" mode = "640" }`;
    const start = () =>
      startServer(join(top, "current"), `-pid-file=${data}/run/pid`, `-log-file=${data}/run/`, `-hcl=${sockets}`);

    const first = await start();
    await first.retryConsul(["kv", "put", "a", "kept"]).finally(() => first.stop());
    await run("chown", ["-R", `${weakUser}`, data, join(top, "disk")]);

    const second = await start();
    try {
      const { stdout } = await second.retryConsul(["kv", "get", `-http-addr=unix://${data}/run/api`, "a"]);
      assert.equal(stdout, "kept\n");
      const { uid, mode } = statSync(join(data, "run/api"));
      assert.deepEqual([uid, mode & 0o777], [weakUser, 0o640]);
      assert.equal(readFileSync(join(data, "run/pid"), "utf8"), `${second.pid}\n`);
      assert.ok(readdirSync(join(top, "disk")).includes("wal"));
    } finally {
      await second.stop();
    }
  });

  it("root's snapshot save, debug and tls init write nothing through another user's link to a directory", async () => {
    const { data, plant, assertVaultUntouched } = createDirectories();
    plant("ln -s ../vault out");
    const agent = await RunningAgent.start();
    try {
      const commands = [
        ["snapshot", "save", `${data}/out/secret`],
        ["debug", "-capture=agent", `-output=${data}/out/debug`],
        ["tls", "init", `-out=${data}/out/tls`, "s1=10.0.0.1"],
      ];
      for (const command of commands) assert.match((await agent.consul(command)).stderr, foreignLink);
      assertVaultUntouched();
    } finally {
      await agent.stop();
    }
  });

  it("root's ui_dir, snapshot restore and -restore pass on no file of root's through another user's link", async () => {
    const { data, plant } = createDirectories();
    plant("ln -s ../vault/secret file");
    const agent = await startServer(join(data, "first"), `-ui-dir=${data}`);
    try {
      assert.match((await agent.request("GET", "/ui/file")).body, foreignLink);
      assert.match((await agent.consul(["snapshot", "restore", `${data}/file`])).stderr, foreignLink);
    } finally {
      await agent.stop();
    }
    const restoring = startServer(join(data, "second"), `-restore=${data}/file`);
    await assert.rejects(
      restoring.then((started) => started.stop()),
      foreignLink,
    );
  });

  it("root's migrate does not take another user's data directory for its own because node-id leads to root's file", async () => {
    const { top, data, plant } = createDirectories();
    plant("ln -s ../vault/secret node-id");
    const snapshot = join(top, "backup.snap");
    const agent = await RunningAgent.start();
    await agent.retryConsul(["snapshot", "save", snapshot]).finally(() => agent.stop());
    const { stderr } = await run(...consulCommand(["migrate", "in", `-data-dir=${data}`, snapshot]));
    assert.match(stderr, /node-id belongs to another user/);
  });

  it("root refuses a hard link to its own file in another user's directory, unless the kernel restricts hard links", async () => {
    const { top, data, vault } = createDirectories();
    linkSync(join(vault, "secret"), join(data, "backup.snap"));
    const inspectWith = async (setting: string): Promise<string> => {
      writeFileSync(join(top, "setting"), setting);
      const script = 'mount --bind "$0" /proc/sys/fs/protected_hardlinks && exec "$@"';
      const command = consulCommand(["snapshot", "inspect", join(data, "backup.snap")]).flat();
      return (await run("unshare", ["--mount", "sh", "-c", script, join(top, "setting"), ...command])).stderr;
    };
    assert.match(await inspectWith("0"), /backup.snap is a hard link that another user may have created/);
    assert.match(await inspectWith("1"), /gzip: invalid header/);
  });
});
