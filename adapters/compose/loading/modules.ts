/** Finds and imports modules. The compiler is large, so a plain module is loaded without it. */
import { readFile, stat } from "node:fs/promises";
import { dirname, isAbsolute, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { PluginEntry } from "../../../core/config/plugins.ts";
import { filesOf } from "./strays.ts";

/** Gives an absolute path. A name without "./" is a file or, failing that, a package. */
export async function findModule({ module, namedIn }: PluginEntry): Promise<string> {
  const folder = resolve(namedIn === undefined ? "." : dirname(namedIn));
  const path = resolve(folder, module);
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  if (found?.isFile()) return path;
  const isPath = module.startsWith(".") || isAbsolute(module);
  const main = isPath && !found?.isDirectory() ? undefined : (await import("./compiler.ts")).findPackage(module, folder);
  if (main !== undefined) return main;
  throw new Error(`there is no file ${path}${isPath ? "" : `, and no such package is installed in ${folder} or above it`}`);
}

const importsMoreThanBuiltIns = /\b(?:from|import)[\s(]*["'](?!node:)/;

/** Runs the module, and resolves with its default export. */
export async function importDefault(file: string): Promise<unknown> {
  const source = await readFile(file, "utf8");
  const compiled = async () => (await import("./compiler.ts")).compileAndRun(file, source);
  const isPlain = file.endsWith(".mjs") && !importsMoreThanBuiltIns.test(source);
  // A single executable of Node cannot import files, and each version says so in other words. The
  // compiler also names the line of a syntax error. A module that has run must not run again.
  const retried = (error: unknown) => (filesOf(error).includes(file) ? Promise.reject(error) : compiled());
  const exported = await (isPlain ? import(pathToFileURL(file).href).catch(retried) : compiled());
  return exported?.default ?? exported;
}
