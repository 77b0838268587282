/** `consul kv export`: prints all pairs with a prefix as JSON that `kv import` can read. */

import { jsonString } from "../../../core/formats/go/json-write.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { openApi } from "../api/api.ts";
import { type KvPair, receivePairs } from "../api/kv.ts";
import { allSharedFlags } from "../client-flags.ts";
import { CommandError, defineCommand, orFail, printError, printLine, withoutLeadingSlash } from "../command.ts";

/** A system call for each pair would cost more than formatting it. */
const unprintedLengthMax = 64 * 1024;

export const command = defineCommand({
  usage: "consul kv export [options] [PREFIX]",
  description: `
Prints every pair whose key starts with PREFIX as a JSON array of key, flags and value, the value in base64. Without PREFIX,
it exports all keys. Sessions and indexes are not exported.

If the token may not read all keys with PREFIX, the command prints a warning, or fails if it has exported nothing.`,
  examples: [
    { purpose: "Save a tree", line: "consul kv export redis/ > redis.json" },
    { purpose: "Copy everything to another cluster", line: "consul kv export | consul kv import -http-addr=10.0.0.9:8500 -" },
  ],
  flags: allSharedFlags,
  async run(call) {
    const { context, args } = call;
    const prefix = withoutLeadingSlash(args[0] ?? "");
    const api = await openApi(call);
    let before = "[";
    let unprinted = "";
    const flush = (): void => {
      context.host.stdout(unprinted);
      unprinted = "";
    };
    const print = (pair: KvPair): void => {
      unprinted += before + formatEntry(pair);
      before = ",";
      if (unprinted.length >= unprintedLengthMax) flush();
    };
    const { isFiltered } = await orFail("Error querying Consul agent", receivePairs(api, prefix, print).finally(flush));
    const isEmpty = before === "[";
    const reason = `the token may not read all keys with the prefix ${goQuote(prefix)}`;
    if (isFiltered && isEmpty)
      throw new CommandError(`Error! Nothing was exported, and ${reason}. Set -token or CONSUL_HTTP_TOKEN to a token that may`);

    // After a failure, the list stays open, so that no reader takes it for a whole one.
    printLine(context, isEmpty ? "[]" : "\n]");
    if (isFiltered) printError(context, `Warning: the export may be incomplete, because ${reason}`);
    return 0;
  },
});

function formatEntry({ key, flags, value }: KvPair): string {
  return `\n\t{\n\t\t"key": ${jsonString(key)},\n\t\t"flags": ${flags},\n\t\t"value": "${value.toBase64()}"\n\t}`;
}
