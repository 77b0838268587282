/** Walks the structs into which Consul 1.8.7 decodes its configuration. */
import { readFileSync } from "node:fs";
import { configKeys } from "../../core/config/schema/keys.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findGoSource } from "../support/peer.ts";

const known = new Set(configKeys.map(({ key }) => key.replace(/\[\]|\.\*.*/g, "")));

/** The dotted keys of a struct. A key that we take whole, such as `service`, is not opened. */
function keysOf(source: string, struct: string, prefix: string): readonly string[] {
  const body = new RegExp(`^type ${struct} struct \\{\\n(.*?)^\\}`, "ms").exec(source)?.[1] ?? "";
  let outer = "";
  // A struct without a name has its key after its fields, so the lines are read backwards.
  return [...body.matchAll(/^(\t+)(?:\w+ +[*[\]]*(\S+)|\}) +`.*mapstructure:"(\w+)/gm)]
    .reverse()
    .flatMap(([, indent, type, name]) => {
      if (type === undefined) {
        outer = `${name}.`;
        return [];
      }
      const key = `${prefix}${indent === "\t" ? "" : outer}${name}`;
      return known.has(key) || !source.includes(`type ${type} struct`) ? [key] : keysOf(source, type, `${key}.`);
    });
}

describe("the configuration keys of Consul 1.8.7", () => {
  const found = findGoSource("agent/config/config.go");
  it("configKeys contains every configuration key of Consul 1.8.7", { skip: "missing" in found && found.missing }, () => {
    assert.ok("path" in found);
    const keys = keysOf(readFileSync(found.path, "utf8"), "Config", "");
    assert.ok(keys.length > 250, `only ${keys.length} keys were read`);
    assert.deepEqual(
      keys.filter((key) => !known.has(key)),
      [],
    );
  });
});
