/**
 * `snapshot_copy`: a server that holds the snapshot of another cluster, and answers lookups from
 * it. Only a restore changes its state. It has no gossip and no server port, so that the agents of
 * that cluster cannot take it for one of their servers.
 */
import { AgentError } from "../base/errors/errors.ts";
import type { AgentConfig } from "./config.ts";

/** Throws `permission-denied` in a copy. */
export function requireWritable({ snapshotCopy }: Pick<AgentConfig, "snapshotCopy">): void {
  if (!snapshotCopy) return;
  const message = "Permission denied: this agent is a read-only copy of another cluster. Write to that cluster";
  throw new AgentError("permission-denied", { message });
}

/** Throws `config-invalid` if a copy has settings that it cannot follow. */
export function validateSnapshotCopyConfig(config: AgentConfig): void {
  if (!config.snapshotCopy) return;
  const { retryJoin, retryJoinWan, services, checks } = config;
  const lists = [retryJoin, retryJoinWan, services, checks];
  if (config.bootstrapExpect === 0 && lists.every(({ length }) => length === 0)) return;
  const message =
    "A snapshot_copy stands alone and is read-only. Remove bootstrap_expect, addresses to join, services and checks";
  throw new AgentError("config-invalid", { message });
}
