/** The measured figures, and the table that compares them. */

/**
 * Higher is better for "/s". Lower is better for all other units. A "count" is one of failures: the
 * table shows its worst round, because a median would hide a round that went wrong.
 */
export type Unit = "/s" | "ms" | "s" | "µs" | "KiB" | "MiB" | "%" | "% of a core" | "responses" | "events" | "count";

export interface Figure {
  readonly name: string;
  readonly unit: Unit;
  readonly value: number;
}

/**
 * The middle value. For an even number of values, the lower of the two in the middle, so that the
 * result was really measured.
 */
export function median(values: readonly number[]): number | undefined {
  return [...values].sort((left, right) => left - right)[(values.length - 1) >> 1];
}

/** The mean of at least two values, and how far chance typically puts it from the true one. */
export function meanOf(values: readonly number[]): { readonly mean: number; readonly standardError: number } {
  const mean = values.reduce((sum, value) => sum + value) / values.length;
  const variance = values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / (values.length - 1);
  return { mean, standardError: Math.sqrt(variance / values.length) };
}

export class Figures {
  /** Rows by name and unit, in the order in which they were added. */
  readonly #rows = new Map<string, { readonly unit: Unit; readonly bySubject: Map<string, number[]> }>();

  add(subject: string, { name, unit, value }: Figure): void {
    const title = `${name} (${unit})`;
    const row = this.#rows.get(title) ?? { unit, bySubject: new Map<string, number[]>() };
    this.#rows.set(title, row);
    row.bySubject.set(subject, [...(row.bySubject.get(subject) ?? []), value]);
  }

  /** The value that the table shows. `title` is the name with its unit in brackets. */
  shown(title: string, subject: string): number | undefined {
    const row = this.#rows.get(title);
    const values = row?.bySubject.get(subject) ?? [];
    return row?.unit === "count" && values.length > 0 ? Math.max(...values) : median(values);
  }

  /** Returns a Markdown table with the median of each subject, and its ratios to the peers'. */
  table(subjects: readonly string[], ...peers: readonly string[]): string {
    const ours = subjects.filter((subject) => !peers.includes(subject));
    const pairs = peers.flatMap((peer) => ours.map((subject) => ({ subject, peer })));
    const header = ["", ...subjects, ...pairs.map(({ subject, peer }) => `${subject} : ${peer}`)];
    const lines: string[][] = [];
    for (const title of this.#rows.keys()) {
      const middle = (subject: string): number | undefined => this.shown(title, subject);
      const ratios = pairs.map(({ subject, peer }) => {
        const times = (middle(subject) ?? Number.NaN) / (middle(peer) ?? Number.NaN);
        return Number.isFinite(times) ? times.toFixed(2) : missing;
      });
      lines.push([title, ...subjects.map((subject) => readable(middle(subject))), ...ratios]);
    }
    return markdownTable(header, lines);
  }
}

/** All columns but the first are aligned to the right. */
export function markdownTable(header: readonly string[], lines: readonly (readonly string[])[]): string {
  const alignments = header.map((_, column) => (column === 0 ? "---" : "---:"));
  return [header, alignments, ...lines].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/** Shown if a measurement failed or was not made, and for a ratio that would divide by zero. */
export const missing = "–";

/** Rounds to three significant digits, but never rounds whole numbers above 100. */
export function readable(value: number | undefined): string {
  if (value === undefined) return missing;
  return value >= 100 ? Math.round(value).toLocaleString("en") : String(Number(value.toPrecision(3)));
}
