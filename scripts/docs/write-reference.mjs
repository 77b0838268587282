// The program behind scripts/reference.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { parseArgs } from "node:util";
import { reportFindings } from "../gates/sources.mjs";
import { installPackages } from "../setup/packages.mjs";
import { root } from "../setup/process.mjs";
import { runScript } from "../setup/runtimes.mjs";

await runScript("reference", async () => {
  process.chdir(root);
  await installPackages();
  const { parts, staleFiles, surplusFiles } = await import("./reference.mjs");
  const { values, positionals } = parseArgs({ options: { check: { type: "boolean" } }, allowPositionals: true });
  const names = positionals.length > 0 ? positionals : Object.keys(parts);
  if (!names.every((name) => Object.hasOwn(parts, name))) throw new Error("usage: scripts/reference [--check] [agent] [library]");
  for (const name of names) {
    if (values.check) {
      reportFindings(await staleFiles(name));
      continue;
    }
    const pages = await parts[name].pages();
    for (const file of surplusFiles(parts[name], pages)) rmSync(file);
    for (const [file, text] of pages) {
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text);
      console.log(file);
    }
  }
});
