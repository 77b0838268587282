/**
 * The stable interface for plugins. docs/guides/plugins.md is its guide.
 *
 * This folder adapts it to the internal interface (core/interfaces/plugin), which built-in features
 * use:
 *
 *   mod.ts, unstable.ts   the entry points `proconsul/plugin` and `proconsul/unstable`
 *   parse.ts              checks the shape of a plugin
 *   instance.ts           runs one plugin in one agent, and contains its failures
 *   plugin-client.ts      the client in a plugin's context
 *   extensions/           one file for each extension point, with its public types
 *   support/              the parts that extension points share
 */

import type { AuditEvent } from "../../core/base/types/audit.ts";
import type { DiscoveryProvider } from "../../core/interfaces/plugin/discovery.ts";
import type { PluginLogger } from "../../core/interfaces/plugin/logger.ts";
import type { SnapshotTargetProvider } from "../../core/interfaces/plugin/server.ts";
import type { Client } from "../client/fetch/types.ts";
import type { CheckType } from "./extensions/check-types.ts";
import type { PluginCommand } from "./extensions/commands.ts";
import type { DnsZone } from "./extensions/dns-zones.ts";
import type { PluginEvents } from "./extensions/events.ts";
import type { Metric } from "./extensions/metric-sinks.ts";
import type { PluginMiddleware } from "./extensions/middleware.ts";
import type { PluginRoute } from "./extensions/routes.ts";
import type { Task } from "./extensions/tasks.ts";
import type { PluginWarnings } from "./extensions/warnings.ts";
import type { Schema } from "./support/schema.ts";

/**
 * An extension of the agent: the default export of a module, or an item of `plugins` in
 * `createAgent`. `Config` is the type that its schema produces.
 */
export interface Plugin<Config = unknown> {
  /** Identifies the plugin in the log and in `consul plugin list`. It must be unique. */
  readonly name: string;
  /** Any text, such as "1.2.0", for `consul plugin list` and the web UI. Default: none. */
  readonly version?: string;
  /**
   * Validates the plugin's `config` block. If the block is invalid, the agent does not start.
   * Without a schema, `setup` receives the block unchecked.
   */
  readonly config?: Schema<Config>;
  /**
   * Whether the agent exits if `setup` or `start` fails. `required` in the agent's configuration
   * overrides this, and also covers a module that cannot be imported. A required plugin that is
   * compiled into `consul` runs even if the configuration does not name it. Default: false, and
   * the HTTP requests that a failed plugin may guard get 503.
   */
  readonly required?: boolean;
  /** Providers for auto-join. They also work in `consul discover`, where `setup` is not called. */
  readonly providers?: readonly DiscoveryProvider[];
  /** Subcommands of `consul`. They run without an agent, and `setup` is not called for them. */
  readonly commands?: readonly PluginCommand[];
  /**
   * Registers the plugin's extensions. It is called before the agent starts, and by
   * `consul validate -load-plugins`, so it must not open connections. If it throws or takes
   * more than 15 s, none of the extensions is added.
   */
  setup?(context: PluginContext<Config>): PluginLifecycle | void | Promise<PluginLifecycle | void>;
}

/** The optional result of `Plugin.setup`. */
export interface PluginLifecycle {
  /**
   * Called once when the agent is up. The plugin's routes and tasks wait for it, but the agent does
   * not. If it throws, the plugin is stopped, and stays failed until the agent restarts. So connect
   * to other systems on first use, or in a task.
   */
  start?(): unknown;
  /**
   * Called once after the plugin's tasks, watches and locks have ended, even if `start` has failed.
   * A `start` that is still running gets 1 s to finish first. `consul` can still read and write.
   * The agent waits at most 3 s.
   */
  stop?(): unknown;
}

/**
 * The argument of `Plugin.setup`. Its members can be destructured. The functions may be called only
 * during `setup`, and throw if an argument is wrong.
 */
export interface PluginContext<Config = unknown> {
  /** The plugin's `config` block, as its schema has returned it. A missing block counts as `{}`. */
  readonly config: Config;
  /**
   * The client of `proconsul/client`, connected to this agent in process. It uses the `token` of
   * the plugin's block, or else the agent's default token. It works from `start` on, and calls in
   * `start` wait until the agent has found a leader. Later calls wait about 10 s for one, and then
   * fail. It can have 4,096 calls in progress, including its watches. Its watches, locks and
   * registrations end when the plugin stops.
   */
  readonly consul: Client;
  /** Writes to the agent's log, under the plugin's name. */
  readonly logger: PluginLogger;
  /** Reports lasting problems to `consul doctor`, the web UI and the metrics, at any time. */
  readonly warnings: PluginWarnings;
  /** The node of the agent in which the plugin runs. */
  readonly node: LocalNode;
  /** Aborted when the plugin begins to stop. */
  readonly signal: AbortSignal;

  /**
   * Adds a route to the HTTP API.
   *
   * @throws If the agent or another plugin already serves the path.
   * @example
   * import { definePlugin } from "proconsul/plugin";
   *
   * export default definePlugin({
   *   name: "hello",
   *   setup(context) {
   *     context.addRoute({ path: "/v1/hello", handler: () => Response.json({ hello: "world" }) });
   *   },
   * });
   */
  addRoute(route: PluginRoute): void;
  /**
   * Puts middleware in front of the HTTP API. Middleware runs in the order in which it was added.
   *
   * @example
   * import { cors } from "hono/cors";
   * import { definePlugin } from "proconsul/plugin";
   *
   * export default definePlugin({
   *   name: "kv-cors",
   *   setup(context) {
   *     const handler = cors({ origin: "https://example.com" });
   *     context.addMiddleware({ path: "/v1/kv/*", handler });
   *   },
   * });
   */
  addMiddleware(middleware: PluginMiddleware): void;
  /**
   * Adds a type of health check, which a check's definition selects with `type`.
   *
   * @throws If the name is that of a built-in type, or if a plugin has already added it.
   * @example
   * import { stat } from "node:fs/promises";
   * import { definePlugin } from "proconsul/plugin";
   * import { z } from "zod";
   *
   * export default definePlugin({
   *   name: "file-check",
   *   setup(context) {
   *     context.addCheckType({
   *       name: "file",
   *       settings: z.strictObject({ path: z.string() }),
   *       async run({ path }) {
   *         const { size } = await stat(path);
   *         return { status: size > 0 ? "passing" : "critical", output: `${size} bytes` };
   *       },
   *     });
   *   },
   * });
   */
  addCheckType<Settings = Readonly<Record<string, unknown>>>(type: CheckType<Settings>): void;
  /**
   * Runs `task` in the background, from the end of `start` until the plugin stops.
   *
   * @example
   * import { definePlugin } from "proconsul/plugin";
   *
   * export default definePlugin({
   *   name: "mode-watcher",
   *   setup(context) {
   *     context.addTask(async ({ signal }) => {
   *       for await (const entry of context.consul.kv.watch("mode", { signal })) {
   *         context.logger.info("The mode has changed", { mode: entry?.text });
   *       }
   *     });
   *   },
   * });
   */
  addTask(task: Task): void;
  /**
   * Runs `task` whenever this agent is the Raft leader. Its signal is aborted when the agent loses
   * the leadership. A leader that is cut off notices that only after a few seconds, so two servers
   * can briefly run the task at once. Use `consul.lock` if that must never happen.
   */
  addLeaderTask(task: Task): void;
  /** Stores the scheduled snapshots whose `path` has the provider's URL scheme. */
  addSnapshotTarget(provider: SnapshotTargetProvider): void;
  /**
   * Answers the DNS queries for a domain, on the agent's DNS ports if it has any. Queries get
   * SERVFAIL while the plugin is not running.
   *
   * @throws If another zone has the same domain, or if it is within the agent's own domains.
   * @example
   * import { definePlugin } from "proconsul/plugin";
   *
   * export default definePlugin({
   *   name: "acme-dns",
   *   setup(context) {
   *     context.addDnsZone({
   *       domain: "acme.internal",
   *       resolve: ({ name }) => [{ type: "A", name, ttl: 30, data: "10.0.0.1" }],
   *     });
   *   },
   * });
   */
  addDnsZone(zone: DnsZone): void;
  /**
   * Calls `sink` with every measurement while the plugin runs. That can be many thousand times per
   * second, so only collect values there, and send them from a task.
   */
  addMetricSink(sink: (metric: Metric) => void): void;
  /**
   * Calls `sink` after each write and each denied request that this agent has answered. The request
   * does not wait for it. Calls begin before `start` and continue after `stop`, because the agent
   * serves requests at those times, too.
   *
   * Return a promise that resolves when the event is stored: a stopping agent waits up to 3 s for
   * it. To drop an event, throw or reject. The agent counts that in the metric `audit.dropped`, and
   * does not try again. It keeps no queue, so the sink must limit its own.
   *
   * @example
   * import { definePlugin } from "proconsul/plugin";
   *
   * export default definePlugin({
   *   name: "denial-log",
   *   setup(context) {
   *     context.addAuditSink(({ token, operation, path, outcome }) => {
   *       if (outcome !== "denied") return;
   *       context.logger.warn("Denied", { accessor: token?.accessorId, operation, path });
   *     });
   *   },
   * });
   */
  addAuditSink(sink: (event: AuditEvent) => unknown): void;
  /**
   * Calls `listener` for each event until the plugin stops. The first events can arrive before
   * `start`. The listener may be async; the agent records its errors, and does not wait for it.
   *
   * @example
   * import { definePlugin } from "proconsul/plugin";
   *
   * export default definePlugin({
   *   name: "failure-log",
   *   setup(context) {
   *     context.on("memberFailed", ({ name }) => {
   *       context.logger.warn("A node has failed", { name });
   *     });
   *   },
   * });
   */
  on<Name extends keyof PluginEvents>(name: Name, listener: (event: PluginEvents[Name]) => unknown): void;
}

/** The identity of the agent in which a plugin runs. */
export interface LocalNode {
  /** The node's UUID. */
  readonly id: string;
  /** The `node_name` setting, or the machine's host name if that is not set. */
  readonly name: string;
  /** The IP address that the agent advertises. */
  readonly address: string;
  /** The `datacenter` setting in lower case, such as "dc1". */
  readonly datacenter: string;
  /** False for a client agent. */
  readonly isServer: boolean;
}

/**
 * Returns `plugin` unchanged, and lets TypeScript and editors infer the types of its context. The
 * plugin is validated when an agent loads it.
 *
 * @example
 * import { definePlugin } from "proconsul/plugin";
 *
 * export default definePlugin({
 *   name: "greeter",
 *   // A schema of Zod, Valibot or ArkType works here, too.
 *   config: { parse: (input) => ({ greeting: String(input["greeting"] ?? "Hello") }) },
 *   setup({ config, addRoute }) {
 *     addRoute({ path: "/v1/greeting", handler: () => new Response(config.greeting) });
 *   },
 * });
 */
export function definePlugin<Config = Readonly<Record<string, unknown>>>(plugin: Plugin<Config>): Plugin<Config> {
  return plugin;
}
