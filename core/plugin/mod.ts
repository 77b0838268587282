/**
 * `proconsul/plugin`: everything that the author of a plugin needs.
 *
 * A plugin is an object of type {@link Plugin}. Its `setup` receives the agent ({@link AgentApi})
 * and the ports of the runtime ({@link Runtime}). There it adds to other plugins, for example a
 * route to `httpRoutes` of `proconsul/http`. examples/plugins has plugins to start from.
 */

// Plugins, their extension points and hooks.
export {
  awsCredentialSources,
  type ExtensionPoint,
  type Lifecycle,
  metricSinks,
  type Plugin,
  type PluginContext,
  repairApi,
  type Schema,
} from "./plugin.ts";
export type { Hooks, HookTypes } from "./hooks.ts";

// The agent: its configuration, its store (the catalog), its services, the cluster, user events.
export type * from "../api/agent.ts";
export type * from "../api/archive.ts";
export type * from "../api/autopilot.ts";
export type { CacheMeta } from "../api/cache.ts";
export type { ChangesOptions } from "../api/changes.ts";
export type * from "../api/cluster.ts";
export * from "../api/events.ts";
export type * from "../api/keyring.ts";
export type * from "../api/local.ts";
export * from "../api/repair.ts";
export * from "../api/store.ts";
export type { AgentConfig } from "../config/config.ts";

// Callers and their permissions.
export type { Caller } from "../acl/acl.ts";
export type { Authorizer, Permission } from "../acl/authorizer.ts";
export { type AclApi, type AgentTokensApi, whilePermissionsLast } from "../api/acl.ts";

// Queries, commands and records of the catalog.
export type { Change, ChangeKind, ChangeSelection } from "../catalog/model/changes.ts";
export type * from "../catalog/model/commands.ts";
export type { Command, CommandResult } from "../catalog/model/commands.ts"; // not those of the port ProcessRunner
export type * from "../catalog/model/queries.ts";
export type * from "../catalog/model/records.ts";

// Services and checks to register. Both functions fill in Consul's defaults.
export { checkDefinition, serviceDefinition } from "../definitions/defaults.ts";
export type { CheckDefinition, ServiceDefinition } from "../definitions/definitions.ts";

// The ports of the runtime: clock, random numbers, network, files, processes, logs, metrics.
export type * from "../ports/mod.ts";
export { below, randomBetween, formatAddress, shuffle, uuid } from "../ports/mod.ts";
export type { Certificates, Credential, Names, Validity } from "../ports/certificates.ts";
export { pause } from "../ports/clock.ts";

// Cancellation and timeouts.
export { abortWith, CancelSource } from "../time/cancel-source.ts";
export { withTimeout } from "../time/with-timeout.ts";
export { type Cancel, cancelledError, unlessCancelled } from "../types/cancel.ts";

// Long work in short turns, so that other requests do not wait for it.
export { inTurns, piecesInTurns, SharedTurns, Turns } from "../time/turns.ts";
export { collected, filtered, sorted, type Steps, visitAll } from "../types/steps.ts";

// Limits on the work and the memory that callers may cause.
export { RateLimit } from "../time/rate-limit.ts";
export { type Charge, TimeBudget, unauthenticatedShare } from "../time/unauthenticated.ts";
export { BoundedMap } from "../types/bounded-map.ts";
export { filterBudget } from "../types/budget.ts";
export { FairSemaphore } from "../types/fair-semaphore.ts";
export { jsonBodyMax } from "../types/work-limits.ts";

// Durations, addresses, JSON and numbers in Go's formats.
export { formatDuration, parseDuration } from "../go/duration.ts";
export { parseHttpUrl } from "../go/http-url.ts";
export { formatIp, inNetworks, parseIp, parseSocketIp, parseUnmappedIp, specialNetworks } from "../go/ip.ts";
export { JsonError, parseExactJson, parseJson, readJson } from "../go/json.ts";
export { atoi, parseBool, parseUint64 } from "../go/numbers.ts";
export { goQuote } from "../go/text.ts";

// Errors, bytes and plain data.
export * from "../types/bytes.ts";
export { AgentError, type ErrorCode, hasErrorCode, messageOf, rejected, unreachable } from "../types/errors.ts";
export type { EpochMillis, LogIndex, Millis, NodeId } from "../types/ids.ts";
export { isObject, type Json, type JsonObject, type StringMap, withoutEmpty } from "../types/json.ts";
export { joinKeyPath } from "../types/key-path.ts";
export { oneLine } from "../types/one-line.ts";
export { deepEqual } from "../types/same.ts";
export { isSecureUrl } from "../types/secure-url.ts";
