// docs/reference/library: a page for each entry of the package. A declaration is shown as it is
// written, with its comments, and links to the types that it uses.
import { commentOf, readEntries } from "./declarations.mjs";
import { readDescriptions } from "./descriptions.mjs";
import { anchor, code, fenced, fill, item, link, page } from "./markdown.mjs";

export const libraryFolder = "docs/reference/library";

const source = "the types of the package";
const fileOf = ({ name }) => `${name.replace("proconsul/", "").replaceAll("/", "-")}.md`;
const exportsOf = ({ groups }) => groups.flatMap((group) => group.exports);

export function libraryPages() {
  const all = readEntries();
  const sections = readDescriptions("library", { known: all.map(({ name }) => name) });
  const entries = sections
    .flatMap((section) => section.entries)
    .map(([name, summary]) => ({ ...all.find((entry) => entry.name === name), summary }));
  const places = placesOf(entries);
  const pages = entries.map((entry) => [fileOf(entry), entryPage(entry, places)]);
  const index = ["README.md", indexPage(sections, entries, places)];
  return new Map([index, ...pages].map(([file, text]) => [`${libraryFolder}/${file}`, text]));
}

/**
 * Gives each declaration a heading on the page of the first entry that exports it. A type that no
 * entry exports goes to the first page that needs it.
 */
function placesOf(entries) {
  const places = new Map();
  const place = (declaration, entry, isExported) => {
    if (places.has(declaration)) return;
    const { keyword, name, file } = declaration;
    const taken = [...places.values()].some((other) => other.entry === entry && other.anchor === anchor(`${keyword} ${name}`));
    const heading = `${keyword} ${code(name)}${taken ? ` of ${file.split("/").at(-1)}` : ""}`;
    places.set(declaration, { entry, heading, anchor: anchor(heading), isExported });
  };
  for (const entry of entries) for (const declaration of exportsOf(entry)) place(declaration, entry, true);
  // A Map also visits the keys that are added meanwhile.
  for (const [declaration, { entry }] of places) for (const used of declaration.uses()) place(used, entry, false);
  return places;
}

function linkTo(declaration, places, from) {
  const place = places.get(declaration);
  return link(code(declaration.name), place.heading, place.entry === from ? "" : fileOf(place.entry));
}

function entryPage(entry, places) {
  const isHere = (declaration) => places.get(declaration).entry === entry;
  const links = (declarations) => declarations.map((each) => linkTo(each, places, entry)).join(", ");
  const section = (declaration) => {
    const uses = declaration.uses().filter((used) => used !== declaration);
    return [
      `### ${places.get(declaration).heading}`,
      fenced("ts", declaration.text()),
      prose(declaration.comment),
      uses.length > 0 && fill(`Uses ${links(uses)}.`),
    ];
  };
  const groups = entry.groups.map(({ comment, exports }) => {
    const title = /^.*?(?=\.(?: |$)|$)/.exec(comment)[0] || "Exports";
    const rest = comment.slice(title.length + 1).trim();
    return [`## ${title}`, prose(rest), fill(`${links(exports)}.`), exports.filter(isHere).map(section)];
  });
  const unexported = [...places].filter(([, place]) => place.entry === entry && !place.isExported).map(([each]) => each);
  return page(source, [
    `# ${code(entry.name)}`,
    fill(entry.summary),
    entry.comment.match(/```ts\n.*?```/gs) ?? [],
    groups,
    unexported.length > 0 && [
      "## Types that are not exported",
      "The declarations above use these types, which cannot be imported by name.",
      unexported.sort((left, right) => (left.name < right.name ? -1 : 1)).map(section),
    ],
  ]);
}

/** A comment as Markdown. A paragraph with indented lines is a list or a picture: it is kept. */
function prose(comment) {
  const paragraphs = comment
    .replace(/\{@link\s+([^}]+)\}/g, "`$1`")
    .match(/```.*?```|\S.*?(?=\n\n|\n```|$)|(?<=\n\n) .*?(?=\n\n|$)/gs);
  return (paragraphs ?? []).map((text) => {
    if (text.startsWith("```")) return text;
    if (/^ /m.test(text)) return fenced("text", text);
    return fill(text.replace(/(`[^`]*`)|[<*]/g, (found, span) => span ?? `\\${found}`));
  });
}

function indexPage(sections, entries, places) {
  const declarations = [...places.keys()];
  const named = (name) => declarations.find((declaration) => declaration.name === name);
  const to = (name) => linkTo(named(name), places);
  const explained = (label, comment) => {
    if (comment === "") throw new Error(`${label} needs a comment for ${libraryFolder}/README.md`);
    return item(`${label}: ${prose(comment)[0]}`);
  };
  const hooks = named("HookTypes").node.members.map((kind) => [
    `### ${code(kind.name.text)} hooks`,
    prose(commentOf(kind)),
    kind.type.members.map((hook) => explained(code(hook.name.text), commentOf(hook))).join("\n"),
  ]);
  const points = declarations
    .filter(({ keyword, node }) => keyword === "const" && node.type?.getText().startsWith("ExtensionPoint<"))
    .map((point) => explained(`${linkTo(point, places)} of ${code(places.get(point).entry.name)}`, point.comment));
  const listed = ([name, summary]) =>
    item(`[${code(name)}](${fileOf(entries.find((entry) => entry.name === name))}): ${summary}`);
  return page(source, [
    "# Library and plugin API",
    fill("The package `proconsul` has the entries below. Each page shows the declarations of one entry, with their comments."),
    sections.map((section) => [`## ${section.title}`, section.entries.map(listed).join("\n")]),
    "## Hooks",
    fill(`The \`setup\` of a ${to("Plugin")} subscribes with \`context.hooks.onNotify(name, listener)\` or
      \`context.hooks.onFilter(name, change)\`. ${to("HookTypes")} has the type of each value.`),
    hooks,
    "## Extension points",
    fill(`A plugin adds to an ${to("ExtensionPoint")} with \`context.extend(point, extension)\`, and reads what others have
      added with \`context.extensions(point)\`.`),
    points.join("\n"),
  ]);
}
