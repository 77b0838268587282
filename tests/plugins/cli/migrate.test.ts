/** `consul migrate in` and `back` on real directories. tests/interop uses a live Consul. */
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createDataDirInspector } from "../../../adapters/compose/data-files.ts";
import { openStorage } from "../../../adapters/node-api/storage.ts";
import { createRuntime } from "../../../adapters/node/runtime.ts";
import { encodeCommand } from "../../../core/agent/server/raft/fsm.ts";
import type { ArchiveMeta } from "../../../core/archive/format.ts";
import { rewriteArchiveMeta } from "../../../core/archive/verify.ts";
import { encode, type Encodable } from "../../../core/codec/msgpack.ts";
import { type Bytes, concat } from "../../../core/types/bytes.ts";
import { runCommandLine } from "../../../plugins/cli/command-line.ts";
import type { CliContext } from "../../../plugins/cli/context.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { root, temporaryFolder } from "../../support/system.ts";

const runtime = createRuntime();
const folder = temporaryFolder();
const recorded = (name: string): string => join(root, `tests/vectors/consul-1.21/snapshots/1.21-${name}.snap`);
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
  let [output, changes] = ["", 0];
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

/** All files below a folder, with their content. */
function contentOf(path: string): Record<string, string> {
  const names = (readdirSync(path, { recursive: true }) as string[]).filter((name) => statSync(join(path, name)).isFile());
  return Object.fromEntries(names.sort().map((name) => [name, readFileSync(join(path, name), "base64")]));
}

function directory(files: Readonly<Record<string, string | Bytes>>): string {
  const path = join(folder, `data-${++made}`);
  for (const [name, content] of Object.entries({ "node-id": nodeId, "server_metadata.json": '{"last_seen_unix":1}', ...files })) {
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

type Entry = readonly [term: number, type: number, data: Bytes];
const command = (type: number, value: Encodable, term = 2): Entry => [term, 0, concat([Uint8Array.of(type), encode(value)])];
const write = command(2, { Op: "set" });
const noop = (term: number): Entry => [term, 1, new Uint8Array(0)];

/** A segment as the README of hashicorp/raft-wal describes it. All numbers must be below 128. */
function segment(first: number, id: number, entries: readonly Entry[]): Record<string, Bytes> {
  const frames = entries.flatMap(([term, type, data], at) => {
    const entry = [first + at, term, type, data.length, ...data, 0];
    return [1, 0, 0, 0, entry.length, 0, 0, 0, ...entry, ...new Uint8Array(-entry.length & 7), 3, 0, 0, 0, 9, 9, 9, 9];
  });
  const name = `raft/wal/${String(first).padStart(20, "0")}-${String(id).padStart(16, "0")}.wal`;
  return { [name]: Uint8Array.of(0x0d, 0x6b, 0xeb, 0x58, ...new Uint8Array(28), ...frames, ...new Uint8Array(64)) };
}

/** A server of Consul 1.21 whose log has `later` from index 26 on. */
const ofConsul = (later: readonly Entry[] = [], files: Record<string, string | Bytes> = {}): string =>
  directory({ "raft/wal/wal-meta.db": "", ...segment(24, 0, [write, write, ...later]), ...files });

/** A server of Proconsul whose log has three writes. */
async function ofProconsul(): Promise<string> {
  const dataDirectory = directory({});
  const storage = await openStorage({ ...runtime, dataDirectory });
  await storage.raft.load();
  const data = encodeCommand({ kind: "kvHistorySet", prefix: "a", isEnabled: true });
  await storage.raft.write({
    hardState: { term: 2, votedFor: undefined },
    entries: [1, 2, 3].map((index) => ({ index, term: 2, type: 0, data })),
  });
  await storage.close();
  return dataDirectory;
}

const lastCommit = { term: 2, index: 25 };
const outdated = /is not the cluster's last state/;

describe("consul migrate in", () => {
  const cases: readonly (readonly [name: string, isAccepted: boolean, later: readonly Entry[], meta?: Partial<ArchiveMeta>])[] = [
    ["no entry after the snapshot", true, []],
    ["a write after the snapshot", false, [noop(2), write]],
    ["later coordinates, checkpoints and elections", true, [command(134, []), command(169, null), noop(3)]],
    ["a later registration of a server's own node", true, [command(0, { ID: nodeId })]],
    ["a later registration of another node", false, [command(0, { Node: "db" })]],
    ["writes that the last leader never committed", true, [write, write], { lastCommit }],
    ["a write that the last leader committed after the snapshot", false, [write], { lastCommit: { term: 2, index: 26 } }],
    ["a write that a later leader may have committed", false, [write, noop(3)], { lastCommit }],
    ["a write, if the commit index is that of Proconsul's log", false, [write], { lastCommit, release: "1.0.0" }],
  ];
  for (const [name, isAccepted, later, meta = {}] of cases)
    it(`consul migrate in ${isAccepted ? "accepts" : "rejects"} a Raft log with ${name}`, async () => {
      const dataDir = ofConsul(later);
      const before = contentOf(dataDir);
      const { code, output } = await migrate("in", dataDir, await snapshot(meta));
      assert.deepEqual([code, outdated.test(output)], isAccepted ? [0, false] : [1, true], output);
      if (!isAccepted) assert.deepEqual(contentOf(dataDir), before);
    });

  it("`consul migrate in` reads all WAL segments and ignores entries that a later segment replaced", async () => {
    assert.match((await migrate("in", ofConsul([], segment(26, 1, [write])), plain)).output, /a write at index 26/);
    assert.equal((await migrate("in", ofConsul([write], segment(26, 1, [noop(3)])), plain)).code, 0);
  });

  it("`consul migrate in` needs -force for a newer local snapshot, an unreadable log or an unknown node ID", async () => {
    for (const [files, rejection] of [
      [{ "raft/snapshots/2-90-1/meta.json": "{}" }, /a later snapshot, 2-90-1/],
      [{ "raft/raft.db": "no database" }, /Cannot read the log in .* no valid meta page/],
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
    assert.match(blind.output, /Cannot tell whether this server still runs.*-force/);
    assert.equal((await consul(argv, { context: { dataFiles: seeing(undefined) } })).code, 0);
    assert.equal((await consul(argv, { context: { dataFiles: seeing(false), streams: unreachable } })).code, 0);
    assert.match((await consul(argv, { context: { dataFiles: seeing(true) } })).output, /in use by another process/);
  });

  it("`consul migrate in -dry-run` explains what to do if the raft directory is a mount point", async () => {
    const mounted = async () => ({ ...createDataDirInspector(runtime), isMountPoint: async () => true });
    const argv = ["migrate", "in", "-dry-run", `-data-dir=${ofConsul()}`, plain];
    assert.match((await consul(argv, { context: { dataFiles: mounted } })).output, /raft is a mount point.*prepare the copy/s);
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

describe("consul migrate back", () => {
  it("`consul migrate back` compares the log with the snapshot's log index, which is lower after a restore", async () => {
    const dataDir = await ofProconsul();
    assert.match((await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 2 }))).output, /a write at index 3/);
    assert.equal((await migrate("back", dataDir, await snapshot({ release: "1", logIndex: 3 }))).code, 0);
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

    it(`consul migrate ${verb} gives the same result when rerun after an interruption at any step`, async () => {
      const [original = "", file = ""] = await prepare();
      const results: object[] = [];
      for (let changesMax = 0, isComplete = false; !isComplete; changesMax++) {
        const dataDir = `${original}-${changesMax}`;
        cpSync(original, dataDir, { recursive: true });
        isComplete = (await consul(["migrate", verb, `-data-dir=${dataDir}`, file], { changesMax })).code === 0;
        assert.match(
          (await migrate(verb, dataDir, file)).output,
          isComplete ? /^Had already prepared/m : /^Checked .*\nPrepared/ms,
        );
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
    assert.match((await save(false, { state: "Follower" })).output, /with SIGTERM .*\nSaved/);
    assert.match((await save(true, { state: "Follower" })).output, /with SIGKILL .*\nSaved/);
  });

  it("`consul migrate save` fails if a server leaves the cluster", async () => {
    const { code, output } = await save(false, { num_peers: "1" });
    assert.match(output, /A server has left the cluster/);
    assert.equal(code, 1);
  });
});

describe("consul migrate check", () => {
  it("`consul migrate check` reports virtual IPs and exits with 2, even without a transparent proxy", async () => {
    const bodyOf = (url: string): Bytes => (url.endsWith("/snapshot") ? readFileSync(recorded("usual")) : Buffer.from("[]"));
    const httpClient = { request: async ({ url }: { url: string }) => ({ status: 200, headers: {}, body: bodyOf(url) }) };
    const { code, output } = await consul(["migrate", "check"], { context: { httpClient } });
    assert.match(output, /Will not move:\n {2}virtual IPs: \d+\. Names such as SERVICE\.virtual\.consul .*\n\n/);
    assert.match(output, /The data moves, but not everything will work\.\n$/);
    assert.equal(code, 2);
  });
});
