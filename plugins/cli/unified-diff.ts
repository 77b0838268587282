/** Compares two values as `diff -u` does. */

import { createTwoFilesPatch, FILE_HEADERS_ONLY } from "diff";
import { type Bytes, strictText } from "../../core/base/bytes.ts";

interface DiffSide {
  readonly name: string;
  readonly value: Bytes;
  readonly time?: string;
}

/** The time for a diff grows with the square of the lines that differ. */
const differingLinesMax = 5000;

/** The result ends with a line break. It is one sentence for binary or very different values. */
export function unifiedDiff(from: DiffSide, to: DiffSide): string {
  const before = strictText(from.value);
  const after = strictText(to.value);
  const both = `${from.name} and ${to.name}`;
  if (before === undefined || after === undefined || (before + after).includes("\0"))
    return `The binary values of ${both} differ\n`;

  // Most values have no line break at their end. That is worth a remark only if just one has it.
  const ended = (text: string): string => (text === "" || before.endsWith("\n") || after.endsWith("\n") ? text : `${text}\n`);
  const options = { context: 3, maxEditLength: differingLinesMax, headerOptions: FILE_HEADERS_ONLY };
  const patch = createTwoFilesPatch(from.name, to.name, ended(before), ended(after), from.time, to.time, options);
  return patch ?? `${both} differ in more than ${differingLinesMax} lines\n`;
}
