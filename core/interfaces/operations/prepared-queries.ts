/**
 * Prepared queries. The store keeps and explains them. Executing one is more than a read of the
 * store, because it needs randomness and other datacenters: a plugin does that (`queryExecutors`).
 */

import { AgentError, rejected } from "../../base/errors/errors.ts";
import { parseDuration } from "../../formats/go/duration.ts";
import { type Crypto, uuid } from "../../ports/mod.ts";
import { movedQueryJsonLengthMax, preparedQueryJsonLengthMax } from "../../scheduling/limits/work-limits.ts";
import { nonExistentMessage } from "../../state/catalog/model/command-rejected.ts";
import {
  type ConnectCommand,
  isNamedOrTemplateQuery,
  type PreparedQuery,
  type PreparedQueryRecord,
  requireVisible,
} from "../../state/catalog/model/connect-records.ts";
import { validateQuerySize } from "../../state/catalog/model/prepared-query-size.ts";
import { renderQueryTemplate } from "../../state/catalog/model/prepared-query-template.ts";
import type { QueryOf, QueryResults } from "../../state/catalog/model/queries.ts";
import type { CheckServiceNode } from "../../state/catalog/model/records.ts";
import { validateLookupId } from "../../state/catalog/model/uuid.ts";
import { validateMetadata } from "../../state/catalog/model/validate-service.ts";
import type { ReadMeta, ReadOptions, StoreApi, WriteOptions } from "../api/store.ts";

export interface QueryExecutor {
  /** Never blocks. Rejects with `not-found` for an unknown query, and as `store.read` does. */
  execute(execution: ExecuteRequest, options: ReadOptions): Promise<ExecuteResponse>;
}

export interface ExecuteRequest {
  readonly idOrName: string;
  /** The most instances to return; 0 or less for all. */
  readonly limit?: number;
  /** Asks for proxies and native instances, even if the query does not. */
  readonly connect?: boolean;
  /** Replaces the query's `Near`: a node, "_agent", or "_ip" for the node at `sourceIp`. */
  readonly near?: string;
  readonly sourceIp?: string;
}

export interface ExecuteResponse {
  /** The index is 0. */
  readonly meta: ReadMeta;
  readonly result: {
    readonly service: string;
    readonly instances: readonly CheckServiceNode[];
    /** True if the order is known to be random, so that a cache may shuffle the result again. */
    readonly isShuffled: boolean;
    readonly dnsTtl: string;
    /** The last datacenter that answered. */
    readonly datacenter: string;
    /** The number of other datacenters that were asked. */
    readonly failovers: number;
  };
}

/** The key for `cache.fetch`. Unlike Consul's, it includes everything that affects the order. */
export function executionCacheKey(execution: ExecuteRequest, { datacenter = "" }: ReadOptions): string {
  return `prepared query ${JSON.stringify([execution, datacenter])}`;
}

/** Throws `permission-denied`, or `not-found` with the text that other agents look for. */
export function requirePreparedQuery(result: QueryResults["preparedQuery"]): PreparedQueryRecord {
  if (result === undefined) throw new AgentError("not-found", { message: "Query not found" });
  return requireVisible(result);
}

/** Throws `rejected` if `id` is not a UUID. */
export function preparedQueryLookup(id: string): QueryOf<"preparedQuery"> {
  checkId(id, "");
  return { kind: "preparedQuery", id };
}

/**
 * Validates and carries out "create", "update" or "delete". Returns the ID. Rejects with `rejected`
 * and Consul's text, and as `store.write` does.
 */
export async function applyPreparedQuery(
  { store, crypto }: { readonly store: Pick<StoreApi, "write">; readonly crypto: Crypto },
  operation: string,
  query: PreparedQuery,
  options: WriteOptions,
): Promise<string> {
  const result = await store.write(commandFor(operation, query, crypto), options);
  if (result.kind === "rejected") throw rejected(result.message);
  if (result.kind === "conditional" && !result.isApplied) throw rejected(nonExistentMessage("prepared query", query.id));
  return result.kind === "stored" ? result.id : query.id;
}

function commandFor(mode: string, query: PreparedQuery, crypto: Crypto): ConnectCommand {
  if (mode !== "create") checkId(query.id, "Prepared Query lookup failed: ");
  else if (query.id !== "") throw rejected("ID must be empty when creating a new prepared query");
  if (mode === "delete") return { kind: "preparedQueryDelete", id: query.id };
  if (mode !== "create" && mode !== "update") throw rejected(`Unknown prepared query operation: ${mode}`);
  validatePreparedQuery(mode, query);
  return { kind: "preparedQueryPut", mode, query: { ...query, id: query.id || uuid(crypto) } };
}

/** Throws `rejected` with Consul's text. */
export function validatePreparedQuery(mode: "create" | "update", query: PreparedQuery): void {
  const error = validateQuery(mode, query);
  if (error !== undefined) throw rejected(`Invalid prepared query: ${error}`);
  try {
    renderQueryTemplate(query, query.name);
  } catch (error) {
    throw error instanceof AgentError ? rejected(`failed compiling template: ${error.message}`) : error;
  }
}

function validateQuery(mode: "create" | "update", query: PreparedQuery): string | undefined {
  const { NearestN, Datacenters, Targets } = query.service.Failover;
  if (!isNamedOrTemplateQuery(query) && query.session === "") return "Must be bound to a session";
  // The leader compares an update with the stored query (command-limits.ts).
  const excess = validateQuerySize(query, mode === "update" ? movedQueryJsonLengthMax : preparedQueryJsonLengthMax);
  if (excess !== undefined) return excess;
  if (query.token === "<hidden>")
    return "Bad Token '<hidden>', it looks like a query definition with a redacted token was submitted";
  if (query.service.Service === "") return "Must provide a Service name to query";
  if (NearestN < 0) return `Bad NearestN '${NearestN}', must be >= 0`;
  if (Targets !== undefined && (NearestN > 0 || (Datacenters ?? []).length > 0))
    return "Targets cannot be populated with NearestN or Datacenters";
  return validateMetadata(query.service.NodeMeta ?? {}, true) ?? validateTtl(query.dnsTtl);
}

function validateTtl(text: string): string | undefined {
  const ttl = parseDuration(text || "0");
  if (ttl.kind === "invalid") return `Bad DNS TTL '${text}': ${ttl.error}`;
  return ttl.millis < 0 ? `DNS TTL '${Math.round(ttl.millis * 1e6)}', must be >=0` : undefined;
}

function checkId(id: string, prefix: string): void {
  const error = validateLookupId(id);
  if (error !== undefined) throw rejected(`${prefix}failed prepared query lookup: index error: ${error}`);
}
