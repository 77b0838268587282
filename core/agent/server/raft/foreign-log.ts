/**
 * Protects a data directory that moves between Consul and Proconsul (docs/guides/moving.md). Each
 * program would take the other's folder `raft` for an empty one, and begin an empty cluster.
 */

import { text, utf8 } from "../../../base/bytes.ts";
import { AgentError } from "../../../base/errors/errors.ts";
import { consulPeersInfoPhrase, consulStartBlockerFile } from "../../../config/migration.ts";
import type { FileStore } from "../../../ports/mod.ts";
import { peersInfoFileName } from "./recovery.ts";

const consulLog = "raft/raft.db";
const movedLog = /^raft\.(?:pro)?consul[^/]*(?=\/)/;

/**
 * Returns true if no server has run on this folder `raft`. Rejects with `config-invalid` if it is
 * Consul's, or if a move was begun and `isRestoring` is false.
 */
export async function isFirstStart(files: Pick<FileStore, "get" | "list">, isRestoring: boolean): Promise<boolean> {
  // Both programs write this file at their first start, whichever store Consul has for its log.
  const info = await files.get(peersInfoFileName);
  if (info !== undefined && !text(info).includes(consulPeersInfoPhrase)) return false;
  if (info !== undefined || (await files.list(consulLog)).includes(consulLog))
    throw dataDirError("holds a log of Consul in its folder raft, which cannot be read here. Prepare it with consul migrate in");
  const [moved] = isRestoring ? [] : (await files.list("raft.")).flatMap((name) => movedLog.exec(name) ?? []);
  if (moved !== undefined)
    throw dataDirError(
      `has an earlier log in ${moved}, but this server would begin without data. Finish the command consul migrate, give up with consul migrate undo, or start with -restore FILE. If it is meant to begin empty, or joins a running cluster, move ${moved} out of the data directory`,
    );
  return true;
}

/** Makes Consul refuse this directory until `consul migrate back` has prepared it. */
export function markAsProconsul(files: Pick<FileStore, "put">): Promise<void> {
  return files.put(consulStartBlockerFile.name, utf8(consulStartBlockerFile.text));
}

function dataDirError(reason: string): AgentError {
  return new AgentError("config-invalid", { message: `The data directory ${reason}. See docs/guides/moving.md` });
}
