// Prose in comments and documents has at most 100 columns. No sentence begins with a bare "Who",
// "What", "Whoever" or "Whose", unless it is a question: such a sentence names its subject last, so
// that one has to read it twice.

const columnsMax = 100;
const bareSubject = /^["'(]?(?:Who|What|Whoever|Whose)\b/;

/** Pictures, tables, lists, code and directives: their lines are not filled, and no sentences. */
const notProse = /^\s|\s{2,}|^[-*|>] |^\d+\. |^@|^(?:usage|biome-ignore|test):? |[─│├└┌▲▼►◄]|```/;

export const plantedComment = "// Ends the read. Who waits is told why.";

/** Names the lines that break a rule, as "file:line: …". */
export function unclearComments({ file, text }) {
  const found = [];
  let paragraph = [];
  const finish = () => {
    const [first] = paragraph;
    const sentences = paragraph
      .map(({ said }) => said)
      .join(" ")
      .split(/(?<=[.!?]["')]?)\s+(?=["'(]?[A-Z])/);
    for (const sentence of sentences)
      if (bareSubject.test(sentence) && !sentence.endsWith("?"))
        found.push(`${file}:${first.line}: name the subject: "${sentence.slice(0, 60)}"`);
    paragraph = [];
  };
  let code = false;
  for (const { line, said, columns } of file.endsWith(".md") ? documentLines(text) : commentLines(file, text)) {
    if (said.startsWith("```")) code = !code;
    if (paragraph.length > 0 && line !== paragraph.at(-1).line + 1) finish();
    if (said === "" || code || notProse.test(said)) {
      if (paragraph.length > 0) finish();
      continue;
    }
    if (columns > columnsMax) found.push(`${file}:${line}: ${columns} columns; at most ${columnsMax}`);
    paragraph.push({ line, said });
  }
  if (paragraph.length > 0) finish();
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
    else {
      const behind = script ? null : /[;,{}()\]] \/\/ (.*)$/.exec(whole);
      if (behind !== null) yield { line, said: behind[1], columns: 0 };
    }
  }
}
