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
