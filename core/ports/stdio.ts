import type { Bytes } from "../base/bytes.ts";

/** Standard input, output and error. */
export interface Stdio {
  /** `stdout` and `stderr` block until everything is written, however slow the reader is. */
  stdout(text: string | Bytes): void;
  /** Writes to standard error without adding a newline. It blocks as `stdout` does. */
  stderr(text: string): void;
  /** @unstable Whether standard error is a terminal that can redraw a line. */
  isStderrTerminal?(): boolean;
  /**
   * Makes `stdout` and `stderr` non-blocking, for a process that must keep running even if nobody
   * reads its output. Callers must then write whole lines. Lines are buffered in memory up to a
   * limit. Further lines are dropped, and a notice formatted by `missing` reports how many.
   */
  outputInBackground(missing: (lines: number) => string): void;
  /** Resolves when all lines were written, or when the readers have been blocked for a second. */
  outputWritten(): Promise<void>;
  /** All of standard input, up to `bytesMax`. Rejects with `too-large` beyond that. */
  stdin(bytesMax: number): Promise<Bytes>;
}
