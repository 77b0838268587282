// Prints the progress of a run, and at its end each job's time, the failures and the totals.
import { saveFailure } from "./failures.mjs";
import { labelOf } from "./results.mjs";

/** Without a terminal, progress is a new line this often. */
const progressMillis = process.stdout.isTTY ? 200 : 10_000;
/** The report shows this many of the last lines of a failed job. Its log has all of them. */
const linesShown = 80;

const seconds = (value) => `${value.toFixed(1).padStart(6)} s`;

export class Report {
  #total;
  #showsOutput;
  #started = performance.now();
  #running = new Set();
  #results = [];
  #timer;

  /** With `showsOutput`, everything that a job prints is shown, even if it passes. */
  constructor(total, { showsOutput }) {
    this.#total = total;
    this.#showsOutput = showsOutput;
    if (!this.#isLive) this.#timer = setInterval(() => this.#showProgress(), progressMillis);
  }

  /** The output of a single job cannot mix with another's, so it is shown as it comes. */
  get #isLive() {
    return this.#showsOutput && this.#total === 1;
  }

  /** Returns the function that takes the job's output while it runs. */
  begin(job) {
    this.#running.add(labelOf(job));
    return this.#isLive ? (piece) => process.stdout.write(piece) : undefined;
  }

  end(job, result) {
    const title = labelOf(job);
    this.#running.delete(title);
    this.#results.push({ job, title, ...result });
    if (this.#showsOutput && !this.#isLive) this.#print(`--- ${title}\n${result.output}`);
    if (result.verdict !== "failed") return;
    const log = saveFailure(job, result.output);
    this.#print(`FAILED ${title}: ${result.reason}. Its output is in ${log}`);
  }

  /** True if any run of this job has failed. */
  hasFailed({ title }) {
    return this.#results.some(({ job, verdict }) => job.title === title && verdict === "failed");
  }

  /**
   * Returns true if there was a test, and none has failed. `summary` is printed above the totals,
   * which must be the last line.
   */
  finish(summary) {
    clearInterval(this.#timer);
    const results = this.#results.toSorted((left, right) => left.seconds - right.seconds);
    const having = (wanted) => results.filter(({ verdict }) => verdict === wanted);
    for (const { title, verdict, seconds: took } of results) this.#print(`${seconds(took)}  ${verdict.padEnd(7)}  ${title}`);
    if (!this.#showsOutput)
      for (const line of new Set(results.flatMap(({ output }) => output.match(/(?:SKIPPED|NOT APPLICABLE|MEASURED): .*/g) ?? [])))
        this.#print(line);
    for (const { title, reason, output } of having("failed")) {
      this.#print(`\nFAILED ${title}: ${reason}`);
      if (!this.#showsOutput) this.#print(output.trimEnd().split("\n").slice(-linesShown).join("\n"));
    }
    if (summary !== undefined) this.#print(`\n${summary}`);
    const [passed, failed, skipped] = ["passed", "failed", "skipped"].map((verdict) =>
      results.reduce((sum, { counts }) => sum + counts[verdict], 0),
    );
    this.#print(
      `\n${seconds(process.uptime())}  since the start, of which ${this.#elapsed.toFixed(1)} s ran ${results.length} jobs`,
    );
    this.#print(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`);
    const isEmpty = passed + failed + skipped === 0;
    if (isEmpty) this.#print("No test has run. Check the text after --name.");
    return failed === 0 && !isEmpty;
  }

  get #elapsed() {
    return (performance.now() - this.#started) / 1000;
  }

  #showProgress() {
    const line = `[${this.#results.length}/${this.#total}, ${this.#elapsed.toFixed(0)} s] ${[...this.#running].join(", ")}`;
    if (process.stdout.isTTY) process.stdout.write(`\r\x1b[K${line.slice(0, process.stdout.columns - 1 || undefined)}`);
    else this.#print(line);
  }

  #print(text) {
    process.stdout.write(`${process.stdout.isTTY ? "\r\x1b[K" : ""}${text}\n`);
  }
}
