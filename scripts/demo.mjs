// The program behind `npm run demo`: prepares a fresh clone, and runs examples/shop.
import { thisRuntime } from "./setup/process.mjs";
import { prepareProgram } from "./setup/program.mjs";
import { runScript } from "./setup/runtimes.mjs";

await runScript("demo", async () => {
  await prepareProgram(thisRuntime);
  // Deno would resolve a literal specifier, and the packages behind it, before they are installed.
  await import(new URL("../examples/shop/demo.mjs", import.meta.url).href);
});
