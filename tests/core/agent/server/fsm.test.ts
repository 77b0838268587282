import { entryIdOf } from "../../../../core/agent/server/raft/failed-entry.ts";
import { decodeCommand, encodeCommand, StateMachine } from "../../../../core/agent/server/raft/fsm.ts";
import { concat } from "../../../../core/base/bytes.ts";
import { encode } from "../../../../core/formats/codec/cbor.ts";
import { entryCommand, entryPiece } from "../../../../core/protocols/raft/messages.ts";
import { splitIntoPieces } from "../../../../core/protocols/raft/pieces.ts";
import { captureFsmSnapshot } from "../../../../core/protocols/raft/snapshot-transfer.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { Command } from "../../../../core/state/catalog/model/commands.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";

const write: Command = { kind: "kv", op: { op: "set", key: "a", value: Uint8Array.of(255), flags: 0 }, now: 1.8e12 };
const put = (key: string, flags: number | bigint = 0): Command => ({
  kind: "kv",
  op: { op: "set", key, value: Uint8Array.of(1), flags },
  now: 0,
});

function withKeys(keys: readonly string[], skippedEntries: readonly string[] = []) {
  const clock = new VirtualClock();
  const catalog = new Catalog();
  for (const key of keys) catalog.apply(catalog.lastIndex + 1, put(key));
  return { clock, catalog, state: new StateMachine({ catalog, clock, skippedEntries, metrics: { onApplied: () => {} } }) };
}

describe("a command in the log", () => {
  it("an FSM command keeps its encoding, so that existing logs stay readable", () => {
    const op = "a4626f7063736574636b657961616576616c756541ff65666c61677300";
    assert.equal(encodeCommand(write).toHex(), `a3646b696e64626b76626f70${op}636e6f77fb427a3185c5000000`);
    assert.deepEqual(decodeCommand(encodeCommand(write)), write);
  });

  it("encodeCommand returns bytes that retain no larger buffer", () => {
    const bytes = encodeCommand(write);
    assert.equal(bytes.buffer.byteLength, bytes.length);
  });

  it("encodeCommand rejects KV flags that are no unsigned 64-bit integer", () => {
    for (const flags of [-1, 0.5, 2n ** 64n])
      assert.throws(() => encodeCommand(put("a", flags)), {
        code: "bad-request",
        message: /command\.op\.flags must be an integer/,
      });
  });
});

describe("StateMachine", () => {
  const allKeys = { kind: "kvKeys", prefix: "", separator: "" } as const;

  it("StateMachine.restore replaces all keys and discards a partly applied command", async () => {
    const { state, catalog } = withKeys(["old"]);
    const [data = assert.fail()] = splitIntoPieces(encodeCommand(write), 16);
    state.apply([{ index: 2, term: 1, type: entryPiece, data }], 0);
    assert.equal(state.midway(), true);
    await state.restore(withKeys(["a", "b"]).state.capture());
    assert.deepEqual(catalog.evaluate(allKeys).result, ["a", "b"]);
    assert.equal(state.midway(), false);
  });

  it("StateMachine postpones snapshots during a restore, until other entries take 8 MiB of the log", () => {
    const { state, catalog } = withKeys([]);
    const [bytes = assert.fail()] = withKeys(["a"]).catalog.snapshot("operator");
    assert.equal(state.postponesSnapshot(0), false);
    catalog.apply(1, { kind: "restoreBegin", id: "r" });
    catalog.apply(2, { kind: "restoreChunk", id: "r", at: 0, bytes });
    const limit = bytes.length + 8 * 2 ** 20;
    assert.deepEqual([state.postponesSnapshot(limit - 1), state.postponesSnapshot(limit)], [true, false]);
    catalog.apply(3, { kind: "restoreDiscard", id: "r" });
    assert.equal(state.postponesSnapshot(0), false);
  });

  it("StateMachine.restore rejects a truncated snapshot and keeps the previous keys", async () => {
    const { state, catalog } = withKeys(["old"]);
    async function* truncated() {
      yield concat(Array.from(withKeys(["a"]).catalog.snapshot(), (chunk) => chunk.slice())).subarray(0, -1);
    }
    await assert.rejects(state.restore(truncated()), /snapshot/i);
    assert.deepEqual(catalog.evaluate(allKeys).result, ["old"]);
  });

  it("StateMachine frees all keys of a large deleted tree although no further command follows", async () => {
    const { state, catalog, clock } = withKeys(Array.from({ length: 6000 }, (_, at) => `k/${at}`));
    const data = encodeCommand({ kind: "kv", op: { op: "deleteTree", prefix: "k/" }, now: 0 });
    state.apply([{ index: 6001, term: 1, type: entryCommand, data }], 0);
    assert.equal(catalog.sweep(), true);
    await clock.advance(10);
    assert.equal(catalog.sweep(), false);
  });

  /** Each begins to read, and returns the function that ends the reading. */
  const readers: Readonly<Record<string, (state: StateMachine) => () => unknown>> = {
    "a completed Raft snapshot": (state) => {
      const snapshot = captureFsmSnapshot(state);
      return async () => {
        for await (const _ of snapshot);
      };
    },
    "an aborted Raft snapshot": (state) => captureFsmSnapshot(state).release,
    "an operator's snapshot": ({ catalog }) => catalog.snapshot("operator").release,
    "a long list of keys": ({ catalog }) => (catalog.evaluateLong(allKeys) ?? assert.fail()).release,
  };
  for (const [reader, begin] of Object.entries(readers))
    it(`StateMachine frees the deleted keys that ${reader} has kept, although no further command follows`, async () => {
      const { state, catalog, clock } = withKeys(Array.from({ length: 3000 }, (_, at) => `k/${at}`));
      const end = begin(state);
      const data = encodeCommand({ kind: "kv", op: { op: "deleteTree", prefix: "k/" }, now: 0 });
      state.apply([{ index: 3001, term: 1, type: entryCommand, data }], 0);
      await clock.advance(10);
      assert.equal(catalog.hasUnsweptKeys, true);

      await end();
      await clock.advance(10);
      assert.equal(catalog.hasUnsweptKeys, false);
    });
});

describe("an entry that cannot be applied", () => {
  const entryAt = (index: number, data: Uint8Array) => ({ index, term: 1, type: entryCommand, data });
  const bad = entryAt(2, encode({ kind: "kv", op: { op: "put", key: "secret" }, now: 0 }));
  const before = entryAt(1, encodeCommand(put("a")));
  const after = entryAt(3, encodeCommand(put("b")));
  const keysOf = (catalog: Catalog) => catalog.evaluate({ kind: "kvKeys", prefix: "", separator: "" }).result;

  it("StateMachine.apply names the index of a malformed or undecodable entry, but not its content", () => {
    for (const entry of [bad, entryAt(2, Uint8Array.of(255))])
      assert.throws(() => withKeys([]).state.apply([before, entry, after], 0), { message: /^(?!.*secret).*at index 2 \(ID 2-/ });
  });

  it("StateMachine.apply names the index of an entry at which a listener throws, and saves no snapshot", () => {
    const { state } = withKeys([]);
    state.onApplied(() => assert.fail("a bug"));
    assert.throws(() => state.apply([before], 0), { message: /at index 1 \(ID 1-.*a bug/ });
    assert.throws(() => state.capture(), { code: "closed" });
  });

  it("a catalog refuses all snapshots after an entry has failed", () => {
    const { state, catalog } = withKeys([]);
    assert.throws(() => state.apply([bad], 0));
    assert.throws(() => state.capture(), { code: "closed" });
    assert.throws(() => catalog.snapshot("operator"), { code: "closed" });
  });

  it("StateMachine.apply skips a listed entry, but none whose ID has another index or content", () => {
    const mistyped = entryIdOf(bad).replace("2-", "1-");
    const ofAnotherCluster = entryIdOf({ ...bad, index: 3 });
    const { state, catalog } = withKeys([], [entryIdOf(bad), mistyped, ofAnotherCluster]);
    state.apply([before, bad, after], 0);
    assert.deepEqual(keysOf(catalog), ["a", "b"]);
  });

  it("the ID of an entry is stable, so that raft_skip_entries outlasts an upgrade", () => {
    assert.equal(entryIdOf(bad), "2-20b03f97");
  });
});
