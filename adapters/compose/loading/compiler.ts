/** Runs TypeScript and finds packages in the same way on every runtime, by the library jiti. */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createJiti } from "jiti/static";
import * as client from "../../client/client.ts";
import * as plugin from "../../plugin/mod.ts";
import * as unstable from "../../plugin/unstable.ts";

const options = {
  // The cache would lie in the temporary folder, where other users could replace its code.
  fsCache: false,
  tryNative: false,
  // A plugin gets the running program's own modules, so it needs no installation beside it.
  virtualModules: {
    "proconsul/plugin": plugin,
    "proconsul/client": client,
    "proconsul/unstable": unstable,
  },
};

/** Returns the main file of a package, as a module in `folder` would find it. */
export function findPackage(name: string, folder: string): string | undefined {
  const url = createJiti(join(folder, "plugins.mjs"), options).esmResolve(name, { try: true });
  return url === undefined ? undefined : fileURLToPath(url);
}

/** Resolves with the module's exports. */
export async function compileAndRun(filename: string, source: string): Promise<unknown> {
  return createJiti(filename, options).evalModule(source, { filename, async: true, forceTranspile: true });
}
