/** The interface of providers for auto-join. plugins/auto-join calls them, and has ours. */

import { AgentError } from "../../base/errors/errors.ts";
import type { Logger, Runtime } from "../../ports/mod.ts";
import type { AgentApi } from "../api/agent.ts";
import type { PluginLogger } from "./logger.ts";
import type { ExtensionPoint } from "./plugin.ts";

/** Turns an entry `provider=NAME key=value …` of `retry_join` into the addresses of agents. */
export interface DiscoveryProvider<Keys extends DiscoveryKeys = DiscoveryKeys> {
  /** The NAME in `provider=NAME`. */
  readonly name: string;
  /** For `consul discover NAME`. The first line says what the provider finds. */
  readonly help?: string;
  /** If given, any other key is an error. */
  readonly keys?: Keys;
  /**
   * Returns addresses such as "10.0.0.1", "db.example.com:8301" or "[fd00::1]:8301". It is called
   * again for each retry. An error and an empty list are failures. A call may take 10 minutes, but
   * after 30 s it is called again beside it, in case it hangs. `signal` is aborted when the result
   * is no longer needed. It is the second argument, because most providers need nothing else.
   */
  discover(
    options: DiscoveryOptions<Keys>,
    signal: AbortSignal,
    context: DiscoveryContext,
  ): readonly string[] | Promise<readonly string[]>;
  /**
   * Called in an agent before the first `discover`. Calls `onChange` whenever `discover` may have a
   * new result, until `signal` is aborted. It may also announce this agent to others. If it throws
   * or rejects, its signal is aborted, and it is called again later.
   */
  watch?(options: DiscoveryOptions<Keys>, context: DiscoveryWatchContext): void | Promise<void>;
}

/** The keys of a provider's entries, by name. */
export type DiscoveryKeys = Readonly<Record<string, DiscoveryKey>>;

/** Declares one `key=value` of a provider's entries. A wrong entry fails with `config-invalid`. */
export interface DiscoveryKey {
  /** The key's description in the provider's help. */
  readonly help: string;
  /** Whether an entry without this key is invalid. Default: false. */
  readonly required?: boolean;
  /** The value used if an entry omits the key. Default: none. */
  readonly default?: string;
  /** The only values that the key takes. */
  readonly oneOf?: readonly string[];
  /** Whether templates such as `{{ GetPrivateIP }}` in its value are filled in. Default: false. */
  readonly address?: boolean;
  /** Its value is removed from errors. Default: true for a key that is named like a secret. */
  readonly secret?: boolean;
}

/**
 * All keys but `provider`, with their defaults. A key with an empty value counts as absent. All
 * calls for one entry get the same object, so it can be the key of a WeakMap.
 */
export type DiscoveryOptions<Keys extends DiscoveryKeys = DiscoveryKeys> = {
  readonly [Name in keyof Keys]: Keys[Name] extends { required: true } | { default: string } ? string : string | undefined;
};

/** The environment of a provider. */
export interface DiscoveryContext {
  /** Writes to the agent's log. Do not log an entry's credentials. */
  readonly logger: PluginLogger;
  /** "wan" for an entry of `retry_join_wan`. */
  readonly pool: "lan" | "wan";
  /**
   * The "ip:port" at which others can join this agent in that pool, for a provider that announces
   * it. Undefined in `consul discover` and `consul join`.
   */
  readonly gossipAddress: string | undefined;
}

/** The second argument of `DiscoveryProvider.watch`. */
export interface DiscoveryWatchContext extends DiscoveryContext {
  /** Aborted when the agent stops, and when `watch` has thrown or rejected. */
  readonly signal: AbortSignal;
  /** Makes the agent call `discover` again. The agent limits the rate of those calls. */
  onChange(): void;
}

/** A provider as the plugin "auto-join" calls it. */
export interface InternalDiscoveryProvider extends Pick<DiscoveryProvider, "name" | "help" | "keys"> {
  /** Like {@link DiscoveryProvider.discover}. */
  discover(
    options: DiscoveryOptions,
    signal: AbortSignal,
    context: InternalDiscoveryContext,
  ): readonly string[] | Promise<readonly string[]>;
  /** Like {@link DiscoveryProvider.watch}. */
  watch?(
    options: DiscoveryOptions,
    context: InternalDiscoveryContext & Pick<DiscoveryWatchContext, "signal" | "onChange">,
  ): void | Promise<void>;
  /** Throws `config-invalid` for options with which `discover` fails on every machine. */
  validate?(options: DiscoveryOptions): void;
  /** Receives the message of each failure, without secrets. */
  onError?(message: string): void;
}

/** The environment of a built-in provider. */
export interface InternalDiscoveryContext {
  /** The ports with which the provider reaches its source, such as `httpClient` and `host`. */
  readonly runtime: Runtime;
  /** Writes to the agent's log. Do not log an entry's credentials. */
  readonly logger: Logger;
  /** The gossip pool to join: "wan" for an entry of `retry_join_wan`. */
  readonly pool: "lan" | "wan";
  /** Absent in `consul discover` and `consul join`. */
  readonly agent?: AgentApi;
  /** Call it with the addresses on each page of a list. They are used even if the rest fails. */
  readonly onPage?: ((addresses: readonly string[]) => void) | undefined;
}

/** Adds a provider for auto-join. It replaces a built-in one of the same name. */
export const discoveryProviders: ExtensionPoint<InternalDiscoveryProvider> = {
  name: "discovery",
  check({ name, discover }) {
    if (typeof name !== "string" || name === "" || typeof discover !== "function")
      throw new AgentError("config-invalid", { message: "A discovery provider needs a name and a function discover" });
  },
};
