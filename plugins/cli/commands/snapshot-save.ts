/** `consul snapshot save`: saves the whole state of the servers to a file. */
import { archiveBytesMax } from "../../../core/archive/format.ts";
import { type Bytes, toHex } from "../../../core/types/bytes.ts";
import { openApi } from "../api/api.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { type Call, CommandError, complain, defineCommand, orFail, say } from "../command.ts";
import type { CliContext } from "../context.ts";
import { isStream } from "../output-path.ts";
import { fileArgument, readSnapshotFile, verifySnapshot } from "../snapshot-file.ts";

const flags = { ...clientAndServerFlags } as const;
/** Only the owner may read the file, because it contains all data. */
const ownerOnly = 0o600;

export const command = defineCommand({
  usage: "consul snapshot save [options] FILE",
  description: `
Writes everything the servers hold at one moment to FILE: keys, nodes, services, checks, sessions. The file is written beside
it first, read back and verified, and only then takes the name: FILE is never half a snapshot. A pipe or a device is written to.
A symbolic link is replaced, not followed.

The leader answers, so that nothing acknowledged is missing; with -stale any server does, even without a leader.`,
  examples: [
    { purpose: "Make a backup", line: "consul snapshot save backup.snap" },
    { purpose: "Encrypt it on its way", line: "consul snapshot save /dev/stdout | gpg -c > backup.snap.gpg" },
    { purpose: "Save what can be saved when there is no leader", line: "consul snapshot save -stale backup.snap" },
  ],
  flags,
  run,
});

async function run(call: Call<typeof flags>): Promise<number> {
  const { context } = call;
  const { host } = context;
  const file = fileArgument(call.args);
  const api = await openApi(call);
  const { body, headers } = await orFail(
    "Error saving snapshot",
    api.request({ method: "GET", path: "/v1/snapshot", responseBytesMax: archiveBytesMax }),
  );
  if (!(await isStream(host, file))) await replaceFile(context, file, body);
  else {
    await orFail("Error verifying snapshot", verifySnapshot(context, body));
    if (file === standardOutput) host.stdout(body);
    else await orFail("Error writing snapshot", host.writeFile(file, body));
  }
  const index = headers["x-consul-index"];
  if (index === undefined) throw new CommandError("Error saving snapshot: the answer names no index");
  // Standard output may be the snapshot itself.
  (file === standardOutput ? complain : say)(context, `Saved and verified snapshot to index ${index}`);
  return 0;
}

const standardOutput = "/dev/stdout";

/** The new file takes the name only when it is complete and verified. */
async function replaceFile(context: CliContext, file: string, content: Bytes): Promise<void> {
  const { host, crypto } = context;
  // Nobody can foresee this name, so it meets no other file, and none can be put in its way.
  const unverified = `${file}.${toHex(crypto.randomBytes(8))}.unverified`;
  try {
    await orFail("Error writing unverified snapshot file", host.createFile(unverified, content, ownerOnly));
    await orFail(
      "Error verifying snapshot file",
      readSnapshotFile(context, unverified).then((saved) => verifySnapshot(context, saved)),
    );
    await orFail(`Error renaming ${JSON.stringify(unverified)} to ${JSON.stringify(file)}`, host.renameFile(unverified, file));
  } catch (error) {
    await host.removeFile(unverified).catch(() => {});
    throw error;
  }
}
