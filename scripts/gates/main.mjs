// The program behind scripts/check. Runs the named gates, or all. Prints one line for each, and the
// findings of those that failed. The exit code is 1 if there are any.

import { installPackages } from "../setup/packages.mjs";
import { root } from "../setup/process.mjs";
import { runScript } from "../setup/runtimes.mjs";
import { gates } from "./gates.mjs";

await runScript("check", async () => {
  process.chdir(root);
  const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(gates);
  const usage = `usage: scripts/check [NAME...], with names from: ${Object.keys(gates).join(", ")}`;
  if (names.includes("--help") || names.includes("-h")) return console.log(usage);
  if (!names.every((name) => Object.hasOwn(gates, name))) throw new Error(usage);
  await installPackages({ dev: true });
  for (const name of names)
    for (const [title, findingsOf] of Object.entries(gates[name])) {
      const started = Date.now();
      const findings = await findingsOf();
      const word = findings.length === 0 ? "ok" : "FAILED";
      console.log(`${word.padEnd(7)} ${name}: ${title} (${((Date.now() - started) / 1000).toFixed(1)} s)`);
      if (word !== "FAILED") continue;
      console.log(findings.join("\n"));
      process.exitCode = 1;
    }
});
