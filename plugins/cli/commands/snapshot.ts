/** `consul snapshot`: saves and restores the servers' state. */

import type { ByteContent, Bytes } from "../../../core/base/bytes.ts";
import { passVerified, piecesWrittenBy } from "../../../core/formats/codec/pipe.ts";
import { archiveBytesMax } from "../../../core/interfaces/archive/format.ts";
import { type ArchiveFile, type CheckedBackup, openArchive, verifyBackup } from "../../../core/interfaces/archive/verify.ts";
import { type Api, type ApiRequest, openApi } from "../api/api.ts";
import { fieldsOf, fieldText } from "../api/fields.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { CommandError, defineCommand, orFail, printError, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import { switchFlag, textFlag } from "../flags.ts";
import { RulesLostInConsul } from "../migrate/lost-rules.ts";
import { isPipeOrDevice } from "../output-path.ts";

/** Only the owner may read the file, because it contains all data. */
export const ownerOnlyMode = 0o600;

const save = defineCommand({
  usage: "consul snapshot save [options] FILE",
  description: `
Saves a point-in-time snapshot of the servers' state to FILE, including keys, nodes, services, checks and sessions. The
snapshot is written to a temporary file, verified and then renamed, so FILE never contains a partial snapshot. A symbolic link
is replaced, not followed. If FILE is a pipe or a device, the snapshot is streamed to it, and the last part is written only
after verification, so check the exit status.

The file is in Consul's format. Consul can restore it, and ignores the data that is specific to Proconsul: the history of
keys, and who wrote them and when. The command warns of config entries that crash Consul 1.8, and of ACL rules that Consul
would not enforce.

By default the leader takes the snapshot, so it includes every acknowledged write. With -stale, any server can take it, even
if there is no leader.`,
  examples: [
    { purpose: "Create a backup", line: "consul snapshot save backup.snap" },
    { purpose: "Create an encrypted backup", line: "consul snapshot save /dev/stdout | gpg -c > backup.snap.gpg" },
    { purpose: "Create a backup while there is no leader", line: "consul snapshot save -stale backup.snap" },
  ],
  flags: {
    "append-filename": textFlag(
      "Add the leader's version, the datacenter, or both to the name: backup-2.1.1-dc1.snap.",
      "version,dc",
    ),
    ...clientAndServerFlags,
  },
  async run(call) {
    const { context } = call;
    const { host } = context;
    const [path = ""] = call.args;
    const api = await openApi(call);
    const suffix = await fileNameSuffix(context, api, call.flags);
    if (suffix !== "" && (await isPipeOrDevice(host, path)))
      throw new CommandError(`-append-filename needs the name of a file, but ${path} is a pipe or a device`);
    const file = path.replace(/(?:\.[^./\\]*)?$/, (extension) => suffix + extension);
    let index: string | undefined;
    const content = download(api, ({ headers }) => {
      index = headers["x-consul-index"];
    });
    if (await isPipeOrDevice(host, file)) await writeToDevice(context, file, content);
    else warnBeforeRestoreInConsul(context, await saveVerifiedSnapshot(context, file, content));
    if (index === undefined) throw new CommandError("Error saving snapshot: the response has no index");
    // Standard output may be the snapshot itself.
    (file === standardOutput ? printError : printLine)(context, `Saved and verified snapshot to index ${index}`);
    return 0;
  },
});

const standardOutput = "/dev/stdout";

async function fileNameSuffix(
  context: CliContext,
  api: Api,
  flags: Readonly<Record<"append-filename" | "datacenter", string>>,
): Promise<string> {
  const wanted = flags["append-filename"].split(",");
  // Consul ignores other words, so a backup that has them must not begin to fail.
  for (const word of wanted.filter((word) => !["", "version", "dc"].includes(word)))
    printError(context, `Ignoring "${word}": -append-filename takes only version and dc`);
  let suffix = "";
  if (wanted.includes("version")) {
    const state = await orFail("Error fetching the leader's version", api.getJson("/v1/operator/autopilot/state"));
    suffix += `-${fieldText(fieldsOf(fieldsOf(state)["Servers"])[fieldText(state, "Leader")] ?? {}, "Version")}`;
  }
  if (wanted.includes("dc")) {
    const self = async () => fieldsOf(await orFail("Error fetching the agent's datacenter", api.getJson("/v1/agent/self")));
    suffix += `-${flags.datacenter || fieldText((await self())["Config"] ?? {}, "Datacenter")}`;
  }
  // An agent's answer must not choose the directory.
  return suffix.replace(/[^\w.+-]/g, "_");
}

/** Yields the agent's snapshot as it arrives. */
function download(api: Api, receiveHead: NonNullable<ApiRequest["receiveHead"]>): AsyncIterable<Bytes> {
  return piecesWrittenBy((receive) =>
    orFail("Error saving snapshot", api.request({ method: "GET", path: "/v1/snapshot", receive, receiveHead })),
  );
}

/** A device cannot be read back, so the file is verified on its way. */
async function writeToDevice(context: CliContext, file: string, content: AsyncIterable<Bytes>) {
  const { host } = context;
  const verify = async (passing: AsyncIterable<Bytes>): Promise<void> => {
    const checked = verifySnapshot(context, () => passing);
    await orFail("Error verifying snapshot", checked);
  };
  const verified = passVerified(content, verify);
  if (file === standardOutput) for await (const piece of verified) host.stdout(piece);
  else await orFail("Error writing snapshot", host.writeFile(file, verified));
}

/** The new file takes the name only when it is complete and verified. */
export async function saveVerifiedSnapshot(context: CliContext, file: string, content: ByteContent): Promise<CheckedSnapshot> {
  const { host, crypto } = context;
  // Nobody can foresee this name, so it meets no other file, and none can be put in its way.
  const unverified = `${file}.${crypto.randomBytes(8).toHex()}.unverified`;
  try {
    await orFail("Error writing unverified snapshot file", host.createFile(unverified, content, ownerOnlyMode));
    const verified = await orFail(
      "Error verifying snapshot file",
      verifySnapshot(context, () => host.readPieces(unverified)),
    );
    await orFail(`Error renaming ${JSON.stringify(unverified)} to ${JSON.stringify(file)}`, host.renameFile(unverified, file));
    return verified;
  } catch (error) {
    await host.removeFile(unverified).catch(() => {});
    throw error;
  }
}

const restore = defineCommand({
  usage: "consul snapshot restore [options] FILE",
  description: `
Replaces all keys, nodes, services, checks and sessions with those in FILE, permanently and on every server. The current state
is lost: save it first. The file is verified as a whole before anything is changed.

Agents register their services and checks again automatically. Blocking queries return, and later writes get higher indexes
than any in the snapshot.

FILE may come from Consul 1.8 to 2.1. If it contains data that Proconsul does not support, it is rejected with an error that
lists the data.`,
  examples: [{ purpose: "Go back to a backup", line: "consul snapshot restore backup.snap" }],
  flags: {
    partial: switchFlag(
      "Skip the data in a Consul snapshot that Proconsul does not support: peerings, API gateways, virtual IPs, and a CA in Vault or AWS. Without this flag, such a snapshot is rejected. Send the request to a server of the target datacenter.",
    ),
    ...clientAndServerFlags,
  },
  async run(call) {
    const { context } = call;
    const [file = ""] = call.args;
    const api = await openApi(call);
    const body = await readSnapshotFile(context, file);
    await orFail("Error restoring snapshot", api.put("/v1/snapshot", call.flags.partial ? { partial: "" } : {}, body));
    printLine(context, "Restored snapshot");
    return 0;
  },
});

export const commands = { save, restore };

export async function readSnapshotFile(context: CliContext, file: string): Promise<Bytes> {
  const failed = "Error opening snapshot file";
  const size = (await orFail(failed, context.host.stat(file)))?.size ?? 0;
  if (size > archiveBytesMax) throw new CommandError(`${failed}: ${file} exceeds ${archiveBytesMax} bytes`);
  return orFail(failed, context.host.readFile(file));
}

interface CheckedSnapshot extends CheckedBackup {
  /** Describes each ACL rule that Consul would not enforce. Empty if Consul has saved the file. */
  readonly lostRules: readonly string[];
}

/** Rejects with Consul's text if the file is corrupt. */
export async function verifySnapshot({ crypto, compression }: CliContext, file: ArchiveFile): Promise<CheckedSnapshot> {
  const lost = new RulesLostInConsul();
  const checked = await verifyBackup(crypto, openArchive(file, compression), (row) => lost.add(row));
  return { ...checked, lostRules: checked.meta.release === undefined ? [] : lost.problems() };
}

/** These are only notes, because the file is a good backup of Proconsul. */
export function warnBeforeRestoreInConsul(context: CliContext, checked: CheckedSnapshot): void {
  warnOfUnsupportedEntries(context, checked);
  if (checked.lostRules.length > 0) printError(context, `Note: ${formatLostRules(checked.lostRules)}`);
}

export function formatLostRules(lostRules: readonly string[]): string {
  const more = lostRules.length - entriesShownMax;
  const lines = [...lostRules.slice(0, entriesShownMax), ...(more > 0 ? [`and ${more} more`] : [])];
  return ["Consul would not enforce all ACL rules of this snapshot, so tokens could gain access:", ...lines].join("\n  ");
}

/** A note lists at most so many entries or rules. */
const entriesShownMax = 20;

export function warnOfUnsupportedEntries(
  context: CliContext,
  { unsupportedEntries }: Pick<CheckedBackup, "unsupportedEntries">,
): void {
  if (unsupportedEntries.length === 0) return;
  const names =
    unsupportedEntries.slice(0, entriesShownMax).join(", ") + (unsupportedEntries.length > entriesShownMax ? ", …" : "");
  printError(context, `Note: do not give this snapshot to Consul 1.8, which crashes on these config entries: ${names}`);
}
