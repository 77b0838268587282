/**
 * `limits.request_limits`: a server's token buckets for reads and for writes. A request is counted
 * where it enters the server, before any other work:
 *
 *   RPC on the server port           listener.ts
 *   gRPC                             plugins/grpc/server.ts
 *   this agent's HTTP, DNS, plugins  core/agent/agent-store.ts, rpc.ts
 *   a write from a follower          server-store.ts
 *
 * Raft, autopilot and the leader's routines pass none of these, so they are never limited.
 */

import type { Millis } from "../../base/types/ids.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import type { AgentConfig } from "../../config/config.ts";
import { readMethods } from "../../interfaces/endpoints/methods.ts";
import type { Clock, Logger, Metrics } from "../../ports/mod.ts";
import { RateLimit } from "../../scheduling/limits/rate-limit.ts";
import { RefusalLog } from "../../scheduling/limits/refusal-log.ts";
import { requestLimitError } from "../../scheduling/limits/request-limit-errors.ts";
import type { Command } from "../../state/catalog/model/commands.ts";
import type { QueryKind } from "../../state/catalog/model/queries.ts";

type OperationType = "read" | "write";

/** As in Consul, the burst size is this many seconds' worth of requests. */
const burstSeconds = 10;
/** The source of the agent's own requests, and of those whose caller's address is not known. */
const localSource = "local";

/** Methods exempt from the limits: operators and other servers need them most under overload. */
const exemptMethod = /^(Status\.|Operator\.(?!Usage$)|SnapshotSchedule\.(?!Status$))/;

/**
 * Renewals have the same rate as other writes, but a separate bucket. Otherwise a surge of other
 * requests, even ones that ACLs deny, would make sessions expire and release their locks.
 */
const renewalMethod = "Session.Renew";

/** The write methods of Consul, then those of Proconsul. All other methods count as reads. */
const writeMethods: ReadonlySet<string> = new Set(
  `ACL.AuthMethodDelete ACL.AuthMethodSet ACL.BindingRuleDelete ACL.BindingRuleSet ACL.Login ACL.Logout ACL.PolicyDelete
   ACL.PolicySet ACL.RoleDelete ACL.RoleSet ACL.TokenDelete ACL.TokenSet AutoEncrypt.Sign Catalog.Deregister Catalog.Register
   ConfigEntry.Apply ConfigEntry.Delete ConnectCA.ConfigurationSet ConnectCA.Sign ConnectCA.SignIntermediate Coordinate.Update
   FederationState.Apply Intention.Apply Internal.EventFire KVS.Apply PreparedQuery.Apply Session.Apply Session.Renew Txn.Apply
   Invite.Create Invite.Redeem Invite.Revoke KVS.HistorySet Repair.CarryOut`.split(/\s+/),
);

/** Commands exempt from the limits: operator requests, and the barriers that servers wait on. */
const exemptCommands: ReadonlySet<Command["kind"]> = new Set([
  "autopilot",
  "barrier",
  "restoreBegin",
  "restoreChunk",
  "restoreEnd",
  "restoreDiscard",
]);

/** The RPC method name to report for a command in logs and metrics. Default: the command's kind. */
const methodsOfCommands: Readonly<Partial<Record<Command["kind"], string>>> = {
  configEntryDelete: "ConfigEntry.Delete",
  configEntryPut: "ConfigEntry.Apply",
  coordinates: "Coordinate.Update",
  deregister: "Catalog.Deregister",
  intentionDelete: "Intention.Apply",
  intentionDeleteBetween: "Intention.Apply",
  intentionPut: "Intention.Apply",
  kv: "KVS.Apply",
  kvHistorySet: "KVS.HistorySet",
  preparedQueryDelete: "PreparedQuery.Apply",
  preparedQueryPut: "PreparedQuery.Apply",
  register: "Catalog.Register",
  sessionCreate: "Session.Apply",
  sessionDestroy: "Session.Apply",
  txn: "Txn.Apply",
};

export function methodOfCommand(kind: Command["kind"]): string {
  return methodsOfCommands[kind] ?? kind;
}

export function methodOfQuery(kind: QueryKind): string {
  const methods: Partial<Record<QueryKind, { readonly method: string }>> = readMethods;
  return methods[kind]?.method ?? kind;
}

export interface RequestLimiterOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  readonly metrics: Metrics;
  /** Returns the current limits, which a reload may change. */
  readonly limits: () => AgentConfig["limits"]["requestLimits"];
  readonly isLeader: () => boolean;
}

/** Each `admit` method counts one request, and throws `rate-limited` if it is refused. */
export class RequestLimiter {
  readonly #options: RequestLimiterOptions;
  readonly #buckets: Partial<Record<string, { readonly rate: number; readonly limit: RateLimit }>> = {};
  readonly #refusals: RefusalLog;

  constructor(options: RequestLimiterOptions) {
    this.#options = options;
    this.#refusals = new RefusalLog(options.clock, options.logger, options.warnings);
  }

  get isEnabled(): boolean {
    return this.#options.limits().mode !== "disabled";
  }

  get limitsReads(): boolean {
    return this.isEnabled && this.#options.limits().readRate !== Number.POSITIVE_INFINITY;
  }

  admitMethod(method: string, source = localSource): void {
    if (!this.isEnabled || exemptMethod.test(method)) return;
    this.#admit(writeMethods.has(method) ? "write" : "read", method, source);
  }

  admitQuery(kind: QueryKind, source = localSource): void {
    if (!this.isEnabled) return;
    this.#admit("read", methodOfQuery(kind), source);
  }

  admitCommand(kind: Command["kind"], source = localSource): void {
    if (!this.isEnabled || exemptCommands.has(kind)) return;
    this.#admit("write", methodOfCommand(kind), source);
  }

  #admit(type: OperationType, method: string, source: string): void {
    const { clock, metrics, limits, isLeader } = this.#options;
    const { mode, readRate, writeRate } = limits();
    const rate = type === "read" ? readRate : writeRate;
    const now = clock.monotonic();
    if (this.#take(method === renewalMethod ? method : type, rate, now)) return;

    const limitType = `global/${type}`;
    const isEnforced = mode === "enforcing";
    metrics.counter("rpc.rate_limit.exceeded", { limit_type: limitType, op: method, mode }).add(1);
    const setting = `limits.request_limits.${type}_rate`;
    const line = `RPC exceeded allowed rate limit. To allow more, raise ${setting}`;
    const fields = { rpc: method, source_addr: source, limit_type: limitType, limit_enforced: isEnforced, rate };
    if (!this.#refusals.log(line, fields, isEnforced ? setting : undefined)) metrics.counter("rpc.rate_limit.log_dropped").add(1);
    if (!isEnforced) return;

    throw requestLimitError(type === "write" && isLeader() ? "retry-later" : "retry-elsewhere");
  }

  #take(name: string, rate: number, now: Millis): boolean {
    const burst = Math.ceil(rate * burstSeconds);
    let bucket = this.#buckets[name];
    // A new rate starts with a full bucket, so that raising it helps at once.
    if (bucket?.rate !== rate) {
      bucket = { rate, limit: new RateLimit(burst, now) };
      this.#buckets[name] = bucket;
    }
    return bucket.limit.take(now, rate, burst);
  }
}
