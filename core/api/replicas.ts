/** Replicas as plugins see them: threads that answer reads from their own copy of the catalog. */
import type { LogIndex } from "../types/ids.ts";
import type { AgentTokensApi } from "./acl.ts";
import type { AgentApi } from "./agent.ts";

/**
 * The part of an agent that a replica has, too. A replica's store rejects with `not-here` what only
 * the main thread can do: writes, renewals, other datacenters, and queries that need Connect's CA.
 */
export type ReadingAgent = Pick<AgentApi, "config" | "nodeId" | "version" | "store" | "acl" | "tls"> & {
  readonly tokens: Pick<AgentTokensApi, "get" | "toSend">;
};

export interface ReplicaReport {
  /** 0 is the main thread. */
  readonly slot: number;
  readonly state: "loading" | "serving" | "down";
  /** How many threads this slot has had. */
  readonly starts: number;
  /** How often the current thread has loaded the whole catalog. */
  readonly loads: number;
  /** The reads that the current thread has taken on itself. Not counted for the main thread. */
  readonly reads: number;
  readonly index: LogIndex;
  /** Equal for equal catalogs. */
  readonly hash?: string;
}
