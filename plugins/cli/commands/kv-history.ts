/** `consul kv history`: lists the versions of a key, or prints one of them. */
import { indentJson, jsonInOrder } from "../../../core/go/json-write.ts";
import { concat, strictText, utf8 } from "../../../core/types/bytes.ts";
import { openApi } from "../api/api.ts";
import { findVersion, type KvVersion, readVersions } from "../api/kv-history.ts";
import { allSharedFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, keyArgument, say } from "../command.ts";
import { table } from "../table.ts";

const flags = {
  format: { kind: "string", initial: "pretty", help: "The form of the output: pretty or json." },
  version: { kind: "uint", initial: 0n, help: "Print the whole value of this version." },
  ...allSharedFlags,
} as const;

export const command = defineCommand({
  usage: "consul kv history [options] KEY",
  description: `
Lists the versions of a key that the servers have kept, newest first, also after the key was deleted. The number of a
version is the ModifyIndex that the key had.`,
  examples: [
    { purpose: "List the versions", line: "consul kv history redis/config" },
    { purpose: "Print an earlier value", line: "consul kv history redis/config -version 418" },
  ],
  flags,
  flagsAnywhere: true,
  run,
});

/** So many characters of a value are shown in the table. */
const previewMax = 48;

async function run(call: Call<typeof flags>): Promise<number> {
  const { context, flags, given, args } = call;
  if (flags.format !== "pretty" && flags.format !== "json")
    throw new CommandError(`Error! -format must be pretty or json, not ${flags.format}`);
  const versions = await readVersions(await openApi(call), keyArgument(args));
  const chosen = given.has("version") ? findVersion(versions, String(flags.version)) : undefined;
  if (flags.format === "json") say(context, indentJson(jsonInOrder(chosen?.json ?? versions.map(({ json }) => json))));
  else if (chosen === undefined) say(context, listing(versions));
  else if (chosen.isDeletion) throw new CommandError(`Error! Version ${flags.version} has no value: it deleted ${chosen.key}`);
  else context.host.stdout(concat([chosen.value, utf8("\n")]));
  return 0;
}

function listing(versions: readonly KvVersion[]): string {
  const hasAuthors = versions.some(({ author }) => author !== "");
  const head = ["Version", "Time", ...(hasAuthors ? ["Author"] : []), "Bytes", "Value"];
  return table([head, ...versions.map((version) => row(version, hasAuthors))]);
}

function row({ modifyIndex, time, author, value, isDeletion }: KvVersion, hasAuthors: boolean): readonly string[] {
  return [
    String(modifyIndex),
    time || "-",
    ...(hasAuthors ? [preview(author) || "-"] : []),
    ...(isDeletion ? ["-", "(deleted)"] : [String(value.length), preview(strictText(value))]),
  ];
}

/** One line without control characters, because a terminal would obey them. */
function preview(text: string | undefined): string {
  if (text === undefined || text.includes("\0")) return "(binary)";
  const characters = [...text.replace(/[\s\p{C}]+/gu, " ").slice(0, 4 * previewMax)];
  return characters.length > previewMax ? `${characters.slice(0, previewMax - 1).join("")}…` : characters.join("");
}
