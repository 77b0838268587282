// The list of all that the package promises to plugins: names and signatures, without comments.

import { readEntries } from "./declarations.mjs";
import { ts } from "./typescript.mjs";

const listFile = "scripts/gates/plugin-api.txt";
const pluginEntries = ["proconsul/plugin", "proconsul/http", "proconsul/server"];
const namesMax = 150;
const entriesMax = 10;

const header = `// The public interface for plugins. \`scripts/reference api\` writes this file.
// A line that changes or goes may break plugins; see "The public interface" in CONTRIBUTING.md.`;

const exportsOf = ({ groups }) => groups.flatMap((group) => group.exports);

/** Throws if the interface breaks one of its rules. */
export function pluginApiList() {
  const all = readEntries();
  const entries = all.filter(({ name }) => pluginEntries.includes(name));
  const exported = entries.flatMap(exportsOf);
  const errors = [
    all.length > entriesMax && `the package has ${all.length} entries; at most ${entriesMax}`,
    exported.length > namesMax && `${pluginEntries.join(", ")} export ${exported.length} names; at most ${namesMax}`,
    ...entries.map(
      ({ name, source }) => /^export (?:type )?\*/m.test(source.text) && `${name} must list each name, without "export *"`,
    ),
    ...exported.map(({ name, file, comment }) => comment === "" && `${file}: ${name} is public, and needs a doc comment`),
  ].filter(Boolean);
  if (errors.length > 0) throw new Error(errors.join("\n"));

  // A change of a type that a signature mentions breaks plugins, too. A Set visits added items.
  const reachable = new Set(exported);
  for (const declaration of reachable) for (const used of declaration.uses()) reachable.add(used);
  const sections = [
    ...entries.map((entry) => section(entry.name, exportsOf(entry))),
    section(
      "Used above, but not exported",
      [...reachable].filter((declaration) => !exported.includes(declaration)),
    ),
  ];
  return new Map([[listFile, `${header}\n\n${sections.join("\n")}`]]);
}

function section(title, declarations) {
  const printer = ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed });
  const keyOf = ({ name, file }) => `${name} ${file}`;
  const signatures = declarations
    .toSorted((left, right) => (keyOf(left) < keyOf(right) ? -1 : 1))
    .map((declaration) => printer.printFile(ts.createSourceFile("api.ts", declaration.text(), ts.ScriptTarget.Latest)));
  return `// ${title}: ${declarations.length} names\n\n${signatures.join("")}`;
}
