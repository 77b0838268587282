// docs/reference/library: a page for each entry of the package. A declaration is shown as it is
// written, with its comments, and links to the types that it uses.
import { configTypesFile } from "./config-types.mjs";
import { commentOf, readEntries } from "./declarations.mjs";
import { readDescriptions } from "./descriptions.mjs";
import { anchor, code, fenced, fill, item, link, page } from "./markdown.mjs";

export const libraryFolder = "docs/reference/library";

const unstableEntry = "proconsul/unstable";
const source = "the types of the package";
const fileOf = ({ name }) => `${name.replace("proconsul/", "").replaceAll("/", "-")}.md`;
const exportsOf = ({ groups }) => groups.flatMap((group) => group.exports);

export function libraryPages() {
  const all = readEntries().filter(({ name }) => name !== unstableEntry);
  const sections = readDescriptions("library", { known: all.map(({ name }) => name) });
  const entries = sections
    .flatMap((section) => section.entries)
    .map(([name, summary]) => ({ ...all.find((entry) => entry.name === name), summary }));
  const locations = locationsOf(entries);
  const pages = entries.map((entry) => [fileOf(entry), entryPage(entry, locations)]);
  const index = ["README.md", indexPage(sections, entries, locations)];
  return new Map([index, ...pages].map(([file, text]) => [`${libraryFolder}/${file}`, text]));
}

/**
 * Gives each declaration a heading on the page of one entry that exports it: the entry that is
 * named like one of the declaration's folders, or else the first.
 */
function locationsOf(entries) {
  const locations = new Map();
  const assignLocation = (declaration, entry) => {
    if (locations.has(declaration)) return;
    const { keyword, name, file } = declaration;
    const taken = [...locations.values()].some((other) => other.entry === entry && other.anchor === anchor(`${keyword} ${name}`));
    const heading = `${keyword} ${code(name)}${taken ? ` of ${file.split("/").at(-1)}` : ""}`;
    locations.set(declaration, { entry, heading, anchor: anchor(heading) });
  };
  const homeOf = (declaration) => {
    // The folder plugin-host counts as "plugin".
    const folders = declaration.file.split("/").slice(1, -1);
    const names = folders.map((folder) => `proconsul/${folder.replace(/-host$/, "")}`);
    return entries.find((entry) => names.includes(entry.name) && exportsOf(entry).includes(declaration));
  };
  for (const entry of entries)
    for (const declaration of exportsOf(entry)) assignLocation(declaration, homeOf(declaration) ?? entry);
  return locations;
}

function linkTo(declaration, locations, from) {
  const location = locations.get(declaration);
  if (location === undefined) throw new Error(`${declaration.file}: no entry point exports ${declaration.name}`);
  return link(code(declaration.name), location.heading, location.entry === from ? "" : fileOf(location.entry));
}

function entryPage(entry, locations) {
  const isHere = (declaration) => locations.get(declaration).entry === entry;
  const links = (declarations) => declarations.map((each) => linkTo(each, locations, entry)).join(", ");
  const section = (declaration) => {
    const uses = declaration.uses().filter((used) => used !== declaration);
    const hasConfigKeys = declaration.file === configTypesFile;
    return [
      `### ${locations.get(declaration).heading}`,
      !hasConfigKeys && fenced("ts", declaration.text()),
      prose(declaration.comment),
      hasConfigKeys && "[The configuration reference](../configuration.md) lists its keys.",
      uses.length > 0 && fill(`Uses ${links(uses)}.`),
    ];
  };
  const groups = entry.groups.map(({ comment, exports }) => {
    const title = /^.*?(?=\.(?: |$)|$)/.exec(comment)[0] || "Exports";
    const rest = comment.slice(title.length + 1).trim();
    return [`## ${title}`, prose(rest), fill(`${links(exports)}.`), exports.filter(isHere).map(section)];
  });
  return page(source, [`# ${code(entry.name)}`, fill(entry.summary), entry.comment.match(/```ts\n.*?```/gs) ?? [], groups]);
}

/** A comment as Markdown. A paragraph with indented lines is a list or a picture: it is kept. */
function prose(comment) {
  const paragraphs = comment
    .replace(/^@example\n(.*?)(?=\n@|$(?!\n))/gms, "\n```ts\n$1\n```\n")
    .replace(/^@throws (?:\{(\w+)\} )?/gm, (_, type) => (type ? `\nThrows \`${type}\`: ` : "\nThrows: "))
    .replace(/\{@link\s+([^}]+)\}/g, "`$1`")
    .match(/```.*?```|\S.*?(?=\n\n|\n```|$)|(?<=\n\n) .*?(?=\n\n|$)/gs);
  return (paragraphs ?? []).map((text) => {
    if (text.startsWith("```")) return text;
    if (/^ /m.test(text)) return fenced("text", text);
    return fill(text.replace(/(`[^`]*`)|[<*]/g, (found, span) => span ?? `\\${found}`));
  });
}

function indexPage(sections, entries, locations) {
  const declarations = [...locations.keys()];
  const named = (name) => declarations.find((declaration) => declaration.name === name);
  const to = (name) => linkTo(named(name), locations);
  const explained = (label, comment) => {
    if (comment === "") throw new Error(`${label} needs a comment for ${libraryFolder}/README.md`);
    return item(`${label}: ${prose(comment)[0]}`);
  };
  const membersOf = (name) =>
    named(name)
      .node.members.map((member) => explained(code(member.name.text), commentOf(member)))
      .join("\n");
  const listed = ([name, summary]) =>
    item(`[${code(name)}](${fileOf(entries.find((entry) => entry.name === name))}): ${summary}`);
  return page(source, [
    "# Library and plugin API",
    fill("The package `proconsul` has the entries below. Each page shows the declarations of one entry, with their comments."),
    sections.map((section) => [`## ${section.title}`, section.entries.map(listed).join("\n")]),
    fill(`${code(unstableEntry)} has the internals that built-in features use. Any release may change them, so they are
      documented only in the package's type declarations.`),
    fill(`[The guide to plugins](../../guides/plugins.md) shows how to write and load a plugin.
      [The client's guide](../../guides/client.md) explains its error codes and limits.`),
    "## The context of a plugin",
    fill(`The \`setup\` of a ${to("Plugin")} receives a ${to("PluginContext")} with these members:`),
    membersOf("PluginContext"),
    "## Events",
    fill(`A plugin subscribes with \`on(name, listener)\`. ${to("PluginEvents")} has the type of each value.`),
    membersOf("PluginEvents"),
  ]);
}
