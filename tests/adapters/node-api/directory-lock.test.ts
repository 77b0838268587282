/**
 * Tests who gets a data directory if several processes want it, and what else may be in the place
 * of its files.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { createClock } from "../../../adapters/node-api/clock.ts";
import { NodeDirectory } from "../../../adapters/node-api/directory.ts";
import { isOwnerAlive, openLivenessSocket } from "../../../adapters/node-api/liveness-socket.ts";
import { lockDirectory } from "../../../adapters/node-api/directory-lock.ts";
import { type FileSystem, nodeFileSystem } from "../../../adapters/node-api/file-system.ts";
import { NodeFileStore } from "../../../adapters/node-api/files.ts";
import { text, utf8 } from "../../../core/types/bytes.ts";
import { assert, describe, it } from "../../support/harness.ts";

const clock = createClock();

async function inTemporary(body: (directory: string) => Promise<void>): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "proconsul-lock-"));
  try {
    await body(directory);
  } finally {
    await rm(directory, { recursive: true });
  }
}

const failing = (call: "link" | "sync", code: string): FileSystem => {
  const fail = async (): Promise<never> => {
    throw Object.assign(new Error(`${code}: not here`), { code });
  };
  if (call === "link") return { ...nodeFileSystem, link: fail };
  const open: FileSystem["open"] = async (path, flags, mode) => {
    const handle = await nodeFileSystem.open(path, flags, mode);
    if ((await handle.stat()).isDirectory()) handle.sync = fail;
    return handle;
  };
  return { ...nodeFileSystem, open };
};

describe("the lock of a data directory", () => {
  const take = (path: string, fileSystem: FileSystem = nodeFileSystem) =>
    lockDirectory(path, { clock, fileSystem, onTakenOver: () => {} });

  it("lockDirectory grants the lock to exactly one concurrent caller, also without hard links", () =>
    inTemporary(async (directory) => {
      for (const fileSystem of [nodeFileSystem, failing("link", "EPERM"), failing("link", "ENOTSUP")]) {
        const path = join(directory, "lock");
        const tried = await Promise.allSettled(Array.from({ length: 10 }, () => take(path, fileSystem)));
        const got = tried.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
        assert.equal(got.length, 1);
        const [alive, lock] = (await readdir(directory)).sort().toReversed();
        assert.match(`${alive} ${lock}`, /^proconsul\.[0-9a-f]{16}\.alive lock$/);
        await got[0]?.release();
        assert.deepEqual(await readdir(directory), []);
      }
    }));

  it("lockDirectory does not take over a lock file that another process is still writing", () =>
    inTemporary(async (directory) => {
      const path = join(directory, "lock");
      await writeFile(path, "");
      const waiting = take(path);
      // The lock of a living process that is not this one.
      clock.after(60, () => void writeFile(path, `${process.ppid} -\n`));
      await assert.rejects(waiting, { code: "storage-failed", message: new RegExp(`in use by process ${process.ppid} `) });
    }));

  it("lockDirectory waits for an exiting holder and takes over from a zombie process", () =>
    inTemporary(async (directory) => {
      const path = join(directory, "lock");
      for (const script of ["sleep 0.3 & echo $!; wait", "true & echo $!; exec sleep 5"]) {
        const shell = spawn("sh", ["-c", script], { stdio: ["ignore", "pipe", "ignore"] });
        const [pid] = (await once(shell.stdout, "data")) as [Buffer];
        await writeFile(path, `${String(pid).trim()} -\n`);
        await (await take(path)).release();
        shell.kill("SIGKILL");
      }
    }));

  it("lockDirectory takes over another container's lock only after its liveness socket closes", () =>
    inTemporary(async (directory) => {
      const path = join(directory, "lock");
      const other = await openLivenessSocket(directory, nodeFileSystem);
      // The lock has our own process id, but another namespace and another start time. Without the
      // liveness socket, it would count as left by an earlier process.
      await writeFile(path, `${process.pid} boot:1 pid:[1] ${other.name}\n`);
      await assert.rejects(take(path), { code: "storage-failed", message: new RegExp(`in use by process ${process.pid} `) });
      await other.close();
      const takenOver: string[] = [];
      const onTakenOver = (holder: string) => void takenOver.push(holder);
      const lock = await lockDirectory(path, { clock, fileSystem: nodeFileSystem, onTakenOver });
      assert.deepEqual(takenOver, [String(process.pid)]);
      await lock.release();
      assert.deepEqual(await readdir(directory), []);
    }));

  it("lockDirectory has a liveness socket even if the directory becomes usable only during the call", () =>
    inTemporary(async (parent) => {
      const directory = join(parent, "late");
      const open: FileSystem["open"] = (...args) =>
        mkdir(directory, { recursive: true }).then(() => nodeFileSystem.open(...args));
      const lock = await take(join(directory, "lock"), { ...nodeFileSystem, open });
      const socket = (await readFile(join(directory, "lock"), "utf8")).trim().split(" ")[3] ?? "";
      assert.equal(await isOwnerAlive(directory, socket), true);
      await lock.release();
      assert.deepEqual(await readdir(directory), []);
    }));

  it("lockDirectory does not delete an unrelated file that a stale lock names as its liveness socket", () =>
    inTemporary(async (directory) => {
      const path = join(directory, "lock");
      await writeFile(join(directory, "precious"), "x");
      await writeFile(path, "1 boot:1 pid:[1] ../precious\n");
      await (await take(path)).release();
      await writeFile(path, "1 boot:1 pid:[1] precious\n");
      await (await take(path)).release();
      assert.deepEqual(await readdir(directory), ["precious"]);
    }));

  it("releasing the data directory lock keeps a lock file that another process has taken over", () =>
    inTemporary(async (directory) => {
      const path = join(directory, "lock");
      const lock = await take(path);
      await writeFile(path, "somebody else\n");
      await lock.release();
      assert.equal(await readFile(path, "utf8"), "somebody else\n");
    }));
});

describe("a data directory", () => {
  it("NodeFileStore.put tolerates unsupported directory fsync, but fails on EIO", () =>
    inTemporary(async (directory) => {
      for (const code of ["EINVAL", "EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EBADF", "EISDIR"]) {
        const files = new NodeFileStore(directory, [], failing("sync", code));
        await files.put(`below/${code}`, utf8("x"));
        assert.equal(text((await files.get(`below/${code}`)) ?? utf8("")), "x");
      }
      const files = new NodeFileStore(directory, [], failing("sync", "EIO"));
      await assert.rejects(files.put("x", utf8("x")), { code: "storage-failed", message: /input\/output error/ });
    }));

  it("NodeFileStore rejects pipes, devices and symlink loops instead of hanging", () =>
    inTemporary(async (directory) => {
      const log = new NodeDirectory(directory);
      const files = new NodeFileStore(directory, []);
      await promisify(execFile)("mkfifo", [join(directory, "pipe")]);
      await symlink("/dev/zero", join(directory, "device"));
      await symlink("circle", join(directory, "circle"));
      await symlink("..", join(directory, "up"));
      await mkdir(join(directory, "folder"));
      for (const name of ["pipe", "device"]) {
        await assert.rejects(log.open(name, "read"), { code: "storage-failed", message: /it is not a regular file/ });
        await assert.rejects(files.get(name), { code: "storage-failed", message: /it is not a regular file/ });
        await assert.rejects(files.append(name, utf8("x")), { code: "storage-failed" });
      }
      await assert.rejects(files.get("circle"), { code: "storage-failed", message: /too many levels of symbolic links/ });
      assert.equal(await files.get("folder"), undefined);
      assert.deepEqual(await files.list(""), ["circle", "device", "pipe", "up"]);
      // Writing replaces it by a file.
      await files.put("device", utf8("x"));
      assert.equal(text((await files.get("device")) ?? utf8("")), "x");
    }));

  it("NodeFileStore works beside unreadable directories such as lost+found", () =>
    inTemporary(async (directory) => {
      for (const folder of ["lost+found", "services", "services/private"]) await mkdir(join(directory, folder));
      const read: string[] = [];
      const guarded = async (path: string, options: { withFileTypes: true }) => {
        read.push(path);
        if (/found|private/.test(path)) throw Object.assign(new Error("permission denied"), { code: "EACCES" });
        return readdir(path, options);
      };
      const files = new NodeFileStore(directory, [], { ...nodeFileSystem, readdir: guarded as FileSystem["readdir"] });
      await files.sweep();
      await files.put("services/a", utf8("x"));
      assert.deepEqual(await files.list("ser"), ["services/a", "services/private/"]);
      assert.doesNotMatch(read.join(), /found/);
      await assert.rejects(files.list("services/private/"), /permission denied/);
    }));

  it("NodeFileStore removes only its own leftover temporary files, and only in directories that it uses", () =>
    inTemporary(async (directory) => {
      for (const folder of ["services", "backup"]) await mkdir(join(directory, folder));
      const others = ["backup/a.proconsul-1-2.tmp", "report.2026-12.tmp", "services/b"];
      for (const name of ["services/a.proconsul-12-3.tmp", "node-id.proconsul-9-1.tmp", ...others])
        await writeFile(join(directory, name), "x");
      const files = new NodeFileStore(directory, []);
      await files.sweep();
      assert.deepEqual(await files.list("services/"), ["services/b"]);
      assert.deepEqual((await readdir(directory, { recursive: true })).sort(), ["backup", "services", ...others].sort());
    }));
});
