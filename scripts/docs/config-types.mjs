// The TypeScript types of the configuration's keys, with the texts of configuration.md as their
// docstrings. Plain interfaces give editors and error messages more than types that are computed.
import { describedRows } from "./configuration.mjs";
import { fill } from "./markdown.mjs";

export const configTypesFile = "core/config/input-keys.ts";

const columnsMax = 100;

const header = `// scripts/reference generates this file from the tables in core/config/schema, and from
// scripts/docs/descriptions. Do not edit it.`;

const keyTypes = {
  string: "string",
  bool: "boolean",
  int: "number",
  uint: "number",
  uint64: "number",
  float: "number",
  duration: "string",
  // This allows `retry_join: [agent.joinAddress]`. An undefined item is rejected at run time.
  strings: "readonly (string | undefined)[]",
  map: "Readonly<Record<string, string>>",
  listMap: "Readonly<Record<string, readonly string[]>>",
  data: "object",
  object: "object",
  objects: "readonly object[]",
  check: "CheckDefinitionInput",
  checks: "readonly CheckDefinitionInput[]",
  service: "ServiceDefinitionInput",
  services: "readonly ServiceDefinitionInput[]",
};

const definitionTypes = { ...keyTypes, duration: "number | string", strings: "readonly string[]" };

const definitionNote = `\`agent.local\` also accepts keys in camelCase, and durations in milliseconds. In \`config\`, write
  keys in snake_case, and durations as strings such as "10s".`;

export function configTypes(tables) {
  const { agent, definitions } = describedRows(tables);

  // `ConfigInput` declares the keys that belong to plugins.
  const agentKeys = agent.filter(({ key }) => key !== "plugins").map((row) => ({ ...row, type: keyTypes[row.type] }));
  const definitionKeys = (block) =>
    definitions
      .filter(({ key, ignored }) => key.startsWith(`${block}.`) && !ignored)
      .map((row) => ({ ...row, key: row.key.slice(block.length + 1), type: definitionType(row) }));

  const interfaces = [
    ["ConfigKeys", "The keys of a configuration file that do not belong to a plugin.", agentKeys, false],
    ["ServiceDefinitionInput", `A service, as in a configuration file. ${definitionNote}`, definitionKeys("service"), true],
    ["CheckDefinitionInput", `A health check, as in a configuration file. ${definitionNote}`, definitionKeys("check"), true],
  ].map(([name, text, rows, hasCamelCase]) => {
    const members = formatMembers(buildTree(rows), "  ", hasCamelCase);
    return `${docstring(text, "")}\nexport interface ${name} {\n${members}\n}`;
  });
  return `${[header, ...interfaces].join("\n\n")}\n`;
}

/** A port may also be a string of digits, as in an environment variable. */
const definitionType = ({ key, type }) => (key.endsWith(".port") ? "number | string" : definitionTypes[type]);

/** Returns a Map from each name to its row or, for a block, to the Map of its keys. */
function buildTree(rows) {
  const root = new Map();
  for (const row of rows) {
    // A dot before a digit belongs to the name.
    const names = row.key.split(/\.(?!\d)/);
    let block = root;
    for (const name of names.slice(0, -1)) {
      if (!block.has(name)) block.set(name, new Map());
      block = block.get(name);
    }
    block.set(names.at(-1), row);
  }
  return root;
}

function formatMembers(block, indent, hasCamelCase) {
  const lines = [];
  for (const [part, value] of block) {
    const isBlock = value instanceof Map;
    const isList = part.endsWith("[]");
    const name = isList ? part.slice(0, -2) : part;
    const item = isBlock ? `{\n${formatMembers(value, `${indent}  `, hasCamelCase)}\n${indent}}` : `${value.type} | undefined`;
    const type = isList ? `readonly ${item}[]` : item;

    if (name === "*") {
      lines.push(`${indent}readonly [name: string]: ${type};`);
      continue;
    }

    const blockText = isList ? `The list of \`${name}\` blocks.` : `The block \`${name}\`.`;
    const property = name.includes(".") ? JSON.stringify(name) : name;
    lines.push(docstring(isBlock ? blockText : value.text, indent), `${indent}readonly ${property}?: ${type};`);

    const camelCase = name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
    if (hasCamelCase && camelCase !== name)
      lines.push(docstring(`The same as \`${name}\`.`, indent), `${indent}readonly ${camelCase}?: ${type};`);
  }
  return lines.join("\n");
}

function docstring(markdown, indent) {
  // The links are relative to configuration.md.
  const text = markdown.replace(/\[([^\]]+)\]\([^)]+\)/g, "$1").replace(/\s+/g, " ");
  if (text.includes("*/")) throw new Error(`This description would end its docstring: ${text}`);

  const oneLine = `${indent}/** ${text} */`;
  if (oneLine.length <= columnsMax) return oneLine;

  const margin = `${indent} * `;
  return `${indent}/**\n${fill(text, margin, margin)}\n${indent} */`;
}
