/** Reading states of the original Consul, intact and corrupt. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { createCrypto } from "../../../../adapters/ports/node-api/crypto.ts";
import { type Bytes, concat } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import { type Encodable, encode } from "../../../../core/formats/codec/msgpack.ts";
import { sourceFromBytes } from "../../../../core/formats/codec/value-stream.ts";
import { readArchive } from "../../../../core/interfaces/archive/format.ts";
import { scanState, translateState } from "../../../../core/interfaces/archive/read-state.ts";
import { packValues } from "../../../../core/protocols/rpc/packed.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { slowTest } from "../../../support/repetitions.ts";
import { root } from "../../../support/system.ts";

async function captured(): Promise<Bytes> {
  const file = readFileSync(join(root, "tests/vectors/consul-snapshot-full.snap"));
  const parts: Bytes[] = [];
  await readArchive(
    createCrypto(),
    (async function* () {
      yield new Uint8Array(gunzipSync(file));
    })(),
    { onState: (piece) => void parts.push(piece) },
  );
  return concat(parts);
}

async function translated(state: Bytes): Promise<Bytes> {
  const summary = await scanState(sourceFromBytes(state));
  const frames: Bytes[] = [];
  for await (const frame of translateState(sourceFromBytes(state), summary, createCrypto())) frames.push(frame);
  return concat(frames);
}

describe("Consul snapshot import", () => {
  it("a snapshot's state is rejected unless it begins with Consul's header", async () => {
    const catalogSnapshot = concat([...new Catalog().snapshot("operator")]);
    for (const state of [new Uint8Array(0), encode({}), catalogSnapshot])
      await assert.rejects(scanState(sourceFromBytes(state)), /Cannot restore the snapshot because of its header/);
  });

  it("scanState finds the same rows, wherever the pieces of a state are cut", async () => {
    const state = await captured();
    const rowsWith = async (pieceBytes: number): Promise<unknown[]> => {
      const pieces: Bytes[] = [];
      for (let at = 0; at < state.length; at += pieceBytes) pieces.push(state.slice(at, at + pieceBytes));
      const rows: unknown[] = [];
      await scanState({ read: async () => pieces.shift() }, (row) => rows.push(row));
      return rows;
    };

    const expected = await rowsWith(state.length);
    assert.ok(expected.length > 10);
    for (const pieceBytes of [1, 7, 1000]) assert.deepEqual(await rowsWith(pieceBytes), expected);
  });

  it("scanState names the record that is truncated or broken, behind intact ones", async () => {
    const key = concat([Uint8Array.of(2), encode({ Key: "a" })]);
    const scanEndingWith = (last: Bytes) => scanState(sourceFromBytes(concat([encode({ LastIndex: 1 }), key, key, last])));

    await assert.rejects(scanEndingWith(key.subarray(0, 1)), /record 3: the data ends within a value/);
    await assert.rejects(scanEndingWith(key.subarray(0, -1)), /record 3: the data ends within a value/);
    await assert.rejects(scanEndingWith(Uint8Array.of(2, 0xc1)), /record 3: msgpack value has unknown type 0xc1/);
  });

  it("scanState reports the indexes of a recorded Consul snapshot, with no dropped records", async () => {
    const summary = await scanState(sourceFromBytes(await captured()));
    assert.deepEqual([summary.lastIndex, summary.kvIndex], [19, 16]);
    assert.deepEqual(Object.fromEntries(summary.dropped), {});
    assert.deepEqual(Object.fromEntries(summary.indexes), {
      checks: 14,
      coordinates: 19,
      nodes: 14,
      "prepared-queries": 18,
      "service:consul": 8,
      "service:db": 14,
      "service:web": 12,
      "service:web-proxy": 13,
      services: 14,
      sessions: 17,
    });
  });

  it("translateState converts a Consul snapshot into one that the catalog restores", async () => {
    const catalog = new Catalog();
    const restoring = catalog.restore();
    restoring.push(await translated(await captured()));
    restoring.finish();
    const { lastContactThreshold, maxTrailingLogs, serverStabilizationTime, createIndex } = catalog.autopilot ?? {};
    assert.deepEqual([lastContactThreshold, maxTrailingLogs, serverStabilizationTime], [200, 250, 10_000]);
    assert.ok((createIndex ?? 0) > 0);
  });

  it("Consul snapshot import accepts an autopilot configuration newer than the snapshot's last index", async () => {
    const settings = encode({ MaxTrailingLogs: 7, CreateIndex: 4, ModifyIndex: 99 });
    const state = concat([await captured(), Uint8Array.of(9), settings]);
    assert.equal((await scanState(sourceFromBytes(state))).lastIndex, 99);
    const catalog = new Catalog();
    const restoring = catalog.restore();
    restoring.push(await translated(state));
    restoring.finish();
    assert.deepEqual([catalog.autopilot?.maxTrailingLogs, catalog.autopilot?.modifyIndex], [7, 99]);
  });

  const extended = async (type: number, value: Encodable) => concat([await captured(), Uint8Array.of(type), encode(value)]);
  const entry = (kind: string, Entry: Encodable) => packValues(kind, { Entry });
  const transparent = {
    ID: "p",
    Service: "p",
    Kind: "connect-proxy",
    Proxy: { DestinationServiceName: "a", Mode: "transparent" },
  };
  const dropped: readonly (readonly [name: string, type: number, value: Encodable])[] = [
    ["peerings", 35, "any bytes"],
    ["nodes, services and checks imported from peers", 0, { Node: "far", PeerName: "other" }],
    ["nodes, services and checks imported from peers", 0, { Node: "far", Service: { ID: "db", PeerName: "other" } }],
    ["virtual IPs for transparent proxies", 0, { Node: "n", Service: transparent }],
    ["prepared queries that name a peer", 7, { Service: { Failover: { Targets: [{ Peer: "other" }] } } }],
    ["config entries of the kind api-gateway", 22, entry("api-gateway", {})],
    ["logins with auth methods of the type aws-iam", 27, { Name: "aws", Type: "aws-iam" }],
    ["keys that are not UTF-8", 2, { Key: Uint8Array.of(0xff) }],
    ["records of a later Consul with the type 50", 50, {}],
    ["records of Consul Enterprise with the type 69", 69, {}],
  ];
  for (const [name, type, value] of dropped)
    it(`scanState reports as dropped from a Consul snapshot: ${name}`, async () => {
      const summary = await scanState(sourceFromBytes(await extended(type, value)));
      assert.deepEqual([...summary.dropped], [[name, 1]]);
    });

  it("scanState names the first five keys that are not UTF-8, escaped as in a URL and cut after 256 bytes", async () => {
    const keys = [Buffer.from("a/ %\x1b\xff", "latin1"), ...Array.from({ length: 5 }, () => Buffer.alloc(300, 0x80))];
    const records = keys.flatMap((Key) => [Uint8Array.of(2), encode({ Key })]);
    const { firstBinaryKeys } = await scanState(sourceFromBytes(concat([await captured(), ...records])));
    assert.deepEqual(firstBinaryKeys, ["a/%20%25%1B%FF", ...Array(4).fill(`${"%80".repeat(256)}…`)]);
  });

  it("Consul snapshot import skips a node from a cluster peer", async () => {
    assert.deepEqual(await translated(await extended(0, { Node: "far", PeerName: "other" })), await translated(await captured()));
  });

  it("Consul snapshot import rejects Enterprise namespaces and partitions, and malformed intentions", async () => {
    const rejections: readonly (readonly [type: number, value: Encodable, reason: RegExp])[] = [
      [17, { AccessorID: "a", Namespace: "team" }, /\(type 17, "a"\): it is in the namespace "team" of Consul Enterprise/],
      [2, { Key: "k", Partition: "team" }, /\(type 2, "k"\): it is in the partition "team"/],
      [22, entry("service-intentions", { Name: "db", Sources: 1 }), /\(type 22\): Sources is not a list/],
    ];
    for (const [type, value, reason] of rejections) await assert.rejects(translated(await extended(type, value)), reason);
  });

  // `foldCase` stops its search at the first capital, which saves seconds here.
  const filler = "X".repeat(4 * 1024 * 1024);
  const hoarded: Readonly<Record<string, (name: string) => readonly [type: number, value: Encodable]>> = {
    indexes: (name) => [16, { Key: `service.${name}${filler}`, Value: 1 }],
    "auth methods": (Name) => [27, { Name, Type: "jwt", Description: filler }],
    "roots of the CA": (ID) => [13, { ID, RootCert: filler }],
  };
  for (const [name, record] of Object.entries(hoarded))
    slowTest(`scanState rejects a Consul snapshot whose ${name} exceed the memory limit`, async () => {
      let count = 0;
      const read = async () => {
        if (count++ === 0) return encode({ LastIndex: 1 });
        const [type, value] = record(String(count));
        return count > 80 ? undefined : concat([Uint8Array.of(type), encode(value)]);
      };
      await assert.rejects(scanState({ read }), /snapshot's indexes, auth methods and CA exceed/);
    });

  it("Consul snapshot import skips an unfinished chunked write with numeric map keys", async () => {
    const chunks = Uint8Array.of(29, 0x81, 0x07, 0xc0);
    assert.deepEqual(await translated(concat([await captured(), chunks])), await translated(await captured()));
  });

  it("Consul snapshot import either succeeds or cleanly rejects randomly corrupted input", async () => {
    const state = await captured();
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.nat(state.length - 1), fc.nat(255)), { minLength: 1, maxLength: 4 }),
        fc.option(fc.nat(state.length)),
        async (changes, cut) => {
          const broken = state.slice(0, cut ?? state.length);
          for (const [at, byte] of changes) if (at < broken.length) broken[at] = byte;
          const failure = await translated(broken).catch((error: unknown) => error);
          if (failure instanceof Uint8Array) return;
          assert.ok(failure instanceof AgentError && failure.code === "rejected", String(failure));
        },
      ),
      { numRuns: 300 },
    );
  });
});
