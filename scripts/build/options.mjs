import { embedPage } from "./page.mjs";

/** The options of esbuild that the program and the tests share. */
export const common = {
  bundle: true,
  format: "esm",
  platform: "node",
  target: "es2023",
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

/**
 * A `define` for the builds that run on Node, Bun and Deno. The client's portable code gets Node's
 * modules from this function, which Node has only from 20.16 on.
 */
export const requireBuiltins = { "globalThis.process.getBuiltinModule": "require" };
