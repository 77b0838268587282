/**
 * The contract between an agent and its replicas (replicas/replicas.ts). It has only types, so an
 * agent without threads loads none of their code.
 */
import type { Denials } from "../acl/denials.ts";
import type { AclConfig } from "../config/acl.ts";
import type { AgentConfig } from "../config/config.ts";
import type { RateLimit } from "../time/rate-limit.ts";
import type { PolicySources } from "../tls/policy.ts";
import type { StringMap } from "../types/json.ts";
import type { Memos } from "../types/memos.ts";
import type { ServerState } from "./server/server.ts";

/** Everything beside the catalog on which a replica's answers depend. */
export interface ReplicaSettings {
  readonly config: AgentConfig;
  readonly nodeId: string;
  readonly tokens: AclConfig["tokens"];
  readonly tls: PolicySources;
}

/** The agent as its replicas see it. */
export interface Replicated extends ServerState {
  readonly denials: Denials;
  settings(): ReplicaSettings;
}

export interface AgentReplicas {
  /** The bucket of `limits.rpc_rate`, which all threads share. */
  readonly rateLimit: Pick<RateLimit, "take">;
  readonly memos: Memos;
  /** Must precede the start of the server. */
  attach(agent: Replicated): void;
  /** Resolves when each replica has loaded the catalog, has failed, or has taken too long. */
  start(): Promise<void>;
  /**
   * From this call on, no replica serves with older settings. Resolves when all have the current
   * ones, or have taken too long. Never rejects.
   */
  onSettings(): Promise<void>;
  /** Ends all waiting reads, and replaces no thread any more. */
  quiesce(): void;
  /** Resolves when each thread has ended, or has taken too long. */
  stop(): Promise<void>;
  /** The group `threads` of `consul info`. */
  stats(): Readonly<Record<string, StringMap>>;
}
