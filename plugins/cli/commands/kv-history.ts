/** `consul kv history`: lists or prints the versions of a key, or switches the history. */
import { indentJson, jsonInOrder } from "../../../core/go/json-write.ts";
import { concat, strictText, utf8 } from "../../../core/types/bytes.ts";
import { isObject } from "../../../core/types/json.ts";
import { openApi } from "../api/api.ts";
import { findVersion, type KvVersion, readVersions } from "../api/kv-history.ts";
import { allSharedFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, keyArgument, orFail, say } from "../command.ts";
import { table } from "../table.ts";
import { switchFlag } from "../flags.ts";

const flags = {
  all: switchFlag("With -enable or -disable: all keys, instead of a prefix."),
  disable: switchFlag("Switch the history off for the given prefix, and delete its earlier versions."),
  enable: switchFlag("Switch the history on for the given prefix."),
  prefixes: switchFlag("List the prefixes for which the history is switched on or off."),
  format: { kind: "string", initial: "pretty", help: "The form of the output: pretty or json." },
  version: { kind: "uint", initial: 0n, help: "Print the whole value of this version." },
  ...allSharedFlags,
} as const;

export const command = defineCommand({
  usage: "consul kv history [options] KEY",
  description: `
Lists the versions of a key that the servers have kept, newest first, also after the key was deleted. The number of a
version is the ModifyIndex that the key had.

The servers keep earlier versions only below the prefixes that -enable has named, and of all keys in dev mode. A deleted
secret stays readable there, also in snapshots.`,
  examples: [
    { purpose: "Keep versions from now on", line: "consul kv history -enable redis/" },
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
  if (["enable", "disable", "prefixes", "version"].filter((name) => given.has(name as keyof typeof flags)).length > 1)
    throw new CommandError("Error! Give only one of -enable, -disable, -prefixes and -version");
  if (flags.enable || flags.disable) return switchHistory(call);
  if (flags.all) throw new CommandError("Error! -all needs -enable or -disable");
  if (flags.prefixes) return listPrefixes(call);
  const versions = await readVersions(await openApi(call), keyArgument(args));
  const chosen = given.has("version") ? findVersion(versions, String(flags.version)) : undefined;
  if (flags.format === "json") say(context, indentJson(jsonInOrder(chosen?.json ?? versions.map(({ json }) => json))));
  else if (chosen === undefined) say(context, listing(versions));
  else if (chosen.isDeletion) throw new CommandError(`Error! Version ${flags.version} has no value: it deleted ${chosen.key}`);
  else context.host.stdout(concat([chosen.value, utf8("\n")]));
  return 0;
}

const rulesPath = "/v1/operator/kv-history";

async function switchHistory(call: Call<typeof flags>): Promise<number> {
  const { context, flags, args } = call;
  const prefix = keyArgument(args);
  if (flags.all === (prefix !== "")) throw new CommandError("Error! Name the keys either by a prefix, or by -all");
  const api = await openApi(call);
  const query = prefix === "" ? { all: "" } : { prefix };
  await orFail("Error! Failed to switch the history", flags.enable ? api.put(rulesPath, query) : api.delete(rulesPath, query));
  const keys = prefix === "" ? "all keys" : `keys with prefix: ${prefix}`;
  say(context, `Success! The history is ${flags.enable ? "on" : "off and purged"} for ${keys}`);
  return 0;
}

async function listPrefixes(call: Call<typeof flags>): Promise<number> {
  const { context, flags, args } = call;
  if (args.length > 0) throw new CommandError(`Too many arguments (expected 0, got ${args.length})`);
  const body = await orFail("Error querying Consul agent", (await openApi(call)).getJson(rulesPath));
  const rules = Array.isArray(body) ? body.filter(isObject) : [];
  const rows = rules.map((rule) => [String(rule["Prefix"]) || "(all keys)", rule["Enabled"] === true ? "on" : "off"]);
  if (flags.format === "json") say(context, indentJson(jsonInOrder(body)));
  else say(context, rows.length === 0 ? "The history is off for all keys." : table([["Prefix", "History"], ...rows]));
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
