/** Compares texts line by line. */
import { diffArrays } from "diff";

/** Replaces the old lines from `start` up to, but without, `end`. Lines count from 0. */
export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly lines: readonly string[];
}

export interface BeforeAndAfter {
  readonly before: string;
  readonly after: string;
}

/** Marked lines by their numbers from 0. "both" is a line that two people changed. */
export type ChangedLineMarks = ReadonlyMap<number, "add" | "del" | "both" | "now">;

/** The time grows with the square of this number. Texts that differ more count as replaced. */
const changedLinesMax = 1000;

/** The edits that turn one version into the other, from top to bottom. */
export function editsOf({ before, after }: BeforeAndAfter): readonly Edit[] {
  const old = before.split("\n");
  const fresh = after.split("\n");
  const parts = diffArrays(old, fresh, { maxEditLength: changedLinesMax });
  if (parts === undefined) return [{ start: 0, end: old.length, lines: fresh }];
  const edits: Edit[] = [];
  let at = 0;
  for (const { added, removed, value } of parts) {
    const end = added ? at : at + value.length;
    if (added || removed) {
      const { start, lines } = edits.at(-1)?.end === at ? (edits.pop() as Edit) : { start: at, lines: [] };
      edits.push({ start, end, lines: added ? [...lines, ...value] : lines });
    }
    at = end;
  }
  return edits;
}

/** The numbers that the lines of each edit have in the new text. */
export function newLineNumbersOf<Each extends Edit>(edits: readonly Each[]): readonly (readonly [line: number, edit: Each])[] {
  let shift = 0;
  return edits.flatMap((edit) => {
    const first = edit.start + shift;
    shift += edit.lines.length - (edit.end - edit.start);
    return edit.lines.map((_, at) => [first + at, edit] as const);
  });
}

export function marksOf(versions: BeforeAndAfter): { readonly before: ChangedLineMarks; readonly after: ChangedLineMarks } {
  const edits = editsOf(versions);
  const removed = edits.flatMap(({ start, end }) => Array.from({ length: end - start }, (_, at) => start + at));
  return {
    before: new Map(removed.map((line) => [line, "del"])),
    after: new Map(newLineNumbersOf(edits).map(([line]) => [line, "add"])),
  };
}
