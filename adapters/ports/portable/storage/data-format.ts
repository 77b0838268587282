/**
 * The version of a data directory as a whole. A release reads its own format and all earlier ones,
 * and refuses a later one before it reads or changes any data. The databases of browsers and
 * Durable Objects have the same version, because they hold the same log and snapshots.
 *
 * Raise the format when the previous release would misread anything that this one writes, such as
 * a new command in the log. tests/data-formats then asks for a sample of it, and
 * core/agent/server/raft/version-check.ts holds the command back until all servers know it.
 * core/state/catalog/migrations/README.md lists the earlier formats and their migrations.
 */

import { noteEarlyLog } from "../../../../core/agent/migrations/log.ts";
import { concat, emptyBytes, text, utf8 } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { FileStore } from "../../../../core/ports/storage.ts";
import { dataFormat, proconsulVersion } from "../../../../core/version.ts";
import { readEarlySegment } from "./migrate-segment.ts";
import { encodeRecord, encodeSegmentHeader, firstRecordOffset } from "./wal.ts";
import { segmentPattern } from "./wal-log.ts";
import { defaultSectorBytes } from "./wal-tear.ts";

/**
 * The file's first line is "data format 1 by Proconsul 1.0.0". Every release must keep that form.
 */
export const dataFormatFile = "proconsul.version";

/** Releases before 1.0.0-rc.1 counted the early formats 1 to 4, without the word "data". */
const earlyVersionPattern = /^format ([1-4]) by Proconsul [\w.+-]{1,64}\n/;
const versionPattern = /^data format (\d{1,9}) by Proconsul ([\w.+-]{1,64})\n/;

export interface VersionedStore {
  /** For error messages. */
  readonly path: string;
  /** Holds the version file. */
  readonly versions: Pick<FileStore, "get" | "put">;
  readonly files: FileStore;
  /** Whether the store holds a Raft log of Proconsul. */
  hasLog(): Promise<boolean>;
  /** Whether the log is from before the version file existed. Asked only if that is missing. */
  predatesVersions(): Promise<boolean>;
}

/**
 * Migrates a store to this release's format, and then marks it. Writes nothing if it is already
 * marked. Rejects with `storage-failed` if it has a later format, or if the version file is missing
 * or corrupt.
 */
export async function migrateDataFormat(store: VersionedStore): Promise<void> {
  const stored = await readFormat(store);
  if (stored.kind === "data" && stored.format === dataFormat) return;

  if (stored.kind === "early" && (await store.hasLog())) {
    if (stored.format === 0) await rewriteEarlySegments(store);
    await noteEarlyLog(store.files, stored.format);
  }

  // This module loads a part of the agent, which most commands do not need.
  const { markLostLog, migrateFiles } = await import("../../../../core/agent/migrations/files.ts");
  // 1.0.0-rc.4 marked the directories of early client agents without converting their files.
  await migrateFiles(store.files);
  // Format 0 may be a directory of Consul, whose log an operator has removed on purpose.
  if (stored.format > 0 && !(await store.hasLog())) await markLostLog(store.files);
  await store.versions.put(dataFormatFile, utf8(`data format ${dataFormat} by Proconsul ${proconsulVersion}\n`));
}

async function rewriteEarlySegments({ files, path }: VersionedStore): Promise<void> {
  const directory = "raft/wal/";
  for (const name of await files.list(directory)) {
    if (!segmentPattern.test(name.slice(directory.length))) continue;
    const early = readEarlySegment(`${path}/${name}`, (await files.get(name)) ?? emptyBytes);
    if (early === undefined) continue;

    const header = { ...early, sectorBytes: defaultSectorBytes };
    const start = new Uint8Array(firstRecordOffset(header));
    start.set(encodeSegmentHeader(header));
    let end = start.length;
    const records = early.payloads.map((payload, at) => {
      const record = encodeRecord(payload, early.firstSequence + at, end, header);
      end += record.length;
      return record;
    });
    await files.put(name, concat([start, ...records]));
  }
}

async function readFormat(store: VersionedStore): Promise<{ readonly kind: "early" | "data"; readonly format: number }> {
  const formatError = (reason: string) =>
    new AgentError("storage-failed", { message: `Cannot use the data directory ${store.path}: ${reason}` });
  const content = await store.versions.get(dataFormatFile);
  if (content === undefined) {
    // New directories and Consul's directories have no version file, but no Proconsul log either.
    const isLost = (await store.hasLog()) && !(await store.predatesVersions());
    if (isLost) throw formatError(`it has a log, but no file ${dataFormatFile}. Put that file back`);
    return { kind: "early", format: 0 };
  }

  const [, earlyFormat] = earlyVersionPattern.exec(text(content)) ?? [];
  if (earlyFormat !== undefined) return { kind: "early", format: Number(earlyFormat) };

  const [, format, release] = versionPattern.exec(text(content)) ?? [];
  if (format === undefined)
    throw formatError(`its file ${dataFormatFile} is corrupt. Copy it from another agent of the release that ran here last`);
  if (Number(format) > dataFormat)
    throw formatError(
      `Proconsul ${release} wrote it in format ${format}, and Proconsul ${proconsulVersion} reads formats up to ${dataFormat}. ` +
        `Install ${release} or later. Or, if other servers have the data, move the directory aside and let this agent rejoin`,
    );
  return { kind: "data", format: Number(format) };
}
