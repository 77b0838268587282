// Functions have at most 70 lines: one fits on a screen, and can be understood at a glance.
import { ts } from "../docs/typescript.mjs";

const linesMax = 70;

export const plantedLongFunction = `function long() {\n${"  step();\n".repeat(linesMax)}}`;

/** Names each function that is longer, as "file:line: name has N lines". */
export function longFunctions({ file, text }) {
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest);
  const lineOf = (position) => source.getLineAndCharacterOfPosition(position).line;
  const found = [];
  const visit = (node) => {
    const first = lineOf(node.getStart(source));
    const lines = lineOf(node.end) - first + 1;
    if (lines <= linesMax) return;
    if (ts.isFunctionLike(node) && node.body !== undefined) {
      const name = node.name?.getText(source) ?? (ts.isConstructorDeclaration(node) ? "constructor" : "a function");
      found.push(`${file}:${first + 1}: ${name} has ${lines} lines; at most ${linesMax}`);
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  return found;
}
