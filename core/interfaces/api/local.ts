/** The services and checks that were registered with this agent. */

import { AgentError } from "../../base/errors/errors.ts";
import type { EpochMillis, Millis } from "../../base/types/ids.ts";
import type { CheckDefinition, ServiceDefinition } from "../../config/definitions/definitions.ts";
import { goQuote } from "../../formats/go/text.ts";
import type { CheckFields, ServiceFields } from "../../state/catalog/model/records.ts";
import type { AgentTokensApi } from "./acl.ts";

/** Decides with which token a service or a check is sent to the catalog. */
export interface RegistrationTokenSource {
  /** A secret. "" stands for the agent's default token, or in a file for its registration token. */
  readonly token: string;
  readonly isFromFile: boolean;
}

/** The secret with which a service or a check is sent to the catalog. */
export function catalogSyncTokenOf({ token, isFromFile }: RegistrationTokenSource, tokens: Pick<AgentTokensApi, "get">): string {
  return token || tokens.get(isFromFile ? "registration" : "default");
}

/** A service that was registered with this agent, and what only the agent knows of it. */
export interface LocalService extends RegistrationTokenSource {
  readonly service: ServiceFields;
  readonly inSync: boolean;
}

export interface LocalCheck extends RegistrationTokenSource {
  readonly check: CheckFields & { readonly serviceName: string; readonly serviceTags: readonly string[] };
  readonly inSync: boolean;
}

/** A check's past and planned runs, as its agent knows them. Times are on that agent's clock. */
export interface CheckRunReport {
  readonly checkId: string;
  readonly status: string;
  /** When the check took its status, or when the agent started. */
  readonly since: EpochMillis;
  /** Critical results in a row, counted since the check was last registered or reloaded. */
  readonly failuresInARow: number;
  /** The successful runs in a row that `success_before_passing` still requires. */
  readonly successesMissing: number;
  /** When the last run ended. For a TTL check, when it was last updated. */
  readonly lastRun: EpochMillis | undefined;
  /** Undefined during a run, and for a check that does not run. */
  readonly nextRun: EpochMillis | undefined;
  /** The output of the requested run, or else the beginning of the latest output. */
  readonly output?: string;
  /** Holds no secrets. Fields that do not apply are "" or 0. */
  readonly definition: {
    readonly type: string;
    readonly target: string;
    readonly method: string;
    readonly interval: Millis;
    readonly timeout: Millis;
    readonly ttl: Millis;
    readonly failuresBeforeCritical: number;
    /** The fields that change an HTTP check's request, and whose values are not shown in full. */
    readonly hiddenFields: readonly string[];
  };
}

/**
 * Throws to reject a change. It is called just before the change is applied, because changes queued
 * earlier may give an ID to another owner.
 */
export type PermissionGuard = () => void;

/**
 * The services and checks that were registered with this agent. The agent decides what is right,
 * and anti-entropy brings the catalog in line with it.
 *
 * A change resolves when it is on the disk and in the catalog. It does not fail for lack of a
 * server: it resolves when sending has failed, or after 8 s, and the agent sends it later. If the
 * disk fails, it rejects with `storage-failed`, and the message says whether it is in effect.
 */
export interface LocalApi {
  readonly services: ReadonlyMap<string, LocalService>;
  readonly checks: ReadonlyMap<string, LocalCheck>;
  /** Increases with each change, so that a cached result can be recognized as outdated. */
  readonly version: number;
  /** Calls `follower` after each change. Returns a function to unsubscribe. */
  follow(follower: () => void): () => void;

  /** Rejects with `bad-request`, or with `rejected` and Consul's text. */
  registerService(
    definition: ServiceDefinition,
    options?: {
      readonly replaceExistingChecks?: boolean;
      readonly keepsMaintenance?: boolean;
      readonly permit?: PermissionGuard;
    },
  ): Promise<void>;
  /**
   * `requester` is the secret of the caller who asked for the removal, or "" if it is unknown. The
   * removal is sent to the catalog with it, so that the servers' audit log names the right token.
   */
  deregisterService(id: string, permit?: PermissionGuard, requester?: string): Promise<void>;
  /**
   * True if a `sidecar_service` has defined this service, so that it is removed with its parent.
   */
  isSidecar(id: string): boolean;
  registerCheck(definition: CheckDefinition, permit?: PermissionGuard): Promise<void>;
  deregisterCheck(id: string, permit?: PermissionGuard, requester?: string): Promise<void>;
  /**
   * Waits for an earlier deregistration of this ID to complete, and resolves at once if there was
   * none. Call it before you report an ID as unknown to a caller that wants it removed.
   */
  awaitRemoval(kind: "service" | "check", id: string): Promise<void>;
  /** Rejects with `rejected` and the text `CheckID "x" does not have associated TTL`. */
  updateTtl(checkId: string, status: "passing" | "warning" | "critical", output: string): Promise<void>;
  /**
   * Returns false if there is no such service. `token` is used to sync the maintenance check to the
   * catalog. It defaults to the service's token, and for the node to the agent's token.
   */
  setServiceMaintenance(id: string, enable: boolean, reason: string, token?: string, permit?: PermissionGuard): Promise<boolean>;
  setNodeMaintenance(enable: boolean, reason: string, token?: string): Promise<void>;
  /** Throws `not-found`. */
  checkRuns(checkId: string): CheckRunReport;
  /**
   * Runs a check now, or a second after its last run, and resolves with the result. If a run is in
   * progress, its result is used instead. Rejects with `not-found`, with `bad-request` for a check
   * that does not run, and with `timeout`.
   */
  runCheck(checkId: string): Promise<CheckRunReport>;
}

/** Consul 1.8 ignores an unknown ID, or responds with 500. Later versions return this error. */
export function unknownIdError(kind: "service" | "check", id: string): AgentError {
  const hint = `Ensure that the ${kind} ID is passed, not the ${kind} name.`;
  return new AgentError("not-found", { message: `Unknown ${kind} ID ${goQuote(id)}. ${hint}` });
}

/** For a check that is registered with the ID of a service that this agent does not have. */
export function missingServiceOfCheckError(serviceId: string): AgentError {
  return new AgentError("not-found", { message: `ServiceID ${goQuote(serviceId)} does not exist` });
}
