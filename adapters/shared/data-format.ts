/**
 * The version of a data directory as a whole. A release reads its own format and all earlier ones,
 * and refuses a later one before it reads or changes any data. The databases of browsers and
 * Durable Objects have the same version, because they hold the same log and snapshots.
 *
 *   0   has no version file: directories from before format 1, and those of Consul's client agents
 *   1   adds the version file
 *   2   adds prepared queries, config entries, intentions, and a CA with several roots
 *   3   keeps old values of keys only below the prefixes for which the history is switched on
 *   4   adds the kinds and fields of config entries of Consul 1.21, and intentions without an ID
 *       as well as localities and socket paths; an agent's registrations are in Consul's own JSON
 *
 * Raise the format when the previous release would misread anything that this one writes, such as
 * a new command in the log. tests/program/data-format.test.ts then asks for a sample of it.
 */
import type { FileStore } from "../../core/ports/storage.ts";
import { text, utf8 } from "../../core/types/bytes.ts";
import { AgentError } from "../../core/types/errors.ts";
import { dataFormat, proconsulVersion } from "../../core/version.ts";

/** Its first line is "format 1 by Proconsul 0.1.0". Every release must keep that shape. */
export const dataFormatFile = "proconsul.version";

/**
 * Marks the directory at `path` with this release's format. Writes nothing if it has that already.
 * Rejects with `storage-failed` if it has a later one, or if the version file is corrupt.
 */
export async function claimDataFormat(files: Pick<FileStore, "get" | "put">, path: string): Promise<void> {
  const refusal = (reason: string) =>
    new AgentError("storage-failed", { message: `Cannot use the data directory ${path}: ${reason}` });
  const content = await files.get(dataFormatFile);
  if (content !== undefined) {
    const [, format, release] = /^format (\d{1,9}) by Proconsul ([\w.+-]{1,64})\n/.exec(text(content)) ?? [];
    if (format === undefined)
      throw refusal(`its file ${dataFormatFile} is corrupt. Remove that file, and start the release that ran here last`);
    if (Number(format) === dataFormat) return;
    if (Number(format) > dataFormat)
      throw refusal(
        `Proconsul ${release} wrote it in format ${format}, and Proconsul ${proconsulVersion} reads formats up to ${dataFormat}. ` +
          `Install ${release} or later, or let this agent rejoin its cluster with an empty directory`,
      );
  }
  await files.put(dataFormatFile, utf8(`format ${dataFormat} by Proconsul ${proconsulVersion}\n`));
}
