// Writes each `@example` of a docstring to a module that is named after its place, for
// `npm run check:docstrings` to compile.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { sources } from "./sources.mjs";

/** Inside the clone, so that "proconsul/..." resolves to the sources through package.json. */
const examplesFolder = ".build/docstring-examples";

const docstringPattern = /\/\*\*.*?\*\//gs;
const lineStartPattern = /^ *\* ?/gm;
/** An example ends at the next tag, or with its docstring. */
const examplePattern = /^@example\n(.*?)(?=^@|\/$(?!\n))/gms;

/** The examples of the client's methods use a client without creating it. */
const declaredClient = 'declare global { const consul: import("proconsul/client").Client; }';

const examples = sources(["core", "adapters", "plugins"], /\.tsx?$/).flatMap(examplesIn);
if (examples.length === 0) throw new Error("found no @example, so the search is broken");

rmSync(examplesFolder, { recursive: true, force: true });
mkdirSync(examplesFolder, { recursive: true });
writeModule("globals", declaredClient);
for (const { name, code } of examples) writeModule(name, code);
writeFileSync(join(examplesFolder, "tsconfig.json"), JSON.stringify({ extends: "../../tsconfig.json", include: ["*.mts"] }));

function examplesIn({ file, text }: { file: string; text: string }): { name: string; code: string }[] {
  return [...text.matchAll(docstringPattern)].flatMap((docstring) => {
    if (!docstring[0].includes("@example")) return [];

    const firstLine = lineAt(text, docstring.index);
    const content = docstring[0].replace(lineStartPattern, "");
    return [...content.matchAll(examplePattern)].map((example) => ({
      name: `${file.replaceAll("/", "_")}-${firstLine + lineAt(content, example.index) - 1}`,
      code: example[1]!,
    }));
  });
}

function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length;
}

function writeModule(name: string, code: string): void {
  writeFileSync(join(examplesFolder, `${name}.mts`), `${code}\nexport {};\n`);
}
