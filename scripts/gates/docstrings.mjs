// The docstrings of the public API: each member has one, and each example compiles.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { reportFindings, sources } from "./sources.mjs";

/** Inside the clone, so that "proconsul/..." resolves to the sources through package.json. */
const examplesFolder = ".build/docstring-examples";

const docstringPattern = /\/\*\*.*?\*\//gs;
const lineStartPattern = /^ *\* ?/gm;
/** An example ends at the next tag, or with its docstring. */
const examplePattern = /^@example\n(.*?)(?=^@|\/$(?!\n))/gms;

/** The examples of the client's methods use a client without creating it. */
const declaredClient = 'declare global { const consul: import("proconsul/client").Client; }';

/** Writes each example to a module that is named after its place. Returns their folder. */
function writeExamples(files) {
  const examples = files.flatMap(examplesIn);
  if (examples.length === 0) throw new Error("found no @example, so the search is broken");

  rmSync(examplesFolder, { recursive: true, force: true });
  mkdirSync(examplesFolder, { recursive: true });

  const writeModule = (name, code) => writeFileSync(join(examplesFolder, `${name}.mts`), `${code}\nexport {};\n`);
  writeModule("globals", declaredClient);
  for (const { file, line, code } of examples) writeModule(`${file.replaceAll("/", "_")}-${line}`, code);

  const config = { extends: "../../tsconfig.json", include: ["*.mts"] };
  writeFileSync(join(examplesFolder, "tsconfig.json"), JSON.stringify(config));
  return examplesFolder;
}

function examplesIn({ file, text }) {
  return [...text.matchAll(docstringPattern)].flatMap((docstring) => {
    if (!docstring[0].includes("@example")) return [];

    const firstLine = lineAt(text, docstring.index);
    const content = docstring[0].replace(lineStartPattern, "");
    return [...content.matchAll(examplePattern)].map((example) => ({
      file,
      line: firstLine + lineAt(content, example.index) - 1,
      code: example[1],
    }));
  });
}

const lineAt = (text, offset) => text.slice(0, offset).split("\n").length;

/** Names the exports of all entries, and their public members, that have no docstring. */
async function undocumentedMembers() {
  const { commentOf, isPublic, readEntries } = await import("../docs/declarations.mjs");
  const exported = new Set(readEntries().flatMap(({ groups }) => groups.flatMap(({ exports }) => exports)));

  const findings = [];
  for (const { file, name, comment, node } of exported) {
    if (comment === "") findings.push(`${file}: ${name} has no docstring`);

    const members = node.members ?? node.type?.members ?? [];
    for (const member of members.filter(isPublic)) {
      const memberName = member.name?.getText() ?? "(signature)";
      if (commentOf(member) === "") findings.push(`${file}: ${name}.${memberName} has no docstring`);
    }
  }
  return findings;
}

writeExamples(sources(["core", "adapters", "plugins"], /\.tsx?$/));
reportFindings(await undocumentedMembers());
