/**
 * `proconsul/discovery`: a provider turns `provider=NAME key=value …` into addresses of agents.
 * Ours use the same interface as yours.
 */
import type { AgentApi } from "../../core/api/agent.ts";
import type { ExtensionPoint } from "../../core/plugin/plugin.ts";
import type { Logger, Runtime } from "../../core/ports/mod.ts";
import { AgentError } from "../../core/types/errors.ts";

export interface DiscoveryProvider {
  readonly name: string;
  /** For `consul discover NAME`. The first line says what the provider finds. */
  readonly help?: string;
  /** If given, any other key is an error. */
  readonly keys?: Readonly<Record<string, DiscoveryKey>>;
  /**
   * Returns addresses such as "10.0.0.1", "db.example.com:8301" or "[fd00::1]:8301". It is called
   * again for each retry. An error and an empty list are failures. `signal` is aborted after 30 s,
   * and when the agent stops.
   */
  discover(
    options: DiscoveryOptions,
    signal: AbortSignal,
    context: DiscoveryContext,
  ): readonly string[] | Promise<readonly string[]>;
  /**
   * Called in an agent before the first `discover`. Calls `changed` whenever `discover` may have a
   * new answer, until `signal` is aborted. It may also announce this agent to others. If it throws
   * or rejects, its signal is aborted, and it is called again later.
   */
  watch?(options: DiscoveryOptions, changed: () => void, signal: AbortSignal, context: DiscoveryContext): void | Promise<void>;
}

export interface DiscoveryKey {
  readonly help: string;
  readonly required?: boolean;
  readonly default?: string;
  /** The only values that the key takes. */
  readonly oneOf?: readonly string[];
  /** Its value holds an address, so templates such as `{{ GetPrivateIP }}` are filled in. */
  readonly isAddress?: boolean;
  /** Its value is removed from errors. Default: true for a key that is named like a secret. */
  readonly secret?: boolean;
}

/** All keys but `provider`, with their defaults. A key with an empty value counts as absent. */
export type DiscoveryOptions = Readonly<Record<string, string | undefined>>;

/** The same object in all calls for one entry, so it can be the key of a WeakMap. */
export interface DiscoveryContext {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly pool: "lan" | "wan";
  /** Absent in `consul discover` and `consul join`. */
  readonly agent?: AgentApi;
}

/** Adds a provider for auto-join. It replaces a built-in one of the same name. */
export const discoveryProviders: ExtensionPoint<DiscoveryProvider> = {
  name: "discovery",
  check({ name, discover }) {
    if (typeof name !== "string" || name === "" || typeof discover !== "function")
      throw new AgentError("config-invalid", { message: "A discovery provider needs a name and a function discover" });
  },
};
