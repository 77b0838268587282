/** Compares our commands and flags with those in the help of Consul 2.1. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { entries } from "../../../plugins/cli/command-table.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { root } from "../../support/system.ts";
import { typeHere } from "../../support/type-here.ts";

const read = (path: string): string => readFileSync(join(root, path), "utf8");
const rows = read("tests/vectors/consul-2.1/commands/flags.tsv").trim().split("\n").slice(1);
const leftOut = /## Left out\n.*?\n## /s.exec(read("docs/reference/differences.md"))?.[0] ?? "";

async function assertLeftOut(line: string): Promise<void> {
  const { code, stdout, stderr } = await typeHere(line.split(" "), {});
  const name = /^(consul [^:]+): Proconsul does not .* instead\.$/m.exec(stderr)?.[1];
  assert.ok(name, `consul ${line} does not say that it is left out: ${stderr}`);
  assert.deepEqual([code, stdout], [1, ""]);
  const listed = name.replace(/-aws-.*/, "-aws-*");
  assert.ok(leftOut.includes(`\`${listed}\``), `differences.md does not list ${name}`);
}

describe("coverage of Consul 2.1's commands", () => {
  it("every command and flag of Consul 2.1 exists, or says that it is left out and is documented so", async () => {
    assert.equal(rows.length, 115);
    for (const [path = "", list = ""] of rows.map((row) => row.split("\t"))) {
      const does = entries.get(path)?.does;
      const ours = typeof does === "function" ? (await does()).flags : undefined;
      if (ours === undefined) await assertLeftOut(path);
      for (const [word, name = "", equals] of list.matchAll(/-([\w-]+)(=?)/g)) {
        const flag = ours?.[name];
        if (flag === undefined) await assertLeftOut(`${path} ${word}`);
        else if (equals === "") assert.equal(flag.kind, "bool", `${path} ${word}`);
      }
    }
  });
});
