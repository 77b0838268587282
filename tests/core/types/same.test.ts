import { isDeepStrictEqual } from "node:util";
import { deepEqual } from "../../../core/types/same.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { fc } from "../../support/property.ts";

describe("plain data", () => {
  it("is the same whatever the order of keys, and with undefined members left out", () => {
    assert.ok(deepEqual({ a: 1, b: [{ c: "x" }] }, { b: [{ c: "x", d: undefined }], a: 1 }));
    assert.ok(deepEqual({ a: undefined }, {}));
  });

  it("differs when an empty map or list stands where there is none", () => {
    for (const [left, right] of [
      [{ meta: {} }, { meta: undefined }],
      [{ meta: {} }, {}],
      [[], {}],
      [[], undefined],
      [null, undefined],
      [{ constructor: "x" }, {}],
      [{ a: 1 }, { b: 1 }],
    ]) {
      assert.ok(!deepEqual(left, right));
      assert.ok(!deepEqual(right, left));
    }
  });

  it("is the same when its JSON says so", () => {
    const value = fc.jsonValue({ maxDepth: 3 });
    fc.assert(
      fc.property(value, value, (left, right) => {
        const plain = (each: unknown): unknown => JSON.parse(JSON.stringify(each));
        assert.ok(deepEqual(plain(left), plain(left)));
        assert.equal(deepEqual(plain(left), plain(right)), isDeepStrictEqual(plain(left), plain(right)));
      }),
    );
  });
});
