import { utf8 } from "../../../core/base/bytes.ts";
import { finish } from "../../../core/scheduling/limits/steps.ts";
import { parseKvExport } from "../../../plugins/shared/kv-export-file.ts";
import { batchesOf, urlSafePrefix } from "../../../plugins/shared/kv-transactions.ts";
import { formatExportJson } from "../../../plugins/ui/page/kv/store/export-file.ts";
import { casOperation, neededWrites } from "../../../plugins/ui/page/kv/store/operations.ts";
import { ancestorFolders, textOf, textToBase64 } from "../../../plugins/ui/page/kv/store/pairs.ts";
import { searchRows, treeRows } from "../../../plugins/ui/page/kv/worker/rows.ts";
import { parseValues } from "../../../plugins/ui/page/kv/worker/values.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { fc } from "../../support/property.ts";

const pair = (Key: string, text = "", Flags = "0") => ({ Key, Flags, Value: textToBase64(text) });

describe("an export file", () => {
  it("the web UI's KV export round-trips 64-bit flags and a key that looks like a flags field", () => {
    const pairs = [pair('a,"flags":1', "值", "18446744073709551615")];
    assert.match(formatExportJson(pairs), /"flags": 18446744073709551615,/);
    assert.deepEqual(parseKvExport(formatExportJson(pairs), ""), [
      { key: 'a,"flags":1', flags: "18446744073709551615", value: utf8("值") },
    ]);
  });
});

describe("writes", () => {
  it("the web UI's KV writes use CAS on the index that was read and skip unchanged pairs", () => {
    const present = ["same", "value", "flags"].map((key, at) => ({ ...pair(key), Value: null, ModifyIndex: at + 1 }));
    const writes = neededWrites([pair("same"), pair("value", "x"), pair("flags", "", "1"), pair("new")], present);
    assert.deepEqual(
      writes.map(casOperation).map(({ Key, Index }) => `${Key} ${Index}`),
      ["value 2", "flags 3", "new 0"],
    );
  });

  it("the web UI's KV writes are split into batches by count and size", () => {
    const cut = (sizes: number[]) =>
      [...batchesOf(sizes.map((size) => casOperation({ after: pair("k", "x".repeat(size)) })))].map(({ length }) => length);
    assert.deepEqual(cut(Array(130).fill(1)), [64, 64, 2]);
    assert.deepEqual(cut([500_000, 1, 200_000, 200_000]), [1, 2, 1]);
  });
});

describe("KV pairs", () => {
  it("the web UI treats a KV value as text only if editing would preserve its bytes", () =>
    assert.deepEqual(
      [textToBase64("\uFEFFa"), "/w==", "AA==", null].map((Value) => textOf({ Value })),
      ["\uFEFFa", undefined, undefined, ""],
    ));

  it("the web UI's urlSafePrefix cuts a key before any part that is unsafe in a URL path", () =>
    assert.deepEqual(["a/../b", "a//b", "/a", "a/.", "a/.b/", "a../b", "a b\u200Bc"].map(urlSafePrefix), [
      "a/",
      "a/",
      "",
      "a/",
      "a/.b/",
      "a../b",
      "a b",
    ]));
});

describe("rows of the KV tree and search", () => {
  const names = ["a", "b/", "b/c", "b/d/e", "b0", "f/g"];

  it("the web UI's KV tree lists folders first, with their key counts", () =>
    assert.deepEqual(
      treeRows(names, "", new Set(["b/"])).map((row) => Object.values(row).join(" ")),
      ["b/ 0 3", "b/d/ 1 1", "b/c 1", "f/ 0 1", "a 0", "b0 0"],
    ));

  it("the web UI's fully expanded KV tree lists each key and folder exactly once", () =>
    fc.assert(
      fc.property(fc.uniqueArray(fc.stringMatching(/^[a./0]{1,6}$/)), (keys) => {
        const folders = new Set(keys.flatMap(ancestorFolders));
        assert.deepEqual(
          treeRows(keys.sort(), "", folders)
            .map(({ path }) => path)
            .sort(),
          [...new Set([...keys, ...folders])].sort(),
        );
      }),
    ));

  it("the web UI's KV search requires every term and ranks key matches before value matches", () => {
    const found = (search: string) => searchRows(names, new Map([["a", "(G)"]]), search).map(({ path }) => path);
    assert.deepEqual(["g", "a (g", "b E", "."].map(found), [["f/g", "a"], ["a"], ["b/d/e"], []]);
  });
});

describe("parseValues", () => {
  const name = fc.array(fc.constantFrom("},{", '"', "a", "\\", "]", "[", " ")).map((parts) => parts.join(""));
  it("the web UI's parseValues parses a KV list incrementally, even with JSON syntax in the keys", () =>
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
