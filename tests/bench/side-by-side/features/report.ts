/** Compares the rows of each program with those of the control, and summarizes the ratios. */
import { markdownTable, median, missing, readable } from "../figures.ts";
import { sum } from "../production/meters.ts";
import { type Size, sizes } from "./data.ts";
import type { Category, Cost, Phase, RowResult } from "./harness.ts";

/** Above this ratio, a row is not just a tie that chance has decided. */
const clearLoss = 1.1;
const worstRowsShown = 10;

interface Row {
  readonly name: string;
  readonly category: Category;
  readonly phase: Phase;
  readonly size: Size;
  /** By subject, and then by round. */
  readonly costs: Map<string, Map<number, Cost>>;
}

export interface Origin {
  readonly subject: string;
  readonly size: Size;
  readonly round: number;
}

export class FeatureReport {
  readonly #control: string;
  readonly #ours: readonly string[];
  readonly #rows = new Map<string, Row>();
  readonly #rounds = new Set<number>();

  constructor(subjects: readonly string[], control: string) {
    this.#control = control;
    this.#ours = subjects.filter((subject) => subject !== control);
  }

  add({ subject, size, round }: Origin, { name, category, phase, outcome }: RowResult): void {
    const key = `${size} ${phase} ${name}`;
    const row: Row = this.#rows.get(key) ?? { name, category, phase, size, costs: new Map() };
    this.#rows.set(key, row);
    this.#rounds.add(round);
    if ("error" in outcome) return;

    const byRound = row.costs.get(subject) ?? new Map<number, Cost>();
    row.costs.set(subject, byRound.set(round, outcome));
  }

  /** Returns Markdown: every row, the worst rows, and the summaries for cold and warm agents. */
  format(): string {
    return [
      "Each cell has the **ratio of CPU time**, CPU ms and wall ms for one operation, and peak MiB.",
      this.#allRows(),
      this.#worstRows(),
      this.summary("cold"),
      this.summary("warm"),
    ].join("\n\n");
  }

  /** Geometric means of the ratios. The rows that run only once count for both phases. */
  summary(phase: "cold" | "warm"): string {
    const all = [...this.#rows.values()].filter((row) => row.phase === phase || row.phase === "once");
    const only = (...categories: Category[]): Row[] => all.filter(({ category }) => categories.includes(category));
    const uncached = all.filter(({ category }) => category !== "repeated read");
    const line = (title: string, cell: (subject: string) => string): string[] => [title, ...this.#ours.map(cell)];
    const meanLine = (title: string, rows: readonly Row[], field: keyof Cost = "cpu"): string[] =>
      line(title, (subject) => formatRatio(geometricMean(this.#ratios(rows, subject, field))));
    const countLine = (title: string, limit: number): string[] =>
      line(title, (subject) => {
        const ratios = this.#ratios(all, subject, "cpu");
        return `${ratios.filter((ratio) => ratio > limit).length} of ${ratios.length}`;
      });

    const bySize = sizes.map((size) => {
      const rows = uncached.filter((row) => row.size === size);
      return meanLine(`… at the ${size} size`, rows);
    });
    return markdownTable(
      [`${phase} agents, ratio to ${this.#control}`, ...this.#ours],
      [
        meanLine("CPU time without repeated reads", uncached),
        ...bySize,
        line("… in each round", (subject) => this.#meansByRound(uncached, subject)),
        meanLine("CPU time of all rows", all),
        meanLine("CPU time of reads after a write", only("after a write")),
        meanLine("CPU time of short commands", only("short command")),
        meanLine("CPU time of all commands", only("short command", "long command")),
        meanLine("wall time", all, "wall"),
        meanLine("peak memory", all, "memory"),
        countLine("rows lost", 1),
        countLine(`rows above ${clearLoss}`, clearLoss),
      ],
    );
  }

  #allRows(): string {
    const subjects = [this.#control, ...this.#ours];
    const rows = [...this.#rows.values()];
    const lines = rows.map((row) => [titleOf(row), ...subjects.map((subject) => this.#cell(row, subject))]);
    return markdownTable(["row", ...subjects], lines);
  }

  #cell(row: Row, subject: string): string {
    const costs = [...(row.costs.get(subject)?.values() ?? [])];
    if (costs.length === 0) return missing;

    const fields = ["cpu", "wall", "memory"] as const;
    const medians = fields.map((field) => readable(median(costs.map((cost) => cost[field])))).join(" / ");
    if (subject === this.#control) return medians;
    return `**${formatRatio(this.#ratio(row, subject, "cpu"))}** ${medians}`;
  }

  #worstRows(): string {
    const columns = this.#ours.map((subject) => {
      const rated = [...this.#rows.values()].map((row) => ({ row, ratio: this.#ratio(row, subject, "cpu") ?? 0 }));
      const worst = rated.toSorted((left, right) => right.ratio - left.ratio).slice(0, worstRowsShown);
      return worst.map(({ row, ratio }) => `${titleOf(row)}: **${formatRatio(ratio || undefined)}**`);
    });
    const lines = (columns[0] ?? []).map((_, at) => [String(at + 1), ...columns.map((column) => column[at]!)]);
    return markdownTable(["worst rows", ...this.#ours], lines);
  }

  #meansByRound(rows: readonly Row[], subject: string): string {
    const means = [...this.#rounds].map((round) => geometricMean(this.#ratios(rows, subject, "cpu", [round])));
    return means.map(formatRatio).join(", ");
  }

  #ratios(rows: readonly Row[], subject: string, field: keyof Cost, rounds?: readonly number[]): number[] {
    return rows.flatMap((row) => this.#ratio(row, subject, field, rounds) ?? []);
  }

  /** Divides before it takes the median, because conditions are equal only within a round. */
  #ratio({ costs }: Row, subject: string, field: keyof Cost, rounds: readonly number[] = [...this.#rounds]): number | undefined {
    const figureOf = (name: string, round: number): number => costs.get(name)?.get(round)?.[field] ?? Number.NaN;
    const ratios = rounds.map((round) => figureOf(subject, round) / figureOf(this.#control, round));
    return median(ratios.filter((ratio) => ratio > 0 && Number.isFinite(ratio)));
  }
}

function titleOf({ name, size, phase }: Row): string {
  return phase === "once" ? `${name} (${size})` : `${name} (${size}, ${phase})`;
}

function geometricMean(ratios: readonly number[]): number | undefined {
  return ratios.length === 0 ? undefined : Math.exp(sum(ratios.map(Math.log)) / ratios.length);
}

function formatRatio(ratio: number | undefined): string {
  return ratio?.toFixed(2) ?? missing;
}
