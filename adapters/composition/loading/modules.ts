/** Finds and imports modules. The compiler is large, so a plain module is loaded without it. */

import { lstat, readFile, stat } from "node:fs/promises";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { PluginEntry } from "../../../core/config/plugins.ts";
import { exportedPlugin } from "../../plugin-host/parse.ts";
import { packageNameOf } from "./package-name.ts";
import { trustedPath } from "./trust.ts";
import { stackFilesOf } from "./uncaught.ts";

/** Returns an absolute path. A name without "./" is a file or, failing that, a package. */
export async function findModule({ module, namedIn }: PluginEntry): Promise<string> {
  const folder = resolve(namedIn === undefined ? "." : dirname(namedIn));
  const path = resolve(folder, module);
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  if (found?.isFile()) return path;

  const isPath = module.startsWith(".") || isAbsolute(module);
  if (isPath && found?.isDirectory()) return findInDirectory(path);
  if (isPath) throw new Error(`there is no file ${path}`);

  const main = (await import("./compiler.ts")).findPackage(module, folder);
  if (main !== undefined) {
    await requireTrustedLookup(lookupPathsOf(module, folder));
    return main;
  }

  if (found?.isDirectory()) throw new Error(`no such package is installed. For the directory, write "./${module}"`);
  throw new Error(
    `there is no file ${path}, and no such package is installed in ${folder} or above it. If it is installed elsewhere, name its directory, such as "./plugins/node_modules/${module}"`,
  );
}

async function findInDirectory(directory: string): Promise<string> {
  await requireTrustedLookup([directory, join(directory, "package.json")]);

  const main = (await import("./compiler.ts")).findPackageAt(directory);
  if (main !== undefined) return main;
  throw new Error(
    `the directory ${directory} has no entry point. Build the package, check "exports" or "main" in its package.json, or name a file`,
  );
}

/** Returns the paths that determine which file a package name resolves to. */
function lookupPathsOf(module: string, folder: string): readonly string[] {
  const installed = join(folder, "node_modules", packageNameOf(module));
  const here = [join(folder, "package.json"), join(folder, "node_modules"), installed, join(installed, "package.json")];
  return dirname(folder) === folder ? here : [...here, ...lookupPathsOf(module, dirname(folder))];
}

/**
 * Another user's link or package.json, as in /tmp/node_modules, could point to a script that root
 * owns.
 */
async function requireTrustedLookup(paths: readonly string[]): Promise<void> {
  for (const path of paths) if (await lstat(path).catch(() => undefined)) await trustedPath(path);
}

const importsMoreThanBuiltIns = /\b(?:from|import)[\s(]*["'](?!node:)/;

/** Runs the module, and resolves with its default export. */
export async function importDefault(file: string): Promise<unknown> {
  const source = await readFile(file, "utf8");
  const compiled = async () => (await import("./compiler.ts")).compileAndRun(file, source);
  const isPlain = file.endsWith(".mjs") && !importsMoreThanBuiltIns.test(source);
  // A Node single executable cannot import files, and each version words that error differently, so
  // any failure is retried with the compiler, which also reports the line of a syntax error. But a
  // module that has already run must not run again.
  const retried = (error: unknown) => (stackFilesOf(error).includes(file) ? Promise.reject(error) : compiled());
  const exported = await (isPlain ? import(pathToFileURL(file).href).catch(retried) : compiled());
  return exportedPlugin(exported);
}
