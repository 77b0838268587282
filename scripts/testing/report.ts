// Prints the progress of a run, and at its end each job's time, the failures and the totals.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import type { Judgement, Verdict } from "./commands.ts";
import type { Ended } from "./job.ts";

const { isTTY } = process.stdout;
/** Without a terminal, progress is a new line this often. */
const progressMillis = isTTY ? 200 : 10_000;
/** The report shows this many of the last lines of a failed job. Its log has all of them. */
const linesShown = 80;
const logFolder = ".build/logs";

const print = (text: string) => process.stdout.write(`${isTTY ? "\r\x1b[K" : ""}${text}\n`);
const formatSeconds = (value: number) => `${value.toFixed(1).padStart(6)} s`;

type Result = Ended & Judgement & { readonly title: string };

export class Report {
  readonly #total: number;
  readonly #showsOutput: boolean;
  /** The output of a single job cannot mix with another's, so it is shown as it comes. */
  readonly #isLive: boolean;
  readonly #running = new Set<string>();
  readonly #results: Result[] = [];
  readonly #timer: NodeJS.Timeout | undefined;

  /** With `showsOutput`, everything that a job prints is shown, even if it passes. */
  constructor(total: number, { showsOutput }: { showsOutput: boolean }) {
    this.#total = total;
    this.#showsOutput = showsOutput;
    this.#isLive = showsOutput && total === 1;
    if (!this.#isLive) this.#timer = setInterval(() => this.#showProgress(), progressMillis);
  }

  /** Returns the function that takes the job's output while it runs. */
  begin(title: string): (piece: Uint8Array | string) => void {
    this.#running.add(title);
    return (piece) => this.#isLive && process.stdout.write(piece);
  }

  end(result: Result): void {
    const { title, verdict, reason, output } = result;
    this.#running.delete(title);
    this.#results.push(result);
    if (this.#showsOutput && !this.#isLive) print(`--- ${title}\n${output}`);

    const log = `${logFolder}/${title.match(/\w+/g)?.join("-")}.log`;
    rmSync(log, { force: true });
    if (verdict !== "failed") return;
    mkdirSync(logFolder, { recursive: true });
    writeFileSync(log, output);
    print(`FAILED ${title}: ${reason}. Its output is in ${log}`);
  }

  /** Returns true if there was a test, and none has failed. */
  finish(): boolean {
    clearInterval(this.#timer);
    const results = this.#results.toSorted((left, right) => left.seconds - right.seconds);
    for (const { title, verdict, seconds } of results) print(`${formatSeconds(seconds)}  ${verdict.padEnd(7)}  ${title}`);
    const notes = results.flatMap(({ output }) => output.match(/(?:SKIPPED|NOT APPLICABLE|MEASURED): .*/g) ?? []);
    if (!this.#showsOutput) for (const note of new Set(notes)) print(note);
    for (const { title, reason, output } of results.filter(({ verdict }) => verdict === "failed")) {
      print(`\nFAILED ${title}: ${reason}`);
      if (!this.#showsOutput) print(output.trimEnd().split("\n").slice(-linesShown).join("\n"));
    }

    const sum = (verdict: Verdict) => results.reduce((total, { counts }) => total + counts[verdict], 0);
    print(`\n${formatSeconds(process.uptime())}  in all, for ${results.length} jobs`);
    print(`${sum("passed")} passed, ${sum("failed")} failed${sum("skipped") > 0 ? `, ${sum("skipped")} skipped` : ""}`);
    const isEmpty = sum("passed") + sum("failed") + sum("skipped") === 0;
    if (isEmpty) print("No test has run. Check the text after --name.");
    return sum("failed") === 0 && !isEmpty;
  }

  #showProgress(): void {
    const line = `[${this.#results.length}/${this.#total}, ${process.uptime().toFixed(0)} s] ${[...this.#running].join(", ")}`;
    if (isTTY) process.stdout.write(`\r\x1b[K${line.slice(0, process.stdout.columns - 1 || undefined)}`);
    else print(line);
  }
}
