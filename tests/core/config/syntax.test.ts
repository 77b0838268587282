import { utf8 } from "../../../core/base/bytes.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { formatDuration, parseDuration } from "../../../core/formats/go/duration.ts";
import { parseJson, parseLiteralJsonBody } from "../../../core/formats/go/json.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { type HclValue, parseHcl, unwrapBlocks } from "../../../core/formats/hcl/hcl.ts";
import { jsonBodyLimits } from "../../../core/scheduling/limits/work-limits.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { anyCharacter, fc } from "../../support/property.ts";
import { configHost } from "./host.ts";

describe("parseHcl", () => {
  const cases: readonly (readonly [string, string, HclValue])[] = [
    [
      "parseHcl parses number, boolean and string literals",
      'a = 1 b = -2.5 c = true d = "x" e = 0x1F f = 017 g = 1e3',
      { a: 1, b: -2.5, c: true, d: "x", e: 31, f: 15, g: 1000 },
    ],
    ["parseHcl parses a block as a list of one object", "a { b = 1 }", { a: [{ b: 1 }] }],
    ["parseHcl parses an assigned object like a block", "a = { b = 1 }", { a: [{ b: 1 }] }],
    ["parseHcl collects repeated blocks into a list", "a { b = 1 } a { b = 2 }", { a: [{ b: 1 }, { b: 2 }] }],
    ["parseHcl nests block labels", 'a "x" "y" { b = 1 }', { a: [{ x: [{ y: [{ b: 1 }] }] }] }],
    [
      "parseHcl collects repeated labeled blocks into a list",
      'a "x" { b = 1 } a "z" { b = 2 }',
      { a: [{ x: [{ b: 1 }] }, { z: [{ b: 2 }] }] },
    ],
    ["parseHcl parses a list of mixed values", 'a = [1, "x", [true], { b = 2 }]', { a: [1, "x", [true], { b: 2 }] }],
    ["parseHcl concatenates repeated lists", "a = [1] a = [2]", { a: [1, 2] }],
    ["parseHcl parses empty blocks and lists", "a {} b = [] c = {}", { a: [{}], b: [], c: [{}] }],
    ["parseHcl parses a heredoc", "a = <<X\none\n two\nX\n", { a: "one\n two\n" }],
    ["parseHcl strips the indentation of a <<- heredoc", "a = <<-X\n    one\n      two\n    X\n", { a: "one\n  two\n" }],
    [
      "parseHcl keeps a <<- heredoc's indentation when a line is indented less than the marker",
      "a = <<-X\n  one\n      two\n    X\n",
      { a: "  one\n      two\n" },
    ],
    ["parseHcl decodes string escapes", String.raw`a = "\t\n\"\\\x41\101\u00e9\U0001F600"`, { a: '\t\n"\\AA\u00e9\u{1F600}' }],
    [
      "parseHcl leaves interpolations unchanged",
      String.raw`a = "${"${"}x("\n")} \\"`,
      { a: String.raw`${"${"}x("\n")} \ `.trimEnd() },
    ],
    ["parseHcl accepts JSON", '{"a": {"b": [1, null]}}', { a: { b: [1, null] } }],
    [
      "parseHcl treats __proto__ and constructor as ordinary keys",
      '__proto__ = "x" constructor { a = 1 }',
      JSON.parse('{"__proto__":"x","constructor":[{"a":1}]}'),
    ],
  ];
  for (const [title, text, value] of cases) it(title, () => assert.deepEqual(parseHcl(text), value));

  it("parseHcl parses random JSON objects like JSON.parse", async () => {
    await fc.assert(
      fc.property(fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 4 })), (object) => {
        const text = JSON.stringify(object);
        assert.deepEqual(parseHcl(text), JSON.parse(text));
      }),
    );
  });

  it("parseHcl refuses a comment that would hide the next lines, because they end in carriage returns", () => {
    assert.throws(() => parseHcl("# ACLs\racl {\r}\r"), { message: /^At 1:7: a carriage return does not end a comment/ });
    assert.deepEqual(parseHcl("# ACLs\r\r\na = 1\rb = 2 # end\r"), { a: 1, b: 2 });
  });

  it("parseHcl and parseJson reject excessive nesting", () => {
    assert.throws(() => parseHcl(`a = ${"[".repeat(100_000)}`), AgentError);
    assert.throws(() => parseHcl("a {".repeat(100_000)), AgentError);
    assert.throws(() => parseJson("[".repeat(100_000)), { message: "exceeded max depth" });
  });

  it("parseHcl throws only bad-request for random text", async () => {
    const bits = [
      "a",
      "=",
      "{",
      "}",
      "[",
      "]",
      ",",
      '"',
      "\\",
      "${",
      "<<X\n",
      "<<-X\n",
      "X\n",
      "\n",
      "1",
      "0x",
      ".",
      "e",
      "-",
      "/*",
      "*/",
      "//",
      "#",
      "true",
      "\0",
      " ",
    ];
    const text = fc.oneof(
      fc.string({ unit: anyCharacter }),
      fc.array(fc.constantFrom(...bits), { maxLength: 40 }).map((parts) => parts.join("")),
    );
    await fc.assert(
      fc.property(text, (source) => {
        try {
          parseHcl(source);
        } catch (error) {
          assert.ok(error instanceof AgentError && error.code === "bad-request", String(error));
        }
      }),
      { numRuns: 2000 },
    );
  });

  it("loadConfig throws only config-invalid for a file of random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), fc.constantFrom("f.hcl", "f.json"), async (bytes, name) => {
        try {
          await loadConfig({ ...emptySources, devMode: true, files: [name] }, configHost({ [name]: bytes }));
        } catch (error) {
          assert.ok(error instanceof AgentError && error.code === "config-invalid", String(error));
        }
      }),
    );
  });
});

describe("JSON", () => {
  it("parseJson returns the same values as JSON.parse", async () => {
    await fc.assert(fc.property(fc.json(), (text) => assert.deepEqual(parseJson(text), JSON.parse(text))));
  });

  it("parseJson rejects what JSON.parse rejects, and numbers that overflow float64", async () => {
    assert.throws(() => parseJson("1e400"), { message: "json: cannot unmarshal number 1e400 into Go value of type float64" });
    const damaged = fc.tuple(fc.json(), fc.nat(), fc.string({ maxLength: 2 })).map(([text, at, other]) => {
      const cut = at % (text.length + 1);
      return text.slice(0, cut) + other + text.slice(cut + 1);
    });
    await fc.assert(
      fc.property(fc.oneof(damaged, fc.string()), (text) => {
        fc.pre(!/e\+?\d{3}/i.test(text));
        assert.equal(
          readable(() => parseJson(text)),
          readable(() => JSON.parse(text)),
          text,
        );
      }),
      { numRuns: 2000 },
    );
  });

  it('parseJson with extent "first" ignores trailing text and reports EOF as Go\'s decoder does', () => {
    const first = (text: string): unknown => parseJson(text, { extent: "first" });
    assert.deepEqual(first('{"a":1} zzz'), { a: 1 });
    for (const text of ["{", '{"a', "[1,", "tru", "-", '"\\u1']) assert.throws(() => first(text), { message: "unexpected EOF" });
    for (const text of ["", " \n"]) assert.throws(() => first(text), { message: "EOF" });
    assert.throws(() => first('{"a":1,}'), { message: "invalid character '}' looking for beginning of object key string" });
  });

  function readable(read: () => unknown): boolean {
    try {
      read();
      return true;
    } catch {
      return false;
    }
  }
});

describe("the JSON of a request", () => {
  const fields = (count: number): string => Array.from({ length: count }, (_, at) => `"${at}":0`).join(",");

  it("readJson limits the values and fields of a request body, unlike parseJson", () => {
    const list = `[${"0,".repeat(jsonBodyLimits.values)}0]`;
    const object = `[{${fields(jsonBodyLimits.fields)}},{${fields(64)}}]`;
    assert.throws(() => parseLiteralJsonBody(utf8(list)), { message: `more than ${jsonBodyLimits.values} values` });
    assert.throws(() => parseLiteralJsonBody(utf8(object)), { message: `more than ${jsonBodyLimits.fields} fields` });
    for (const text of [list, object]) assert.ok(Array.isArray(parseJson(text)));
  });

  it("readJson counts empty objects and nulls in lists as fields, because each may become a record", () => {
    for (const item of ["{}", "null"])
      assert.throws(() => parseLiteralJsonBody(utf8(`[${`${item},`.repeat(jsonBodyLimits.fields)}${item}]`)), {
        message: `more than ${jsonBodyLimits.fields} fields`,
      });
  });

  it("readJson accepts a request body exactly at its limits", () => {
    assert.equal(
      (parseLiteralJsonBody(utf8(`[${"0,".repeat(jsonBodyLimits.values - 2)}0]`)) as unknown[]).length,
      jsonBodyLimits.values - 1,
    );
    assert.equal(
      Object.keys(parseLiteralJsonBody(utf8(`{${fields(jsonBodyLimits.fields)}}`)) as object).length,
      jsonBodyLimits.fields,
    );
  });
});

describe("durations", () => {
  const good: readonly (readonly [string, number])[] = [
    ["0", 0],
    ["5s", 5000],
    ["1h15m30.918s", 4530918],
    ["-1.5h", -5400000],
    ["+.5s", 500],
    ["1.s", 1000],
    ["300ms", 300],
    ["1us", 0.001],
    ["1µs", 0.001],
    ["1μs", 0.001],
    ["1ns", 0.000001],
    ["87600h", 315360000000],
  ];
  for (const [text, millis] of good)
    it(`parseDuration parses ${text}`, () => assert.deepEqual(parseDuration(text), { kind: "duration", millis }));

  const bad: readonly (readonly [string, string])[] = [
    ["", 'time: invalid duration ""'],
    ["zz", 'time: invalid duration "zz"'],
    ["-", 'time: invalid duration "-"'],
    [".s", 'time: invalid duration ".s"'],
    [" 5s", 'time: invalid duration " 5s"'],
    ["5", 'time: missing unit in duration "5"'],
    ["1h5", 'time: missing unit in duration "1h5"'],
    ["5d", 'time: unknown unit "d" in duration "5d"; use ms, s, m or h, such as 168h for a week'],
    ["5s ", 'time: unknown unit "s " in duration "5s "; use ms, s, m or h, such as 168h for a week'],
    ["9223372036854775808ns", 'time: invalid duration "9223372036854775808ns"'],
    ["10000000h", 'time: invalid duration "10000000h"'],
  ];
  for (const [text, error] of bad)
    it(`parseDuration rejects "${text}"`, () => assert.deepEqual(parseDuration(text), { kind: "invalid", error }));

  const shown: readonly (readonly [number, string])[] = [
    [0, "0s"],
    [1500, "1.5s"],
    [300, "300ms"],
    [0.001, "1µs"],
    [0.0015, "1.5µs"],
    [0.000001, "1ns"],
    [120_000, "2m0s"],
    [315360000000, "87600h0m0s"],
    [-61_500, "-1m1.5s"],
  ];
  for (const [millis, text] of shown)
    it(`formatDuration formats ${millis} ms as ${text}`, () => assert.equal(formatDuration(millis), text));

  it("whole milliseconds round-trip through formatDuration and parseDuration", async () => {
    await fc.assert(
      fc.property(fc.integer(), (millis) =>
        assert.deepEqual(parseDuration(formatDuration(millis)), { kind: "duration", millis: millis || 0 }),
      ),
    );
  });

  it("parseDuration never throws on random text", async () => {
    await fc.assert(fc.property(fc.string(), (text) => void parseDuration(text)));
  });
});

it("goQuote escapes a string as Go's %q does", () => {
  assert.equal(goQuote('a"\\\n\x01\x7f é\u200b\u{1F600}\u{E0001}'), '"a\\"\\\\\\n\\x01\\x7f é\\u200b\u{1F600}\\U000e0001"');
});

describe("the shape of a plugin's settings", () => {
  for (const [source, expected] of [
    ['repo "app" { n = 1 }', { repo: { app: { n: 1 } } }],
    ['repo "app" { n = 1 } repo "web" { n = 2 }', { repo: { app: { n: 1 }, web: { n: 2 } } }],
    ['repo "git" "app" { n = 1 } repo "git" "web" { n = 2 }', { repo: { git: { app: { n: 1 }, web: { n: 2 } } } }],
    ['repo "app" { n = 1 } repo "app" { n = 2 }', { repo: { app: [{ n: 1 }, { n: 2 }] } }],
    ['repo "a" { n = [1] } repo "a" "b" { n = 2 }', { repo: { a: [{ n: [1] }, { b: { n: 2 } }] } }],
    ["repo { n = 1 } repo { n = 2 }", { repo: [{ n: 1 }, { n: 2 }] }],
  ] as const)
    it(`the settings ${source} reach a plugin as ${JSON.stringify(expected)}`, () => {
      assert.deepEqual(unwrapBlocks(parseHcl(source)), expected);
    });
});
