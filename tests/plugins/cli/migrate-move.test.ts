/** The checks and steps that `consul migrate in` and `consul migrate back` share. */

import { text } from "../../../core/base/bytes.ts";
import { termAfterMove } from "../../../core/config/migration.ts";
import { assert, describe, it } from "../../support/harness.ts";
import {
  agentRows,
  assertAccepted,
  assertRefused,
  command,
  consulLog,
  type Files,
  type Migration,
  NodeMeta,
  noop,
  ofConsul,
  ofProconsul,
  proconsulLog,
  renamedTo,
  StoppedServer,
  serverOf,
  serversOf,
  userWrite,
  voters,
  write,
} from "../../support/migration.ts";

/** `refusal` is the expected message, or undefined if the migration must succeed. */
type Case = readonly [situation: string, refusal: RegExp | undefined, files: Files, migration?: Migration];

function testCases(cases: readonly Case[]): void {
  for (const [situation, refusal, files, migration = {}] of cases) {
    const verb = migration.to === "Consul" ? "back" : "in";
    it(`consul migrate ${verb} ${refusal === undefined ? "accepts" : "needs -force for"} ${situation}`, async () => {
      const server = new StoppedServer(files);
      if (refusal === undefined) return void assertAccepted(await server.migrate(migration));

      await assertRefused(server, () => server.migrate(migration), refusal);
      await assertRefused(server, () => server.migrate({ ...migration, isDryRun: true }), /\. Nothing was changed$/);
      const forced = assertAccepted(await server.migrate({ ...migration, isForced: true }));
      assert.match(forced, new RegExp(`Ignored because of -force: .*${refusal.source}`));
    });
  }
}

const accepted = undefined;
const back = (meta: Migration["meta"] = {}): Migration => ({ to: "Consul", meta });
const register = (ID: string, more = {}) => command(0, { ID, NodeMeta, ...more });
const oneVoter = [serverOf("a"), serverOf("b", false)];
const firstTerm = termAfterMove({ term: 2, index: 25 });

describe("whether a snapshot has every acknowledged write", () => {
  const snapshotAt = (index: number): Files => ({ [`raft/snapshots/2-${index}-1.snap`]: JSON.stringify(serversOf("a")) });
  const tagged = { Service: { ID: "web", EnableTagOverride: true } };
  const lastCommit = { term: 2, index: 3 };
  const record = (name: string, fields: object): Files => ({ [`${name}/migrate.json`]: JSON.stringify(fields) });
  const committedUpTo = (index: number, release?: string): Migration => ({ meta: { lastCommit: { term: 2, index }, release } });
  const newer = /was prepared with a newer snapshot, which ends at index 26/;

  testCases([
    ["bookkeeping after the snapshot, also with several voters", accepted, ofConsul(noop(3), register("b"))],
    [
      "later writes, and names the first",
      /a write at index 27, but the snapshot ends at index 25/,
      ofConsul(noop(2), write, write),
    ],
    ["later coordinates and checkpoints", accepted, ofConsul(command(134, []), command(169, null))],
    ["a user's later registration at a server's node", /a write at index 26/, ofConsul(command(0, { ID: "a" }))],
    ["a later change of the voters", /a write at index 26/, ofConsul(voters("a", "b"))],
    ["writes that the last leader never committed", accepted, ofConsul(write, write), committedUpTo(25)],
    ["a write that the last leader committed after the snapshot", /a write at index 26/, ofConsul(write), committedUpTo(26)],
    ["a write that a later leader may have committed", /a write at index 26/, ofConsul(write, noop(3)), committedUpTo(25)],
    [
      "a write, if the commit index is that of Proconsul's log",
      /a write at index 26/,
      ofConsul(write),
      committedUpTo(25, "1.0.0"),
    ],
    ["a later registration of a client agent", /a write at index 26/, ofConsul(register("x"))],
    ["later overridden tags at a server's node", /a write at index 26/, ofConsul(register("a", tagged))],
    ["a later deregistration", /a write at index 26/, ofConsul(command(1, { Node: "node-a" }))],
    ["a later replicated record", /a write at index 26/, ofConsul(command(23, {}))],
    ["an uncommitted write before a later term", /a write at index 4/, ofProconsul({}, { term: 3 }), back({ lastCommit })],
    ["uncommitted writes in the last leader's term", accepted, ofProconsul(userWrite, userWrite), back({ lastCommit })],
    ["a committed write", /a write at index 3/, ofProconsul(), back({ lastCommit, logIndex: 2 })],
    ["a snapshot without a log index", /a write at index 1/, ofProconsul(), back({ logIndex: undefined })],
    [
      "a later no-op with two voters",
      /a write at index 4/,
      ofProconsul({ isNoop: true }),
      back({ servers: serversOf("a", "b") }),
    ],
    ["a later no-op with one voter and a read replica", accepted, ofProconsul({ isNoop: true }), back({ servers: oneVoter })],
    ["a local snapshot at the same index", accepted, { ...ofProconsul(), ...snapshotAt(3) }, back()],
    ["a newer local snapshot", /a newer snapshot \(2-4-1\.snap\)/, { ...ofProconsul(), ...snapshotAt(4) }, back()],
    ["an unreadable log", /Cannot read the Raft log in \/data: /, { "raft/raft.db": "corrupt" }],
    ["a missing log", /contains no Consul Raft log/, {}],
    ["a missing log", /contains no Proconsul Raft log/, {}, back()],
    ["an earlier migration at the same index", accepted, { ...ofConsul(), ...record("raft.consul", { index: 25 }) }],
    ...["raft", "raft.consul", "raft.proconsul", "raft.proconsul.12"].map(
      (name): Case => [`a newer snapshot recorded in ${name}`, newer, { ...ofConsul(), ...record(name, { index: 26 }) }],
    ),
    ["a newer snapshot recorded in a backup", accepted, { ...ofConsul(), ...record("old-raft", { index: 26 }) }],
    [
      "a snapshot from before an earlier migration's term",
      newer,
      { ...ofConsul(), ...record("raft", { index: 26, start: { term: 2 } }) },
    ],
    ["a lower index in a later term", accepted, { ...ofConsul(), ...record("raft", { index: 26, start: { term: 1 } }) }],
  ]);

  it("consul migrate in reports a successful comparison only if no check failed", async () => {
    const checked = /Checked \/data\/raft: the snapshot contains every acknowledged write/;
    assert.match((await new StoppedServer(ofConsul()).migrate()).output, checked);
    for (const files of [ofConsul(write), { "raft/raft.db": "corrupt" }])
      assert.doesNotMatch((await new StoppedServer(files).migrate({ isForced: true })).output, checked);
  });

  it("consul migrate in lists each failed check on a line of its own", async () => {
    const { output } = await new StoppedServer(ofConsul(write), { "node-id": "x" }).migrate();
    assert.match(output, /^This server .* join again\.\nThe snapshot is outdated: .* use -force\. Nothing was changed$/m);
  });
});

describe("whether a snapshot belongs to the server's cluster", () => {
  const logOf = (...ids: string[]) => consulLog(25, [voters(...ids)]);
  const inDatacenter = (Datacenter: string) => ofConsul(register("a", { Datacenter }));
  const complete = { config: {}, address: "10.0.0.1:8300" };

  testCases([
    ["a log that shares only one server with the snapshot", accepted, logOf("b", "x")],
    ["a log of other servers", /from another cluster.* 10\.0\.0\.4:8300, 10\.0\.0\.5:8300, /, logOf("d", "e")],
    ["a server that is in neither the log nor the snapshot", /node ID x.* is not among/, { ...ofConsul(), "node-id": "x" }],
    ["a node-id file with capital letters and a newline", accepted, { ...ofConsul(), "node-id": "A\n" }],
    ["a node_id setting in place of the file", accepted, { ...ofConsul(), "node-id": "x" }, { config: { nodeId: "A" } }],
    ["a log of the same datacenter", accepted, inDatacenter("dc1")],
    ["a log of another datacenter", /from the datacenter dc1, but the Raft log in \/data is from dc2/, inDatacenter("dc2")],
    [
      "another datacenter than that of any server",
      /configured for dc2/,
      ofConsul(),
      { rows: agentRows("c"), config: { datacenter: "dc2" } },
    ],
    ["another address", /but 10\.0\.0\.2:8300 in its configuration/, ofConsul(), { address: "10.0.0.2:8300" }],
    ["a voter that becomes a read replica", /is a voter in the snapshot/, ofConsul(), { config: { readReplica: true } }],
    [
      "a read replica that stays one",
      accepted,
      { ...ofConsul(), "node-id": "b" },
      { config: { readReplica: true }, meta: { servers: oneVoter } },
    ],
  ]);

  it("consul migrate in skips no check and prints no note if it has the configuration", async () => {
    assert.match(assertAccepted(await new StoppedServer(ofConsul()).migrate(complete)), /^Checked /);
  });

  it("consul migrate in names each check for which it lacks the information", async () => {
    for (const [server, migration, skipped] of [
      [new StoppedServer(consulLog(25, [write])), complete, /the same servers, because the log lists none/],
      [new StoppedServer(ofConsul(), { serf: "" }).remove("node-id"), complete, /this server's node ID/],
      [new StoppedServer(inDatacenter("dc2")), { ...complete, rows: [] }, /the datacenter, because/],
      [new StoppedServer(ofConsul()), { address: complete.address }, /configured for the datacenter dc1/],
      [new StoppedServer(ofConsul()), { config: {} }, /keeps its address\. Pass bind_addr/],
    ] as const)
      assert.match(assertAccepted(await server.migrate(migration)), new RegExp(`^Not checked: .*${skipped.source}`));
  });

  it("consul migrate in accepts a server that the cluster has removed, and says that it cannot vote", async () => {
    const server = new StoppedServer(ofConsul());
    const migration = { config: { readReplica: true }, address: "10.0.0.9:8300", meta: { servers: serversOf("b", "c") } };
    assert.match(
      assertAccepted(await server.migrate(migration)),
      /^Note: this server was removed.*\nNot checked: .*was not found/,
    );
    assert.deepEqual(server.probedAddresses, ["10.0.0.1:8300"]);
    assert.doesNotMatch((await new StoppedServer(ofConsul(), { "node-id": "x" }).migrate()).output, /Note:/);
  });
});

describe("whether the data directory can be changed", () => {
  const forced = (server: StoppedServer) => () => server.migrate({ isForced: true });

  it("consul migrate in refuses even with -force while a process locks either of Consul's log stores", async () => {
    for (const store of ["/data/raft/raft.db", "/data/raft/wal/wal-meta.db"]) {
      const server = new StoppedServer(ofConsul());
      server.access = { lockHolder: async (path) => (path === store ? "42" : undefined) };
      await assertRefused(server, forced(server), /in use by process 42\./);
      server.access = { isLocked: async (path) => path === store };
      await assertRefused(server, forced(server), /in use by another process/);
    }
  });

  it("consul migrate in refuses if it can test only one lock, and the server's address does not respond", async () => {
    for (const store of ["raft.db", "wal-meta.db"]) {
      const server = new StoppedServer(ofConsul());
      server.port = "unreachable";
      server.access = { isLocked: async (path) => (path.endsWith(store) ? undefined : false) };
      await assertRefused(server, () => server.migrate(), /still running: .* 10\.0\.0\.1:8300 does not respond/);
    }
  });

  it("consul migrate in probes the configured address if it does not know the node ID, and refuses without one", async () => {
    const server = new StoppedServer(ofConsul(), { serf: "" }).remove("node-id");
    server.access = { isLocked: async () => undefined };
    await assertRefused(server, () => server.migrate(), /address is unknown without its configuration/);
    assertAccepted(await server.migrate({ address: "10.0.0.9:8300" }));
    assert.deepEqual(server.probedAddresses, ["10.0.0.9:8300"]);
  });

  it("consul migrate back relies on Proconsul's lock, and refuses even with -force if it is held", async () => {
    const server = new StoppedServer(ofProconsul());
    server.port = "open";
    server.access = { lock: () => Promise.reject(new Error("in use")) };
    await assertRefused(server, () => server.migrate({ ...back(), isForced: true }), /Cannot lock the data directory: in use/);
    server.access = {};
    assertAccepted(await server.migrate(back()));
  });

  it("consul migrate in holds the lock from before its checks until after its last step, also if it fails", async () => {
    for (const [files, isDryRun] of [
      [ofConsul(), false],
      [ofConsul(), true],
      [ofConsul(write), false],
    ] as const) {
      const server = new StoppedServer(files);
      const note = async (event: string) => void server.changes.push(event);
      server.access = {
        lock: (path, options) => note(`lock ${path} ${options.isDryRun}`).then(() => ({ release: () => note("release") })),
        lockHolder: () => note("check"),
      };
      await server.migrate({ isDryRun });
      assert.deepEqual([server.changes[0], server.changes.at(-1)], [`lock /data ${isDryRun}`, "release"]);
    }
  });

  it("consul migrate in refuses even with -force in a wrong or foreign directory, or with a corrupt record", async () => {
    for (const [server, access, message] of [
      [new StoppedServer(ofConsul()).remove("node-id"), {}, /\/data is not the data directory of an agent/],
      [new StoppedServer(ofConsul()), { isForeign: async (path: string) => path === "/data/node-id" }, /belongs to another user/],
      [new StoppedServer(ofConsul()), { isMountPoint: async (path: string) => path === "/data/raft" }, /is a mount point/],
      [new StoppedServer(ofConsul(), { "raft/migrate.json": "s3cret" }), {}, /^\/data\/raft\/migrate\.json is corrupt\. [\w ]+$/],
    ] as const) {
      server.access = access;
      assert.doesNotMatch(await assertRefused(server, forced(server), message), /s3cret/);
    }
  });

  it("consul migrate in does not test whether a missing raft directory is a mount point", async () => {
    const server = new StoppedServer(renamedTo("raft.consul", ofConsul()));
    server.access = { isMountPoint: () => Promise.reject(new Error("no such file")) };
    assertAccepted(await server.migrate());
  });

  it("consul migrate in fails on a runtime without a file system", async () => {
    const server = new StoppedServer(ofConsul());
    server.contextChanges = { dataFiles: undefined };
    await assertRefused(server, forced(server), /needs a file system/);
  });

  it("consul migrate back needs free space for the state plus 1 MiB, if the system reports it", async () => {
    const server = new StoppedServer(ofProconsul());
    const run = (freeBytes: number | undefined) => {
      server.access = { freeBytes: async () => freeBytes };
      return server.migrate({ ...back({ size: 2 * 2 ** 20 }), isDryRun: true });
    };
    await assertRefused(server, () => run(3 * 2 ** 20 - 1), /has 2 MiB of free space, but the migration needs 3 MiB/);
    assert.doesNotMatch(assertAccepted(await run(3 * 2 ** 20)), /free disk space/);
    assert.match(assertAccepted(await run(undefined)), /Not checked: free disk space/);
  });
});

describe("a data directory with the results of earlier migrations", () => {
  const kept = renamedTo("raft.consul", ofConsul());
  const keptWithWrite = renamedTo("raft.consul", ofConsul(write));
  const both = { ...keptWithWrite, ...renamedTo("raft.proconsul", ofProconsul()) };
  const writeInKept = /raft\.consul has a write at index 26/;
  const noLog = /contains no Consul Raft log/;
  const existing = /already contains a \w+ Raft log/;
  const laterTerm = { term: firstTerm };
  const missedTerm = termAfterMove({ term: 2, index: 3 });

  testCases([
    ["a log that it has already renamed", accepted, kept],
    ["a write in a log that it has already renamed", writeInKept, keptWithWrite],
    [
      "another cluster in a log that it has already renamed",
      /from another cluster/,
      renamedTo("raft.consul", consulLog(25, [voters("x")])),
    ],
    ["a lost raft directory next to the logs of earlier migrations", noLog, both],
    ["an interrupted migrate back", noLog, { ...both, "raft.new-consul-1/a": "" }],
    ["an interrupted undo of migrate back", noLog, { ...both, "raft.undone-consul/a": "" }],
    ["a write in the old log after an interruption", writeInKept, { ...both, "raft.new-proconsul-1/a": "" }],
    ["a write in the old log after an interrupted undo", writeInKept, { ...both, "raft.undone-proconsul/a": "" }],
    ["a write in the old log after a run with another file", writeInKept, { ...both, "raft/migrate.json": '{"to":"Proconsul"}' }],
    ["a log of Proconsul that has started since", existing, { ...kept, ...proconsulLog([{ term: firstTerm + 1 }]) }],
    ["an unreadable old log next to a new one", /Cannot read the Raft log/, { "raft.consul/raft.db": "", ...ofProconsul() }],
    ["a log of Proconsul from before a missed migration", accepted, ofProconsul(), { meta: { term: missedTerm } }],
    ["a log of Proconsul that ends after the snapshot's term began", existing, ofProconsul(), { meta: { term: missedTerm - 1 } }],
    ["a log of Proconsul and a snapshot of Proconsul", existing, ofProconsul(), { meta: { ...laterTerm, release: "1.0.0" } }],
    ["a log of Consul from before a missed migration", accepted, ofConsul(), back(laterTerm)],
    ["a log of Consul after an undo", existing, { ...ofConsul(), "raft.undone-proconsul/a": "" }, back(laterTerm)],
    ["an unreadable log of Consul", existing, { "raft/raft.db": "" }, back(laterTerm)],
  ]);

  it("consul migrate back keeps the obsolete log of a server that missed a migration as raft.unused", async () => {
    const server = new StoppedServer(ofConsul());
    const log = server.contentOf("raft");
    assert.match(assertAccepted(await server.migrate(back(laterTerm))), /is obsolete, .* migrated to Proconsul/);
    assert.deepEqual(server.contentOf("raft.unused"), log);
  });

  it("consul migrate in numbers an outdated raft.consul before any other step, but not the current one", async () => {
    for (const files of [{ ...kept, ...ofConsul() }, both]) {
      const server = new StoppedServer(files);
      assertAccepted(await server.migrate({ isForced: true }));
      assert.equal(server.changes[0], "rename /data/raft.consul /data/raft.consul.2");
    }
    const resumed = new StoppedServer(kept);
    assertAccepted(await resumed.migrate());
    assert.deepEqual(resumed.raftDirectories(), ["raft", "raft.consul"]);
  });

  it("consul migrate in gives leftover directories the next free numbers, and leaves others alone", async () => {
    const leftovers = ["raft.new-consul-1a", "raft.new-proconsul-2b", "raft.undone-consul", "raft.undone-proconsul"];
    const others = ["raft.unused", "raft.unused.9", "raft.unused.10", "raft.unused.50x", "raft.unused.x.60", "raft.backup.70"];
    const backups = ["raft.new-consul-1.bak", "raft.undone-consul.bak", "x-raft.new-consul-1", "x-raft.undone-consul"];
    const server = new StoppedServer(ofConsul(), ...[...leftovers, ...others, ...backups].map((name) => ({ [`${name}/a`]: "" })));
    assert.deepEqual(
      assertAccepted(await server.migrate()).match(/rename .* to raft\.unused.*/g),
      leftovers.map((name, at) => `rename ${name} to raft.unused.${11 + at}`),
    );
  });

  it("consul migrate in changes nothing when it is repeated, even with -force after Proconsul has accepted writes", async () => {
    const server = new StoppedServer(ofConsul());
    await server.migrate();
    server.add(proconsulLog([userWrite])).changes.length = 0;
    assertAccepted(await server.migrate({ isForced: true }));
    assert.deepEqual(server.changes, []);
  });

  it("consul migrate back does not mistake a migrate in with the same file for its own work", async () => {
    const server = new StoppedServer(ofConsul());
    await server.migrate();
    server.add(ofProconsul(userWrite));
    await assertRefused(server, () => server.migrate(back()), /a write at index 4/);
  });

  it("consul migrate in resumes an undone log only for the same file, and only if it has new entries", async () => {
    for (const [content, log, isResumed] of [
      ["snapshot", proconsulLog([{ term: firstTerm + 1, isNoop: true }]), true],
      ["another", proconsulLog([{ term: firstTerm + 1, isNoop: true }]), false],
      ["snapshot", proconsulLog([{ term: firstTerm, isNoop: true }]), false],
      ["snapshot", {}, false],
    ] as const) {
      const server = new StoppedServer(ofConsul());
      await server.migrate();
      const undone = server.add(log).contentOf("raft");
      assertAccepted(await server.undo());

      assert.equal(/Will write the snapshot/.test(assertAccepted(await server.migrate({ content }))), !isResumed);
      assert.deepEqual(server.contentOf(isResumed ? "raft" : "raft.unused"), undone);
      assert.equal(text(server.read("raft/snapshot")), content);
    }
  });
});

describe("the steps of a migration", () => {
  it("consul migrate in completes the new directory before it renames anything, and activates it last", async () => {
    const server = new StoppedServer(ofConsul(), { "server_metadata.json": "" });
    assert.match(assertAccepted(await server.migrate()), /^Will rename raft to raft\.consul$/m);
    assert.deepEqual(
      server.changes.map((change) => change.replaceAll("/data/", "").replace(/raft\.new-proconsul-[0-9a-f]{12}\b/g, "NEW")),
      [
        "mkdir NEW",
        "write NEW/snapshot",
        "write NEW/migrate.json.tmp",
        "rename NEW/migrate.json.tmp NEW/migrate.json",
        "rename server_metadata.json server_metadata.json.consul",
        "rename raft raft.consul",
        "rename NEW raft",
      ],
    );
  });

  it("consul migrate in stops at a step that fails, and does not reuse its files for another snapshot", async () => {
    const server = new StoppedServer(ofConsul());
    server.changesLeft = 2;
    const { code, output } = await server.migrate({ content: "first" });
    assert.match(output, /Cannot write the snapshot for Proconsul .* run the command again: power failure$/);
    assert.equal(code, 1);

    server.changesLeft = Number.POSITIVE_INFINITY;
    assertAccepted(await server.migrate({ content: "second" }));
    assert.deepEqual([text(server.read("raft.unused/snapshot")), text(server.read("raft/snapshot"))], ["first", "second"]);
  });

  it("consul migrate in records the facts of the snapshot that later commands need", async () => {
    const server = new StoppedServer(ofConsul());
    const rows = [...agentRows("a"), ...agentRows("b", "critical"), ...agentRows("d"), ["ca", {}] as const];
    await server.migrate({ content: "", rows, meta: { servers: [...serversOf("a", "b", "c"), serverOf("d", false)] } });
    assert.deepEqual(JSON.parse(text(server.read("raft/migrate.json"))), {
      to: "Proconsul",
      sha256: "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
      index: 25,
      start: {
        term: firstTerm,
        voters: ["a", "b", "c"],
        voterNames: ["node-a", "node-b"],
        agents: ["node-a", "node-d"],
        values: [],
        hasCa: true,
        address: "10.0.0.1:8300",
        datacenter: "dc1",
      },
    });
  });
});
