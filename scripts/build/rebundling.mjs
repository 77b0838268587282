// Users pass dist/ through their own bundlers, which replace or warn about every import that they
// cannot follow. tests/targets/long/bundlers.test.ts runs those bundlers.
import { isBuiltin } from "node:module";

/**
 * An esbuild plugin that gives CommonJS libraries their built-in modules without `require`. An ES
 * module would need `createRequire` for that, which webpack replaces with a function that throws.
 */
export const builtinsWithoutRequire = {
  name: "builtins",
  setup(program) {
    program.onResolve({ filter: /^[a-z]/ }, ({ kind, path, importer }) => {
      // Every embedded agent loads agent-base. On Node, `import` of node:http also loads undici.
      const isRequired = kind === "require-call" || /[\\/]agent-base[\\/]/.test(importer);
      const isRequiredBuiltin = isRequired && isBuiltin(path);
      // A library may import `createRequire` itself, as jiti does.
      const hasCreateRequire = path === "node:module" || path === "module";
      return isRequiredBuiltin || hasCreateRequire ? { path, namespace: "builtin" } : undefined;
    });
    program.onLoad({ filter: /./, namespace: "builtin" }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule(${JSON.stringify(path)});`,
    }));
  },
};

/** An `import()` of a variable in minified code. The look-behind excludes methods of that name. */
const computedImport = /(?<=(?:[>?:=(]|\bawait|\breturn)\s?)import\((?=\n?[A-Za-z_])/g;

/**
 * Tells bundlers to leave the imports of plugin files to the runtime. The comments cannot be in the
 * sources, because esbuild drops them when it minifies, and one such import is in a library.
 */
export function markComputedImports(code) {
  return code.replace(computedImport, "import(/* webpackIgnore: true */ /* @vite-ignore */");
}
