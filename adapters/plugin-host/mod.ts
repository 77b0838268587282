/**
 * The stable interface for plugins. Start with {@link definePlugin} and {@link PluginContext}. A
 * plugin in plain JavaScript does not have to import anything.
 *
 * @module proconsul/plugin
 */

// Plugins and their context.

export type { LogFields, PluginLogger } from "../../core/interfaces/plugin/logger.ts";
export type { LogLevel } from "../../core/ports/telemetry.ts";
export { definePlugin, type LocalNode, type Plugin, type PluginContext, type PluginLifecycle } from "./plugin.ts";

// Configuration.

export type { Duration } from "../../core/base/argument-rules.ts";
export type { SchemaIssue, SchemaResult, StandardSchema } from "../../core/base/standard-schema.ts";
export { parseDuration } from "./duration.ts";
export type { Schema } from "./support/schema.ts";

// The client.

export type { Entry } from "../client/entry.ts";
export { ConsulError } from "../client/errors.ts";
export type { Client } from "../client/fetch/types.ts";

// HTTP routes and middleware.

export type { PluginMiddleware } from "./extensions/middleware.ts";
export type { PluginRoute, RouteContext, RouteHandler, RoutePermission } from "./extensions/routes.ts";

// Health checks.

export type { CheckContext, CheckResult, CheckType } from "./extensions/check-types.ts";

// Background tasks, events and metrics.

export type { ClusterMemberInfo, PluginEvents } from "./extensions/events.ts";
export type { Metric } from "./extensions/metric-sinks.ts";
export type { Task } from "./extensions/tasks.ts";

// Audit events.

export type { AuditEvent, AuditTarget, AuditToken } from "../../core/base/types/audit.ts";

// Warnings.

export type { PluginWarning, PluginWarnings } from "./extensions/warnings.ts";

// Commands.

export {
  type CommandContext,
  type CommandFlag,
  type CommandFlags,
  defineCommand,
  type FlagTypes,
  type FlagValue,
  type PluginCommand,
} from "./extensions/commands.ts";

// Providers for auto-join.

export type {
  DiscoveryContext,
  DiscoveryKey,
  DiscoveryKeys,
  DiscoveryOptions,
  DiscoveryProvider,
  DiscoveryWatchContext,
} from "../../core/interfaces/plugin/discovery.ts";
export { defineProvider } from "./extensions/providers.ts";

// DNS zones.

export type { DnsAnswer, DnsZone, DnsZoneContext, DnsZoneQuery } from "./extensions/dns-zones.ts";

// Targets for scheduled snapshots.

export type { SnapshotTarget, SnapshotTargetProvider } from "../../core/interfaces/plugin/server.ts";
