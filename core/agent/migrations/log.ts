/**
 * Marks the log entries of an early format, because their bytes do not show which rules they need
 * (core/state/catalog/migrations/replay.ts). The mark is part of the command, so a server that gets
 * an entry from the leader applies it in the same way.
 *
 * Servers of an early format cannot talk to today's, so each term belongs to one of the two. The
 * file raft/early-format.json names the format and the last term of that time. It is deleted when
 * the log has no such entry left.
 */

import { type Bytes, text, utf8 } from "../../base/bytes.ts";
import { AgentError } from "../../base/errors/errors.ts";
import type { Term } from "../../base/types/ids.ts";
import { encode, tryDecode } from "../../formats/codec/cbor.ts";
import { isRecord } from "../../formats/schema/validate.ts";
import type { FileStore, LogEntry, RaftStore, StoredLog } from "../../ports/storage.ts";
import { entryCommand } from "../../protocols/raft/messages.ts";

const fileName = "raft/early-format.json";
const filePattern = /^\{"format":\d(?:,"lastTerm":\d+)?\}$/;

interface EarlyLog {
  readonly format: number;
  /** Undefined until the log is first loaded, which happens before anything is added to it. */
  readonly lastTerm?: Term;
}

/** Call this before the version file is replaced. */
export function noteEarlyLog(files: FileStore, format: number): Promise<void> {
  return save(files, { format });
}

/** Returns `raft` itself, unless its log may have entries of an early format. */
export async function withEarlyEntriesMarked(raft: RaftStore, files: FileStore): Promise<RaftStore> {
  const content = await files.get(fileName);
  if (content === undefined) return raft;

  const early = parse(content);
  return {
    load: async () => markEntries(await raft.load(), early, files),
    write: (batch, onProgress) => raft.write(batch, onProgress),
    compact: (index, onProgress) => raft.compact(index, onProgress),
    noteCommitted: (index) => raft.noteCommitted?.(index),
    close: () => raft.close(),
  };
}

async function markEntries(log: StoredLog, early: EarlyLog, files: FileStore): Promise<StoredLog> {
  const { format, lastTerm = log.entries.at(-1)?.term ?? 0 } = early;
  const isEarly = (entry: LogEntry): boolean => entry.term <= lastTerm;
  if (!log.entries.some(isEarly)) await files.delete(fileName);
  else if (early.lastTerm === undefined) await save(files, { format, lastTerm });

  return { ...log, entries: log.entries.map((entry) => (isEarly(entry) ? mark(entry, format) : entry)) };
}

/** The state machine reports an entry that cannot be decoded. */
function mark(entry: LogEntry, earlyFormat: number): LogEntry {
  const command = entry.type === entryCommand ? tryDecode(entry.data)?.value : undefined;
  if (!isRecord(command) || "earlyFormat" in command) return entry;
  return { ...entry, data: encode({ ...command, earlyFormat }) };
}

function save(files: FileStore, early: EarlyLog): Promise<void> {
  return files.put(fileName, utf8(JSON.stringify(early)));
}

function parse(content: Bytes): EarlyLog {
  if (filePattern.test(text(content))) return JSON.parse(text(content));
  throw new AgentError("storage-failed", {
    message: `The file ${fileName} in the data directory is corrupt. Restore it from a backup, or copy it from another server of this cluster`,
  });
}
