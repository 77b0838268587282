/** The files of a run. Lines are appended at once, so an interrupted run can still be judged. */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The resources of one agent. Sizes are in MiB. */
export interface Sample {
  readonly minute: number;
  readonly agent: string;
  readonly heap: number;
  readonly resident: number;
  readonly descriptors: number;
  readonly disk: number;
}

interface Records {
  readonly samples: Sample;
  /** `time` is for finding the moment in the agents' logs. */
  readonly failures: { readonly time: string; readonly agent: string; readonly activity: string; readonly error: string };
  /** How many acts of each kind have succeeded so far. */
  readonly totals: Readonly<Record<string, number>>;
}

export function appendRecord<File extends keyof Records>(folder: string, file: File, record: Records[File]): void {
  appendFileSync(join(folder, `${file}.jsonl`), `${JSON.stringify(record)}\n`);
}

export function readRecords<File extends keyof Records>(folder: string, file: File): Records[File][] {
  const path = join(folder, `${file}.jsonl`);
  // The text after the last line break is empty, or a line that was cut off.
  const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];
  return lines.map((line) => JSON.parse(line));
}
