import { marksOf } from "../../../plugins/ui/page/kv/text/diff.ts";
import { merge, mergedText, sides } from "../../../plugins/ui/page/kv/text/merge.ts";
import { firstSyntaxIssue } from "../../../plugins/ui/page/kv/text/mistakes.ts";
import { summarizeDiff } from "../../../plugins/ui/page/kv/text/summary.ts";
import { type Format, formatOf, highlightLine } from "../../../plugins/ui/page/kv/text/text.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { fc } from "../../support/property.ts";

/** Each letter stands for a line. */
const lines = (letters: string) => [...letters].join("\n");
const anyText = fc.stringMatching(/^[a-d]{0,10}$/).map(lines);

describe("the KV editor's three-way merge", () => {
  for (const [name, mine, theirs, ...outcomes] of [
    ["the KV editor's merge combines changes to adjacent lines", "aXcd", "abYd", "aXYd", "aXYd"],
    ["the KV editor's merge reports a conflict only for the line that both sides changed", "XYcd", "aZcd", "XYcd", "XZcd"],
    ["the KV editor's merge applies an identical insertion once", "abXcd", "abXcd", "abXcd", "abXcd"],
    ["the KV editor's merge reports a conflict for different insertions at one position", "abXcd", "abYcd", "abXcd", "abYcd"],
    ["the KV editor's merge reports a conflict for a change within deleted lines", "ad", "abYd", "ad", "abYd"],
    ["the KV editor's merge keeps an insertion before a changed line", "aXbcd", "aYcd", "aXYcd", "aXYcd"],
  ] as const)
    it(name, () => {
      const merged = merge({ base: lines("abcd"), mine: lines(mine), theirs: lines(theirs) });
      assert.deepEqual(
        sides.map((side) => mergedText(merged, () => side)),
        outcomes.map(lines),
      );
    });

  it("the KV editor's merge has no conflict if one side is unchanged or both are equal", () =>
    fc.assert(
      fc.property(anyText, anyText, (base, mine) => {
        for (const theirs of [base, mine])
          assert.equal(
            mergedText(merge({ base, mine, theirs }), () => assert.fail("a dispute")),
            mine,
          );
      }),
    ));

  it("the KV editor's merge is symmetric in its two sides", () =>
    fc.assert(
      fc.property(anyText, anyText, anyText, (base, a, b) =>
        assert.equal(
          mergedText(merge({ base, mine: a, theirs: b }), () => "mine"),
          mergedText(merge({ base, mine: b, theirs: a }), () => "theirs"),
        ),
      ),
    ));

  it("the KV editor's merge marks changes by each side's own line numbers", () => {
    const { marks } = merge({ base: lines("abc"), mine: lines("NabX"), theirs: lines("bY") });
    assert.deepEqual(
      sides.map((side) => Object.fromEntries(marks[side])),
      [{ 0: "add", 1: "del", 3: "both" }, { 1: "both" }],
    );
  });
});

describe("the KV editor's diff", () => {
  it("the KV editor's diff leaves the same lines unmarked on both sides", () =>
    fc.assert(
      fc.property(anyText, anyText, (before, after) => {
        const marks = marksOf({ before, after });
        assert.deepEqual(
          before.split("\n").filter((_, at) => !marks.before.has(at)),
          after.split("\n").filter((_, at) => !marks.after.has(at)),
        );
      }),
    ));

  it("the KV editor's diff marks every line when thousands of lines differ", () =>
    assert.equal(marksOf({ before: lines("ab".repeat(5000)), after: lines("ac".repeat(5000)) }).after.size, 10_000));

  it("the KV editor summarizes a diff as a changed setting, a reformatting or line counts", () => {
    const before = '{\n "a": "x y",\n "card": {\n  "b": 1,\n  "daily": 5\n }\n}';
    const told = (after: string) => Object.values(summarizeDiff({ before, after })).join(" ");
    assert.equal(told(before.replace("5", "8")), "setting card.daily 5 8");
    assert.equal(told(before.replace("x y", "xy")), 'setting a "x y" "xy"');
    assert.equal(told(JSON.stringify(JSON.parse(before))), "formatted");
    assert.equal(told(`${before}\na\nb`), "lines 2 0");
  });
});

describe("the KV editor's value formats", () => {
  it("the KV editor detects a value's format from the key's extension, or else from the content", () => {
    const cases = {
      "a.yml": "{}",
      "a.txt": "{}",
      b: '{"a":1}',
      c: "[section]",
      d: "a: 1\nb: 2",
      e: 'job "a" {',
      f: "Note: none",
    };
    assert.deepEqual(
      Object.entries(cases).map(([key, text]) => formatOf({ key, text }) ?? "-"),
      ["YAML", "-", "JSON", "-", "YAML", "HCL", "-"],
    );
  });

  for (const [format, line, expected, broken, position] of [
    ["JSON", '{"a": "b:\\""}', 'name "a", value "b:\\""', '{"a": 1\n  "b": 2}', "2:3"],
    ["YAML", "- a: http://b#c # d", "name a, value http://b#c, comment # d", "a: 1\n b: 2", "2:3"],
    ["HCL", 'a = "#b" // c', 'name a, value "#b", comment // c', "a = 1\nb = ?", "2:5"],
  ] as const)
    it(`the KV editor highlights ${format} and locates its syntax errors`, () => {
      const coloured = highlightLine(line, format).filter(({ role }) => role !== "plain");
      assert.equal(coloured.map(({ role, text }) => `${role} ${text}`).join(", "), expected);
      assert.equal(firstSyntaxIssue(line, format), undefined);
      const mistake = firstSyntaxIssue(broken, format);
      assert.equal(`${mistake?.line}:${mistake?.column}`, position);
      assert.ok(firstSyntaxIssue("[".repeat(100_000), format));
    });

  it("the KV editor's syntax highlighting preserves every character", () =>
    fc.assert(
      fc.property(fc.string(), fc.constantFrom<Format>("JSON", "YAML", "HCL"), (line, format) =>
        assert.equal(
          highlightLine(line, format)
            .map(({ text }) => text)
            .join(""),
          line,
        ),
      ),
    ));
});
