/**
 * Values as text. Nothing in this folder knows the browser or the agent.
 *
 *   text.ts       the format of a value, its line ends and its colours
 *   mistakes.ts   the first mistake in JSON, YAML or HCL
 *   diff.ts       the lines in which two versions differ
 *   merge.ts      two edits of one version, joined
 *   summary.ts    a change in a few words
 */

export type Format = "JSON" | "YAML" | "HCL";

/** A longer value is shown without colours, and is not checked. */
const colouredCharactersMax = 256 * 1024;
/** A longer line is shown without colours, because each colour costs an element. */
const colouredLineMax = 2000;

const extensions: readonly [RegExp, Format | undefined][] = [
  [/\.(json|tfstate)$/i, "JSON"],
  [/\.ya?ml$/i, "YAML"],
  [/\.hcl$/i, "HCL"],
  [/\.(txt|md|ini|toml|conf|properties|c?tm?pl)$/i, undefined],
];

const beginnings: readonly [RegExp, Format][] = [
  [/^\s*(\{\s*["}]|\[\s*[-\d"{[\]])/, "JSON"],
  [/^(---\r?\n|[\w.-]+:( .*)?\r?\n *(- |[\w.-]+:\s))/, "YAML"],
  [/^\w+( "[^"\n]*")+ \{/, "HCL"],
];

/** Judges by the end of the key, or else by the start of the text. Undefined means plain text. */
export function formatOf({ key, text }: { readonly key: string; readonly text: string }): Format | undefined {
  if (text.length > colouredCharactersMax) return undefined;
  const start = text.slice(0, colouredLineMax);
  return (extensions.find(([extension]) => extension.test(key)) ?? beginnings.find(([beginning]) => beginning.test(start)))?.[1];
}

export const lineEnds = /\r\n?|\n/g;

/** A text area turns every line end into "\n". This gives each line of `typed` its own end back. */
export function restoreLineEndings(
  { before, typed }: { readonly before: string; readonly typed: string },
  usualEnd: string,
): string {
  const old = before.split(lineEnds);
  const fresh = typed.split("\n");
  const ends = before.match(lineEnds) ?? [];
  const changed = fresh.findIndex((line, at) => line !== old[at]);
  const added = fresh.length - old.length;
  const endOf = (at: number) => (changed < 0 || at < changed ? ends[at] : at - added >= changed ? ends[at - added] : undefined);
  return fresh.map((line, at) => (at === fresh.length - 1 ? line : line + (endOf(at) ?? usualEnd))).join("");
}

export interface HighlightToken {
  readonly role: "plain" | "name" | "value" | "comment";
  readonly text: string;
}

/** The groups of each pattern are a name, a value and a comment. */
const patterns: Readonly<Record<Format, RegExp>> = {
  JSON: /("(?:[^"\\]|\\.)*"(?=\s*:))|("(?:[^"\\]|\\.)*"?|[\w.+-]+)/g,
  YAML: /((?:"[^"]*"|[^\s#:"'-][^\s:]*)(?=:(?:\s|$)))|("(?:[^"\\]|\\.)*"?|'[^']*'?|[^\s#:-]\S*)|(#.*)/g,
  HCL: /([\w.-]+(?=\s*[={"]))|("(?:[^"\\]|\\.)*"?|[\w.-]+)|((?:#|\/\/).*)/g,
};

/** Colours a line without regard to the others, so that only the lines on screen cost time. */
export function highlightLine(line: string, format: Format | undefined): readonly HighlightToken[] {
  if (format === undefined || line.length > colouredLineMax) return [{ role: "plain", text: line }];
  const pieces: HighlightToken[] = [];
  let end = 0;
  for (const match of line.matchAll(patterns[format])) {
    const [text, name, value] = match;
    pieces.push(
      { role: "plain", text: line.slice(end, match.index) },
      { role: name ? "name" : value ? "value" : "comment", text },
    );
    end = match.index + text.length;
  }
  return [...pieces, { role: "plain", text: line.slice(end) }];
}
