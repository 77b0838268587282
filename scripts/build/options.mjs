import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { embedPage } from "./page.mjs";

/** The options of esbuild that all bundles of the program share. */
export const common = {
  bundle: true,
  format: "esm",
  platform: "node",
  target: "es2025",
  outExtension: { ".js": ".mjs" },
  splitting: true,
  plugins: [embedPage],
  logLevel: "warning",
  // A native library, which is installed and not bundled.
  external: ["koffi"],
  // Bundled CommonJS libraries call `require`, which does not exist in an ES module.
  banner: {
    js: 'import { createRequire as __createRequire } from "node:module"; const require = __createRequire(import.meta.url ?? process.execPath);',
  },
};

/** The files that only export names of other files, for plugins. */
const barrel = /[\\/](?:(?:agent|http)[\\/]extension|plugin[\\/]mod)\.ts$/;

/**
 * An esbuild plugin that gives each importer a copy of a barrel file, with only the statements that
 * it uses. When esbuild splits code, one name from a barrel loads the files of all its names, even
 * with `sideEffects: false`. A client agent would then load the catalog of a server.
 */
export const trimBarrels = {
  name: "barrels",
  setup(program) {
    program.onResolve({ filter: barrel }, ({ kind, importer, path, resolveDir }) => {
      if (kind !== "import-statement") return undefined;
      const source = readFileSync(importer, "utf8");
      const lists = [...source.matchAll(/\{([^{}]*)\} from "(.*)"/g)].filter((match) => match[2] === path);
      // Any other form, such as `import *`, needs the whole file.
      if (lists.length < source.split(`"${path}"`).length - 1) return undefined;
      return { path: resolve(resolveDir, path), suffix: `?${lists.flatMap(([, list]) => valueNames(list))}` };
    });
    program.onLoad({ filter: barrel }, ({ path, suffix }) => {
      if (suffix === "") return undefined;
      const used = new Set(suffix.match(/\w+/g));
      const trim = (statement, list) => (valueNames(list).some((name) => used.has(name)) ? statement : "");
      return { contents: readFileSync(path, "utf8").replace(/^export \{([^}]*)\} from .*/gm, trim), loader: "ts" };
    });
  },
};

const valueNames = (list) => list.replace(/\btype \w+/g, "").match(/\w+/g) ?? [];
