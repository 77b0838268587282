import { messageOf } from "../../../core/base/errors/errors.ts";
import { AGENT_FLAGS, type GivenFlag, sourcesFromFlags } from "../../../core/config/flags.ts";
import { loadConfig } from "../../../core/config/load.ts";
import { configKeys } from "../../../core/config/schema/keys.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { readCases } from "./cases.ts";
import { configHost } from "./host.ts";

/**
 * Parses a line such as "-dev -hcl a=1 '-node-meta=a b:1'" into flags, as the command line does.
 */
function flagsOf(line: string): readonly GivenFlag[] {
  const words = (line.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replace(/^'|'$/g, ""));
  const given: GivenFlag[] = [];
  for (let at = 0; at < words.length; at++) {
    const [name, ...value] = (words[at] as string).slice(1).split("=");
    const flag = AGENT_FLAGS.find((candidate) => candidate.name === name);
    if (value.length > 0) given.push({ name: name as string, value: value.join("=") });
    else given.push({ name: name as string, value: flag?.kind === "bool" ? true : (words[++at] as string) });
  }
  return given;
}

describe("agent flag validation", () => {
  for (const { title, input, outcome } of readCases("flags.txt")) {
    it(`agent flag validation, ${title}: ${input}`, async () => {
      const read = async (): Promise<string> => {
        await loadConfig(sourcesFromFlags(flagsOf(input)), configHost({ file: "x" }));
        return "starts";
      };
      assert.equal((await read().catch((error: unknown) => messageOf(error))).trim(), outcome);
    });
  }
});

describe("the flags of the agent", () => {
  it("AGENT_FLAGS has 78 flags, each with a distinct help text", () => {
    assert.equal(AGENT_FLAGS.length, 78);
    assert.equal(new Set(AGENT_FLAGS.map((flag) => flag.help)).size, 78);
    assert.equal(new Set(AGENT_FLAGS.map((flag) => flag.name)).size, 78);
  });

  it("each agent flag matches the name and type of its config key", () => {
    const kinds: Record<string, string> = { strings: "list", map: "map", bool: "bool", int: "int", duration: "duration" };
    for (const row of configKeys) {
      if (row.flag === undefined) continue;
      const flag = AGENT_FLAGS.find((candidate) => candidate.name === row.flag);
      assert.equal(flag?.key, row.key, row.flag);
      assert.equal(flag?.kind, kinds[row.type] ?? "string", row.flag);
    }
    for (const flag of AGENT_FLAGS) {
      if (flag.key !== undefined)
        assert.ok(
          configKeys.some((row) => row.flag === flag.name),
          flag.name,
        );
    }
  });

  it("-node-meta parses key:value, defaults to an empty value and keeps the last duplicate", () => {
    const { scalars } = sourcesFromFlags(flagsOf("-node-meta=a:b:c -node-meta=d -node-meta=a:e"));
    assert.deepEqual(scalars.get("node_meta"), { a: "e", d: "" });
  });

  it("sourcesFromFlags accepts numbers, booleans and boolean strings as flag values", () => {
    const { scalars, devMode } = sourcesFromFlags([
      { name: "http-port", value: 1 },
      { name: "dev", value: true },
      { name: "server", value: "T" },
    ]);
    assert.deepEqual([scalars.get("ports.http"), devMode, scalars.get("server")], [1, true, true]);
  });

  it("-config-file and -config-dir keep their command-line order", () => {
    assert.deepEqual(sourcesFromFlags(flagsOf("-config-dir=b -config-file=a -config-dir=c")).files, ["b", "a", "c"]);
  });

  it("sourcesFromFlags rejects an unknown flag", () => {
    assert.throws(() => sourcesFromFlags([{ name: "zz", value: "1" }]), { message: "flag provided but not defined: -zz" });
  });
});
