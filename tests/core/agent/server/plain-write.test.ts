import { decodePlainWrite, encodePlainWrite } from "../../../../core/agent/server/plain-write.ts";
import { decodeCommand, encodeCommand } from "../../../../core/agent/server/state-machine.ts";
import type { Command } from "../../../../core/catalog/commands.ts";
import { decodeInPlace, encode } from "../../../../core/codec/cbor.ts";
import type { Bytes } from "../../../../core/types/bytes.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";

const set = (key: string, length: number, flags = 0, author?: string): Command => ({
  kind: "kv",
  op: { op: "set", key, value: Uint8Array.from({ length }, (_, at) => at), flags },
  now: 1_800_000_000_000 + length,
  ...(author !== undefined && { author }),
});

describe("the short cut for plain writes", () => {
  it("and the general codec read each other's commands", () => {
    const key = fc.oneof(fc.string({ maxLength: 300, size: "max" }), fc.constantFrom("ä", "键".repeat(20), "a\n"));
    fc.assert(
      fc.property(fc.array(fc.tuple(key, fc.nat(5000), fc.nat(1), fc.option(key, { nil: undefined, freq: 2 }))), (all) => {
        const commands = all.map((parts) => set(...parts));
        const encoded = commands.map(encodeCommand);
        assert.deepEqual(encoded.map(decodeCommand), commands);
        assert.deepEqual(
          encoded.map((bytes) => decodeInPlace(bytes)),
          commands,
        );
        assert.deepEqual(
          commands.map((command) => decodeCommand(encode(command))),
          commands,
        );
      }),
    );
  });

  for (const author of [undefined, "me"])
    it(`reads damaged bytes as the general codec does, or leaves them to it (author: ${author})`, () => {
      const whole = encodePlainWrite(set("a/b", 3, 0, author)) as Bytes;
      assert.deepEqual(decodePlainWrite(whole), set("a/b", 3, 0, author));
      for (let at = 0; at < whole.length; at++) {
        assert.equal(decodePlainWrite(whole.subarray(0, at)), undefined);
        for (let byte = 0; byte < 256; byte++) {
          const damaged = whole.with(at, byte);
          const read = decodePlainWrite(damaged);
          if (read !== undefined) assert.deepEqual(read, decodeInPlace(damaged));
        }
      }
    });
});
