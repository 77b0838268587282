/** What root's file operations do with the names that another user has prepared or swapped. */
import { chmodSync, constants, promises as fs, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { createHost } from "../../adapters/ports/node-api/host/host.ts";
import { openListener } from "../../adapters/ports/node-api/net/listener.ts";
import { setSocketAccess } from "../../adapters/ports/node-api/net/socket-access.ts";
import { probeSocket } from "../../adapters/ports/node-api/net/stale-socket.ts";
import { withBackgroundWrites } from "../../adapters/ports/node-api/storage/deno-files.ts";
import { nodeFileSystem } from "../../adapters/ports/node-api/storage/file-system.ts";
import { NodeFileStore } from "../../adapters/ports/node-api/storage/files.ts";
import { createClock } from "../../adapters/ports/node-api/system/clock.ts";
import { ExhaustionRetrier } from "../../adapters/ports/node-api/system/resource-exhaustion.ts";
import {
  withCheckedDirectory,
  withSafeName,
  withSafeOpen,
  withSafeSocket,
  withSafeTarget,
} from "../../adapters/ports/node-api/system/safe-path.ts";
import { text, utf8 } from "../../core/base/bytes.ts";
import { assert, describe, it } from "../support/harness.ts";
import { createDirectories, needsWeakUser, weakUser } from "../support/weak-user.ts";

const clock = createClock();
const host = createHost(clock, new ExhaustionRetrier(clock, { log: () => {} }));
const content = utf8("new");
const foreignLink = /refused as root, because .* is a symbolic link of user 65534/;
const listenAt = (path: string) =>
  openListener(
    { path },
    () => createServer((socket) => socket.destroy()),
    () => {},
  );

const following: Readonly<Record<string, (path: string) => Promise<unknown>>> = {
  "reading a small file": (path) => nodeFileSystem.readSmall(path, 100),
  "opening a file to change it": (path) => nodeFileSystem.open(path, constants.O_RDWR),
  "truncating a file": (path) => nodeFileSystem.open(path, constants.O_RDWR | constants.O_CREAT | constants.O_TRUNC),
  "Host.readFile": (path) => host.readFile(path),
  "Host.readPieces": (path) => host.readPieces(path)[Symbol.asyncIterator]().next(),
  "Host.writeFile": (path) => host.writeFile(path, content),
  "Host.appendFile": (path) => host.appendFile(path, content),
};

const naming: Readonly<Record<string, (directory: string) => Promise<unknown>>> = {
  "listing a directory": (directory) => nodeFileSystem.readdir(directory),
  "Host.createFile": (directory) => host.createFile(`${directory}/new`, content, 0o600),
  "Host.makeDirectory": (directory) => host.makeDirectory(`${directory}/new/new`),
  "Host.removeFile": (directory) => host.removeFile(`${directory}/secret`),
  "renaming a file away": (directory) => nodeFileSystem.rename(`${directory}/secret`, `${directory}-taken`),
  "renaming over a file": (directory) => host.renameFile(`${directory}-file`, `${directory}/secret`),
  "listening at a Unix socket": (directory) => listenAt(`${directory}/socket`).then((listener) => listener.close()),
};

describe("root in another user's directory", needsWeakUser, () => {
  for (const [subject, act] of Object.entries(following)) {
    it(`as root, ${subject} refuses another user's link to root's file, or to its directory`, async () => {
      const { data, plant, assertVaultUntouched } = createDirectories();
      plant("ln -s ../vault/secret file; ln -s ../vault directory; ln -s ../vault/missing dangling; ln -s file chain");
      for (const name of ["file", "directory/secret", "dangling", "chain"])
        await assert.rejects(act(join(data, name)), foreignLink);
      assertVaultUntouched();
    });
  }

  for (const [subject, act] of Object.entries(naming)) {
    it(`as root, ${subject} refuses another user's link to root's directory`, async () => {
      const { data, plant, assertVaultUntouched } = createDirectories();
      plant("ln -s ../vault link; echo forged >link-file");
      await assert.rejects(act(join(data, "link")), foreignLink);
      assertVaultUntouched();
    });
  }

  it("root refuses another user's link in a directory of root's that a group or everybody may write", async () => {
    for (const mode of [0o770, 0o707, 0o1777]) {
      const { data, plant } = createDirectories();
      plant("ln -s ../vault/secret file");
      await fs.chown(data, 0, weakUser);
      chmodSync(data, mode);
      await assert.rejects(nodeFileSystem.readSmall(join(data, "file"), 100), foreignLink);
    }
  });

  it("root refuses another user's link behind a link of its own", async () => {
    const { top, plant } = createDirectories();
    plant("ln -s ../vault/secret file");
    symlinkSync("data/file", join(top, "own"));
    await assert.rejects(nodeFileSystem.readSmall(join(top, "own"), 100), foreignLink);
  });

  it("root follows its own links in another user's directory, even to a file that it has yet to create", async () => {
    const { data, vault } = createDirectories();
    symlinkSync(vault, join(data, "serf"));
    symlinkSync("../vault/pid", join(data, "pid"));
    await new NodeFileStore(data, []).put("serf/key", content);
    await host.writeFile(join(data, "pid"), content);
    assert.deepEqual(readdirSync(vault).sort(), ["key", "pid", "secret"]);
  });

  it("root follows another user's link to that user's own directory, but not in a directory such as /tmp", async () => {
    const { data, plant } = createDirectories();
    plant("mkdir disk; ln -s disk serf");
    const files = new NodeFileStore(data, []);
    await files.put("serf/key", content);
    assert.equal(readFileSync(join(data, "disk/key"), "utf8"), "new");
    await fs.chown(data, 0, 0);
    await fs.chmod(data, 0o1777);
    await assert.rejects(files.get("serf/key"), /in a directory that all users share/);
  });

  it("a file store checks a directory again at each write, because root may have given it away", async () => {
    const { data, plant, assertVaultUntouched } = createDirectories();
    await fs.chown(data, 0, 0);
    const files = new NodeFileStore(data, []);
    await files.put("serf/key", content);

    await fs.chown(data, weakUser, weakUser);
    plant("mv serf moved; ln -s ../vault serf");
    await assert.rejects(files.put("serf/secret", content), foreignLink);
    assertVaultUntouched();
  });

  it("a checked directory that another user can replace is checked again at each call", async () => {
    const { data, plant, assertVaultUntouched } = createDirectories();
    plant("mkdir serf");
    await withCheckedDirectory(join(data, "serf"), async () => {
      plant("mv serf moved; ln -s ../vault serf");
      await assert.rejects(nodeFileSystem.unlink(join(data, "serf/secret")), foreignLink);
    });
    assertVaultUntouched();
  });

  it("root reports a loop of links as the system does", async () => {
    const { data, plant } = createDirectories();
    plant("ln -s loop loop");
    await assert.rejects(host.writeFile(join(data, "loop"), content), /too many levels of symbolic links/);
  });

  it("root neither waits for another user's pipe nor writes to it", async () => {
    const { data, plant } = createDirectories();
    plant("mkfifo pipe");
    const reader = await fs.open(join(data, "pipe"), constants.O_RDONLY | constants.O_NONBLOCK);
    await assert.rejects(
      host.appendFile(join(data, "pipe"), content).finally(() => reader.close()),
      /is a pipe of user 65534/,
    );
  });

  it("as root, Host.writeFile refuses a file that another user has prepared in order to read it", async () => {
    const { data, plant } = createDirectories();
    plant("echo old >token");
    await assert.rejects(host.writeFile(join(data, "token"), content), /belongs to user 65534, who could read it/);
  });

  it("root uses the file that it has checked, although another user swaps its name afterwards", async () => {
    const { data, plant } = createDirectories();
    plant("printf harmless >file");
    const read = await withSafeTarget(join(data, "file"), (safe) => {
      plant("ln -sf ../vault/secret file");
      return fs.readFile(safe, "utf8");
    });
    assert.equal(read, "harmless");
  });

  it("root uses the directory that it has checked, although another user swaps its name afterwards", async () => {
    const { data, plant, assertVaultUntouched } = createDirectories();
    plant("mkdir serf");
    await withSafeName(join(data, "serf/key"), (safe) => {
      plant("mv serf moved; ln -s ../vault serf");
      return fs.writeFile(safe, content, { flag: "wx" });
    });
    assertVaultUntouched();
  });

  it("root does not follow a link that appears just before it creates a file", async () => {
    const { data, plant, assertVaultUntouched } = createDirectories();
    const open = withSafeOpen((path, flags) => {
      plant("ln -sf ../vault/secret file");
      return fs.open(path, flags);
    });
    await assert.rejects(open(join(data, "file"), "w"), foreignLink);
    assertVaultUntouched();
  });

  it("as root, the second descriptor for Deno's writes is of the same file, although its name was swapped", async () => {
    const { data, plant } = createDirectories();
    let opened = "";
    const open = async (path: string) => {
      plant("ln -sf ../vault/secret file");
      opened = text(await fs.readFile(path));
      throw new Error("no second descriptor is needed");
    };
    writeFileSync(join(data, "file"), "harmless");
    const handle = await withBackgroundWrites({ open, writeFile: async () => {} }, fs.open)(join(data, "file"), constants.O_RDWR);
    await handle.close();
    assert.equal(opened, "harmless");
  });

  it("root gives no owner or mode to a link that has replaced its Unix socket", async () => {
    const { data, plant, assertVaultUntouched } = createDirectories();
    plant("ln -s ../vault/secret socket");
    for (const access of [{ user: `${weakUser}` }, { mode: "666" }]) {
      const changed = setSocketAccess(join(data, "socket"), { user: "", group: "", mode: "", ...access });
      await assert.rejects(changed, /another file has replaced the socket/);
    }
    assertVaultUntouched();
  });

  it("root changes the mode of the socket that it has checked, although another user swaps its name afterwards", async () => {
    const { data, plant, assertVaultUntouched } = createDirectories();
    const listener = await listenAt(join(data, "socket"));
    await withSafeSocket(join(data, "socket"), (safe) => {
      plant("mv socket moved; ln -s ../vault/secret socket");
      return fs.chmod(safe, 0o666);
    }).finally(() => listener.close());
    assert.equal(statSync(join(data, "moved")).mode & 0o777, 0o666);
    assertVaultUntouched();
  });

  it("root does not probe one of its sockets through another user's link", async () => {
    const { data, vault, plant } = createDirectories();
    const listener = await listenAt(join(vault, "socket"));
    plant("ln -s ../vault/socket link");
    const liveness = await probeSocket(join(data, "link")).finally(() => listener.close());
    assert.equal(liveness.kind, "unknown");
  });

  it("root's listener below another user's directory reports its path, and removes nothing else when it closes", async () => {
    const { data, plant, assertVaultUntouched } = createDirectories();
    plant("mkdir run");
    const path = join(data, "run/secret");
    const listener = await listenAt(path);
    const liveness = await probeSocket(path);
    plant("mv run moved; ln -s ../vault run");
    await listener.close();
    assert.deepEqual([listener.local, liveness.kind], [{ path }, "alive"]);
    assertVaultUntouched();
  });
});
