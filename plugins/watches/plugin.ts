/**
 * Runs the `watches` of an agent's configuration.
 *
 *   configuration ─ definition.ts ─► RunningWatch ── queries the HTTP API inside the process (watch.ts)
 *                                        └── each new state ──► handlers.ts: a program or a URL
 *
 *   start    all definitions are read first; an invalid one prevents the start
 *   reload   an invalid definition refuses the whole reload; otherwise all watches are replaced by new ones, which call every
 *            handler with the current state; a handler that is still running may finish
 *   stop     handlers have as much time as plugins have to stop, then they are killed
 *
 * Each watch has at most one query and one running handler at a time. It keeps only the last state
 * in memory.
 */

import { AgentError, messageOf } from "../../core/base/errors/errors.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import type { InternalContext, InternalPlugin, Lifecycle } from "../../core/interfaces/plugin/plugin.ts";
import { configValidators } from "../../core/interfaces/plugin/validators.ts";
import type { Logger } from "../../core/ports/telemetry.ts";
import { type InProcessHttpApi, inProcessHttpApiPoint } from "../http/route.ts";
import { parseWatchDefinition, type WatchDefinition } from "./definition.ts";
import { RunningWatch } from "./running-watch.ts";

export const watchesPlugin: InternalPlugin = {
  kind: "internal",
  name: "watches",
  after: ["http"],
  setup: (context) => new ConfiguredWatches(context),
};

class ConfiguredWatches implements Lifecycle {
  readonly #context: InternalContext<undefined>;
  /** Uses the names under which Consul logs these messages. */
  readonly #logger: Logger;
  #running: readonly RunningWatch[] = [];
  /** Watches that a reload has stopped while their handler was still running. */
  readonly #finishing = new Set<RunningWatch>();
  #started = false;

  constructor(context: InternalContext<undefined>) {
    this.#context = context;
    this.#logger = context.runtime.logger.child("agent");
    context.extend(configValidators, ({ warn }) => void definitions(context.agent.config, warn));
    context.hooks.onFilter("reloadConfig", (config) => {
      try {
        definitions(config, () => {});
      } catch (error) {
        throw new AgentError("config-invalid", { message: `Failed reloading watches: ${messageOf(error)}`, cause: error });
      }
      return config;
    });
    context.hooks.onNotify("configReloaded", (config) => {
      if (this.#started) this.#begin(definitions(config, this.#warn));
    });
    // Watches stop before the store does. Otherwise their last queries would fail and appear as
    // errors in the log.
    context.hooks.onNotify("agentStopping", () => this.#end());
  }

  async start(): Promise<void> {
    const found = definitions(this.#context.agent.config, this.#warn);
    this.#started = true;
    this.#begin(found);
  }

  async stop(deadline: Millis): Promise<void> {
    this.#started = false;
    this.#end();
    const finishing = [...this.#finishing];
    const { clock } = this.#context.runtime;
    const timer = clock.after(deadline, () => {
      for (const watch of finishing) watch.kill();
    });
    await Promise.all(finishing.map((watch) => watch.ended));
    timer.cancel();
  }

  readonly #warn = (warning: string): void => this.#logger.log("warn", warning);

  #begin(found: readonly WatchDefinition[]): void {
    this.#end();
    const { runtime, agent } = this.#context;
    const api = this.#context.extensions(inProcessHttpApiPoint)[0] as InProcessHttpApi;
    this.#running = found.map(
      (definition, position) =>
        new RunningWatch({
          definition,
          name: `watches[${position}]`,
          warnings: agent.warnings,
          api,
          clock: runtime.clock,
          logger: this.#logger.child("watch").child("watch"),
          handlers: {
            clock: runtime.clock,
            random: runtime.random,
            logger: this.#logger,
            ...(runtime.processes === undefined ? {} : { processes: runtime.processes }),
            ...(runtime.httpClient === undefined ? {} : { httpClient: runtime.httpClient }),
          },
        }),
    );
  }

  #end(): void {
    for (const watch of this.#running) {
      watch.stop();
      this.#finishing.add(watch);
      void watch.ended.then(() => this.#finishing.delete(watch));
    }
    this.#running = [];
  }
}

/** Throws `AgentError("config-invalid")` with Consul's text. */
function definitions(
  { watches, httpAddrs, httpsAddrs }: AgentConfig,
  warn: (warning: string) => void,
): readonly WatchDefinition[] {
  if (watches.length === 0) return [];
  if (httpAddrs.length === 0 && httpsAddrs.length === 0) {
    throw new AgentError("config-invalid", { message: "watch plans require an HTTP or HTTPS endpoint" });
  }
  return watches.map((given) => parseWatchDefinition(given, warn));
}
