import { readFileSync } from "node:fs";
import { join } from "node:path";
import { utf8 } from "../../../../core/base/bytes.ts";
import { ceilLog2, ceilLog10, log2, log10 } from "../../../../core/base/structures/log2.ts";
import { crc32 } from "../../../../core/formats/codec/checksums.ts";
import { lzwDecodeInSteps, lzwEncode } from "../../../../core/formats/codec/lzw.ts";
import { finish } from "../../../../core/scheduling/limits/steps.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { root } from "../../../support/system.ts";
import { bytesOf } from "../../protocols/swim/support.ts";

const lzwDecode = (packed: Uint8Array, bytesMax: number) => finish(lzwDecodeInSteps(packed, bytesMax));

interface Case {
  readonly name: string;
  readonly hex: string;
  readonly decoded: { readonly inputHex?: string; readonly inputLen: number };
}

describe("lzw", () => {
  const cases: readonly Case[] = JSON.parse(readFileSync(join(root, "tests/vectors/lzw.json"), "utf8"));
  for (const { name, hex, decoded } of cases) {
    it(`LZW decodes and encodes the vector ${name} as Go does`, () => {
      const plain = lzwDecode(bytesOf(hex), 100_000);
      assert.equal(plain?.length, decoded.inputLen);
      if (decoded.inputHex !== undefined && decoded.inputHex.length === 2 * decoded.inputLen)
        assert.equal((plain as Uint8Array).toHex(), decoded.inputHex);
      assert.equal(lzwEncode(plain as Uint8Array).toHex(), hex);
    });
  }

  it("LZW round-trips content that ends with any single byte, also with zero", () => {
    for (let byte = 0; byte < 256; byte++) assert.deepEqual(lzwDecode(lzwEncode(Uint8Array.of(byte)), 1), Uint8Array.of(byte));
  });

  it("LZW round-trips random content with and without a leading clear code", async () => {
    const content = fc.oneof(
      fc.uint8Array({ maxLength: 2000 }),
      fc
        .tuple(fc.uint8Array({ minLength: 1, maxLength: 5 }), fc.nat(20_000))
        .map(([part, length]) => Uint8Array.from({ length }, (_, at) => part[at % part.length] as number)),
      fc
        .tuple(fc.nat(), fc.nat(30_000))
        .map(([seed, length]) => Uint8Array.from({ length }, (_, at) => (Math.imul(at + seed, 2654435761) >>> 16) & 255)),
    );
    await fc.assert(
      fc.property(content, fc.boolean(), (plain, leadingClear) => {
        assert.deepEqual(lzwDecode(lzwEncode(plain, { leadingClear }), plain.length), new Uint8Array(plain));
      }),
    );
  });

  it("lzwDecodeInSteps rejects oversized output, truncated input and unassigned codes", () => {
    const packed = lzwEncode(new Uint8Array(1000));
    assert.equal(lzwDecode(packed, 999), undefined);
    assert.equal(lzwDecode(packed.subarray(0, packed.length - 1), 1000), undefined);
    assert.equal(lzwDecode(new Uint8Array(0), 10), undefined);
    assert.equal(lzwDecode(Uint8Array.of(0xff, 0xff, 0xff), 10), undefined);
  });

  it("lzwDecodeInSteps never exceeds its output limit on random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 3000 }), (noise) => assert.ok((lzwDecode(noise, 500)?.length ?? 0) <= 500)),
    );
  });
});

describe("checksums", () => {
  it("crc32 computes the IEEE CRC-32", () => {
    assert.equal(crc32(utf8("123456789")), 0xcbf43926);
    assert.equal(crc32(new Uint8Array(0)), 0);
    for (let length = 1; length <= 40; length++) {
      const content = Uint8Array.from({ length }, (_, at) => (at + 1) * 151);
      let remainder = 0xffffffff;
      for (const byte of content) {
        remainder ^= byte;
        for (let bit = 0; bit < 8; bit++) remainder = remainder & 1 ? (remainder >>> 1) ^ 0xedb88320 : remainder >>> 1;
      }
      assert.equal(crc32(content), ~remainder >>> 0, `${length} bytes`);
    }
  });
});

describe("logarithms", () => {
  it("log2, log10 and their ceiling variants agree with Math to nine digits", () => {
    for (let x = 1; x < 3000; x++) {
      assert.ok(Math.abs(log2(x) - Math.log2(x)) < 1e-9);
      assert.ok(Math.abs(log10(x) - Math.log10(x)) < 1e-9);
      assert.equal(ceilLog10(x), Math.ceil(Math.log10(x) - 1e-12) + 0);
      assert.equal(ceilLog2(x), Math.ceil(Math.log2(x) - 1e-12) + 0);
    }
    assert.equal(log2(1024), 10);
  });
});
