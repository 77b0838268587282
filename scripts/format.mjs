// Formats all source files in place, and sorts their imports.
import { biome } from "./gates/gates.mjs";
import { installPackages } from "./setup/packages.mjs";
import { root, run } from "./setup/process.mjs";
import { runScript, scriptCommand } from "./setup/runtimes.mjs";

await runScript("format", async () => {
  if (process.argv.length > 2) throw new Error("it takes no arguments, and formats all source files in place");
  await installPackages({ dev: true });
  const [command, ...args] = scriptCommand(biome, "check", "--write", "--linter-enabled=false");
  process.stdout.write(run(command, args, { cwd: root }));
});
