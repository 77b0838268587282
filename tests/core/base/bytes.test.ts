import { compareBytes, exceedsUtf8Length, fromBase64, fromHex } from "../../../core/base/bytes.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { fc } from "../../support/property.ts";

describe("bytes", () => {
  it("exceedsUtf8Length is exact at the limit for characters of every width", () => {
    for (const text of ["a", "é", "€€", "😀", "\ud800"]) {
      const bytes = Buffer.byteLength(text);
      assert.deepEqual([exceedsUtf8Length(text, bytes - 1), exceedsUtf8Length(text, bytes)], [true, false], text);
    }
  });

  it("toBase64 matches Buffer's encoding and round-trips through fromBase64", async () => {
    await fc.assert(
      fc.property(fc.uint8Array(), (bytes) => {
        const encoded = bytes.toBase64();
        assert.equal(encoded, Buffer.from(bytes).toString("base64"));
        assert.deepEqual(fromBase64(encoded), { bytes: new Uint8Array(bytes) });
      }),
    );
  });

  it("fromBase64 reports the same error offset as Go", () => {
    const broken: readonly (readonly [string, number])[] = [
      ["zz!", 2],
      ["!", 0],
      ["QQ", 0],
      ["aGkxaG", 4],
      ["a=", 1],
      ["aG=", 3],
      ["aG=k", 2],
      ["aGk==", 4],
      ["aGkx=", 4],
    ];
    for (const [encoded, badAt] of broken) assert.deepEqual(fromBase64(encoded), { badAt }, encoded);
  });

  it("fromBase64 never throws on random strings", async () => {
    await fc.assert(fc.property(fc.string(), (encoded) => void fromBase64(encoded)));
  });

  it("fromHex reverses toHex and rejects odd lengths and non-hex characters", async () => {
    await fc.assert(fc.property(fc.uint8Array(), (bytes) => assert.deepEqual(fromHex(bytes.toHex()), new Uint8Array(bytes))));
    assert.equal(fromHex("abc"), undefined);
    assert.equal(fromHex("zz"), undefined);
  });

  it("compareBytes orders as Buffer.compare does", async () => {
    await fc.assert(
      fc.property(fc.uint8Array(), fc.uint8Array(), (left, right) =>
        assert.equal(Math.sign(compareBytes(left, right)), Buffer.compare(left, right)),
      ),
    );
  });
});
