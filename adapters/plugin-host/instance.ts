/**
 * Runs one plugin in one agent. The plugin may throw anything, and may never finish. Modules and
 * objects both run through this class, so they get the same protection.
 *
 *   starting ── setup and start succeed ──► running ── the agent leaves or stops ──► stopped
 *       └────── one of them fails ────────► failed
 */

import { AgentError } from "../../core/base/errors/errors.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import type { PluginEntry } from "../../core/config/plugins.ts";
import type { PluginStatus } from "../../core/interfaces/api/plugins.ts";
import { discoveryProviders } from "../../core/interfaces/plugin/discovery.ts";
import { createPluginLogger } from "../../core/interfaces/plugin/logger.ts";
import type { InternalContext, InternalPlugin, Lifecycle } from "../../core/interfaces/plugin/plugin.ts";
import { type Clock, pause } from "../../core/ports/clock.ts";
import { abortWith, CancelSource } from "../../core/scheduling/time/cancel-source.ts";
import { withTimeout } from "../../core/scheduling/time/with-timeout.ts";
import { type ClientFactory, createPortableClient } from "../client/fetch/client.ts";
import { addAuditSink } from "./extensions/audit-sinks.ts";
import { addCheckType } from "./extensions/check-types.ts";
import { addDnsZone } from "./extensions/dns-zones.ts";
import { addListener } from "./extensions/events.ts";
import { guardInternals, internalsKey } from "./extensions/internals.ts";
import { addMetricSink } from "./extensions/metric-sinks.ts";
import { addMiddleware } from "./extensions/middleware.ts";
import { adaptProvider } from "./extensions/providers.ts";
import { addRoute } from "./extensions/routes.ts";
import { addSnapshotTarget } from "./extensions/snapshot-targets.ts";
import { TaskRunner } from "./extensions/tasks.ts";
import { createPluginWarnings } from "./extensions/warnings.ts";
import { closeGuarded, recordGuards } from "./guards.ts";
import { parseLifecycle } from "./parse.ts";
import type { Plugin, PluginContext, PluginLifecycle } from "./plugin.ts";
import { createPluginClient } from "./plugin-client.ts";
import { stageRegistrations } from "./staging.ts";
import type { InProcessClient } from "./support/client.ts";
import type { PluginScope } from "./support/scope.ts";
import type { StatusTracker } from "./support/status.ts";

export const setupTimeout: Millis = 15_000;
/** How long a request, or the start of the agent, waits for a plugin's `start`. */
const startWaitMax: Millis = 5000;
/** How long `stop` waits for a `start` that is still running. */
const startEndWaitMax: Millis = 1000;
const stopTimeout: Millis = 3000;

interface PluginInstanceOptions {
  readonly plugin: Plugin;
  /** How the configuration names the plugin. Absent for a built-in feature. */
  readonly module?: string;
  /** The block `config`, as the plugin's schema has returned it. */
  readonly config: unknown;
  /** Default: that of a runtime without sockets. */
  readonly clientFactory?: ClientFactory | undefined;
  /** Finds the plugin's token in the agent's current `plugins`. "" stands for the default token. */
  readonly tokenIn: (entries: readonly PluginEntry[]) => string;
  readonly status: StatusTracker;
  readonly clock: Clock;
  readonly requireFeature: PluginScope["requireFeature"];
  /** Called if the plugin is required and its `start` fails. The agent must then stop. */
  readonly onFatal: (error: AgentError) => void;
}

export class PluginInstance implements InternalPlugin {
  readonly kind = "internal";
  readonly name: string;
  readonly #options: PluginInstanceOptions;
  readonly #status: StatusTracker;
  readonly #tasks: TaskRunner[] = [];
  /** Aborted when the state is no longer "starting". */
  readonly #starting = new CancelSource();
  readonly #stopping = new CancelSource();
  #isInSetup = true;
  #hasStarted = false;
  #connection: InProcessClient | undefined;
  /** Calls the plugin's `stop`. Does nothing if its `start` was never called. */
  #callStop: () => Promise<unknown> = async () => {};
  #stopped: Promise<void> | undefined;

  constructor(options: PluginInstanceOptions) {
    this.name = internalNameOf(options.plugin.name);
    this.#options = options;
    this.#status = options.status;
  }

  status(): PluginStatus {
    return this.#status.current();
  }

  /** Resolves with whether the plugin is running. Waits a limited time for one that is starting. */
  async waitUntilRunning(): Promise<boolean> {
    if (this.#status.state === "starting") await pause(this.#options.clock, startWaitMax, this.#starting);
    return this.#status.state === "running";
  }

  /** Rejects only if the plugin is required. */
  async setup(agentInternals: InternalContext<undefined>): Promise<Lifecycle> {
    const { plugin, module, tokenIn, clock } = this.#options;
    const status = this.#status;
    const { internals, guards, commit, discard } = stageRegistrations(agentInternals);
    const scope: PluginScope = {
      internals,
      status,
      clientFactory: this.#options.clientFactory ?? createPortableClient,
      stopping: this.#stopping,
      requireFeature: this.#options.requireFeature,
      waitUntilRunning: () => this.waitUntilRunning(),
      waitUntilStarted: () => this.waitUntilRunning().then(() => this.#hasStarted),
    };
    const token = () => tokenIn(internals.agent.config.plugins);
    this.#connection = createPluginClient(scope, token, () => this.#isInSetup);

    try {
      for (const provider of plugin.providers ?? []) internals.extend(discoveryProviders, adaptProvider(provider, status));
      const result = plugin.setup?.(this.#createContext(scope, this.#connection));
      const lifecycle = parseLifecycle(await withTimeout(clock, setupTimeout, Promise.resolve(result)));
      commit();
      if (module !== undefined) await recordGuards(agentInternals, module, guards);
      return {
        // The agent must not wait: `start` may need the servers that the agent has yet to join.
        start: async () => void this.#start(lifecycle),
        drain: () => this.#stop(),
      };
    } catch (error) {
      discard();
      status.fail("failed in setup", error);
      await this.#stop();
      if (status.isRequired) throw requiredPluginError(status);
      if (module !== undefined) await closeGuarded(agentInternals, { module, status }, guards);
      return {};
    } finally {
      this.#isInSetup = false;
    }
  }

  #createContext(scope: PluginScope, { client }: InProcessClient): PluginContext {
    const { agent, logger } = scope.internals;
    const { nodeName, advertiseAddr, datacenter, server } = agent.config;
    const stopping = new AbortController();
    abortWith(this.#stopping, stopping);

    const duringSetup = (): PluginScope => {
      if (this.#isInSetup) return scope;
      throw scope.status.claim(new Error("A plugin can add extensions and listeners only during its setup"));
    };

    const context: PluginContext = {
      config: this.#options.config,
      consul: client,
      logger: createPluginLogger(logger),
      warnings: createPluginWarnings(scope),
      node: { id: agent.nodeId, name: nodeName, address: advertiseAddr, datacenter, isServer: server },
      signal: stopping.signal,
      addRoute: (route) => addRoute(duringSetup(), route),
      addMiddleware: (middleware) => addMiddleware(duringSetup(), middleware),
      addCheckType: (type) => addCheckType(duringSetup(), type),
      addTask: (task) => void this.#tasks.push(new TaskRunner(duringSetup(), task, "task")),
      addLeaderTask: (task) => void this.#tasks.push(new TaskRunner(duringSetup(), task, "leader task")),
      addSnapshotTarget: (provider) => addSnapshotTarget(duringSetup(), provider),
      addDnsZone: (zone) => addDnsZone(duringSetup(), zone),
      addMetricSink: (sink) => addMetricSink(duringSetup(), sink),
      addAuditSink: (sink) => addAuditSink(duringSetup(), sink),
      on: (name, listener) => addListener(duringSetup(), name, listener),
    };
    return Object.defineProperty(context, internalsKey, { value: guardInternals(scope) });
  }

  async #start(lifecycle: PluginLifecycle): Promise<void> {
    const status = this.#status;
    if (this.#stopping.aborted) return;

    const starting = Promise.resolve().then(() => lifecycle.start?.());
    this.#callStop = async () => {
      // `stop` should see all that `start` has opened, but `start` may also be waiting for `stop`.
      await Promise.allSettled([withTimeout(this.#options.clock, startEndWaitMax, starting)]);
      return lifecycle.stop?.();
    };
    try {
      await starting;
    } catch (error) {
      // Stopping the plugin makes the pending calls of `start` reject.
      if (this.#stopping.aborted) return;
      status.fail("failed to start", error);
      if (status.isRequired) this.#options.onFatal(requiredPluginError(status));
      return this.#stop();
    }

    if (this.#stopping.aborted) return;
    status.state = "running";
    this.#hasStarted = true;
    this.#starting.abort();
    for (const task of this.#tasks) task.start();
  }

  #stop(): Promise<void> {
    this.#stopped ??= this.#shutDown();
    return this.#stopped;
  }

  async #shutDown(): Promise<void> {
    const status = this.#status;
    if (status.state !== "failed") status.state = "stopped";
    this.#starting.abort();
    this.#stopping.abort();

    // Watches and locks end first, because `stop` may wait for the loops that use them.
    await Promise.all([...this.#tasks.map((task) => task.stop()), this.#connection?.client.close()]);
    await status.guard("failed to stop", () => withTimeout(this.#options.clock, stopTimeout, this.#callStop()));
    await this.#connection?.disconnect();
  }
}

/** The prefix lets a later release add a built-in plugin whose name a user has already taken. */
export function internalNameOf(name: string): string {
  return `plugin.${name}`;
}

/** The error with which the agent exits after a required plugin has failed. */
export function requiredPluginError(status: StatusTracker): AgentError {
  const { name, lastError } = status.current();
  return new AgentError("config-invalid", { message: `The required plugin "${name}" ${lastError?.message}` });
}
