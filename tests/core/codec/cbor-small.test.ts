import { decodeInPlace, encode } from "../../../core/codec/cbor.ts";
import { decodeSmall, encodeSmall } from "../../../core/codec/cbor-small.ts";
import { type Bytes, fromHex } from "../../../core/types/bytes.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { fc } from "../../support/property.ts";
import { checkFields, registration, serviceFields } from "../../support/registration.ts";

const commands = {
  "a write of a key": { kind: "kv", op: { op: "set", key: "a/b", value: Uint8Array.of(0, 255), flags: 0 }, now: 1.8e12 },
  "a registration": registration("n1", {
    service: serviceFields("web", { tags: ["v1"], meta: { team: "a team with a long name" }, port: 70_000 }),
    checks: [checkFields("alive", { output: "HTTP GET: 200 OK\n" })],
  }),
};

/** Lengths and numbers lie on both sides of each width of a head. */
const edges = [0, 1, 12, 13, 23, 24, 64, 65, 255, 256];
const texts = fc.oneof(
  fc.string(),
  fc.constantFrom(...edges).map((length) => "x".repeat(length)),
  fc.constantFrom("ä", "\u0080", "\u0100", "\ud800", "\ufeffa", "\0\x7f", "__proto__", "constructor", "7"),
);
const { value: values } = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    texts,
    fc.constantFrom(...edges, 65_535, 65_536, 2 ** 32 - 1, 2 ** 32, -0, -1, -(2 ** 31) - 1, 0.5, Number.NaN, 5n),
    fc.constantFrom(true, false, null, undefined),
    fc.uint8Array({ maxLength: 300, size: "max" }),
    fc.array(tie("value"), { maxLength: 4 }),
    fc.array(fc.tuple(texts, tie("value")), { maxLength: 4 }).map(Object.fromEntries),
  ),
}));

describe("the short cut for small values", () => {
  it("gives the bytes and the values of the library, or leaves them to it", () => {
    let taken = 0;
    fc.assert(
      fc.property(fc.array(values), (all) => {
        // All are written before any is compared, because they share a buffer.
        const written = all.map((value) => encodeSmall([value]));
        for (const [at, value] of all.entries()) {
          const bytes = encode([value]);
          const read = decodeSmall(bytes);
          if (read !== undefined) assert.deepEqual(read, decodeInPlace(bytes));
          if (written[at] === undefined) continue;
          assert.deepEqual(written[at], bytes);
          taken++;
        }
      }),
      { numRuns: 500 },
    );
    assert.ok(taken > 1000, `the short cut took only ${taken} values`);
  });

  for (const [title, command] of Object.entries(commands))
    it(`takes ${title}, and reads it with any damage as the library does, or not at all`, () => {
      const whole = encodeSmall(command) as Bytes;
      assert.deepEqual(decodeSmall(whole), command);
      assert.equal(decodeSmall(Uint8Array.of(...whole, 0)), undefined);
      for (let at = 0; at < whole.length; at++) {
        assert.equal(decodeSmall(whole.subarray(0, at)), undefined);
        for (let byte = at % 5; byte < 256; byte += 5) {
          const damaged = whole.with(at, byte);
          const read = decodeSmall(damaged);
          if (read !== undefined) assert.deepEqual(read, decodeInPlace(damaged));
        }
      }
    });

  it("tells texts apart that differ in one character only", () => {
    for (let at = 0; at < 20; at++) {
      const pair = ["a".repeat(20), `${"a".repeat(at)}b${"a".repeat(19 - at)}`];
      const value = [...pair, Object.fromEntries(pair.map((name) => [name, name]))];
      assert.deepEqual(decodeSmall(encode(value)), value);
    }
  });

  it("leaves values to the library that are long, deep, wide or no plain data", () => {
    const circle: unknown[] = [];
    circle.push(circle);
    const wide = Object.fromEntries(Array.from({ length: 24 }, (_, at) => [`f${at}`, at]));
    const long = ["x".repeat(8192), new Uint8Array(8192), new Array(8192).fill(0)];
    for (const value of [...long, circle, wide, new Date(0), new Map(), new (class extends Array {})(), () => {}])
      assert.equal(encodeSmall([value]), undefined);
    assert.equal(decodeSmall(Buffer.from(encode([Uint8Array.of(1)]))), undefined);
    // Four billion items, a hundred arrays in each other, a tag, and a number as the name of a field.
    for (const hex of ["9affffffff", `${"81".repeat(100)}00`, "c100", "a10000"])
      assert.equal(decodeSmall(fromHex(hex) as Bytes), undefined);
  });

  it("reads the heads of fixed width in which earlier releases wrote keys", () => {
    assert.deepEqual(decodeSmall(fromHex("82780161590001ff") as Bytes), ["a", Uint8Array.of(255)]);
  });
});
