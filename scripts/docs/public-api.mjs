// The list of all that the stable entry points promise: names and signatures, without comments.

import { readEntries } from "./declarations.mjs";
import { ts } from "./typescript.mjs";

const listFile = "scripts/gates/public-api.txt";
const unstableEntry = "proconsul/unstable";

/**
 * The most declarations that an entry point may reach, because all of them are frozen for a major
 * version. Those of the entry points above it in this table do not count.
 */
const foundations = new Map([
  ["proconsul/client", 80],
  ["proconsul/plugin", 100],
]);
/** The same limit for each other entry point, apart from the declarations of the foundations. */
const reachableMax = 40;

/** The main types of `proconsul/unstable`. Exporting one from a stable entry point is no remedy. */
const internalTypes = [
  ...["AgentApi", "AgentConfig", "AgentInternals", "ClusterApi", "Command", "Fields", "StoreApi"],
  ...["InternalContext", "InternalPlugin", "Override", "Token"],
  ...["Runtime", "Clock", "Host", "Storage", "RaftStore", "SnapshotStore", "FileStore"],
];

/** The members that may be marked `@unstable`. The rules do not see the types of such a member. */
const unstableMembers = ["CreateAgentOptions.overrides"];

const header = `// The stable interface of the package. \`scripts/reference api\` writes this file.
// A line that changes or goes may break programs; see "The public interface" in CONTRIBUTING.md.`;

const exportsOf = ({ groups }) => groups.flatMap((group) => group.exports);

/** Throws if the interface breaks one of its rules. */
export function publicApiList() {
  const entries = stableEntries(readEntries());
  const errors = [...ruleErrors(entries), ...unknownInternalTypes(), ...missedViolations()];
  if (errors.length > 0) throw new Error(errors.join("\n"));

  const exported = new Set(entries.flatMap(exportsOf));
  const reachable = reachableFrom(exported);
  const totals = `// ${entries.length} stable entry points export ${exported.size} declarations, and reach ${reachable.length}.\n`;
  const parts = [`${header}\n`, totals, ...entries.map(formatExports), formatSignatures(reachable)];
  return new Map([[listFile, parts.join("\n")]]);
}

function ruleErrors(entries) {
  const exported = new Set(entries.flatMap(exportsOf));
  const reachable = reachableFrom(exported);
  return [...entries.flatMap(sizeErrors), ...reachable.flatMap((declaration) => declarationErrors(declaration, exported))];
}

/** Plants a violation of each rule in the real entry points. A rule that misses it is broken. */
function missedViolations() {
  const entries = readEntries();
  const plant = (fields) => ({ name: "Planted", file: "planted.ts", uses: () => [], unstableMembers: () => [], ...fields });
  const plantTooMany = (limit) => Array.from({ length: limit + 1 }, () => plant());

  const limits = [...foundations, ["proconsul", reachableMax]];
  const violations = [
    ...limits.map(([name, limit]) => [name, plant({ uses: () => plantTooMany(limit) }), `reachable from ${name};`]),
    ["proconsul", plant({ name: "Runtime" }), "Runtime is internal"],
    ["proconsul", plant({ uses: () => [plant({ name: "Hidden" })] }), "Hidden is part of a stable signature"],
    ["proconsul", plant({ unstableMembers: () => ["member"] }), "Planted.member is @unstable"],
  ];

  return violations.flatMap(([entryName, declaration, expected]) => {
    const withPlanted = (entry) => ({ ...entry, groups: [...entry.groups, { exports: [declaration] }] });
    const planted = entries.map((entry) => (entry.name === entryName ? withPlanted(entry) : entry));
    const isFound = ruleErrors(stableEntries(planted)).some((error) => error.includes(expected));
    return isFound ? [] : [`The rules of the API miss a planted violation: "${expected}"`];
  });
}

/** Returns the entry points, each with its `own` declarations and their limit, `ownMax`. */
function stableEntries(allEntries) {
  const entries = allEntries.filter(({ name }) => name !== unstableEntry);
  const counted = new Set();
  const withOwn = (entry, ownMax) => {
    const own = reachableFrom(exportsOf(entry)).filter((declaration) => !counted.has(declaration));
    return { ...entry, own, ownMax };
  };

  const first = [];
  for (const [name, ownMax] of foundations) {
    const entry = entries.find((each) => each.name === name);
    first.push(withOwn(entry, ownMax));
    for (const declaration of first.at(-1).own) counted.add(declaration);
  }
  const others = entries.filter(({ name }) => !foundations.has(name));
  return [...first, ...others.map((entry) => withOwn(entry, reachableMax))];
}

/** A change of any type that a signature mentions can break programs. */
function reachableFrom(declarations) {
  // A Set also visits the items that are added during the loop.
  const reachable = new Set(declarations);
  for (const declaration of reachable) for (const used of declaration.uses()) reachable.add(used);
  return [...reachable];
}

function sizeErrors({ name, own, ownMax }) {
  return own.length > ownMax ? [`${own.length} declarations are reachable from ${name}; at most ${ownMax}`] : [];
}

function declarationErrors(declaration, exported) {
  const { name, file } = declaration;
  const hidden = declaration.unstableMembers().filter((member) => !unstableMembers.includes(`${name}.${member}`));
  return [
    internalTypes.includes(name) && `${file}: ${name} is internal, but a stable entry point reaches it`,
    !exported.has(declaration) && `${file}: ${name} is part of a stable signature. Export it from an entry point, or inline it`,
    ...hidden.map((member) => `${file}: ${name}.${member} is @unstable. Move it to ${unstableEntry}`),
  ].filter(Boolean);
}

/** After a rename, the list of internal types would silently stop protecting that type. */
function unknownInternalTypes() {
  const entry = readEntries().find(({ name }) => name === unstableEntry);
  const names = reachableFrom(exportsOf(entry)).map(({ name }) => name);
  const unknown = internalTypes.filter((name) => !names.includes(name));
  return unknown.map((name) => `scripts/docs/public-api.mjs lists ${name} as internal, but ${unstableEntry} has no such type`);
}

function formatExports(entry) {
  const names = exportsOf(entry).map(({ name }) => `//   ${name}\n`);
  const title = `// ${entry.name}: ${names.length} exports; ${entry.own.length} of at most ${entry.ownMax} reachable declarations`;
  return `${title}\n${names.sort().join("")}`;
}

function formatSignatures(declarations) {
  const printer = ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed });
  const keyOf = ({ name, file }) => `${name} ${file}`;
  return declarations
    .toSorted((left, right) => (keyOf(left) < keyOf(right) ? -1 : 1))
    .map((declaration) => printer.printFile(ts.createSourceFile("api.ts", declaration.text(), ts.ScriptTarget.Latest)))
    .join("");
}
