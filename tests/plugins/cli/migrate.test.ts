/**
 * `consul migrate` on real directories. The files migrate-*.test.ts cover the details in memory,
 * and tests/interop uses a live Consul.
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { createDataDirInspector } from "../../../adapters/composition/data-files.ts";
import { fileLockName } from "../../../adapters/ports/node-api/storage/directory-lock.ts";
import { openStorage } from "../../../adapters/ports/node-api/storage/storage.ts";
import { encodeHead, FrameHeaderEncoder, snapshotMagic } from "../../../adapters/ports/portable/storage/snapshot-file.ts";
import { createRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import { encodeCommand } from "../../../core/agent/server/raft/fsm.ts";
import { type Bytes, concat } from "../../../core/base/bytes.ts";
import { termAfterMove } from "../../../core/config/migration.ts";
import { encode } from "../../../core/formats/codec/msgpack.ts";
import { type ArchiveMeta, readArchive, writeArchive } from "../../../core/interfaces/archive/format.ts";
import { openArchive, rewriteArchiveMeta } from "../../../core/interfaces/archive/verify.ts";
import { encodeConfiguration } from "../../../core/protocols/raft/membership.ts";
import type { Command } from "../../../core/state/catalog/model/commands.ts";
import { runCommandLine } from "../../../plugins/cli/command-line.ts";
import type { CliContext } from "../../../plugins/cli/context.ts";
import { newAgentToken, newToken } from "../../../plugins/shared/acl-tokens.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { command, type Entry, noop, recorded, segment, voters, write } from "../../support/migration.ts";
import { temporaryFolder } from "../../support/system.ts";

const runtime = createRuntime();
const folder = temporaryFolder();
/** The recorded snapshot "plain" ends at index 25 of term 2, and has this one server. */
const plain = recorded("plain");
const nodeId = "f10a926e-a97b-6f78-a8c4-fb8c6426d3b7";
let made = 0;

interface Conditions {
  /** This many changes of files succeed, and the next one fails. */
  readonly changesMax?: number;
  readonly context?: object;
}

async function consul(argv: readonly string[], { changesMax = Number.POSITIVE_INFINITY, context }: Conditions = {}) {
  let output = "";
  let changes = 0;
  const print = (written: string): void => {
    output += written;
  };
  const changing = (["writeFile", "appendFile", "renameFile", "makeDirectory"] as const).map((name) => [
    name,
    (...args: never[]) =>
      changes++ < changesMax
        ? (runtime.host[name] as (...args: never[]) => unknown)(...args)
        : Promise.reject(new Error("power")),
  ]);
  const host = { ...runtime.host, ...Object.fromEntries(changing), stdout: print, stderr: print };
  const streams = { connect: () => Promise.reject(new Error("connection refused")) };
  const parts = { ...runtime, argv, host, streams, dataFiles: async () => createDataDirInspector(runtime), ...context };
  return { code: await runCommandLine(parts as unknown as CliContext), output };
}

const migrate = (verb: string, dataDir: string, file: string, ...flags: string[]) =>
  consul(["migrate", verb, `-data-dir=${dataDir}`, ...flags, file]);

/** The content of all files below a folder, but for the lock file that Windows and macOS keep. */
function contentOf(path: string): Record<string, string> {
  const names = (readdirSync(path, { recursive: true }) as string[]).filter(
    (name) => (process.platform === "linux" || name !== fileLockName) && statSync(join(path, name)).isFile(),
  );
  return Object.fromEntries(names.sort().map((name) => [name, readFileSync(join(path, name), "base64")]));
}

function directory(files: Readonly<Record<string, string | Bytes>>): string {
  return withFiles(join(folder, `data-${++made}`), {
    "node-id": nodeId,
    "server_metadata.json": '{"last_seen_unix":1}',
    ...files,
  });
}

function withFiles(path: string, files: Readonly<Record<string, string | Bytes>>): string {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(join(path, name, ".."), { recursive: true });
    writeFileSync(join(path, name), content);
  }
  return path;
}

/** The snapshot "plain" with other metadata. */
async function snapshot(changes: Partial<ArchiveMeta>): Promise<string> {
  const path = join(folder, `${++made}.snap`);
  writeFileSync(path, await rewriteArchiveMeta(runtime, readFileSync(plain), changes));
  return path;
}

/** A server of Consul 1.21 whose log has `later` from index 26 on. */
const ofConsul = (later: readonly Entry[] = [], files: Record<string, string | Bytes> = {}): string =>
  directory({ "raft/wal/wal-meta.db": "", ...segment(24, 0, [write, write, ...later]), ...files });

/** Replaces the empty log of `consul migrate back`, as if Consul had run. */
function withConsulLog(dataDir: string, entries: readonly Entry[], first = 26): string {
  rmSync(join(dataDir, "raft/raft.db"), { force: true });
  return withFiles(dataDir, { "raft/wal/wal-meta.db": "", ...segment(first, 0, entries) });
}

/** A server of Proconsul whose log has three writes. */
async function ofProconsul(): Promise<string> {
  return withProconsulLog(directory({}), [userCommand, userCommand, userCommand]);
}

const userCommand: Command = { kind: "kvHistorySet", prefix: "a", isEnabled: true };

async function withProconsulLog(dataDirectory: string, commands: readonly Command[]): Promise<string> {
  const storage = await openStorage({ ...runtime, dataDirectory });
  await storage.raft.load();
  await storage.raft.write({
    hardState: { term: 2, votedFor: undefined },
    entries: commands.map((each, at) => ({ index: at + 1, term: 2, type: 0, data: encodeCommand(each) })),
  });
  await storage.close();
  return dataDirectory;
}

const undo = (dataDir: string, conditions?: Conditions) => consul(["migrate", "undo", `-data-dir=${dataDir}`], conditions);

const lastCommit = { term: 2, index: 25 };
const outdated = /The snapshot is outdated/;

describe("consul migrate in", () => {
  it("`consul migrate in` reads all WAL segments and ignores entries that a later segment replaced", async () => {
    assert.match((await migrate("in", ofConsul([], segment(26, 1, [write])), plain)).output, /a write at index 26/);
    assert.equal((await migrate("in", ofConsul([write], segment(26, 1, [noop(3)])), plain)).code, 0);
  });

  it("`consul migrate in` needs -force for a newer local snapshot, an unreadable log or an unknown node ID", async () => {
    for (const [files, rejection] of [
      [{ "raft/snapshots/2-90-1/meta.json": "{}" }, /a newer snapshot \(2-90-1\)/],
      [{ "raft/raft.db": "no database" }, /Cannot read the Raft log in .* no valid meta page/],
      [{ "node-id": "another" }, /not among the servers/],
    ] as const) {
      const dataDir = ofConsul([], files);
      assert.match((await migrate("in", dataDir, plain)).output, rejection);
      assert.equal((await migrate("in", dataDir, plain, "-force")).code, 0);
    }
  });

  it("`consul migrate in` rejects a running server and a data directory owned by another user", async () => {
    const argv = ["migrate", "in", `-data-dir=${ofConsul()}`, plain];
    const streams = { connect: async () => ({ abort: () => {} }) };
    assert.match((await consul(argv, { context: { streams } })).output, /127\.9\.0\.1:8300 accepts connections/);
    const foreign = async () => ({ ...createDataDirInspector(runtime), isForeign: async () => true });
    assert.match((await consul(argv, { context: { dataFiles: foreign } })).output, /belongs to another user/);
  });

  it("`consul migrate in` needs -force if neither Consul's lock nor its address tells whether it runs", async () => {
    const argv = ["migrate", "in", "-dry-run", `-data-dir=${ofConsul()}`, plain];
    const unreachable = { connect: () => Promise.reject(new Error("i/o timeout")) };
    const seeing = (locked: boolean | undefined) => async () => ({
      ...createDataDirInspector(runtime),
      isLocked: async () => locked,
    });
    const blind = await consul(argv, { context: { dataFiles: seeing(undefined), streams: unreachable } });
    assert.match(blind.output, /Cannot tell whether this server is still running.*-force/);
    assert.equal((await consul(argv, { context: { dataFiles: seeing(undefined) } })).code, 0);
    assert.equal((await consul(argv, { context: { dataFiles: seeing(false), streams: unreachable } })).code, 0);
    assert.match((await consul(argv, { context: { dataFiles: seeing(true) } })).output, /in use by another process/);
  });

  it("`consul migrate in -dry-run` explains what to do if the raft directory is a mount point", async () => {
    const mounted = async () => ({ ...createDataDirInspector(runtime), isMountPoint: async () => true });
    const argv = ["migrate", "in", "-dry-run", `-data-dir=${ofConsul()}`, plain];
    assert.match(
      (await consul(argv, { context: { dataFiles: mounted } })).output,
      /raft is a mount point.*run this command on the copy/s,
    );
  });

  it("`consul migrate in` needs -partial for a snapshot with peerings and reports dropped virtual IPs", async () => {
    const dataDir = ofConsul();
    assert.match((await migrate("in", dataDir, recorded("mesh"))).output, /peerings \(1\).*-partial/);
    assert.match((await migrate("in", dataDir, recorded("mesh"), "-partial")).output, /virtual IPs: \d+\. .*\nPrepared /s);
  });

  it("`consul migrate in` replaces a snapshot that was never restored, checking Consul's log again", async () => {
    const dataDir = ofConsul([write, write]);
    await migrate("in", dataDir, plain, "-force");
    assert.match((await migrate("in", dataDir, await snapshot({ index: 26 }))).output, /raft\.consul has a write at index 27/);
    assert.match((await migrate("in", dataDir, await snapshot({ index: 27 }))).output, /rename raft to raft\.unused\n/);
  });
});

describe("the checks of a server's identity and settings", () => {
  it("`consul migrate in` compares the servers in the log with the snapshot if there is no file node-id", async () => {
    for (const [entry, code, expected] of [
      [voters("other"), 1, /is from another cluster/],
      [write, 1, /Cannot tell which cluster/],
      [voters(nodeId), 0, /Not checked: this server's node ID/],
    ] as const) {
      const dataDir = ofConsul([], { ...segment(24, 0, [entry]), "serf/local.snapshot": "" });
      rmSync(join(dataDir, "node-id"));
      const dataFiles = async () => ({ ...createDataDirInspector(runtime), isLocked: async () => false });
      const result = await consul(["migrate", "in", `-data-dir=${dataDir}`, plain], { context: { dataFiles } });
      assert.match(result.output, expected);
      assert.equal(result.code, code);
    }
  });

  it("`consul migrate back` finds the servers of a compacted log in its snapshot", async () => {
    const configuration = encodeConfiguration({ servers: [{ id: "other", address: "b:1", voter: true }] });
    const head = encodeHead({ index: 3, term: 2, configuration, configurationIndex: 1 });
    const content = concat([snapshotMagic, new FrameHeaderEncoder().header(head), head]);
    const dataDir = withFiles(await ofProconsul(), { "raft/snapshots/2-3-1.snap": content });
    assert.match((await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 3 }))).output, /another cluster.* b:1/);
  });

  it("`consul migrate in` rejects a configuration that contradicts the snapshot, or that the agent refuses", async () => {
    for (const [setting, expected] of [
      ['datacenter = "other"', /the server is configured for other/],
      ['bind_addr = "127.0.0.2"', /127\.9\.0\.1:8300 in the snapshot, but 127\.0\.0\.2:8300 in its configuration/],
      ['node_id = "aaaaaaaa-1111-2222-3333-444444444444"', /not among the servers/],
      ["read_replica = true", /is a voter in the snapshot/],
      ["server = false", /of a client agent/],
      ["auto_config { enabled = true }", /Proconsul does not accept this configuration.*auto_config/s],
    ] as const) {
      const { code, output } = await migrate("in", ofConsul(), plain, `-hcl=${setting}`);
      assert.match(output, expected);
      assert.equal(code, 1);
    }
  });

  it("`consul migrate in` names the checks that it cannot make without a configuration", async () => {
    const dataDir = ofConsul([], segment(24, 0, [voters(nodeId)]));
    assert.match(
      (await migrate("in", dataDir, plain, "-dry-run")).output,
      /Not checked: .*settings.*\nNot checked: .*datacenter.*\nNot checked: .*address/,
    );
    withFiles(dataDir, { "etc/a.json": JSON.stringify({ data_dir: dataDir, bind_addr: "127.9.0.1", bootstrap_expect: 3 }) });
    assert.match(
      (await consul(["migrate", "in", `-config-dir=${dataDir}/etc`, plain])).output,
      /^Each server needs .*\nChecked .*\nPrepared/s,
    );
  });

  it("`consul migrate back` names the settings that Consul refuses", async () => {
    const settings = '-hcl=acl { issue_agent_tokens = false }  kv_history { prefixes = [{ prefix = "a", max_versions = 1 }] }';
    const { output } = await migrate("back", await ofProconsul(), await snapshot({ release: "1", logIndex: 3 }), settings);
    assert.match(output, /Consul will not start with .*: acl\.issue_agent_tokens, kv_history\.prefixes\. /);
  });

  it("`consul migrate in -dry-run` fails on a full disk", async () => {
    const dataFiles = async () => ({ ...createDataDirInspector(runtime), freeBytes: async () => 0 });
    const { output } = await consul(["migrate", "in", "-dry-run", `-data-dir=${ofConsul()}`, plain], { context: { dataFiles } });
    assert.match(output, /0 MiB of free space.*Nothing was changed/);
  });

  it("`consul migrate in` needs the disk space below which a server refuses writes", async () => {
    const dataFiles = async () => ({ ...createDataDirInspector(runtime), freeBytes: async () => 8 * 2 ** 20 });
    const { output } = await consul(["migrate", "in", `-data-dir=${ofConsul()}`, plain], { context: { dataFiles } });
    assert.match(output, /8 MiB of free space, but the migration needs 12 MiB/);
  });

  it("`consul migrate in` refuses data that does not fit into the memory or the heap, even with -force", async () => {
    for (const [limits, remedy] of [
      [
        { heap: Infinity, total: 64 * 2 ** 20 },
        /about 71 MiB of memory, and with 64 MiB .* each server 86 MiB or more\. Nothing/,
      ],
      [{ heap: 32 * 2 ** 20, total: Infinity }, /of heap memory.*--max-old-space-size/],
    ] as const) {
      const dataDir = ofConsul();
      const before = contentOf(dataDir);
      const context = { memory: { limits: () => limits } };
      const { code, output } = await consul(["migrate", "in", "-force", `-data-dir=${dataDir}`, plain], { context });
      assert.match(output, remedy);
      assert.deepEqual([code, contentOf(dataDir)], [1, before]);
    }
  });

  it("`consul migrate back` replaces a log of Consul only if it is older than the snapshot", async () => {
    const file = await snapshot({ release: "1", index: 90, term: termAfterMove(lastCommit) + 1 });
    for (const dataDir of [ofConsul([write]), ofConsul([], { "raft.undone-proconsul/restore.snap": "" })])
      assert.match((await migrate("back", dataDir, file)).output, /already contains a Consul Raft log/);
    assert.equal((await migrate("back", ofConsul(), file)).code, 0);
  });
});

describe("consul migrate undo", () => {
  it("`consul migrate undo` takes a server for a secondary only if its configuration has the right datacenter", async () => {
    const dataDir = await ofProconsul();
    await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 3 }));
    withConsulLog(dataDir, [command(23, {})]);
    assert.match((await migrate("undo", dataDir, '-hcl=datacenter = "dc2" primary_datacenter = "dc1"')).output, /a write at/);
    assert.equal((await migrate("undo", dataDir, '-hcl=datacenter = "dc1" primary_datacenter = "dc2"')).code, 0);
  });

  it("`consul migrate back` with the same file continues the log that `undo` gave up", async () => {
    const dataDir = await ofProconsul();
    const file = await snapshot({ release: "1", logIndex: 3 });
    await migrate("back", dataDir, file);
    const log = contentOf(join(withConsulLog(dataDir, [noop(termAfterMove(lastCommit) + 1)]), "raft"));
    assert.equal((await undo(dataDir)).code, 0);
    await migrate("back", dataDir, file);
    assert.deepEqual(contentOf(join(dataDir, "raft")), log);
  });

  it("`consul migrate undo` tells Proconsul's first restore from a user's restore and other writes", async () => {
    const restore = { kind: "restoreEnd", id: "a", length: 1 } as const;
    const put = { kind: "aclPut", table: "tokens", index: 0 } as const;
    const description = "Agent token of the server a";
    for (const [last, code] of [
      [{ ...restore, onlyIfNew: true }, 0],
      [restore, 1],
      [userCommand, 1],
      [{ ...put, record: newAgentToken(runtime, { role: "server", datacenter: "dc1", node: "a" }, description) }, 0],
      [{ ...put, record: newToken(runtime, { description }) }, 1],
    ] as const) {
      const dataDir = ofConsul();
      await migrate("in", dataDir, plain);
      assert.equal((await undo(await withProconsulLog(dataDir, [{ kind: "barrier" }, last]))).code, code);
    }
  });

  it("`consul migrate undo` accepts a compacted log of Proconsul only if it has the end of the first restore", async () => {
    for (const [command, code] of [
      [{ kind: "restoreEnd", onlyIfNew: true }, 0],
      [{ kind: "barrier" }, 1],
    ] as const) {
      const dataDir = ofConsul();
      await migrate("in", dataDir, plain);
      const dataFiles = async () => ({
        ...createDataDirInspector(runtime),
        readLog: async () => [{ index: 90, term: 2, command }],
      });
      assert.equal((await undo(await withProconsulLog(dataDir, [userCommand]), { context: { dataFiles } })).code, code);
    }
  });

  it("`consul migrate undo` gives up only the last of several moves, however often it runs", async () => {
    const dataDir = withFiles(await ofProconsul(), { "raft.consul/raft.db": "of an earlier move" });
    await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 3 }));
    withConsulLog(dataDir, [noop(2)]);
    const newest = contentOf(join(dataDir, "raft"));
    await migrate("in", dataDir, plain);
    assert.deepEqual(contentOf(join(dataDir, "raft.consul")), newest);
    assert.match((await undo(dataDir)).output, /Rolled back .* to Consul/);
    assert.match((await undo(dataDir)).output, /Already rolled back .* to Consul/);
    assert.deepEqual(contentOf(join(dataDir, "raft")), newest);
  });
});

describe("consul migrate back", () => {
  it("`consul migrate in` never takes the first move's snapshot again after an interrupted `migrate back`", async () => {
    const dataDir = ofConsul();
    await migrate("in", dataDir, plain);
    await withProconsulLog(dataDir, [userCommand]);
    const argv = ["migrate", "back", `-data-dir=${dataDir}`, await snapshot({ release: "1", logIndex: 1, index: 30 })];
    for (let changesMax = 0; (await consul(argv, { changesMax })).code !== 0; changesMax++) {
      assert.match((await migrate("in", dataDir, plain)).output, /Already prepared|Nothing was changed/);
      assert.ok(changesMax < 30);
    }
  });

  it("`consul migrate back` accepts a snapshot of the moved cluster whose index is below that of Consul's log", async () => {
    const dataDir = ofConsul();
    await migrate("in", dataDir, await snapshot({ index: 90 }));
    const file = await snapshot({ release: "1", logIndex: 1, term: termAfterMove({ term: 2, index: 90 }) + 1 });
    assert.equal((await migrate("back", await withProconsulLog(dataDir, [userCommand]), file)).code, 0);
  });

  it("`consul migrate back` compares the log with the snapshot's log index, which is lower after a restore", async () => {
    const dataDir = await ofProconsul();
    assert.match((await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 2 }))).output, /a write at index 3/);
    assert.equal((await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 3 }))).code, 0);
  });

  it("`consul migrate back` rejects a snapshot before committed bookkeeping, unless it has only one voter", async () => {
    const servers = [nodeId, "b", "c"].map((id) => ({ id, address: "127.9.0.1:8300", voter: true }));
    const dataDir = await withProconsulLog(directory({}), [userCommand, { kind: "tombstonesReap", index: 1 }]);
    for (const [meta, isAccepted] of [
      [{ servers }, false],
      [{ servers, lastCommit: { term: 2, index: 1 } }, true],
      [{}, true],
    ] as const) {
      const { code, output } = await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 1, ...meta }), "-dry-run");
      assert.deepEqual([code, outdated.test(output)], isAccepted ? [0, false] : [1, true], output);
    }
  });

  it("`consul migrate back` says that a forced outdated snapshot must be the file of every server", async () => {
    const servers = [nodeId, "b", "c"].map((id) => ({ id, address: "127.9.0.1:8300", voter: true }));
    const dataDir = await withProconsulLog(directory({}), [userCommand, userCommand]);
    const warns = async (meta: object) =>
      /every server with this same file/.test(
        (await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 1, ...meta }))).output,
      );
    assert.deepEqual([await warns({ servers }), await warns({})], [true, false]);
  });

  it("`consul migrate back` keeps all digits of a term above 2^32 in Consul's snapshot and log store", async () => {
    const dataDir = await ofProconsul();
    await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 3, index: 5e9, term: 5e12 + 1 }));
    const meta = readFileSync(join(dataDir, "raft/snapshots/5000000000001-5000000000-0/meta.json"), "utf8");
    assert.match(meta, /"Term":5000000000001,/);
    const store = readFileSync(join(dataDir, "raft/raft.db"));
    assert.equal(store.readBigUInt64BE(store.indexOf("CurrentTerm") + "CurrentTerm".length), 5_721_953_488_897n);
  });

  it("`consul migrate back` rejects a snapshot from before the last `migrate in` despite a longer log", async () => {
    const dataDir = await ofProconsul();
    writeFileSync(join(dataDir, "raft/migrate.json"), '{"to":"Proconsul","sha256":"","index":40}');
    assert.match((await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 20 }))).output, outdated);
  });
});

for (const [verb, prepare, keptAs] of [
  ["in", async () => [ofConsul(), plain], "raft.consul"],
  ["back", async () => [await ofProconsul(), await snapshot({ release: "1", logIndex: 3 })], "raft.proconsul"],
] as const)
  describe(`the steps of consul migrate ${verb}`, () => {
    it(`consul migrate ${verb} -dry-run lists its steps and changes no file`, async () => {
      const [dataDir = "", file = ""] = await prepare();
      const before = contentOf(dataDir);
      const { code, output } = await migrate(verb, dataDir, file, "-dry-run");
      assert.ok(code === 0 && output.includes(`Would rename raft to ${keptAs}\n`), output);
      assert.deepEqual(contentOf(dataDir), before);
    });

    it(`consul migrate ${verb} ignores backups next to the raft directory`, async () => {
      const [dataDir = "", file = ""] = await prepare();
      writeFileSync(join(dataDir, "raft.tar.gz"), "");
      mkdirSync(join(dataDir, "raft.backup"));
      writeFileSync(join(dataDir, "raft.backup/migrate.json"), "unreadable");
      const { code, output } = await migrate(verb, dataDir, file);
      assert.equal(code, 0, output);
    });

    it(`consul migrate ${verb} preserves every file and renames server_metadata.json`, async () => {
      const [dataDir = "", file = ""] = await prepare();
      const before = contentOf(dataDir);
      await migrate(verb, dataDir, file);
      const after = contentOf(dataDir);
      for (const [name, content] of Object.entries(before))
        assert.equal(after[name.replace(/^raft/, keptAs).replace(/^server_metadata.json/, "$&.consul")], content, name);
      assert.equal(after["server_metadata.json"], undefined);
    });

    it(`consul migrate undo restores the log after any step of migrate ${verb}, also if it is interrupted itself`, async () => {
      const [dataDir = "", file = ""] = await prepare();
      const log = contentOf(join(dataDir, "raft"));
      const fileCount = () => readdirSync(dataDir, { recursive: true }).length;
      for (let changesMax = 0, isComplete = false; !isComplete; changesMax++) {
        isComplete = (await consul(["migrate", verb, `-data-dir=${dataDir}`, file], { changesMax })).code === 0;
        const before = fileCount();
        for (let runs = 1; (await undo(dataDir, { changesMax: 1 })).code !== 0; runs++) assert.ok(runs < 3);
        assert.deepEqual([contentOf(join(dataDir, "raft")), fileCount()], [log, before]);
        assert.ok(changesMax < 30);
      }
    });

    it(`consul migrate ${verb} gives the same result when rerun after an interruption at any step`, async () => {
      const [original = "", file = ""] = await prepare();
      const results: object[] = [];
      for (let changesMax = 0, isComplete = false; !isComplete; changesMax++) {
        const dataDir = `${original}-${changesMax}`;
        cpSync(original, dataDir, { recursive: true });
        isComplete = (await consul(["migrate", verb, `-data-dir=${dataDir}`, file], { changesMax })).code === 0;
        assert.match((await migrate(verb, dataDir, file)).output, isComplete ? /^Already prepared/m : /^Checked .*\nPrepared/ms);
        results.push(contentOf(dataDir));
      }
      assert.ok(results.length > 8);
      for (const result of results) assert.deepEqual(result, results.at(-1));
    });
  });

describe("consul migrate save", () => {
  /** The leader of three servers shows `later` in its statistics after the first request. */
  async function save(LeaveOnTerm: boolean, later: object) {
    const servers = [1, 2, 3].map((at) => ({ id: `s${at}`, address: `10.0.0.${at}:8300`, voter: true }));
    const archive = readFileSync(await snapshot({ servers }));
    const raft = {
      state: "Leader",
      num_peers: "2",
      term: "2",
      last_log_term: "2",
      commit_index: "25",
      applied_index: "25",
      fsm_pending: "0",
    };
    let callCount = 0;
    const self = () =>
      JSON.stringify({ DebugConfig: { LeaveOnTerm }, Stats: { raft: { ...raft, ...(callCount++ > 0 && later) } } });
    const bodyOf = (url: string): Bytes => (url.includes("/snapshot") ? archive : Buffer.from(self()));
    const httpClient = { request: async ({ url }: { url: string }) => ({ status: 200, headers: {}, body: bodyOf(url) }) };
    return consul(["migrate", "save", join(folder, `saved-${++made}.snap`)], { context: { httpClient } });
  }

  it("`consul migrate save` recommends SIGKILL instead of SIGTERM if the server has leave_on_terminate", async () => {
    assert.match((await save(false, { state: "Follower" })).output, /with SIGTERM\. .*\nSaved/);
    assert.match((await save(true, { state: "Follower" })).output, /with SIGKILL\. .*\nSaved/);
  });

  it("`consul migrate save` fails if a server leaves the cluster", async () => {
    const { code, output } = await save(false, { num_peers: "1" });
    assert.match(output, /A server has left the cluster/);
    assert.equal(code, 1);
  });
});

describe("consul migrate check", () => {
  async function check(file: string, config: object, leaderStatus = 200, total = 2 ** 30) {
    const responses = {
      self: { DebugConfig: { Datacenter: "dc1", PrimaryDatacenter: "dc1", ServerMode: true, ...config } },
      datacenters: ["dc1", "dc2"],
      members: [],
      leader: "a:1",
    };
    const request = async ({ url }: { url: string }) => {
      const [name, response] = Object.entries(responses).find(([each]) => url.includes(each)) ?? [];
      const body = response === undefined ? readFileSync(file) : Buffer.from(JSON.stringify(response));
      return { status: name === "leader" ? leaderStatus : 200, headers: {}, body };
    };
    return consul(["migrate", "check"], {
      context: { httpClient: { request }, memory: { limits: () => ({ heap: Infinity, total }) } },
    });
  }

  it("`consul migrate check` reports what the data needs and what it assumed, and that too little memory stops a move", async () => {
    const ample = await check(plain, {});
    assert.match(
      ample.output,
      /needs about 71 MiB of memory \(86 MiB recommended\) and 10 MiB of disk.*\n.*assumes .* 1024 MiB.*CONSUL_MEMORY_MIB/,
    );
    assert.doesNotMatch(ample.output, /cannot be migrated/);
    const scarce = await check(plain, {}, 200, 64 * 2 ** 20);
    assert.match(scarce.output, /Will not be migrated:\n {2}The data needs about 71 MiB.*This cluster cannot be migrated/s);
    assert.equal(scarce.code, 2);
  });

  it("`consul migrate check` and `in -partial` name what secondaries lose, unless they run in a secondary", async () => {
    const file = recorded("all-kinds");
    const loss = /(Secondary datacenters will lose|from all secondary datacenters):\n {2}config entries of the kind/;
    assert.match((await check(file, {})).output, loss);
    assert.doesNotMatch((await check(file, { PrimaryDatacenter: "dc2" })).output, loss);
    assert.match((await migrate("in", ofConsul(), file, "-partial")).output, loss);
    assert.doesNotMatch((await migrate("in", ofConsul(), file, "-partial", '-hcl=primary_datacenter = "dc2"')).output, loss);
  });

  it("`consul migrate check` names a key that is not UTF-8", async () => {
    const { crypto, compression } = runtime;
    const state: Bytes[] = [];
    const meta = await readArchive(crypto, openArchive(readFileSync(plain), compression)(), {
      onState: (piece) => void state.push(Uint8Array.from(piece)),
    });
    const whole = concat([...state, Uint8Array.of(2), encode({ Key: Buffer.from("app/\xff", "latin1") })]);
    const hash = crypto.sha256().update(whole).digest();
    const pieces: Bytes[] = [];
    for await (const piece of writeArchive(crypto, { ...meta, size: whole.length }, hash, 0, Readable.from([whole])))
      pieces.push(piece);
    const file = join(folder, "binary-key.snap");
    writeFileSync(file, gzipSync(concat(pieces)));

    assert.match((await check(file, {})).output, /keys that are not UTF-8: 1\n.*\(URL-encoded\):\n {2}app\/%FF\n/s);
  });

  it("`consul migrate check` reports an unknown role, an unreachable datacenter and hidden members as not checked", async () => {
    const { code, output } = await check(plain, { ServerMode: false }, 500);
    assert.match(output, /Not checked:\n {2}whether this is the primary.*dc2, which cannot be reached.*with node:read/s);
    assert.equal(code, 2);
  });

  it("`consul migrate check` reports virtual IPs and exits with 2, even without a transparent proxy", async () => {
    const bodyOf = (url: string): Bytes => (url.endsWith("/snapshot") ? readFileSync(recorded("usual")) : Buffer.from("[]"));
    const httpClient = { request: async ({ url }: { url: string }) => ({ status: 200, headers: {}, body: bodyOf(url) }) };
    const { code, output } = await consul(["migrate", "check"], { context: { httpClient } });
    assert.match(output, /Will not be migrated:\n {2}virtual IPs: \d+\. Names such as SERVICE\.virtual\.consul .*\n\n/);
    assert.match(output, /The data can be migrated, but some features will stop working\.\n$/);
    assert.equal(code, 2);
  });
});
