// Lists the mutants of source files, and makes Stryker test a sample of them.
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { root } from "../setup/process.mjs";

/** Leaves out log statements, and strings with two words in a row: the text of messages. */
const messageIgnorer = {
  shouldIgnore(path) {
    const call = path.isExpressionStatement() ? path.get("expression") : path;
    if (call.isCallExpression() && /logger\??\.log$/i.test(call.get("callee").toString())) return "log";
    const texts = path.isStringLiteral()
      ? [path.node.value]
      : path.isTemplateLiteral()
        ? path.node.quasis.map(({ value }) => value.raw)
        : [];
    if (texts.some((text) => /[a-z]{2} [a-z]/i.test(text))) return "message";
  },
};

/**
 * Resolves with Stryker's mutants. Each also has `original`, the code that it replaces, and `key`,
 * which stays the same when other lines of its file change.
 */
export async function listMutants({ Instrumenter }, sources) {
  const silent = { debug() {}, info() {}, warn() {}, isDebugEnabled: () => false };
  const files = sources.map((name) => ({ name, content: readFileSync(name, "utf8"), mutate: true }));
  const linesByFile = new Map(files.map(({ name, content }) => [name, content.split("\n")]));
  const options = { plugins: null, excludedMutations: [], ignorers: [messageIgnorer] };
  const { mutants } = await new Instrumenter(silent).instrument(files, options);
  return mutants
    .filter(({ status }) => status !== "Ignored")
    .map(({ fileName, location, replacement }) => {
      const { start, end } = location;
      const lines = linesByFile.get(fileName);
      const original = [...lines.slice(start.line, end.line), lines[end.line].slice(0, end.column)]
        .join("\n")
        .slice(start.column);
      const equalLinesAbove = lines.slice(0, start.line).filter((line) => line === lines[start.line]).length;
      const key = sha256([fileName, lines[start.line], equalLinesAbove, start.column, original, replacement]);
      return { fileName, location, original, replacement, key };
    });
}

const sha256 = (value) => createHash("sha256").update(JSON.stringify(value)).digest("hex");

/** Returns `size` random mutants, or all, in the order of the sources. */
export function takeSample(mutants, { size, seed }) {
  const rankOf = ({ key }) => sha256([seed, key]);
  const chosen = new Set(mutants.map(rankOf).sort().slice(0, size));
  return mutants.filter((mutant) => chosen.has(rankOf(mutant)));
}

/** The place of a mutant, as Stryker's option `mutate` takes it. */
export function rangeOf({ fileName, location: { start, end } }) {
  return `${fileName}:${start.line + 1}:${start.column}-${end.line + 1}:${end.column}`;
}

/** Identifies a mutant within one run. `offset` is added to its lines and columns. */
export function positionOf({ fileName, location: { start, end }, replacement }, offset = 0) {
  const numbers = [start.line, start.column, end.line, end.column].map((number) => number + offset);
  return JSON.stringify([resolve(root, fileName), numbers, replacement]);
}

/** A range has further mutants inside it. A checker can exclude them only as compile errors. */
function createChecker({ sample }) {
  const positions = new Set(sample.positions);
  const verdictOf = (mutant) =>
    positions.has(positionOf(mutant)) ? { status: "passed" } : { status: "compileError", reason: "It is not in the sample." };
  return {
    init: async () => {},
    check: async (mutants) => Object.fromEntries(mutants.map((mutant) => [mutant.id, verdictOf(mutant)])),
  };
}
createChecker.inject = ["options"];

export const strykerPlugins = [
  { kind: "Checker", name: "sample", factory: createChecker },
  // Stryker removes a statement only if it has no other mutant, so both lists must ignore the same.
  { kind: "Ignore", name: "messages", value: messageIgnorer },
];
