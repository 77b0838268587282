/**
 * The version of a data directory as a whole. A release reads its own format and all earlier ones,
 * and refuses a later one before it reads or changes any data. The databases of browsers and
 * Durable Objects have the same version, because they hold the same log and snapshots.
 *
 * Raise the format when the previous release would misread anything that this one writes, such as
 * a new command in the log. tests/program/data-format.test.ts then asks for a sample of it,
 * and core/agent/server/raft/version-check.ts holds the command back until all servers know it.
 */

import { AgentError } from "../../../core/errors/errors.ts";
import type { FileStore } from "../../../core/ports/storage.ts";
import { text, utf8 } from "../../../core/values/bytes.ts";
import { dataFormat, proconsulVersion } from "../../../core/version.ts";

/**
 * The file's first line is "data format 1 by Proconsul 1.0.0". Every release must keep that form.
 */
export const dataFormatFile = "proconsul.version";

/**
 * Marks the directory at `path` with this release's format. Writes nothing if it is already marked.
 * Rejects with `storage-failed` if it has a later format, or if the version file is missing or
 * corrupt. `hasLog` tells whether the directory holds a Raft log of Proconsul.
 */
export async function checkAndStampDataFormat(
  files: Pick<FileStore, "get" | "put">,
  path: string,
  hasLog: () => Promise<boolean>,
): Promise<void> {
  const formatError = (reason: string) =>
    new AgentError("storage-failed", { message: `Cannot use the data directory ${path}: ${reason}` });
  const content = await files.get(dataFormatFile);
  // New directories and Consul's directories have no version file, but no Proconsul log either.
  if (content === undefined && (await hasLog()))
    throw formatError(`it has a log, but no file ${dataFormatFile}. Put that file back`);
  if (content !== undefined) {
    const [, format, release] = /^data format (\d{1,9}) by Proconsul ([\w.+-]{1,64})\n/.exec(text(content)) ?? [];
    if (format === undefined)
      throw formatError(`its file ${dataFormatFile} is corrupt. Copy it from another agent of the release that ran here last`);
    if (Number(format) === dataFormat) return;
    if (Number(format) > dataFormat)
      throw formatError(
        `Proconsul ${release} wrote it in format ${format}, and Proconsul ${proconsulVersion} reads formats up to ${dataFormat}. ` +
          `Install ${release} or later. Or, if other servers have the data, move the directory aside and let this agent rejoin`,
      );
  }
  await files.put(dataFormatFile, utf8(`data format ${dataFormat} by Proconsul ${proconsulVersion}\n`));
}
