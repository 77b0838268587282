import { readExport, writeExport } from "../../../plugins/ui/page/kv/store/export-file.ts";
import { batchesOf, writesFor, writing } from "../../../plugins/ui/page/kv/store/operations.ts";
import { addressablePart, encodeText, foldersOf, textOf } from "../../../plugins/ui/page/kv/store/pairs.ts";
import { searchRows, treeRows } from "../../../plugins/ui/page/kv/worker/rows.ts";
import { parseValues } from "../../../plugins/ui/page/kv/worker/values.ts";
import { finish } from "../../../core/types/steps.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { fc } from "../../support/property.ts";

const pair = (Key: string, text = "", Flags = "0") => ({ Key, Flags, Value: encodeText(text) });

describe("an export file", () => {
  it("keeps all 64 bits of the flags, and a key that looks like flags", () => {
    const pairs = [pair('a,"flags":1', "值", "18446744073709551615")];
    assert.match(writeExport(pairs), /"flags": 18446744073709551615,/);
    assert.deepEqual(readExport(writeExport(pairs)), { kind: "pairs", pairs });
  });

  it("is refused with the item and the field that are wrong", () => {
    for (const json of ["{", "{}"]) assert.deepEqual(readExport(json), { kind: "no-list" });
    const items = { key: "null", flags: '{"key":"b","flags":18446744073709551616}', value: '{"key":"b","value":"?"}' };
    for (const [field, item] of Object.entries(items))
      assert.deepEqual(readExport(`[{"key":"a"},${item}]`), { kind: "bad-item", item: 2, field });
  });
});

describe("writes", () => {
  it("expect the version that was read, and skip equal pairs", () => {
    const present = ["same", "value", "flags"].map((key, at) => ({ ...pair(key), Value: null, ModifyIndex: at + 1 }));
    const writes = writesFor([pair("same"), pair("value", "x"), pair("flags", "", "1"), pair("new")], present);
    assert.deepEqual(
      writes.map(writing).map(({ Key, Index }) => `${Key} ${Index}`),
      ["value 2", "flags 3", "new 0"],
    );
  });

  it("are cut into batches by number and by size", () => {
    const cut = (sizes: number[]) =>
      [...batchesOf(sizes.map((size) => writing({ after: pair("k", "x".repeat(size)) })))].map(({ length }) => length);
    assert.deepEqual(cut(Array(130).fill(1)), [64, 64, 2]);
    assert.deepEqual(cut([500_000, 1, 200_000, 200_000]), [1, 2, 1]);
  });
});

describe("a pair", () => {
  it("is text only if an editor would keep its bytes", () =>
    assert.deepEqual(
      [encodeText("\uFEFFa"), "/w==", "AA==", null].map((Value) => textOf({ Value })),
      ["\uFEFFa", undefined, undefined, ""],
    ));

  it("is addressed only up to a segment that a URL would resolve", () =>
    assert.deepEqual(["a/../b", "a//b", "/a", "a/.", "a/.b/", "a../b", "a b\u200Bc"].map(addressablePart), [
      "a/",
      "a/",
      "",
      "a/",
      "a/.b/",
      "a../b",
      "a b",
    ]));
});

describe("the rows", () => {
  const names = ["a", "b/", "b/c", "b/d/e", "b0", "f/g"];

  it("of a tree have folders first, with their counts", () =>
    assert.deepEqual(
      treeRows(names, "", new Set(["b/"])).map((row) => Object.values(row).join(" ")),
      ["b/ 0 3", "b/d/ 1 1", "b/c 1", "f/ 0 1", "a 0", "b0 0"],
    ));

  it("of an open tree hold each key and folder once", () =>
    fc.assert(
      fc.property(fc.uniqueArray(fc.stringMatching(/^[a./0]{1,6}$/)), (keys) => {
        const folders = new Set(keys.flatMap(foldersOf));
        assert.deepEqual(
          treeRows(keys.sort(), "", folders)
            .map(({ path }) => path)
            .sort(),
          [...new Set([...keys, ...folders])].sort(),
        );
      }),
    ));

  it("of a search have every word, with matching names before matching values", () => {
    const found = (search: string) => searchRows(names, new Map([["a", "(G)"]]), search).map(({ path }) => path);
    assert.deepEqual(["g", "a (g", "b E", "."].map(found), [["f/g", "a"], ["a"], ["b/d/e"], []]);
  });
});

describe("the values for a search", () => {
  const name = fc.array(fc.constantFrom("},{", '"', "a", "\\", "]", "[", " ")).map((parts) => parts.join(""));
  it("are parsed in steps, whatever the names look like", () =>
    fc.assert(
      fc.property(fc.uniqueArray(name), fc.nat(80), fc.nat(2), (keys, stepLength, indentation) => {
        const json = JSON.stringify(
          keys.map((Key) => ({ Key, Value: btoa(Key) })),
          null,
          indentation,
        );
        assert.deepEqual(
          [...finish(parseValues(json, stepLength))],
          keys.map((key) => [key, key]),
        );
        assert.equal([...parseValues(json, 0)].length, keys.length);
      }),
    ));
});
