/** `consul kv restore`: brings an earlier version of a key back. */
import { openApi } from "../api/api.ts";
import { readPairs, writePair } from "../api/kv.ts";
import { findVersion, readVersions } from "../api/kv-history.ts";
import { allSharedFlags } from "../client-flags.ts";
import { CommandError, defineCommand, keyArgument, orFail, say } from "../command.ts";

export const command = defineCommand({
  usage: "consul kv restore [options] KEY",
  description: `
Writes the value and the flags of an earlier version as a new version. Nothing is written if somebody else changes the key
at the same time. "consul kv history" lists the versions.`,
  examples: [
    { purpose: "Go back to a version", line: "consul kv restore redis/config -version 418" },
    { purpose: "Undo a deletion", line: "consul kv restore redis/config" },
  ],
  flags: {
    version: { kind: "uint", initial: 0n, help: "The version to bring back. For a deleted key, the default is its last value." },
    ...allSharedFlags,
  },
  flagsAnywhere: true,
  async run(call) {
    const { context, flags, given, args } = call;
    const key = keyArgument(args);
    if (key === "") throw new CommandError("Error! Missing KEY argument");
    const api = await openApi(call);
    // This read comes first, so that a change after it fails the write. The history cannot take its
    // place, because a very large tree is deleted without a trace there.
    const [current] = await orFail("Error querying Consul agent", readPairs(api, key, {}));
    const versions = await readVersions(api, key);
    const [newest] = versions;
    const lastValue = newest.isDeletion ? versions.find(({ isDeletion }) => !isDeletion) : undefined;
    const chosen = given.has("version") ? findVersion(versions, String(flags.version)) : lastValue;
    if (chosen === undefined) throw new CommandError(`Error! Missing -version. "consul kv history ${key}" lists the versions.`);
    if (chosen.isDeletion) throw new CommandError(`Error! Version ${flags.version} has no value: it deleted ${key}`);
    const query = { cas: String(current?.modifyIndex ?? 0), flags: String(chosen.flags) };
    if (!(await orFail("Error! Failed writing data", writePair(api, key, chosen.value, query))))
      throw new CommandError(`Error! Nothing was written: somebody changed ${key} just now. Look at its history again.`);
    say(context, `Success! Restored version ${chosen.modifyIndex} of: ${key}`);
    return 0;
  },
});
