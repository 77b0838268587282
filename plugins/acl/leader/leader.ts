/** The leader writes the built-in records of ACLs, and deletes the tokens that have expired. */

import { hasExpired } from "../../../core/agent/acl/callers.ts";
import { isPrimaryDatacenter } from "../../../core/config/acl.ts";
import { type AgentConfig, type Logger, type Millis, messageOf, type Timer } from "../../../core/interfaces/plugin/mod.ts";
import type { ServerContext } from "../../../core/interfaces/plugin/rpc.ts";
import { anonymousToken } from "../../../core/state/acl/acl.ts";
import type { Catalog } from "../../../core/state/catalog/catalog.ts";
import { topics, type Unwatch } from "../../../core/state/catalog/tables/watch.ts";
import { newToken, withContentHash } from "../../shared/acl-tokens.ts";
import { type AclRecordDependencies, builtInPolicies, findBySecret, findRecord, newManagementToken } from "../records.ts";
import { initialTokenDescription, isSecretRevoked, revokeConfiguredSecrets } from "../revocation.ts";
import type { AclReplicator } from "./replication.ts";

interface AclRoutineOptions extends AclRecordDependencies {
  readonly catalog: Pick<Catalog, "evaluate" | "watches">;
  readonly config: Pick<AgentConfig, "acl" | "datacenter">;
  readonly raft: Pick<ServerContext["raft"], "write">;
  readonly logger: Logger;
  readonly replication?: Pick<AclReplicator, "start" | "stop">;
}

/** Per round, for local and for global tokens. Readers already ignore the expired ones. */
const reapedMax = 1000;
const roundPauseMin: Millis = 1000;
/** Expiry is wall time, which may jump. */
const roundPauseMax: Millis = 60_000;

export class AclLeaderRoutine {
  readonly #options: AclRoutineOptions;
  #unwatch: Unwatch | undefined;
  #timer: Timer | undefined;
  #isReaping = false;

  constructor(options: AclRoutineOptions) {
    this.#options = options;
  }

  /** Writes the records that are missing. Secondary datacenters get them by replication. */
  async initialize(): Promise<void> {
    const options = this.#options;
    const { config, catalog, crypto, raft, logger } = options;
    if (!config.acl.isEnabled || !isPrimaryDatacenter(config)) return;
    // All writes are proposed without an `await` between them, so that no request can interleave.
    const writes: Promise<unknown>[] = [];
    for (const policy of builtInPolicies.values())
      if (findRecord(options, "policies", policy.id) === undefined)
        writes.push(raft.write({ kind: "aclPut", table: "policies", index: 0, record: withContentHash(crypto, policy) }));
    const secret = config.acl.initialManagement;
    if (secret !== "" && findBySecret(options, secret) === undefined && !isSecretRevoked(options, secret)) {
      const token = newManagementToken(options, { description: initialTokenDescription, secret });
      const isFirst = catalog.evaluate<"aclResetIndex">({ kind: "aclResetIndex" }).result === 0;
      writes.push(
        raft.write(isFirst ? { kind: "aclBootstrap", token, resetIndex: 0 } : { kind: "aclPut", table: "tokens", record: token }),
      );
      logger.log("info", "creating the management token of the configuration", { accessorID: token.id });
    }
    if (findRecord(options, "tokens", anonymousToken.accessor) === undefined) {
      const record = newToken(options, {
        id: anonymousToken.accessor,
        secret: anonymousToken.secret,
        description: "Anonymous Token",
      });
      writes.push(raft.write({ kind: "aclPut", table: "tokens", index: 0, record }));
    }
    await Promise.all(writes);
  }

  start(): void {
    const { config, catalog } = this.#options;
    if (!config.acl.isEnabled) return;
    this.#options.replication?.start();
    this.#unwatch ??= catalog.watches.watch([topics.acl("tokens")], () => this.#arm());
    this.#arm();
  }

  stop(): void {
    this.#options.replication?.stop();
    this.#unwatch?.();
    this.#unwatch = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** A new token need not reset a pending timer, because no TTL is shorter than `roundPauseMax`. */
  #arm(): void {
    if (this.#unwatch === undefined || this.#timer !== undefined || this.#isReaping) return;
    const { clock } = this.#options;
    const next = Math.min(...this.#expiring(1).flatMap(({ expires }) => expires ?? []));
    if (!Number.isFinite(next)) return;
    this.#timer = clock.after(Math.min(roundPauseMax, Math.max(roundPauseMin, next - clock.wall())), () => void this.#reap());
  }

  async #reap(): Promise<void> {
    const { clock, raft, logger } = this.#options;
    this.#timer = undefined;
    this.#isReaping = true;
    const expired = this.#expiring(reapedMax).filter((token) => hasExpired(token, clock));
    if (expired.length > 0) logger.log("info", "deleting expired ACL tokens", { amount: expired.length });
    try {
      await revokeConfiguredSecrets(this.#options, raft, expired);
      await Promise.all(expired.map(({ id }) => raft.write({ kind: "aclDelete", table: "tokens", id })));
    } catch (error) {
      logger.log("error", "failed to delete expired ACL tokens", { error: messageOf(error) });
    }
    this.#isReaping = false;
    this.#arm();
  }

  /** Global tokens belong to the primary datacenter. */
  #expiring(rowsMax: number) {
    const { config, catalog } = this.#options;
    const localities = isPrimaryDatacenter(config) ? [true, false] : [true];
    return localities.flatMap((isLocal) => catalog.evaluate<"aclExpiring">({ kind: "aclExpiring", isLocal, rowsMax }).result);
  }
}
