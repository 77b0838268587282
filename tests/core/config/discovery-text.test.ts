import { formatAutoJoinEntry, parseAutoJoinEntry, redactAutoJoinEntry } from "../../../core/config/discovery-text.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { fc } from "../../support/property.ts";
import { configHost } from "./host.ts";

describe("cloud auto-join entries", () => {
  for (const [text, options] of [
    ["  a=1   b=2 ", { a: "1", b: "2" }],
    ['a = 1 b = "x y"', { a: "1", b: "x y" }],
    [String.raw`"a b"="\"\\\t"`, { "a b": '"\\\t' }],
    ["a= b=2 c=", { a: "", b: "2", c: "" }],
    ["label_selector=app=consul key=c2VjcmV0==", { label_selector: "app=consul", key: "c2VjcmV0==" }],
  ] as const)
    it(`parseAutoJoinEntry parses the auto-join options ${text}`, () =>
      assert.deepEqual(parseAutoJoinEntry(`provider=p ${text}`), { provider: "p", options }));

  for (const [text, message] of [
    ["provider=p a=1 a=2", /^a: duplicate key$/],
    ["provider=p token=half secret", /^expected key=value after the value of token\. Put/],
    ['provider=p a="open', /^a: put the whole value in double quotes/],
    ["provider=p a=c:\\x", /^a: put/],
    ['provider=p a="\\q"', /^a: put/],
    ["region=eu", /^provider: missing/],
  ] as const)
    it(`parseAutoJoinEntry rejects the auto-join entry ${text}`, () =>
      assert.throws(() => parseAutoJoinEntry(text), { message }));

  it("auto-join entries with random values round-trip through formatAutoJoinEntry and parseAutoJoinEntry", async () => {
    await fc.assert(
      fc.property(fc.string({ unit: "grapheme" }), fc.string(), (a, b) => {
        const entry = { provider: "p", options: { a, b } };
        assert.deepEqual(parseAutoJoinEntry(formatAutoJoinEntry(entry)), entry);
      }),
    );
  });

  it("redactAutoJoinEntry hides the option values of an auto-join entry", () => {
    assert.deepEqual(["10.0.0.1", 'provider=exec command="x -p y"'].map(redactAutoJoinEntry), [
      "10.0.0.1",
      "provider=exec command=hidden",
    ]);
  });

  it("loadConfig validates a retry_join provider entry and does not expand it as an address template", async () => {
    const load = (entry: string) =>
      loadConfig({ ...emptySources, fragments: [JSON.stringify({ data_dir: "/data", retry_join: [entry] })] }, configHost());
    const entry = 'provider=exec command="docker ps --format {{.Names}}"';
    assert.deepEqual((await load(entry)).retryJoin, [entry]);
    await assert.rejects(load("provider=p a=1 a=2"), /retry_join: a: duplicate key/);
  });
});
