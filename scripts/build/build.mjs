// Builds dist/, which has the program with one entry per runtime. scripts/prepare runs this script.
import { isAscii } from "node:buffer";
import { chmodSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { libraryEntries } from "../packaging/manifest.mjs";
import { root, treeOf } from "../setup/process.mjs";
import { stampLines, writeStamp } from "../setup/stamp.cjs";
import { build, bundledFiles } from "./bundle.mjs";
import { withMergedChunks, withoutNeedlessImports } from "./chunks.mjs";
import { common, trimBarrels } from "./options.mjs";
import { builtinsWithoutRequire, markComputedImports } from "./rebundling.mjs";

process.chdir(root);
const outdir = resolve("dist.new");

/** The maps name the files and lines of the sources, whose text would double the package. */
const sourceMaps = { sourcemap: true, sourcesContent: false };

function annotate(file, code) {
  // This spares Bun the time and memory to transpile a file again. Bun then reads it as Latin-1.
  const lines = isAscii(Buffer.from(code)) ? ["// @bun"] : [];
  writeFileSync(file, [...lines, markComputedImports(code)].join("\n"));
  const map = JSON.parse(readFileSync(`${file}.map`, "utf8"));
  // Bun reads no map without this list.
  const sourcesContent = map.sources.map(() => null);
  writeFileSync(`${file}.map`, JSON.stringify({ ...map, sourcesContent, mappings: ";".repeat(lines.length) + map.mappings }));
}

const entryPoints = {
  build: "adapters/composition/build/release.ts",
  "build-check": "adapters/runtimes/bun/build-check.ts",
  externals: "adapters/composition/build/externals.ts",
};
for (const runtime of ["node", "bun", "deno"]) {
  for (const [name, file] of [
    ["consul", "main"],
    ["embed", "embed"],
    ["cli", "cli"],
  ]) {
    const source = `adapters/runtimes/${runtime}/${file}.ts`;
    if (existsSync(source)) entryPoints[`${name}-${runtime}`] = source;
  }
}
// The other entries of the package are the same for all runtimes. All entries share chunks. So
// there is one class AgentError and one `httpRoutes`, whichever entry they are imported from.
for (const { source, module } of libraryEntries()) entryPoints[basename(module, ".mjs")] ??= source;

const settings = ["package.json", "package-lock.json", "tsconfig.json"];
const sources = [...["core", "adapters", "plugins", "scripts/build"].flatMap(treeOf), ...settings];
// The times are read first, so that an edit during the build causes another build. Some editors
// lock a file with a symbolic link that leads nowhere.
const sourceStamps = stampLines(sources.filter(existsSync));

// Builds into another folder first, and then moves it. A program that starts in the meantime
// finds either the complete old build or the complete new one.
rmSync(outdir, { recursive: true, force: true });
// The rendezvous server is one file without `node:` imports, because it also runs at the edge.
const { rendezvous, client, "client-basic": basicClient, web, edge, ...sharing } = entryPoints;
// Browsers and workerd have chunks of their own, which import no `node:` module either.
await build({
  ...common,
  ...sourceMaps,
  entryPoints: {
    web,
    edge,
    "web-plugin": sharing.plugin,
    "web-features": sharing.features,
    "web-unstable": "adapters/plugin-host/unstable.ts",
  },
  outdir,
  platform: "browser",
  chunkNames: "chunks/web-[hash]",
  plugins: [...common.plugins, trimBarrels],
  banner: {},
  minify: true,
});
const portable = {
  ...common,
  ...sourceMaps,
  outdir,
  platform: "neutral",
  mainFields: ["module", "main"],
  splitting: false,
  banner: {},
};
await build({ ...portable, entryPoints: { rendezvous: "plugins/auto-join/rendezvous/mod.ts" } });
await build({ ...portable, entryPoints: { client: "adapters/client/fetch/fetch.ts" }, minify: true });
// The basic client is for web pages, so it needs no module of Node, Bun or Deno.
const define = { "globalThis.process.getBuiltinModule": "undefined" };
const basicClientBuild = { ...portable, entryPoints: { "client-basic": basicClient }, minify: true, define };
await build(basicClientBuild);
const program = {
  ...common,
  ...sourceMaps,
  plugins: [...common.plugins, trimBarrels, builtinsWithoutRequire],
  banner: {},
  // Where there are sockets, the client has its own connections, and mutual TLS.
  entryPoints: { ...sharing, "client-mesh": client, "rendezvous-disk": rendezvous },
  outdir,
  chunkNames: "chunks/[name]-[hash]",
  minifySyntax: true,
  minifyWhitespace: true,
  // Node prints the whole line that threw an uncaught error, above its message.
  lineLimit: 200,
};
const { outputs } = (await build(await withMergedChunks(program))).metafile;
for (const file of Object.keys(outputs)) if (file.endsWith(".mjs")) annotate(file, withoutNeedlessImports(outputs, file));
// Jest cannot `require` an ES module, and also refuses `import()`.
// An agent does not need these bundles, but they take only about a tenth of the build's time.
// Leaving them out would need a second kind of build, with its own check for changed sources.
const commonJs = {
  format: "cjs",
  outExtension: { ".js": ".cjs" },
  supported: { "dynamic-import": false },
  lineLimit: 200,
  banner: { js: '"use strict";' },
};
await build({ ...basicClientBuild, ...commonJs });
await build({ ...portable, ...commonJs, entryPoints: [join(outdir, "client.mjs")], minify: true });
await build({
  ...portable,
  ...commonJs,
  entryPoints: { "client-mesh": client },
  platform: "node",
  // `createRequire` also takes a path, and the client only compares it.
  define: { "import.meta.url": "__filename" },
  minifySyntax: true,
  minifyWhitespace: true,
});
const nodeFlags = ["adapters/runtimes/node/launcher/node-flags.ts"];
await build({ ...common, entryPoints: nodeFlags, outdir, splitting: false, banner: {} });
await build({
  entryPoints: ["adapters/runtimes/node/launcher/launcher.ts"],
  outfile: join(outdir, "consul.cjs"),
  format: "cjs",
  platform: "node",
  bundle: true,
  // npm writes its wrappers for Windows from this line.
  banner: { js: "#!/usr/bin/env node" },
});
chmodSync(join(outdir, "consul.cjs"), 0o755);
writeFileSync(join(outdir, "consul.d.cts"), "export {};\n");
// The entry for Bun whose processes are called "consul agent".
writeFileSync(join(outdir, "consul"), '// @bun\nimport "./consul.cjs";\n');
// Bun gets these instead of the settings in the current folder. Windows has no /dev/null.
writeFileSync(join(outdir, ".empty.toml"), "");
writeFileSync(join(outdir, ".empty.json"), "{}");
// The licence notices and the SBOM are made from this list.
writeFileSync(join(outdir, ".bundled"), [...bundledFiles].filter(existsSync).join("\n"));
rmSync(resolve("dist"), { recursive: true, force: true });
renameSync(outdir, resolve("dist"));
writeStamp("dist/.built", () => [...sourceStamps, ...stampLines(["dist", "dist/chunks"])]);
