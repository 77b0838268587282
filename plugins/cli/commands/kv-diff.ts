/** `consul kv diff`: compares two versions of a key. */
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from "diff";
import { equalBytes, strictText } from "../../../core/types/bytes.ts";
import { openApi } from "../api/api.ts";
import { findVersion, type KvVersion, readVersions } from "../api/kv-history.ts";
import { allSharedFlags } from "../client-flags.ts";
import { CommandError, defineCommand, keyArgument, say } from "../command.ts";

export const command = defineCommand({
  usage: "consul kv diff [options] KEY [FROM [TO]]",
  description: `
Prints the difference between two versions of a key as a unified diff. TO is the newest version unless it is given, and
FROM the one before that. "consul kv history" lists the versions.`,
  examples: [
    { purpose: "See the last change", line: "consul kv diff redis/config" },
    { purpose: "Compare two versions", line: "consul kv diff redis/config 418 502" },
  ],
  flags: allSharedFlags,
  flagsAnywhere: true,
  async run(call) {
    const { context, args } = call;
    if (args.length > 3) throw new CommandError(`Too many arguments (expected at most 3, got ${args.length})`);
    const versions = await readVersions(await openApi(call), keyArgument(args.slice(0, 1)));
    const [from = versions[1], to = versions[0]] = args.slice(1).map((wanted) => findVersion(versions, wanted));
    if (from === undefined) throw new CommandError(`Error! ${to.key} has only one version: ${to.modifyIndex}`);
    if (from.flags !== to.flags) say(context, `Flags: ${from.flags} -> ${to.flags}`);
    if (from.session !== to.session) say(context, `Session: ${from.session || "-"} -> ${to.session || "-"}`);
    if (!equalBytes(from.value, to.value) || from.isDeletion !== to.isDeletion) context.host.stdout(difference(from, to));
    return 0;
  },
});

/** The time for a diff grows with the square of the lines that differ. */
const differingLinesMax = 5000;

function difference(from: KvVersion, to: KvVersion): string {
  const [before, after] = [strictText(from.value), strictText(to.value)];
  const both = `${nameOf(from)} and ${nameOf(to)}`;
  if (before === undefined || after === undefined || (before + after).includes("\0"))
    return `The binary values of ${both} differ\n`;
  // Most values have no line break at their end. That is worth a remark only if just one has it.
  const ended = (text: string): string => (text === "" || before.endsWith("\n") || after.endsWith("\n") ? text : `${text}\n`);
  const options = { context: 3, maxEditLength: differingLinesMax, headerOptions: FILE_HEADERS_ONLY };
  const patch = createTwoFilesPatch(nameOf(from), nameOf(to), ended(before), ended(after), from.time, to.time, options);
  return patch ?? `${both} differ in more than ${differingLinesMax} lines\n`;
}

function nameOf({ key, modifyIndex, isDeletion }: KvVersion): string {
  return `${key}@${modifyIndex}${isDeletion ? " (deleted)" : ""}`;
}
