/** How `consul migrate` reads the Raft logs of both programs, and classifies their entries. */
import { createHash } from "node:crypto";
import { createRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import { type Bytes, concat, emptyBytes, text, utf8 } from "../../../core/base/bytes.ts";
import { termAfterMove, termAfterUndo } from "../../../core/config/migration.ts";
import { encode } from "../../../core/formats/codec/msgpack.ts";
import { anonymousToken, managementPolicyId, readOnlyPolicyId } from "../../../core/state/acl/acl.ts";
import type { Command } from "../../../core/state/catalog/model/commands.ts";
import { encodeEmptyLog, readBucket } from "../../../plugins/cli/migrate/bolt.ts";
import { Crc64 } from "../../../plugins/cli/migrate/crc64.ts";
import { consulEffect, type Effect, proconsulEffect } from "../../../plugins/cli/migrate/effects.ts";
import { type ConsulOrProconsul, detectLogOwner, readLogEntries, readLogIdentity } from "../../../plugins/cli/migrate/logs.ts";
import { newAgentToken } from "../../../plugins/shared/acl-tokens.ts";
import { sampleCommands } from "../../core/state/catalog/sample-commands.ts";
import { putPolicy, putRole, putToken } from "../../support/acl-records.ts";
import { assert, describe, it } from "../../support/harness.ts";
import {
  command,
  configuration,
  consulLog,
  type Entry,
  type Files,
  NodeMeta,
  noop,
  proconsulLog,
  StoppedServer,
  segment,
  serverOf,
  serversOf,
  userWrite,
  voters,
  wal,
  write,
} from "../../support/migration.ts";
import { checkFields, registration, serviceFields } from "../../support/registration.ts";

const runtime = createRuntime();

type Pair = readonly [key: string | Bytes, value: string | Bytes];
const bytesOf = (value: string | Bytes): Bytes => (typeof value === "string" ? utf8(value) : value);
const words = (...numbers: number[]): Bytes => new Uint8Array(Uint32Array.from(numbers).buffer);

function leafPage(id: number, pairs: readonly Pair[], overflow = 0): Bytes {
  let offset = 0;
  const elements = pairs.map(([key, value], at) => {
    const element = words(0, (pairs.length - at) * 16 + offset, key.length, value.length);
    offset += key.length + value.length;
    return element;
  });
  return concat([words(id, 0, 2 | (pairs.length << 16), overflow), ...elements, ...pairs.flat().map(bytesOf)]);
}

/** Each key has one letter. */
function branchPage(id: number, children: Readonly<Record<string, number>>): Bytes {
  const keys = Object.keys(children);
  const elements = Object.values(children).map((page, at) => words((keys.length - at) * 16 + at, 1, page, 0));
  return concat([words(id, 0, 1 | (keys.length << 16), 0), ...elements, utf8(keys.join(""))]);
}

function metaPage({ root = 2, transaction = 1, pageSize = 4096, magic = 0xed0cdaed } = {}): Bytes {
  const meta = words(magic, 2, pageSize, 0, root, 0, 0, 0, 0, 0, 0, 0, transaction, 0);
  let checksum = 0xcbf29ce484222325n;
  for (const byte of meta) checksum = ((checksum ^ BigInt(byte)) * 0x100000001b3n) % 2n ** 64n;
  return concat([words(0, 0, 4, 0), meta, new Uint8Array(BigUint64Array.of(checksum).buffer)]);
}

const bucketAt = (page: number): Bytes => words(page, 0, 0, 0);
const inlineBucket = (...pairs: Pair[]): Bytes => concat([bucketAt(0), leafPage(0, pairs)]);

function boltFile(pages: readonly Bytes[], pageSize = 4096): Bytes {
  const file = new Uint8Array(pages.length * pageSize);
  for (const [id, page] of pages.entries()) file.set(page, id * pageSize);
  return file;
}

/** The bucket "logs" begins at page 3, the first of `pages`. */
const withLogs = (...pages: Bytes[]): Bytes => boltFile([metaPage(), emptyBytes, leafPage(2, [["logs", bucketAt(3)]]), ...pages]);

async function pairsOf(file: Bytes, from = "", name = "logs"): Promise<string> {
  const pairs: string[] = [];
  for await (const pair of readBucket(async (at, length) => file.subarray(at, at + length), name, utf8(from)))
    pairs.push(pair.map((part) => text(part)).join("="));
  return pairs.join(" ");
}

describe("BoltDB files", () => {
  const leaf = (id: number, keys: string) =>
    leafPage(
      id,
      [...keys].map((key) => [key, key.toUpperCase()]),
    );
  const branch = branchPage(3, { a: 4, c: 5, e: 6 });

  it("readBucket returns every pair from the given key on, across branch pages", async () => {
    const file = withLogs(branch, leaf(4, "ab"), leaf(5, "cd"), leaf(6, "ef"));
    const all = ["a=A", "b=B", "c=C", "d=D", "e=E", "f=F"];
    for (const [at, from] of [..."abcdefg"].entries()) assert.equal(await pairsOf(file, from), all.slice(at).join(" "));
  });

  it("readBucket does not load the pages before the given key", async () => {
    assert.equal(await pairsOf(withLogs(branch, emptyBytes, leaf(5, "cd"), leaf(6, "e")), "c"), "c=C d=D e=E");
  });

  it("readBucket reads a value that overflows into the next page, up to its last byte", async () => {
    const value = "v".repeat(2 * 4096 - 33);
    assert.equal(await pairsOf(withLogs(leafPage(3, [["a", value]], 1), emptyBytes)), `a=${value}`);
  });

  it("readBucket finds an inline bucket by its exact name", async () => {
    const buckets = leafPage(2, [
      ["conf", inlineBucket(["a", "1"])],
      ["logs", inlineBucket(["b", "2"])],
    ]);
    const file = boltFile([metaPage(), emptyBytes, buckets]);
    assert.equal(await pairsOf(file, "", "conf"), "a=1");
    assert.equal(await pairsOf(file, "", "logs"), "b=2");
    for (const name of ["log", "other"]) await assert.rejects(pairsOf(file, "", name), /has no bucket/);
  });

  const roots = ["old", "new"].map((value, at) => leafPage(2 + at, [["logs", inlineBucket(["a", value])]]));
  const older = { root: 2, transaction: 0 };
  const newer = { root: 3, transaction: 7 };

  it("readBucket uses the meta page with the later transaction, with any page size", async () => {
    for (const pageSize of [4096, 65_536])
      for (const order of [
        [older, newer],
        [newer, older],
      ]) {
        const metas = order.map((meta) => metaPage({ ...meta, pageSize }));
        assert.equal(await pairsOf(boltFile([...metas, ...roots], pageSize)), "a=new");
      }
  });

  it("readBucket ignores a meta page with a wrong checksum, magic number or page size", async () => {
    const torn = metaPage(newer).fill(0, 72);
    for (const invalid of [torn, metaPage({ ...newer, magic: 1 }), metaPage({ ...newer, pageSize: 512 })]) {
      assert.equal(await pairsOf(boltFile([invalid, metaPage(older), ...roots])), "a=old");
      assert.equal(await pairsOf(boltFile([metaPage(older), invalid, ...roots])), "a=old");
    }
  });

  for (const [name, file, message] of [
    ["a truncated meta page", metaPage().subarray(0, 79), /no valid meta page/],
    ["only a meta page", metaPage(), /page 2 is missing/],
    ["a truncated page", withLogs(leaf(3, "a")).subarray(0, -1), /page 3 is missing/],
    ["a page with another ID", withLogs(leaf(4, "a")), /page 3 is missing/],
    ["a page of more than 256 MiB", withLogs(leafPage(3, [], 65_536)), /page 3 exceeds/],
    ["a free list in place of a leaf", withLogs(words(3, 0, 16, 0)), /page tree is corrupt/],
    ["a cycle", withLogs(branchPage(3, { a: 3 })), /page tree is corrupt/],
    ["a value that exceeds its page", withLogs(leafPage(3, [["a", "v".repeat(4064)]]), emptyBytes), /exceeds its page/],
  ] as const)
    it(`readBucket rejects a file with ${name}`, () => assert.rejects(pairsOf(file), message));

  it("encodeEmptyLog creates the file that Consul accepts in tests/interop, with a term and no entries", async () => {
    const file = encodeEmptyLog(0x4142);
    assert.equal(await pairsOf(file), "");
    assert.equal(await pairsOf(file, "", "conf"), "CurrentTerm=\0\0\0\0\0\0AB");
    assert.equal(
      createHash("sha256").update(file).digest("hex"),
      "03870aa26554b8ee8ee41d4800476029d2b36d46bfd53c1aa696b3f3e3a1c5b8",
    );
  });
});

/** Returns each entry as "INDEX/TERM KIND". */
async function entriesOf(files: Files, after = 0, program: ConsulOrProconsul = "Consul"): Promise<string[]> {
  const found: string[] = [];
  const entries = readLogEntries(new StoppedServer(files).disk(), program, { folder: "/data/raft", after });
  for await (const { index, term, effect } of entries) found.push(`${index}/${term} ${effect.kind}`);
  return found;
}

describe("reading a Raft log", () => {
  const rawSegment = (...parts: (readonly number[])[]): Files => ({ [wal.path(1, 0)]: Uint8Array.from(parts.flat()) });
  const first = wal.entry(1, write);

  it("readLogEntries reads the entries after an index from raft.db, which takes precedence over a WAL", async () => {
    const pairs = [write, write, voters("a"), noop(3)].map(([Term, Type, Data], at): Pair => {
      const Index = 255 + at;
      return [Uint8Array.of(0, 0, 0, 0, 0, 0, Index >> 8, Index), encode({ Index, Term, Type, ...(Type !== 1 && { Data }) })];
    });
    const files = { "raft/raft.db": withLogs(leafPage(3, pairs)), ...consulLog(256, [noop(9)]) };
    assert.deepEqual(await entriesOf(files, 255), ["256/2 write", "257/2 configuration", "258/3 none"]);
  });

  it("readLogEntries reads long WAL entries, and indexes and terms of several bytes", async () => {
    const long = command(6, { Text: "x".repeat(300) }, 70_000);
    assert.deepEqual(await entriesOf(consulLog(127, [write, long, write]), 127), ["128/70000 none", "129/2 write"]);
  });

  it("readLogEntries reads a whole batch of the WAL, skips index frames, and ignores an uncommitted batch", async () => {
    const batch = [first, wal.entry(2, noop(3)), wal.frame(2, [1, 1, 1, 1]), wal.commit];
    assert.deepEqual(await entriesOf(rawSegment(wal.header, ...batch)), ["1/2 write", "2/3 none"]);
    assert.deepEqual(await entriesOf(rawSegment(wal.header, ...batch, wal.entry(3, write), [3])), ["1/2 write", "2/3 none"]);
  });

  it("readLogEntries stops at the zeros after the last frame of the WAL", async () => {
    const files = rawSegment(wal.header, first, wal.commit, wal.frame(0, []), wal.entry(2, write), wal.commit);
    assert.deepEqual(await entriesOf(files), ["1/2 write"]);
  });

  it("readLogEntries accepts a WAL segment without entries", async () => {
    assert.deepEqual(await entriesOf(rawSegment([0, 0, 0, 0])), []);
    assert.deepEqual(await entriesOf(rawSegment(wal.header)), []);
  });

  it("readLogEntries joins WAL segments, and drops the entries that any later segment replaces", async () => {
    const files = { ...segment(1, 0, [write, write, write]), ...segment(3, 1, [noop(3)]), ...segment(4, 2, [noop(4)]) };
    assert.deepEqual(await entriesOf(files, 1), ["2/2 write", "3/3 none", "4/4 none"]);
  });

  it("readLogEntries does not read WAL segments before the index, or files that are not segments", async () => {
    const name = wal.path(9, 9);
    const ignored = { [wal.path(1, 0)]: "corrupt", [`${name}.bak`]: "corrupt", [name.replace("wal/", "wal/x")]: "corrupt" };
    assert.deepEqual(await entriesOf({ ...ignored, ...segment(3, 1, [write]) }, 2), ["3/2 write"]);
  });

  for (const [name, files, message] of [
    ["no segment", { "raft/wal/wal-meta.db": "" }, /has no segment/],
    ["a wrong magic number", rawSegment([1, ...wal.header.slice(1)]), /unknown header/],
    ["a later format version", rawSegment([...wal.header.slice(0, 7), 1, ...wal.header.slice(8)]), /unknown header/],
    ["a truncated header", rawSegment(wal.header.slice(0, 31)), /unknown header/],
    ["an unknown frame", rawSegment(wal.header, wal.frame(4, [])), /unknown frame at byte 32/],
    ["a truncated entry", rawSegment(wal.header, wal.frame(1, [1, 2]), wal.commit), /entry is truncated/],
  ] as const)
    it(`readLogEntries rejects a WAL with ${name}`, () => assert.rejects(entriesOf(files), message));

  it("readLogEntries counts a chunk in Proconsul's log as a write, but not a no-op", async () => {
    const log = proconsulLog([userWrite, { servers: [] }, { isNoop: true }, {}, { command: { kind: "barrier" }, term: 3 }]);
    assert.deepEqual(await entriesOf(log, 1, "Proconsul"), ["2/2 configuration", "3/2 none", "4/2 write", "5/3 automatic"]);
  });

  it("detectLogOwner recognizes each program by its log files", async () => {
    for (const [files, owner] of [
      [{ "raft/raft.db": "" }, "Consul"],
      [consulLog(1, []), "Consul"],
      [{ ...proconsulLog([]), "raft/wal/other": "", "raft/raft.db/README": "" }, "Proconsul"],
      [{ "raft/raft.db/README": "", "raft/wal/0000000000000001.wal.tmp": "" }, undefined],
    ] as const)
      assert.equal(await detectLogOwner(new StoppedServer(files).disk(), "/data/raft"), owner);
  });

  const identityOf = (...files: Files[]) => readLogIdentity(new StoppedServer(...files).disk(), "Consul", "/data/raft");

  it("readLogIdentity returns the last configuration, the datacenter of its servers, and the last entry", async () => {
    const servers = [serverOf("a"), serverOf("b", false)];
    const register = (ID: string, Datacenter: string) => command(0, { ID, Datacenter, NodeMeta });
    const entries = [voters("x"), configuration(servers), register("a", "dc1"), register("b", ""), register("x", "dc2"), noop(3)];
    assert.deepEqual(await identityOf(consulLog(1, entries)), { servers, datacenter: "dc1", last: { index: 6, term: 3 } });
  });

  it("readLogIdentity starts at the newest complete snapshot", async () => {
    const Servers = [{ Suffrage: 0, ID: "a", Address: "10.0.0.1:8300" }];
    const meta = JSON.stringify({ Version: 1, ID: "3-10-1", Index: 10, Term: 3, Size: 1, Configuration: { Servers } });
    const others = ["2-9-1", "4-8-1", "3-11-1.tmp", "old-12-12-1"].map((name) => ({ [`raft/snapshots/${name}/meta.json`]: "" }));
    const identity = await identityOf(consulLog(9, [voters("x")]), ...others, { "raft/snapshots/13-10-17/meta.json": meta });
    assert.deepEqual(identity, { servers: serversOf("a"), datacenter: undefined, last: { index: 10, term: 13 } });
  });

  it("readLogIdentity returns zeros for an empty log", async () => {
    assert.deepEqual(await identityOf(consulLog(1, [])), { servers: [], datacenter: undefined, last: { index: 0, term: 0 } });
  });
});

describe("the effects of Consul's commands", () => {
  const effectOf = ([, , data]: Entry): Effect => consulEffect(data);
  const configEntry = (kind: string) => command(22, concat([encode(kind), encode({})]));
  const ca = (Op: string) => command(13, { Op });
  const serfHealth = { CheckID: "serfHealth", Status: "passing" };
  const node = { Node: "n", ID: "1", Datacenter: "dc1" };

  it("consulEffect does not count the feature gates of a new leader of Consul 2.1 as a write", () => {
    const ignorableFeatureGates = 173;
    assert.equal(effectOf(command(ignorableFeatureGates, { Status: {} })).kind, "none");
  });

  it("consulEffect counts every unknown or malformed command as a write", () => {
    const classified = new Set([1, 5, 6, 12, 17, 19, 20, 21, 23, 24, 30, 31, 41, 44, 45]);
    for (let type = 0; type < 128; type++)
      if (!classified.has(type)) assert.equal(effectOf(command(type, {})).kind, "write", `type ${type}`);
    for (const bytes of [emptyBytes, Uint8Array.of(6), Uint8Array.of(6, 0xc1)]) assert.equal(consulEffect(bytes).kind, "write");
  });

  const examples: readonly (readonly [Effect["kind"], readonly Entry[]])[] = [
    ["none", [5, 6, 21, 30, 31, 41, 128 + 6].map((type) => command(type, {}))],
    ["automatic", ["set-provider-state", "delete-provider-state", "increment-provider-serial"].map(ca)],
    ["caSettings", [ca("set-config")]],
    ["caRoots", [ca("set-roots"), ca("set-roots-config")]],
    ["intentions", [configEntry("service-intentions")]],
    ["intentionsConverted", [command(12, { Op: "delete-all" })]],
    ["builtInPolicies", [command(19, { Policies: [{ ID: managementPolicyId }, { ID: readOnlyPolicyId }] })]],
    [
      "global",
      [
        ...[12, 20, 23, 24].map((type) => command(type, { Op: "create" })),
        configEntry("service-defaults"),
        command(17, { Tokens: [{ Local: false }] }),
        command(19, { Policies: [{ ID: managementPolicyId }, { ID: "mine" }] }),
      ],
    ],
    [
      "write",
      [
        command(2, { Op: "delete-all" }),
        command(2, utf8("bytes")),
        command(17, { Tokens: [{ Local: false }, { Local: true }] }),
        command(0, node),
        command(0, { Node: "n", NodeMeta }),
        command(0, { ...node, NodeMeta: { rack: "1" } }),
        command(0, { ...node, NodeMeta, Service: { Service: "consul" } }),
        command(0, { ...node, NodeMeta, Check: serfHealth, Service: { ID: "web" } }),
        command(0, { ...node, NodeMeta, Checks: [serfHealth, { CheckID: "web" }] }),
        command(0, { ...node, Check: { CheckID: "web" } }),
      ],
    ],
  ];
  for (const [kind, entries] of examples)
    it(`consulEffect recognizes the commands with the effect "${kind}"`, () => {
      assert.deepEqual(
        entries.map((entry) => effectOf(entry).kind),
        entries.map(() => kind),
      );
    });

  it("consulEffect distinguishes the registrations of leaders from those of agents", () => {
    for (const [request, isAlive, values] of [
      [{ Check: serfHealth }, true, []],
      [{ Checks: [{ ...serfHealth, Status: "critical" }], Service: { ID: "consul" } }, false, []],
      [{ NodeMeta, Check: { CheckID: "web" }, Service: { ID: "web", Tags: ["v1"] } }, undefined, []],
      [{ NodeMeta, Service: { Service: "web", Tags: ["v1"], EnableTagOverride: true } }, undefined, [['["n","web"]', '["v1"]']]],
      [{ NodeMeta, Service: { ID: "1", Service: "web", EnableTagOverride: true } }, undefined, [['["n","1"]', "[]"]]],
    ] as const) {
      const expected = { kind: "register", node: "n", id: "1", datacenter: "dc1", isAlive, values };
      assert.deepEqual(effectOf(command(0, { ...node, ...request })), expected);
    }
  });

  it("consulEffect and proconsulEffect distinguish the removal of a node from that of a service or check", () => {
    for (const [serviceId, checkId, isWholeNode] of [
      ["", "", true],
      ["web", "", false],
      ["", "web", false],
    ] as const) {
      const expected = { kind: "deregister", node: "n", isWholeNode };
      assert.deepEqual(effectOf(command(1, { Node: "n", ServiceID: serviceId, CheckID: checkId })), expected);
      assert.deepEqual(proconsulEffect(runtime.crypto, { kind: "deregister", node: "n", serviceId, checkId, now: 0 }), expected);
    }
  });
});

describe("the effects of Proconsul's commands", () => {
  const kindOf = (each: object) => proconsulEffect(runtime.crypto, each as Command).kind;

  it("proconsulEffect counts every kind of command as a write, unless servers repeat or replicate it", () => {
    const exceptions: Readonly<Record<string, readonly Command["kind"][]>> = {
      none: ["coordinates", "tombstonesReap"],
      automatic: ["barrier", "lockDelaysEnd", "caCreate", "restoreBegin", "restoreChunk", "restoreDiscard", "autopilot"],
      global: ["configEntryPut", "configEntryDelete", "intentionPut", "intentionDelete", "intentionDeleteBetween"],
      deregister: ["deregister"],
    };
    for (const sample of Object.values(sampleCommands).flat()) {
      if (sample.kind === "aclPut") continue;
      const expected = Object.keys(exceptions).find((effect) => exceptions[effect]?.includes(sample.kind));
      assert.equal(kindOf(sample), "isBootstrap" in sample ? "automatic" : (expected ?? "write"), sample.kind);
    }
  });

  it("proconsulEffect counts a user's autopilot settings as a write", () => {
    for (const index of [undefined, 7]) assert.equal(kindOf({ ...sampleCommands.autopilot[0], index }), "write");
  });

  it("proconsulEffect ignores the creation of built-in ACL records, but not changes to them", () => {
    const agentToken = (role: "server" | "client") => ({
      ...putToken("id"),
      record: { ...newAgentToken(runtime, { role, datacenter: "dc1", node: "a" }, ""), isLocal: true },
    });
    for (const [put, created, changed] of [
      [putPolicy(managementPolicyId), "automatic", "global"],
      [putPolicy(readOnlyPolicyId), "automatic", "global"],
      [putToken(anonymousToken.accessor), "automatic", "global"],
      [agentToken("server"), "automatic", "write"],
      [agentToken("client"), "write", "write"],
      [putPolicy("mine"), "global", "global"],
      [putRole("mine"), "global", "global"],
      [putToken("mine", { isLocal: false }), "global", "global"],
      [putToken("mine", { isLocal: true }), "write", "write"],
    ] as const)
      assert.deepEqual([kindOf({ ...put, index: 0 }), kindOf({ ...put, index: 7 })], [created, changed]);
  });

  it("proconsulEffect counts the deletion of ACL records as a write, except for policies and roles", () => {
    const tables = ["policies", "roles", "tokens", "authMethods", "bindingRules"];
    const kinds = tables.map((table) => kindOf({ kind: "aclDelete", table, id: "a" }));
    assert.deepEqual(kinds, ["global", "global", "write", "write", "write"]);
  });

  it("proconsulEffect recognizes the registrations of agents and leaders", () => {
    assert.equal(kindOf(registration("n", { id: "1", nodeMeta: NodeMeta, service: serviceFields("web") })), "register");
    assert.equal(kindOf(registration("n", { id: "1", checks: [checkFields("serfHealth")] })), "register");
  });
});

describe("the numbers that Consul and Proconsul rely on after a migration", () => {
  it("Crc64 computes the check value of CRC-64/XZ in several pieces", () => {
    const crc = new Crc64();
    for (const piece of ["1234", "56789"]) assert.equal(text(crc.update(utf8(piece))), piece);
    assert.equal(crc.digest().toHex(), "995dc9bbdf1939fa");
  });

  it("termAfterMove leaves 1,024 terms for each index of the snapshot", () => {
    assert.equal(termAfterMove({ term: 2, index: 25 }), 25_602);
  });

  it("termAfterUndo skips the terms of the undone migration, and returns 0 for an old or corrupt record", () => {
    assert.equal(termAfterUndo('{"start":{"term":25602}}'), 26_626);
    for (const record of ["", "{}", '{"start":{"term":"1"}}', '{"start":{"term":1.5}}']) assert.equal(termAfterUndo(record), 0);
  });
});
