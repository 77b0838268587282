import { equalBytes, text, utf8 } from "../../../../core/base/bytes.ts";
import { Fields } from "../../../../core/formats/codec/fields.ts";
import {
  decode,
  depthMax,
  type Encodable,
  encode,
  encodeListInSteps,
  Float,
  isMap,
  Malformed,
  type Value,
} from "../../../../core/formats/codec/msgpack.ts";
import { sourceFromBytes, ValueReader } from "../../../../core/formats/codec/value-stream.ts";
import { finish } from "../../../../core/scheduling/limits/steps.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { slowTest } from "../../../support/repetitions.ts";
import { bytesOf } from "../../protocols/swim/support.ts";

/** A reader whose source returns `chunk` bytes at a time. */
function trickling(content: number[], chunk: number): ValueReader {
  return new ValueReader({
    read: () => Promise.resolve(content.length > 0 ? Uint8Array.from(content.splice(0, chunk)) : undefined),
  });
}

const hexOf = (value: Encodable) => encode(value).toHex();

/** The same value with the platform's maps, which tests can compare. */
function plain(value: Value | undefined): Value | undefined {
  if (Array.isArray(value)) return value.map(plain) as Value[];
  return isMap(value) ? new Map([...value].map(([key, item]) => [key, plain(item) as Value])) : value;
}

describe("msgpack", () => {
  it("msgpack encodes each integer in its smallest form", () => {
    const forms: [number | bigint, string][] = [
      [0, "00"],
      [127, "7f"],
      [128, "cc80"],
      [255, "ccff"],
      [256, "cd0100"],
      [65535, "cdffff"],
      [65536, "ce00010000"],
      [4294967295, "ceffffffff"],
      [4294967296, "cf0000000100000000"],
      [18446744073709551615n, "cfffffffffffffffff"],
      [5n, "05"],
      [-1, "ff"],
      [-32, "e0"],
      [-33, "d0df"],
      [-128, "d080"],
      [-129, "d1ff7f"],
      [-32769, "d2ffff7fff"],
      [-2147483649, "d3ffffffff7fffffff"],
      [-9223372036854775808n, "d38000000000000000"],
    ];
    for (const [value, hex] of forms) {
      assert.equal(hexOf(value), hex);
      const back = decode(bytesOf(hex));
      assert.equal(BigInt(back as number), BigInt(value));
    }
  });

  it("msgpack encodes strings and bytes as raw by default, never as str8 or bin", () => {
    assert.equal(hexOf(""), "a0");
    assert.equal(hexOf("node"), "a46e6f6465");
    assert.equal(hexOf(new Uint8Array(0)), "a0");
    assert.equal(hexOf("x".repeat(31)).slice(0, 2), "bf");
    assert.equal(hexOf("x".repeat(32)).slice(0, 6), "da0020");
    assert.equal(hexOf(new Uint8Array(130)).slice(0, 6), "da0082");
    assert.equal(hexOf(new Uint8Array(65536)).slice(0, 10), "db00010000");
    assert.equal(hexOf("ä"), "a2c3a4");
  });

  it("msgpack encodes str8 and bin8 in the new dialect", () => {
    assert.equal(encode("x".repeat(36), { dialect: "new" }).toHex().slice(0, 4), "d924");
    assert.equal(encode(new Uint8Array(8), { dialect: "new" }).toHex(), "c4080000000000000000");
  });

  it("msgpack encodes a length in the next larger form from 256 and from 65,536 on", () => {
    const heads = { d9ff: 255, da0100: 256, daffff: 65_535, db00010000: 65_536 };
    for (const [head, length] of Object.entries(heads))
      assert.equal(encode("x".repeat(length), { dialect: "new" }).subarray(0, -length).toHex(), head);
  });

  it("msgpack encodes struct keys in ascending order and omits undefined fields", () => {
    assert.equal(hexOf({ b: 1, a: null, c: undefined }), "82a161c0a16201");
  });

  it("msgpack encodes a whole number wrapped in Float as float64", () => {
    assert.equal(hexOf(new Float(0)), "cb0000000000000000");
    assert.equal(hexOf(0.5), "cb3fe0000000000000");
  });

  it("msgpack decodes str, bin and raw to the same bytes, and map keys in any order", () => {
    for (const hex of [
      "a3616263",
      "d903616263",
      "da0003616263",
      "db00000003616263",
      "c403616263",
      "c50003616263",
      "c600000003616263",
    ]) {
      assert.equal(text(decode(bytesOf(hex)) as Uint8Array), "abc");
    }
    assert.deepEqual(
      plain(decode(bytesOf("82a16201a161c0"))),
      new Map<string, Value>([
        ["b", 1],
        ["a", null],
      ]),
    );
    assert.deepEqual(plain(decode(bytesOf("de0001a161c3"))), new Map([["a", true]]));
  });

  it("msgpack decodes thousands of similar map keys without mixing them up", () => {
    const keys = ["", "é", "Ã©", ...Array.from({ length: 5000 }, (_, at) => `key ${at}`)];
    const encoded = encode(new Map(keys.map((key) => [key, 0])));
    for (const _ of ["first", "again"]) assert.deepEqual([...(decode(encoded) as Map<string, unknown>).keys()], keys);
  });

  it("msgpack Fields finds each field of a map, and the last of duplicate keys", async () => {
    const key = fc.oneof(fc.constantFrom("", "a", "b", "ab", "é", "Ã©", "__proto__"), fc.string({ unit: "grapheme" }));
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(key, fc.string({ unit: "grapheme" })), { maxLength: 50, size: "max" }),
        key,
        (pairs, wanted) => {
          const bytes = Uint8Array.from([0xde, 0, pairs.length, ...pairs.flat().flatMap((part) => [...encode(part)])]);
          const expected = new Map(pairs);
          const fields = new Fields(decode(bytes));
          for (const name of [wanted, ...expected.keys()]) {
            assert.equal(fields.has(name), expected.has(name));
            assert.equal(fields.text(name), expected.get(name) ?? "");
          }
          assert.deepEqual(new Fields(new Map([["all", decode(bytes)]])).textMap("all"), Object.fromEntries(pairs));
        },
      ),
    );
  });

  it("msgpack Fields.isZero is true only when every field has its zero value", () => {
    const isZero = (struct: Encodable) => new Fields(decode(encode(struct))).isZero;
    const zeros = { A: "", B: 0, C: false, D: null };
    assert.ok(isZero(zeros) && isZero({}) && isZero(null));
    for (const E of ["x", 1, -1, 0.5, Number.NaN, true, ["x"], { F: 1 }]) assert.equal(isZero({ ...zeros, E }), false, `${E}`);
  });

  it("msgpack encode overwrites neither earlier results nor an encodeListInSteps in progress", () => {
    const first = encode("first");
    const steps = encodeListInSteps(["a", undefined, "b"], { encodeItem: (item) => item });
    steps.next();
    encode("other");
    assert.deepEqual(encode(finish(steps).list), encode(["a", "b"]));
    assert.equal(text(decode(first) as Uint8Array), "first");
  });

  it("msgpack decodes extension types as nil", () => {
    assert.deepEqual(decode(bytesOf("93d40100c702010000c0")), [null, null, null]);
  });

  it("msgpack decode rejects a declared length that exceeds its input", () => {
    for (const hex of [
      "ddffffffff",
      "dfffffffff",
      "dbffffffff00",
      "c6ffffffff",
      "dc000100".slice(0, 6),
      "91",
      "81a161",
      "cc",
      "cb00",
      "",
    ]) {
      assert.throws(() => decode(bytesOf(hex)), Malformed, hex);
    }
  });

  slowTest("msgpack decode rejects millions of tiny values but accepts a dense service list", () => {
    const list = (length: number, item: readonly number[]): Uint8Array => {
      const bytes = new Uint8Array(5 + length * item.length);
      Buffer.from(bytes.buffer, 5).fill(Uint8Array.from(item));
      bytes.set([0xdd, length >>> 24, length >>> 16, length >>> 8, length]);
      return bytes;
    };
    for (const item of [[0xa0], [0x80], [0x90], [0xa1, 0x61], [0x81, 0xa0, 0xc0]])
      assert.throws(() => decode(list(2_000_000, item)), /too many values/, `${item}`);
    assert.throws(() => decode(list(10, [0x80]), { valuesMax: 9 }), /too many values/);
    assert.equal((decode(list(10, [0x80]), { valuesMax: 10 }) as readonly Value[]).length, 10);
    // No real message is denser than a list of services with a short name and one tag each.
    const services = new Map(Array.from({ length: 300_000 }, (_, at): [string, string[]] => [`s${at}`, ["v1"]]));
    assert.equal((decode(encode(services)) as ReadonlyMap<string, Value>).size, 300_000);
  });

  it("msgpack rejects trailing bytes, unknown types, non-string keys and excessive nesting", () => {
    assert.throws(() => decode(bytesOf("0101")), /follow/);
    assert.throws(() => decode(bytesOf("c1")), /unknown type 0xc1/);
    assert.throws(() => decode(bytesOf("810101")), /key/);
    assert.throws(() => decode(new Uint8Array(100_000).fill(0x91)), /deep/);
    let nested: Encodable = 1;
    for (let depth = 0; depth <= depthMax; depth++) nested = [nested];
    assert.throws(() => encode(nested), /deep/);
  });

  const encodable: fc.Arbitrary<Encodable> = fc.letrec<{ value: Encodable }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.constant(null),
      fc.boolean(),
      fc.maxSafeInteger(),
      fc.bigInt({ min: -(2n ** 63n), max: 2n ** 64n - 1n }),
      fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => new Float(value)),
      fc.uint8Array({ maxLength: 300 }),
      fc.array(tie("value"), { maxLength: 20 }),
      fc.dictionary(fc.string(), tie("value"), { maxKeys: 20 }).map((fields) => new Map(Object.entries(fields))),
    ),
  })).value;

  /** The result of `decode` for a value that was given to `encode`. */
  const decodedForm = (value: Encodable): Value => {
    if (value instanceof Float) return value.value;
    if (typeof value === "bigint" && Number.isSafeInteger(Number(value))) return Number(value);
    if (typeof value === "string") return utf8(value);
    if (value instanceof Uint8Array) return new Uint8Array(value);
    if (Array.isArray(value)) return value.map(decodedForm);
    if (value instanceof Map) return new Map([...value].map(([key, item]) => [key, decodedForm(item)]));
    return value as Value;
  };

  it("msgpack round-trips random values, whole and streamed in chunks", async () => {
    await fc.assert(
      fc.property(encodable, fc.integer({ min: 1, max: 50 }), async (value, chunk) => {
        const bytes = encode(value);
        assert.deepEqual(plain(decode(bytes)), decodedForm(value));
        const reader = trickling([...bytes, ...bytes], chunk);
        assert.deepEqual(plain(await reader.value(bytes.length)), decodedForm(value));
        assert.deepEqual(plain(await reader.value(bytes.length)), decodedForm(value));
        assert.equal(await reader.value(1), undefined);
      }),
    );
  });

  it("msgpack ValueReader reads a list item by item or as its encoded bytes", async () => {
    await fc.assert(
      fc.property(fc.array(encodable, { maxLength: 40 }), fc.integer({ min: 1, max: 50 }), async (items, chunk) => {
        const bytes = encode([items]);
        const reader = trickling([...bytes, ...bytes], chunk);
        assert.ok(equalBytes(encode(await reader.encoded(bytes.length)), bytes));
        assert.equal(await reader.measure(bytes.length), bytes.length);
        assert.equal(await reader.measure(bytes.length - 1), Number.POSITIVE_INFINITY);
        assert.deepEqual(await reader.head(), { length: 1, isMap: false });
        const { length } = await reader.head();
        const found: Value[] = [];
        while (found.length < length) found.push(...(await reader.values(Math.min(7, length - found.length), bytes.length)));
        assert.deepEqual(plain(found), items.map(decodedForm));
        assert.equal(await reader.value(1), undefined);
      }),
    );
  });

  it("msgpack ValueReader charges the decoded form of a value only when all of it has arrived", async () => {
    const charges: number[] = [];
    await trickling([...encode(Array(150).fill({}))], 100).value(1000, { charge: (length) => charges.push(length) });
    assert.deepEqual(
      charges.map((length) => length > 1000),
      [false, false, true],
    );
  });

  it("msgpack ValueReader reads a map entry by entry", async () => {
    await fc.assert(
      fc.property(fc.dictionary(fc.string(), encodable), fc.integer({ min: 1, max: 50 }), async (fields, chunk) => {
        const entries = Object.entries(fields);
        const bytes = encode(new Map(entries));
        const reader = trickling([...bytes], chunk);
        const { length } = await reader.head();
        const found: Value[] = [];
        while (found.length < length) found.push(...(await reader.entries(Math.min(7, length - found.length), bytes.length)));
        assert.deepEqual(
          plain(found),
          entries.map((entry) => decodedForm(new Map([entry]))),
        );
      }),
    );
  });

  it("msgpack ValueReader.head reads list and map headers of every width, and nil as empty", async () => {
    const heads = [0, 15, 16, 65535, 65536].flatMap((length) => [
      { written: new Map(Array.from({ length }, (_, at) => [String(at), 0])), length, isMap: true },
      { written: Array.from({ length }, () => 0), length, isMap: false },
    ]);
    for (const { written, ...head } of heads)
      assert.deepEqual(await new ValueReader(sourceFromBytes(encode(written))).head(), head);
    assert.deepEqual(await new ValueReader(sourceFromBytes(encode(null))).head(), { length: 0, isMap: false });
    await assert.rejects(new ValueReader(sourceFromBytes(encode("text"))).head(), Malformed);
  });

  it("msgpack decode and ValueReader throw only Malformed for random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), async (noise) => {
        let whole: Value | undefined;
        try {
          whole = decode(noise);
        } catch (error) {
          assert.ok(error instanceof Malformed);
        }
        try {
          const first = await new ValueReader(sourceFromBytes(noise)).value(1000);
          if (whole !== undefined) assert.deepEqual(plain(first), plain(whole));
        } catch (error) {
          assert.ok(error instanceof Malformed && whole === undefined);
        }
      }),
    );
  });

  it("msgpack ValueReader reads long strings from chunks of any size, and charges each chunk as it arrives", async () => {
    const long = Uint8Array.from({ length: 20_000 }, (_, at) => at % 251);
    const message = encode([long, long.subarray(1), 7]);
    for (const chunk of [100, 1500, 7000, 30_000]) {
      const reader = trickling([...message, ...message], chunk);
      let received = 0;
      let charged = 0;
      reader.onChunk = (length) => {
        assert.ok(charged >= received, `${charged} of ${received} bytes are charged`);
        received += length;
      };
      const charge = (length: number): void => {
        charged += length;
      };
      assert.deepEqual(await reader.value(100_000, { charge }), [long, long.subarray(1), 7]);
      reader.onChunk = undefined;
      assert.deepEqual(await reader.values(1, 100_000), [[long, long.subarray(1), 7]]);
    }
  });

  it("msgpack ValueReader rejects an oversized value from its length header alone", async () => {
    await assert.rejects(new ValueReader(sourceFromBytes(bytesOf("da1000"))).value(4096), /larger than 4096/);
    await assert.rejects(new ValueReader(sourceFromBytes(bytesOf("ddffffffff"))).value(4096), /larger than 4096/);
    await assert.rejects(new ValueReader(sourceFromBytes(bytesOf("da1000"))).values(1, 4096), /larger than 4096/);
    await assert.rejects(new ValueReader(sourceFromBytes(bytesOf("a161da1000"))).entries(1, 4096), /larger than 4096/);
  });
});
