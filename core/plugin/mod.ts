/**
 * `proconsul/plugin`: everything that the author of a plugin needs.
 *
 * A plugin is an object of type {@link Plugin}. Its `setup` receives the agent ({@link AgentApi})
 * and the ports of the runtime ({@link Runtime}). There it adds to other plugins, for example a
 * route to `httpRoutes` of `proconsul/http`. tests/examples has plugins to start from.
 */

export type { ExtensionPoint, Lifecycle, Plugin, PluginContext, Schema } from "./plugin.ts";
export { metricSinks, repairApi } from "./plugin.ts";
export type { Hooks, HookTypes } from "./hooks.ts";

// The agent: its store (the catalog), its own services and checks, the cluster, user events.
export type { AclApi, AgentTokensApi } from "../api/acl.ts";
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
export type * from "../api/store.ts";
export type { Authorizer, Permission } from "../acl/authorizer.ts";
export type { Caller } from "../acl/acl.ts";
export type { AgentConfig } from "../config/config.ts";

// Queries, commands and records of the catalog.
export type { Change, ChangeKind, ChangeSelection } from "../catalog/model/changes.ts";
export type * from "../catalog/model/commands.ts";
export type { Command, CommandResult } from "../catalog/model/commands.ts"; // not those of the port ProcessRunner
export type * from "../catalog/model/queries.ts";
export type * from "../catalog/model/records.ts";

// Services and checks to register. Both functions fill in Consul's defaults.
export { checkDefinition, serviceDefinition } from "../definitions/defaults.ts";
export type { CheckDefinition, ServiceDefinition } from "../definitions/definitions.ts";

// The world outside: clock, chance, network, files, processes, logs, metrics.
export type * from "../ports/mod.ts";

// Waiting and cancelling by the runtime's clock, and IDs from its random numbers.
export { pause } from "../ports/clock.ts";
export { uuid } from "../ports/mod.ts";
export { shuffle } from "../ports/random.ts";
export { CancelSource } from "../time/cancel-source.ts";
export { withTimeout } from "../time/with-timeout.ts";

// Long work in short turns, so that other requests do not wait for it.
export { inTurns } from "../time/turns.ts";
export { sorted } from "../types/steps.ts";

// Addresses, JSON and paths of keys, as Consul reads them.
export { inNetworks, parseIp, parseUnmappedIp } from "../go/ip.ts";
export { formatIp, parseSocketIp } from "../go/ip.ts";
export { atoi, parseBool } from "../go/numbers.ts";
export { parseHttpUrl } from "../go/http-url.ts";
export { specialNetworks } from "../go/ip.ts";
export { goQuote } from "../go/text.ts";
export { sameData } from "../types/same.ts";
export { parseExactJson } from "../go/json.ts";
export { joinKeyPath } from "../types/key-path.ts";

// Errors and bytes.
export { AgentError, type AgentErrorOptions, type ErrorCode, failedWith, messageOf, unreachable } from "../types/errors.ts";
export {
  type Bytes,
  concat,
  emptyBytes,
  equalBytes,
  fromBase64,
  fromHex,
  strictText,
  text,
  toBase64,
  toHex,
  utf8,
} from "../types/bytes.ts";
export type { Cancel } from "../types/cancel.ts";
export type { EpochMillis, LogIndex, Millis, NodeId } from "../types/ids.ts";
export type { Json, JsonObject, StringMap } from "../types/json.ts";

// Long work in turns, and limits on the work that a caller may cause.
export { type Charge, unauthenticatedShare, TimeBudget } from "../time/unauthenticated.ts";
export { Turns } from "../time/turns.ts";
export { filterBudget } from "../types/budget.ts";
export { filtered, type Steps, visitAll } from "../types/steps.ts";
export { jsonBodyMax } from "../types/work-limits.ts";

// Durations and JSON in Go's formats.
export { formatDuration, parseDuration } from "../go/duration.ts";
export { JsonError, parseJson, readJson } from "../go/json.ts";
export { isObject } from "../types/json.ts";
// Limits of work, and small helpers for time, numbers and text.
export { whileRightsLast } from "../api/acl.ts";
export { waitOf } from "../api/store.ts";
export { parseUint64 } from "../go/numbers.ts";
export type { Certificates, Credential, Names, Validity } from "../ports/certificates.ts";
export { below, between, formatAddress } from "../ports/mod.ts";
export { RateLimit } from "../time/rate-limit.ts";
export { BoundedMap } from "../types/bounded-map.ts";
export { compareAsUtf8 } from "../types/bytes.ts";
export { clientGone } from "../types/cancel.ts";
export { oneLine } from "../types/one-line.ts";
export { FairSemaphore } from "../types/fair-semaphore.ts";
export { collected } from "../types/steps.ts";
