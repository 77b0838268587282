/** Describes a change in a few words, such as "card.daily 5000 → 8000". */
import { type BeforeAndAfter, editsOf } from "./diff.ts";

export type DiffSummary =
  | { readonly kind: "same" | "formatted" }
  | ({ readonly kind: "setting"; readonly path: string } & BeforeAndAfter)
  | { readonly kind: "lines"; readonly added: number; readonly removed: number };

const valueCharactersMax = 40;
const lineCharactersMax = 200;

export function summarizeDiff(versions: BeforeAndAfter): DiffSummary {
  const { before, after } = versions;
  if (before === after) return { kind: "same" };
  if ([before, after].every(isShort)) return { kind: "setting", path: "", before, after };
  // Blanks have a meaning in YAML and in plain text, but not between the tokens of JSON.
  if (/^\s*[{[]/.test(before) && withoutBlanks(before) === withoutBlanks(after)) return { kind: "formatted" };
  const edits = editsOf(versions);
  const added = edits.reduce((sum, { lines }) => sum + lines.length, 0);
  const removed = edits.reduce((sum, { start, end }) => sum + end - start, 0);
  const [edit] = edits;
  if (edit !== undefined && edits.length === 1 && added === 1 && removed === 1) {
    const lines = before.split("\n");
    const old = parseSettingLine(lines[edit.start]);
    const fresh = parseSettingLine(edit.lines[0]);
    if (old && old.name === fresh?.name && old.value !== fresh.value && [old.value, fresh.value].every(isShort))
      return { kind: "setting", path: nestedSettingPath(lines, edit.start), before: old.value, after: fresh.value };
  }
  return { kind: "lines", added, removed };
}

/** Reads a line such as `"daily": 8000,` or `daily = 8000`. */
export function parseSettingLine(line = ""): { readonly name: string; readonly value: string } | undefined {
  if (line.length > lineCharactersMax) return undefined;
  const [, name, value = ""] = /^\s*"?([^\s":={]+)"?\s*[:=]\s*(.*?),?\s*$/.exec(line) ?? [];
  return name === undefined ? undefined : { name, value };
}

/** The names of the setting in this line and of those around it, judged by their indentation. */
export function nestedSettingPath(lines: readonly string[], line: number): string {
  const names: string[] = [];
  let inner = Number.POSITIVE_INFINITY;
  for (let at = line; at >= 0 && inner > 0; at--) {
    const indentation = lines[at]?.search(/\S/) ?? -1;
    const setting = indentation < inner && parseSettingLine(lines[at]);
    if (!setting) continue;
    names.unshift(setting.name);
    inner = indentation;
  }
  return names.join(".");
}

function isShort(text: string): boolean {
  return text !== "" && text.length <= valueCharactersMax && !text.includes("\n");
}

function withoutBlanks(json: string): string {
  return json.replace(/("(?:[^"\\]|\\.)*"?)|\s+/g, "$1");
}
