// Writes Markdown that reads well as plain text, too.

const columnsMax = 100;

/** Joins blocks into a page that says where it comes from. Empty blocks are left out. */
export function page(source, blocks) {
  const notice = fill(`<!-- scripts/reference generates this file from ${source}. -->`);
  return `${[notice, ...blocks.flat(Infinity).filter(Boolean)].join("\n\n")}\n`;
}

/** Fills lines with a paragraph. The first begins with `firstIndent`, the others with `indent`. */
export function fill(text, indent = "", firstIndent = "") {
  // A word that would begin a list, a heading or a block of HTML stays with the one before it.
  const [first, ...words] = text.trim().split(/\s+(?!\s|(?:[-+*>|]|#+|\d+[.)])\s|<)/);
  const lines = [firstIndent + first];
  for (const word of words.map((each) => each.replace(/\s+/g, " "))) {
    if (lines.at(-1).length + 1 + word.length > columnsMax) lines.push(indent + word);
    else lines[lines.length - 1] += ` ${word}`;
  }
  return lines.join("\n");
}

export const item = (text) => fill(`- ${text}`, "  ");
export const code = (text) => `\`${text}\``;
export const fenced = (language, text) => `\`\`\`${language}\n${text}\n\`\`\``;

/** Escapes the text of a terminal, in which only backticks mean the same as in Markdown. */
export function plain(text) {
  return text.replace(/(`[^`]*`)|\b[a-z]+:\/\/[^\s,]*[^\s,.]|[\\*<[]|(?<!\w)_|_(?!\w)/g, (found, span) => {
    if (span !== undefined) return span;
    return found.length > 1 ? code(found) : `\\${found}`;
  });
}

/** The anchor of a heading, by the rule of GitHub. The site uses the same one. */
export function anchor(heading) {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\p{M}_ -]/gu, "")
    .replaceAll(" ", "-");
}

export const link = (text, heading, file = "") => `[${text}](${file}#${anchor(heading)})`;

/** A list of links to the sections of a page. */
export const contents = (titles) => titles.map((title) => item(link(title, title))).join("\n");
