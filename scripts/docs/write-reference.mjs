// The program behind scripts/reference.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { installPackages } from "../setup/packages.mjs";
import { root } from "../setup/process.mjs";
import { runScript } from "../setup/runtimes.mjs";

await runScript("reference", async () => {
  process.chdir(root);
  await installPackages({ dev: true });
  const { parts, surplusFiles } = await import("./reference.mjs");
  // The list of the public interface must not change as a side effect.
  const names = process.argv.length > 2 ? process.argv.slice(2) : ["agent", "library"];
  if (!names.every((name) => Object.hasOwn(parts, name))) throw new Error("usage: scripts/reference [agent] [library] [api]");
  for (const name of names) {
    const pages = await parts[name].pages();
    for (const file of surplusFiles(parts[name], pages)) rmSync(file);
    for (const [file, text] of pages) {
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text);
      console.log(file);
    }
  }
});
