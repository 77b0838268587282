// Bundles app.mjs in the current directory, with the settings of docs/guides/embedding.md.
// Warnings go to standard error.
// usage: node bundle.mjs TOOLS BUNDLER server|edge OUTPUT
import { createRequire } from "node:module";
import { basename, dirname } from "node:path";
import { promisify } from "node:util";

const [tools, bundler, target, output] = process.argv.slice(2);
const loadTool = createRequire(tools);
const isServer = target === "server";
const entry = "./app.mjs";
const directory = dirname(output);
const filename = basename(output);

const bundlers = {
  async webpack() {
    const stats = await promisify(loadTool("webpack"))({
      mode: "production",
      target: isServer ? "node" : "webworker",
      entry,
      output: { path: directory, filename, asyncChunks: isServer },
      // Minifying would take most of the test's time.
      optimization: { minimize: false },
      performance: false,
    });
    if (stats.hasErrors() || stats.hasWarnings()) console.error(stats.toString("errors-warnings"));
  },

  async rollup() {
    const { nodeResolve } = loadTool("@rollup/plugin-node-resolve");
    const bundle = await loadTool("rollup").rollup({ input: entry, plugins: [nodeResolve({ exportConditions: ["node"] })] });
    await bundle.write({ dir: directory, entryFileNames: filename, chunkFileNames: "[hash].mjs" });
  },

  async vite() {
    const input = isServer ? { ssr: entry } : { lib: { entry, formats: ["iife"], name: "app", fileName: () => filename } };
    const build = { ...input, outDir: directory, emptyOutDir: false };
    await loadTool("vite").build({ logLevel: "warn", ssr: { noExternal: true }, build });
  },

  async esbuild() {
    const { build } = await import("esbuild");
    const platform = isServer ? { platform: "node" } : { conditions: ["workerd"], format: "esm" };
    await build({ ...platform, entryPoints: [entry], bundle: true, outfile: output });
  },
};

await bundlers[bundler]();
