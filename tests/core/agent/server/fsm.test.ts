import { decodeCommand, encodeCommand } from "../../../../core/agent/server/raft/fsm.ts";
import type { Command } from "../../../../core/catalog/model/commands.ts";
import { toHex } from "../../../../core/types/bytes.ts";
import { assert, describe, it } from "../../../support/harness.ts";

const write: Command = { kind: "kv", op: { op: "set", key: "a", value: Uint8Array.of(255), flags: 0 }, now: 1.8e12 };

describe("a command in the log", () => {
  it("an FSM command keeps its encoding, so that existing logs stay readable", () => {
    const op = "a4626f7063736574636b657961616576616c756541ff65666c61677300";
    assert.equal(toHex(encodeCommand(write)), `a3646b696e64626b76626f70${op}636e6f77fb427a3185c5000000`);
    assert.deepEqual(decodeCommand(encodeCommand(write)), write);
  });

  it("encodeCommand returns bytes that retain no larger buffer", () => {
    const bytes = encodeCommand(write);
    assert.equal(bytes.buffer.byteLength, bytes.length);
  });
});
