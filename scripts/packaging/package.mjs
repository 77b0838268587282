// Creates the npm package from dist/, which has everything that the program needs, and from the
// types of its exports. Prints the path of the package. With --unpacked, it is a directory:
// that needs no npm, and Deno cannot install a tarball.
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { installPackages } from "../setup/packages.mjs";
import { root, run, thisRuntime } from "../setup/process.mjs";
import { prepareProgram } from "../setup/program.mjs";
import { runScript, scriptCommand } from "../setup/runtimes.mjs";
import { documentFiles } from "./documents.mjs";

const { values: flags, positionals } = parseArgs({ options: { unpacked: { type: "boolean" } }, allowPositionals: true });
const destination = resolve(positionals[0] ?? ".");
const unpackedPath = join(destination, "proconsul");

async function prepare() {
  if (flags.unpacked && existsSync(unpackedPath))
    throw new Error(`${unpackedPath} already exists. Remove it, or name another directory`);

  await installPackages({ dev: true });
  await prepareProgram(thisRuntime);
}

await runScript("package", prepare, flags.unpacked ? thisRuntime : "node");
// These need packages, which a new clone has only now.
const { librariesInDist } = await import("./inventory.mjs");
const { formatNotices } = await import("./licences.mjs");
mkdirSync(destination, { recursive: true });
process.chdir(root);
const out = `.build/package-${process.pid}`;
const { name, version, description, keywords, license, type, engines, exports, optionalDependencies } = JSON.parse(
  readFileSync("package.json", "utf8"),
);

/** Starts the program on all runtimes: `npx`, `bunx --bun` and `deno run -A npm:proconsul`. */
const launcher = "dist/consul.cjs";
const launcherTypes = "./dist/consul.d.cts";

/**
 * Copies a declaration file and all files that it imports. The copies import files as .js, because
 * every version of TypeScript understands that.
 */
function copyTypes(file, seen = new Set()) {
  if (seen.has(file)) return;
  seen.add(file);
  const text = readFileSync(join(out, "all", file), "utf8").replace(/((?:from|import\() ?")(\.[^"]+)\.ts"/g, '$1$2.js"');
  for (const [, named] of text.matchAll(/(?:from|import\() ?"(\.[^"]+)\.js"/g))
    copyTypes(`${join(dirname(file), named)}.d.ts`, seen);
  mkdirSync(join(out, "types", dirname(file)), { recursive: true });
  // The user's `lib` need not know `await using`.
  const library = /Symbol\.(?:asyncD|d)ispose|Disposable\b/.test(text) ? '/// <reference lib="esnext.disposable" />\n' : "";
  // Only authors of Hono middleware need Hono's types, and they have installed it. The same
  // holds for the users of an http.Agent.
  const lenient = text.replace(/^import .* from "(?:hono|node:https)";$/gm, "// @ts-ignore\n$&");
  writeFileSync(join(out, "types", file), library + lenient);
}

/**
 * Returns the conditions of one entry point, and writes the files that they name. `import` and
 * `require` share the code and the declarations, so that each class exists once. The code is ESM,
 * which `require` loads from Node 20.19 and 22.12 on; only the client has builds in CommonJS. The
 * declarations are CommonJS, because TypeScript lets ESM import those under every `module` setting,
 * but not the reverse.
 */
function writeEntry({ types: source, ...modules }) {
  const types = source.replace(/^\.\/(.*)\.ts$/, "./types/$1");
  writeFileSync(join(out, `${types}.d.mts`), `export * from "./${basename(types)}.js";\n`);
  const required = { types: `${types}.d.ts` };
  for (const [condition, file] of Object.entries(modules)) {
    required[condition] = file.replace(/\.mjs$/, ".cjs");
    if (existsSync(join(out, required[condition]))) continue;
    writeFileSync(join(out, required[condition]), `module.exports = require("./${basename(file)}");\n`);
  }
  return { require: required, default: { types: `${types}.d.mts`, ...modules } };
}

try {
  mkdirSync(out, { recursive: true });
  const compilerOptions = {
    noEmit: false,
    declaration: true,
    emitDeclarationOnly: true,
    stripInternal: true,
    rootDir: "../..",
    outDir: "all",
  };
  const sources = Object.values(exports).map(({ types }) => types.replace(/^\.\//, ""));
  const files = sources.map((source) => `../../${source}`);
  writeFileSync(join(out, "types.json"), JSON.stringify({ extends: "../../tsconfig.json", compilerOptions, include: [], files }));
  const [command, ...args] = scriptCommand("node_modules/@typescript/native-preview/bin/tsgo", "-p", join(out, "types.json"));
  run(command, args);
  for (const source of sources) copyTypes(source.replace(/\.ts$/, ".d.ts"));
  cpSync("dist", join(out, "dist"), { recursive: true, filter: (file) => !basename(file).startsWith(".") });
  const documents = documentFiles();
  for (const file of documents) cpSync(file, join(out, file));
  writeFileSync(join(out, "LICENSES-OF-LIBRARIES.md"), formatNotices(librariesInDist()));

  writeFileSync(join(out, "types/package.json"), '{ "type": "commonjs" }\n');
  writeFileSync(join(out, launcherTypes), "export {};\n");
  const entries = Object.fromEntries(Object.entries(exports).map(([path, entry]) => [path, writeEntry(entry)]));
  const subpathTypes = Object.keys(entries)
    .filter((path) => path !== ".")
    .map((path) => [path.slice("./".length), [entries[path].require.types]]);
  // Few agents need koffi, such as those on NFS. The adapters for the other two check the version
  // themselves, because a range would stop the installation for users who need no adapter.
  const peerDependencies = { ...optionalDependencies, "@grpc/grpc-js": "*", undici: "*" };
  const manifest = {
    ...{ name, version, description, keywords, license, type, engines },
    // Without a tag, `npm publish` would make a prerelease the version that everyone installs.
    publishConfig: { tag: version.includes("-") ? "next" : "latest" },
    // Chunks import one another for their effects, such as the polyfill of Reflect.metadata.
    sideEffects: true,
    bin: { consul: launcher },
    // Windows ends a tree of processes through native calls. Other systems skip these packages.
    optionalDependencies: Object.fromEntries(
      ["x64", "arm64"].map((processor) => [`@koromix/koffi-win32-${processor}`, optionalDependencies.koffi]),
    ),
    peerDependencies,
    peerDependenciesMeta: Object.fromEntries(Object.keys(peerDependencies).map((name) => [name, { optional: true }])),
    // TypeScript's `moduleResolution: node10` reads these three instead of `exports`.
    main: entries["."].require.default,
    types: entries["."].require.types,
    typesVersions: { "*": { ...Object.fromEntries(subpathTypes), consul: [launcherTypes] } },
    exports: { ...entries, "./consul": `./${launcher}`, "./package.json": "./package.json" },
    files: ["dist", "types", "LICENSES-OF-LIBRARIES.md", ...new Set(documents.map((file) => file.split("/")[0]))],
  };
  writeFileSync(join(out, "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`);

  if (flags.unpacked) {
    for (const file of ["package.json", ...manifest.files])
      cpSync(join(out, file), join(unpackedPath, file), { recursive: true });
    console.log(unpackedPath);
  } else {
    run("npm", ["pack", "--silent", `./${out}`, "--pack-destination", destination]);
    console.log(join(destination, `${name}-${version}.tgz`));
  }
} finally {
  rmSync(out, { recursive: true, force: true });
}
