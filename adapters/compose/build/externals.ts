/**
 * dist/externals.mjs, which becomes part of an executable that has compiled-in plugins.
 *
 * The build cannot include a package of `-external`, or a module whose name is computed at run
 * time. Bun would look for both in the working directory, where anybody may have put them.
 */
import { existsSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, isAbsolute, join } from "node:path";
import { messageOf } from "../../../core/errors/errors.ts";
import { packageNameOf } from "../loading/package-name.ts";
import { trustedPath } from "../loading/trust.ts";

interface Import {
  readonly path: string;
  readonly importer: string;
}

type Resolver = (request: Import) => { readonly path: string } | undefined;

declare const Bun: {
  plugin(plugin: {
    name: string;
    setup(build: { onResolve(options: { filter: RegExp }, resolver: Resolver): void }): void;
  }): void;
  resolveSync(specifier: string, directory: string): string;
};

/** Bun's virtual directory for the files inside an executable. */
const embeddedFile = /^(?:\/\$bunfs\/|B:[\\/]~BUN[\\/])/i;
const hasScheme = /^[a-z]+:/i;

let installed: Promise<void> | undefined;

/** Makes the executable's code find packages only in the node_modules next to the executable. */
export function confineImports(): Promise<void> {
  installed ??= installResolver(dirname(process.execPath));
  return installed;
}

async function installResolver(directory: string): Promise<void> {
  const packages = join(directory, "node_modules");
  // `require` cannot wait, so this is checked in advance.
  const refusal = await trustedPath(packages).then(() => undefined, messageOf);

  const resolver: Resolver = ({ path, importer }) => {
    const isOfRuntime = path === "bun" || isBuiltin(path) || hasScheme.test(path);
    if (!embeddedFile.test(importer) || isOfRuntime || isAbsolute(path)) return undefined;
    if (path.startsWith(".")) return { path: join(dirname(importer), path) };

    // Without this test, Bun would go on to the parent directories.
    if (!existsSync(join(packages, packageNameOf(path)))) throw notFound(path, `Install it in ${packages}`);
    if (refusal !== undefined) throw notFound(path, `The directory ${packages} is ${refusal}`);
    return { path: Bun.resolveSync(path, directory) };
  };
  Bun.plugin({ name: "externals", setup: (build) => build.onResolve({ filter: /./ }, resolver) });
}

/** Libraries recognize a missing optional dependency by this code. */
function notFound(specifier: string, reason: string): Error {
  const error = new Error(`Cannot find module "${specifier}", which is not compiled into the executable. ${reason}`);
  return Object.assign(error, { code: "MODULE_NOT_FOUND" });
}
