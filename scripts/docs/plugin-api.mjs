// The list of all that the package promises to plugins: names and signatures, without comments.

import { readEntries } from "./declarations.mjs";
import { ts } from "./typescript.mjs";

const listFile = "scripts/gates/plugin-api.txt";
/** All of these are frozen for a major version, whether they are exported or not. */
const reachableMax = 100;
/** The log, the store, budgets and RPC framing. Only `proconsul/unstable` may lead to them. */
const internalTypes = ["Command", "StoreApi", "InternalContext", "ConnectionBudget", "CacheBudget", "Fields"];

const header = `// The public interface for plugins. \`scripts/reference api\` writes this file.
// A line that changes or goes may break plugins; see "The public interface" in CONTRIBUTING.md.`;

const exportsOf = ({ groups }) => groups.flatMap((group) => group.exports);

/** Throws if the interface breaks one of its rules. */
export function pluginApiList() {
  const entry = readEntries().find(({ name }) => name === "proconsul/plugin");
  const exported = exportsOf(entry);
  const ofClient = reachableFrom(exported.filter(({ file }) => file.startsWith("adapters/client/")));
  const own = reachableFrom(exported).filter((declaration) => !ofClient.includes(declaration));
  const stableEntries = readEntries().filter(({ name }) => name !== "proconsul/unstable");
  const leaked = reachableFrom(stableEntries.flatMap(exportsOf)).filter(({ name }) => internalTypes.includes(name));

  const errors = [
    ...leaked.map(({ name, file }) => `${file}: ${name} is internal, but a stable entry point reaches it`),
    own.length > reachableMax && `${own.length} declarations are reachable from ${entry.name}; at most ${reachableMax}`,
    /^export (?:type )?\*/m.test(entry.source.text) && `${entry.name} must list each name, without "export *"`,
    ...exported.map(({ name, file, comment }) => comment === "" && `${file}: ${name} is public, and needs a doc comment`),
    // Such a member would hide its types from the count.
    ...own.map(({ name, file, node }) => node.getFullText().includes("@unstable") && `${file}: ${name} has an @unstable member`),
  ].filter(Boolean);
  if (errors.length > 0) throw new Error(errors.join("\n"));

  const sections = [section(`Reachable from ${entry.name}`, own), section("The client", ofClient)];
  const names = exported.map(({ name }) => `//   ${name}\n`).sort();
  return new Map([[listFile, `${header}\n\n// Exported:\n${names.join("")}\n${sections.join("\n")}`]]);
}

/** A change of any type that a signature mentions can break plugins. */
function reachableFrom(declarations) {
  // A Set also visits the items that are added during the loop.
  const reachable = new Set(declarations);
  for (const declaration of reachable) for (const used of declaration.uses()) reachable.add(used);
  return [...reachable];
}

function section(title, declarations) {
  const printer = ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed });
  const keyOf = ({ name, file }) => `${name} ${file}`;
  const signatures = declarations
    .toSorted((left, right) => (keyOf(left) < keyOf(right) ? -1 : 1))
    .map((declaration) => printer.printFile(ts.createSourceFile("api.ts", declaration.text(), ts.ScriptTarget.Latest)));
  return `// ${title}: ${declarations.length} names\n\n${signatures.join("")}`;
}
