// The program behind scripts/prepare. With --download NAME, it only installs
// scripts/toolchain/NAME.
import { parseArgs } from "node:util";
import { thisRuntime } from "./process.mjs";
import { prepareProgram } from "./program.mjs";
import { runScript } from "./runtimes.mjs";
import { installTool } from "./tools.mjs";

await runScript("consul", async () => {
  const { values } = parseArgs({ options: { download: { type: "string" } } });
  if (values.download !== undefined) return installTool(values.download);
  await prepareProgram(thisRuntime);
});
