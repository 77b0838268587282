// Prose in comments and documents is wrapped at 100 columns, which the formatter does not do.

const columnsMax = 100;

/** Diagrams, tables, lists, code and directives cannot be wrapped. */
const notProse = /^\s|\s{2,}|^[-*|>] |^\d+\. |^@|^(?:usage|biome-ignore|test):? |[─│├└┌▲▼►◄]|```/;

export const plantedWideComment = `//${" word".repeat(columnsMax)}`;

/** Names the lines that are too wide, as "file:line: …". */
export function wideProse({ file, text }) {
  const lines = file.endsWith(".md") ? documentLines(text) : commentLines(file, text);
  const found = [];
  let isInCodeBlock = false;
  for (const { line, said, columns } of lines) {
    if (said.startsWith("```")) isInCodeBlock = !isInCodeBlock;
    const isProse = said !== "" && !isInCodeBlock && !notProse.test(said);
    if (isProse && columns > columnsMax) found.push(`${file}:${line}: ${columns} columns; at most ${columnsMax}`);
  }
  return found;
}

/** Lists and their later lines are prose, headings and indented code are not. */
function* documentLines(text) {
  for (const [at, whole] of text.split("\n").entries()) {
    const said = /^(?:#| {4})/.test(whole) ? "" : whole.replace(/^\s*(?:[-*] |\d+\. )?/, "");
    yield { line: at + 1, said, columns: whole.length };
  }
}

/** Comments without their marks. Those behind code are as wide as the code allows. */
function* commentLines(file, text) {
  const script = !/\.(?:tsx?|mjs|cjs)$/.test(file);
  let inside = false;
  for (const [at, whole] of text.split("\n").entries()) {
    const line = at + 1;
    if (inside || /^\s*\/\*/.test(whole)) {
      inside = !whole.includes("*/");
      const said = whole.replace(/^\s*(?:\/\*\*?|\*(?!\/))? ?/, "").replace(/\s*\*\/.*$/, "");
      yield { line, said, columns: whole.length };
      continue;
    }
    const own = (script ? /^\s*#+ ?(.*)$/ : /^\s*\/\/ ?(.*)$/).exec(whole);
    if (own !== null) yield { line, said: own[1], columns: whole.length };
  }
}
