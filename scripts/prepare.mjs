// The program behind scripts/prepare. With --download RUNTIME, it only downloads that runtime.
import { parseArgs } from "node:util";
import { installPackages } from "./setup/packages.mjs";
import { runScript, thisRuntime } from "./setup/process.mjs";
import { prepareProgram } from "./setup/program.mjs";
import { runtimePath } from "./setup/runtimes.mjs";

await runScript("consul", async () => {
  const { values } = parseArgs({ options: { dev: { type: "boolean" }, download: { type: "string" } } });
  if (values.download !== undefined) return runtimePath(values.download);
  await installPackages({ dev: values.dev });
  await prepareProgram(thisRuntime);
});
