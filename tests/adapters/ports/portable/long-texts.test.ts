/** Long texts are cut where people read them, but not where programs do. */
import { plainLine } from "../../../../adapters/ports/portable/telemetry/log-lines.ts";
import { formatAutoJoinEntry, parseAutoJoinEntry } from "../../../../core/config/discovery-text.ts";
import { parseEntry } from "../../../../core/state/connect/entry-rules.ts";
import { validateProxy } from "../../../../core/state/connect/proxy-rules.ts";
import { hclQuote } from "../../../../plugins/acl/explain.ts";
import { assert, describe, it } from "../../../support/harness.ts";

describe("a very long text", () => {
  it("a log line holds only the start of a very long value with control characters", () => {
    const zone = { at: () => ({ seconds: 0, name: "UTC" }) };
    const fields = { error: "\x7f".repeat(100_000) };
    const line = plainLine({ at: 0, zone, level: "error", module: "", message: "failed", fields });
    assert.ok(line.endsWith(` error=${"\\u007f".repeat(65_536)}...`));
  });

  it("a very long value is quoted in full in an ACL rule and in an auto-join entry", () => {
    const value = "a b".repeat(5000);
    assert.equal(hclQuote(value), `"${value}"`);
    const entry = `provider=aws tag_value="${value}"`;
    assert.equal(formatAutoJoinEntry(parseAutoJoinEntry(entry)), entry);
  });

  it("two upstreams whose very long names differ only at the end are no duplicates", () => {
    const errorsOf = (ends: readonly string[]) => {
      const Upstreams = ends.map((end, at) => ({ DestinationName: "a".repeat(5000) + end, LocalBindPort: 1 + at }));
      const proxy = { DestinationServiceName: "web", Upstreams };
      return validateProxy({ kind: "connect-proxy", port: 1, connectNative: false, proxy });
    };
    assert.deepEqual(errorsOf(["x", "y"]), []);
    assert.match(errorsOf(["x", "x"]).join(), /duplicates of \[type="service", name="a{4096}\.\.\."/);
  });

  it("two splits whose very long names differ only at the end are no duplicates", () => {
    const parse = (ends: readonly string[]) => {
      const Splits = ends.map((end) => ({ Service: "a".repeat(5000) + end, Weight: 50 }));
      return parseEntry({ Kind: "service-splitter", Name: "web", Splits });
    };
    assert.equal(parse(["x", "y"]).Name, "web");
    assert.throws(() => parse(["x", "x"]), /split destination occurs more than once/);
  });
});
