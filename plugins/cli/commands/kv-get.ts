/** `consul kv get`: prints one value, all pairs with a prefix, or only their keys. */
import { type Bytes, concat, utf8 } from "../../../core/base/bytes.ts";
import { type Api, ApiError, openApi } from "../api/api.ts";
import { type KvPair, readKeys, readPairs } from "../api/kv.ts";
import { allSharedFlags } from "../client-flags.ts";
import { CommandError, defineCommand, orFail, printLine, withoutLeadingSlash } from "../command.ts";
import { switchFlag } from "../flags.ts";
import { formatRecord } from "../table.ts";

const newline = utf8("\n");

export const command = defineCommand({
  usage: "consul kv get [options] [KEY_OR_PREFIX]",
  description: `
Prints the value stored at a key, followed by a newline. A key that does not exist is an error.

With -recurse the argument is a prefix and may be left out. -keys lists key names like a directory listing: each name is
truncated after the first separator that follows the prefix, and duplicates are removed. -keys with -recurse lists all names
in full.`,
  examples: [
    { purpose: "Read a value", line: "consul kv get redis/config/connections" },
    { purpose: "See its indexes and who holds its lock", line: "consul kv get -detailed redis/config/connections" },
    { purpose: "List a tree", line: "consul kv get -recurse redis" },
    { purpose: "List names, one level", line: "consul kv get -keys redis/" },
  ],
  flags: {
    base64: switchFlag("Print values in base64."),
    detailed: switchFlag("Also print each key's metadata: indexes, flags, session."),
    keys: switchFlag("Print the names below the prefix, not the values."),
    recurse: switchFlag("Print every pair whose key starts with the argument."),
    separator: {
      kind: "string",
      initial: "/",
      help: 'With -keys: truncate names after the first occurrence of this separator that follows the prefix. "" lists all names in full.',
    },
    ...allSharedFlags,
  },
  async run(call) {
    const { context, flags, args } = call;
    const [given = ""] = args;
    const key = withoutLeadingSlash(given);
    if (given === "" && !flags.recurse && !flags.keys) throw new CommandError("Error! Missing KEY argument");
    const api = await openApi(call);

    if (flags.keys && !(flags.recurse && flags.detailed)) {
      const names = await orFail("Error querying Consul agent", readKeys(api, key, flags.recurse ? "" : flags.separator));
      if (names.length > 0) printLine(context, names.join("\n"));
      return 0;
    }
    const reading = flags.recurse ? readPairs(api, key, { recurse: "" }) : readOne(api, given);
    const pairs = await orFail("Error querying Consul agent", reading);
    const shown = (value: Bytes): Bytes => (flags.base64 ? utf8(value.toBase64()) : value);
    if (flags.recurse) {
      // Values may be binary data, so their bytes are written unchanged.
      const partsOf = (pair: KvPair, at: number): readonly Bytes[] => {
        if (!flags.detailed) return [utf8(`${pair.key}:`), shown(pair.value), newline];
        const record = details(pair, flags.keys ? undefined : shown(pair.value));
        return at === 0 ? [record, newline] : [newline, record, newline];
      };
      context.host.stdout(concat(pairs.flatMap(partsOf)));
      return 0;
    }
    const pair = pairs[0];
    if (pair === undefined) throw new CommandError(`Error! No key exists at: ${key || given}`);
    context.host.stdout(concat([flags.detailed ? details(pair, shown(pair.value)) : shown(pair.value), newline]));
    return 0;
  },
});

/**
 * A key may really begin with a slash, and Consul's command drops it. If both keys exist, neither
 * is chosen: a writer of "/app/a" may have no permission to "app/a".
 */
async function readOne(api: Api, key: string): Promise<readonly KvPair[]> {
  if (!key.startsWith("/")) return readPairs(api, key, {});
  const exact = await readPairs(api, key, {}).catch((error: unknown) => {
    // The original Consul cannot be asked for such a key, and ACLs rarely have a rule for it.
    if (error instanceof ApiError) return [];
    throw error;
  });
  const plain = key === "/" ? [] : await readPairs(api, withoutLeadingSlash(key), {});
  if (exact.length > 0 && plain.length > 0)
    throw new ApiError(`both ${key} and ${withoutLeadingSlash(key)} exist. Leave out the slash, or read the first over HTTP`);
  return [...exact, ...plain];
}

/**
 * Formats all fields of a pair. The value's bytes stay unchanged. If the value is empty, the line
 * ends right after its label. Without a value, the line is empty.
 */
function details(pair: KvPair, value: Bytes | undefined): Bytes {
  const lines = formatRecord([
    ["CreateIndex", String(pair.createIndex)],
    ["Flags", String(pair.flags)],
    ["Key", pair.key],
    ["LockIndex", String(pair.lockIndex)],
    ["ModifyIndex", String(pair.modifyIndex)],
    ["Session", pair.session === "" ? "-" : pair.session],
    ["Value", ""],
  ]);
  if (value === undefined) return utf8(lines.replace(/Value +$/, ""));
  return value.length === 0 ? utf8(lines.trimEnd()) : concat([utf8(lines), value]);
}
