/**
 * The internal interface for plugins, which the built-in features use. A plugin registers what it
 * offers and, if it runs in the background, how to start and stop it. Users write their plugins for
 * the stable interface, which adapters/plugin-host builds on top of this one.
 *
 *   check `needs` and `after` → parse each section and `setup` each plugin → `start` in order → `drain` → `stop` in reverse
 *
 *   host.ts        runs the plugins
 *   hooks.ts       events that plugins can follow or change
 *   rpc.ts         a plugin's calls to other agents, and its view of a server
 *   server.ts      the extension points of servers
 *   discovery.ts   the interface of providers for auto-join
 *   kubernetes.ts  the interface of the client of Kubernetes
 *   mod.ts         the names that built-in features import; a part of `proconsul/unstable`
 */

import type { AuditEvent } from "../../base/types/audit.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { ConfigSources } from "../../config/load.ts";
import type { Settings } from "../../config/schema/decode.ts";
import type { Capability, Runtime } from "../../ports/mod.ts";
import type { FileStore } from "../../ports/storage.ts";
import type { Logger, MetricListener } from "../../ports/telemetry.ts";
import type { AgentApi } from "../api/agent.ts";
import type { AutoJoinSourceFactory } from "../api/discovery.ts";
import type { PluginStatus } from "../api/plugins.ts";
import type { RepairApi } from "../api/repair.ts";
import type { QueryExecutor } from "../operations/prepared-queries.ts";
import type { Hooks } from "./hooks.ts";
import type { ClientContext, Rpc, ServerContext } from "./rpc.ts";

/**
 * Reads the configuration section that belongs to a plugin. Throws `AgentError("config-invalid")`
 * that names the wrong key.
 */
interface Schema<Value> {
  parse(section: unknown): Value;
}

/** A plugin as the agent runs it. `Config` is the type that its schema returns. */
export interface InternalPlugin<Config = undefined> {
  /** Tells it apart from a plugin of the stable interface, which has another context. */
  readonly kind: "internal";
  /** Identifies the plugin in the log and in `after`, and is its default configuration key. */
  readonly name: string;
  /** @unstable Ports that the plugin cannot work without. They are checked first. */
  readonly needs?: readonly Capability[];
  /** @unstable Plugins that must be set up and started first. */
  readonly after?: readonly string[];
  /** @unstable Reads the top-level `key` of the configuration, by default the plugin's name. */
  readonly config?: { readonly key?: string; readonly schema: Schema<Config> };
  /**
   * Returns defaults for the agent's configuration. It is called once, before the agent exists, and
   * may do I/O. A rejection ends the start.
   * @unstable
   */
  configDefaults?(context: ConfigDefaultsContext): Promise<Settings>;
  /**
   * Registers what the plugin offers and does no I/O. Returns a {@link Lifecycle} if there is
   * something to start or stop.
   * @unstable
   */
  setup(context: InternalContext<Config>): Lifecycle | void | Promise<Lifecycle>;
  /** @unstable Only a user's plugin has a state. If a built-in one fails, so does the agent. */
  status?(): PluginStatus;
}

export interface ConfigDefaultsContext {
  readonly runtime: Runtime;
  /** @unstable */
  readonly sources: ConfigSources;
  /** The values of all sources, by key, such as "ports.http". They override the defaults. */
  readonly settings: Settings;
  /** Shows a sentence to the person who starts the agent. The log is not configured yet. */
  readonly print: (sentence: string) => void;
}

/** The background work of a plugin. `InternalPlugin.setup` returns it. */
export interface Lifecycle {
  /** Called in order, after all plugins are set up. */
  start?(): Promise<void>;
  /**
   * Ends the work that needs the cluster, such as holding a lock. It is called before the agent
   * leaves and again before it stops. It must limit its own time, and must not reject.
   */
  drain?(): Promise<void>;
  /**
   * Called in reverse order. Stops accepting work and finishes current work within `deadline`
   * milliseconds.
   */
  stop?(deadline: Millis): Promise<void>;
}

/** The argument of `InternalPlugin.setup`. It stays valid until the plugin has stopped. */
export interface InternalContext<Config> {
  /** The plugin's own section, parsed by its schema. */
  readonly config: Config;
  /** The ports for time, network and storage. Check that an optional one exists before using it. */
  readonly runtime: Runtime;
  /** A child logger with the plugin's name. */
  readonly logger: Logger;
  /** The agent in which the plugin runs. Its calls do not use the plugin's token. */
  readonly agent: AgentApi;
  /** @unstable The small files in the agent's data directory. */
  readonly files?: FileStore | undefined;
  /** Registers listeners for the agent's events, and filters that change its values. */
  readonly hooks: Hooks;
  /** Calls to other agents. */
  readonly rpc: Rpc;
  /** The catalog and Raft of this server. Undefined on a client agent. */
  readonly server: ServerContext | undefined;
  /** @unstable The TLS and the servers of this client agent. Undefined on a server. */
  readonly client?: ClientContext | undefined;
  /** Registers an extension for the point's owner. Throws if the point's `check` rejects it. */
  extend<Extension>(point: ExtensionPoint<Extension>, extension: Extension): void;
  /** All extensions registered so far. The list is complete when `start` is called. */
  extensions<Extension>(point: ExtensionPoint<Extension>): readonly Extension[];
  /**
   * Publishes where an interface ("http", "dns") listens. The agent logs the address once for each
   * of `networks`, for example "udp" and "tcp"; the default is "tcp", or "unix" for a path. The
   * handle that `createAgent` returns shows the address too.
   */
  announce(
    listener: string,
    address: { readonly host: string; readonly port: number } | { readonly path: string },
    networks?: readonly string[],
  ): void;
}

/**
 * A typed connection between plugins: one plugin owns the point, and others register extensions
 * there, such as HTTP routes, DNS zones or discovery providers.
 */
export interface ExtensionPoint<Extension> {
  /** Must be unique in the agent, because points with the same name share their extensions. */
  readonly name: string;
  /** Called when an extension is registered. Throws if the extension does not fit. */
  readonly check?: (extension: Extension) => void;
}

/** The agent owns this point. It asks the first extension about entries that name a provider. */
export const addressSources: ExtensionPoint<AutoJoinSourceFactory> = { name: "address-sources" };

/** Adds a listener that the agent calls with every measurement that passes its filters. */
export const metricSinks: ExtensionPoint<MetricListener> = { name: "metric-sinks" };

/** Records one event. Rejects if it drops the event, and never throws. */
export type AuditListener = (event: AuditEvent) => Promise<void>;

/** The agent calls each listener after every write and every denied request. */
export const auditListeners: ExtensionPoint<AuditListener> = { name: "audit-listeners" };

/** Adds a function that the agent calls once a second, to update gauges. It must not throw. */
export const gaugeEmitters: ExtensionPoint<() => void> = { name: "gauge-emitters" };

/** `node(name)` of an embedded agent's internals uses the first extension. */
export const repairApi: ExtensionPoint<RepairApi> = { name: "repair-api" };

/** DNS asks the first extension about the names of prepared queries. */
export const queryExecutors: ExtensionPoint<QueryExecutor> = { name: "query-executors" };

/** An access key of AWS. */
export interface AwsCredentials {
  /** The public part, which names the key in each request. */
  readonly accessKeyId: string;
  /** Signs requests, and is never sent. */
  readonly secretAccessKey: string;
  /** Only a temporary key has one. */
  readonly sessionToken?: string;
}

/**
 * The first extension finds this machine's credentials for AWS, where AWS's SDK looks for them. It
 * rejects with advice if there are none. Temporary ones are cached until they expire, or are passed
 * back as `refused`. The plugin "auto-join" adds one.
 */
export const awsCredentialSources: ExtensionPoint<
  (region: string, cancel: Cancel, refused?: AwsCredentials) => Promise<AwsCredentials>
> = { name: "aws-credential-sources" };
