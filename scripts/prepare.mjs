// The program behind scripts/prepare. With --download NAME, it only installs
// scripts/toolchain/NAME.
import { parseArgs } from "node:util";
import { installPackages } from "./setup/packages.mjs";
import { thisRuntime } from "./setup/process.mjs";
import { runScript } from "./setup/runtimes.mjs";
import { prepareProgram } from "./setup/program.mjs";
import { installTool } from "./setup/tools.mjs";

await runScript("consul", async () => {
  const { values } = parseArgs({ options: { dev: { type: "boolean" }, download: { type: "string" } } });
  if (values.download !== undefined) return installTool(values.download);
  await installPackages({ dev: values.dev });
  await prepareProgram(thisRuntime);
});
