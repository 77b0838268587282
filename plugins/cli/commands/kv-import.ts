/** `consul kv import`: writes the pairs that `kv export` has printed into the store. */

import { escapeUnprintable } from "../../../core/formats/go/text.ts";
import { parseKvExport } from "../../shared/kv-export-file.ts";
import type { KvOperation } from "../../shared/kv-transactions.ts";
import { openApi } from "../api/api.ts";
import { type KeyWriteError, tryKeys, writeKeys } from "../api/kv-writer.ts";
import { allSharedFlags } from "../client-flags.ts";
import { CommandError, defineCommand, printLine } from "../command.ts";
import { parseTextArgument } from "../data-argument.ts";
import { textFlag } from "../flags.ts";

export const command = defineCommand({
  usage: "consul kv import [options] DATA",
  description: `
Writes the pairs of a JSON array as \`consul kv export\` prints it. Existing keys are overwritten, and keys that are not in
DATA are left unchanged. All of DATA is checked before the first write. The import is not atomic, though: if a write
fails, for example for lack of permission, the earlier writes remain.

DATA is the JSON itself, @path for a file's content, or - for standard input.`,
  examples: [
    { purpose: "Restore a tree", line: "consul kv import @redis.json" },
    { purpose: "Restore it in another place", line: "consul kv import -prefix=copy/ @redis.json" },
    { purpose: "Read from another command", line: "cat redis.json | consul kv import -" },
  ],
  flags: {
    prefix: textFlag("Import the keys under this prefix."),
    ...allSharedFlags,
  },
  async run(call) {
    const { context, args } = call;
    const [argument = ""] = args;
    const isForgottenAtSign = /^[^[{@]/.test(argument.trim()) && argument !== "-";
    if (isForgottenAtSign) throw new CommandError(`Error! DATA is not a JSON list. To import a file, write @${argument}`);
    const entries = await parseTextArgument(context, argument, {
      failure: "Nothing was imported",
      parse: (json) => parseKvExport(json, call.flags.prefix),
    });

    const operations = entries.map(
      ({ key, flags, value }): KvOperation => ({ Verb: "set", Key: key, Flags: flags, Value: value.toBase64() }),
    );
    const printKeys = (batch: readonly KvOperation[]): void =>
      printLine(context, batch.map(({ Key }) => `Imported: ${escapeUnprintable(Key)}`).join("\n"));

    const api = await openApi(call);
    await tryKeys(api, operations).catch(failWith("Nothing was imported: key"));
    await writeKeys(api, operations, printKeys).catch(failWith("Error! Failed writing data for key"));
    return 0;
  },
});

function failWith(failure: string): (error: KeyWriteError) => never {
  return ({ key, message }) => {
    throw new CommandError(`${failure} ${escapeUnprintable(key)}: ${message}`);
  };
}
