// Builds types/, which has the declarations of the package's entry points. It is apart from dist/,
// because `npm start` replaces dist/ without the compiler. Paths are relative to the clone.
//
// The client's CommonJS builds share the declarations, so that each class exists once. These are
// CommonJS, because TypeScript lets ESM import those under every `module` setting, but not the
// reverse.
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { run } from "../setup/process.mjs";
import { scriptCommand } from "../setup/runtimes.mjs";
import { libraryEntries } from "./manifest.mjs";

const work = ".build/declarations";
const compiled = join(work, "all");
const reachable = join(work, "types");

export function writeDeclarations() {
  const sources = libraryEntries().map(({ source }) => join(source));
  rmSync(work, { recursive: true, force: true });
  mkdirSync(work, { recursive: true });
  compile();

  const copied = new Set();
  for (const source of sources) {
    const stem = source.replace(/\.ts$/, "");
    copyWithImports(`${stem}.d.ts`, copied);
    writeFileSync(join(reachable, `${stem}.d.mts`), `export * from "./${basename(stem)}.js";\n`);
  }
  writeFileSync(join(reachable, "package.json"), '{ "type": "commonjs" }\n');

  rmSync("types", { recursive: true, force: true });
  renameSync(reachable, "types");
  rmSync(work, { recursive: true });
}

function compile() {
  const compilerOptions = {
    noEmit: false,
    // `scripts/check types` reports type errors. They should not fail `npm install` in a clone.
    noCheck: true,
    declaration: true,
    emitDeclarationOnly: true,
    stripInternal: true,
    // Otherwise a build inside node_modules imports inferred types by the package's name.
    customConditions: [],
    rootDir: "../..",
    outDir: basename(compiled),
  };
  // Bun builds a Git dependency inside node_modules. There, the compiler would take a file that is
  // only imported for part of a library, and emit nothing for it.
  const include = ["core", "adapters", "plugins"].map((folder) => `../../${folder}/**/*.ts`);
  // No entry point imports the web UI's page, and its inferred types name Preact's inner packages.
  const exclude = ["../../plugins/ui/page"];
  const project = join(work, "tsconfig.json");
  writeFileSync(project, JSON.stringify({ extends: "../../tsconfig.json", compilerOptions, include, exclude }));

  const [command, ...args] = scriptCommand("node_modules/typescript/bin/tsc", "-p", project);
  run(command, args);
}

/**
 * Copies a declaration file and all files that it imports. The copies import files as .js, because
 * every version of TypeScript understands that.
 */
function copyWithImports(file, copied) {
  if (copied.has(file)) return;
  copied.add(file);

  const text = readFileSync(join(compiled, file), "utf8").replace(/((?:from|import\() ?")(\.[^"]+)\.ts"/g, '$1$2.js"');
  for (const [, imported] of text.matchAll(/(?:from|import\() ?"(\.[^"]+)\.js"/g))
    copyWithImports(`${join(dirname(file), imported)}.d.ts`, copied);

  // The user's `lib` need not know `await using`.
  const library = /Symbol\.(?:asyncD|d)ispose|Disposable\b/.test(text) ? '/// <reference lib="esnext.disposable" />\n' : "";
  // Only authors of Hono middleware need Hono's types, and they have installed it. The same
  // holds for the users of an http.Agent.
  const lenient = text.replace(/^import .* from "(?:hono|node:https)";$/gm, "// @ts-ignore\n$&");
  mkdirSync(join(reachable, dirname(file)), { recursive: true });
  writeFileSync(join(reachable, file), library + lenient);
}
