/**
 * Events that plugins can follow or change. The kind of a hook determines how the results
 * of several plugins are combined.
 */

import type { AgentConfig } from "../../config/config.ts";
import type { ServiceDefinition } from "../../config/definitions/definitions.ts";
import type { Member } from "../api/cluster.ts";
import type { UserEvent } from "../api/events.ts";

/** The events of `InternalContext.hooks`, each with the value that its listeners get. */
export interface HookTypes {
  /**
   * All listeners are called. If one throws, the error is logged and the others are still called.
   */
  notify: {
    /** A member of this datacenter has joined or come back. */
    memberJoined: Member;
    /** The tags of a member of this datacenter have changed. */
    memberUpdated: Member;
    /** Gossip has declared a member of this datacenter failed. */
    memberFailed: Member;
    /** A member has left this datacenter. */
    memberLeft: Member;
    /** The agent has learned of a new leader, or that there is none. */
    leaderChanged: { readonly leader: string | undefined };
    /** An event of `consul event` or `consul exec` whose filters select this agent. */
    userEvent: UserEvent;
    /** The configuration that is in force after a reload. */
    configReloaded: AgentConfig;
    /** Sent before anything stops, while the store still answers. */
    agentStopping: Readonly<Record<string, never>>;
  };
  /**
   * Each plugin may change the value, in the order of the plugins. A plugin refuses the value by
   * throwing an `AgentError`. Any other error refuses it too, unless `required` is false.
   */
  filter: {
    /** A service from the API or from a file, before this agent registers it. */
    registerService: ServiceDefinition;
    /** The configuration that a reload has read, before any of it is applied. */
    reloadConfig: AgentConfig;
  };
}

type Notify = HookTypes["notify"];
type Filter = HookTypes["filter"];

export interface Hooks {
  onNotify<Name extends keyof Notify>(name: Name, listener: (event: Notify[Name]) => void): void;
  onFilter<Name extends keyof Filter>(name: Name, change: (value: Filter[Name]) => Filter[Name]): void;
  /** @unstable */
  notify<Name extends keyof Notify>(name: Name, event: Notify[Name]): void;
  /** @unstable */
  filter<Name extends keyof Filter>(name: Name, value: Filter[Name]): Filter[Name];
}

export function createHooks(onListenerError: (hook: string, error: unknown) => void): Hooks {
  const listeners = new Map<string, ((value: never) => unknown)[]>();
  const add = (name: string, listener: (value: never) => unknown): void => {
    const existing = listeners.get(name);
    if (existing === undefined) listeners.set(name, [listener]);
    else existing.push(listener);
  };
  return {
    onNotify: (name, listener) => add(`notify:${name}`, listener),
    onFilter: (name, change) => add(`filter:${name}`, change),
    notify(name, event) {
      for (const listener of listeners.get(`notify:${name}`) ?? []) {
        try {
          listener(event as never);
        } catch (error) {
          onListenerError(name, error);
        }
      }
    },
    filter(name, value) {
      let current = value;
      for (const change of listeners.get(`filter:${name}`) ?? []) current = change(current as never) as typeof value;
      return current;
    },
  };
}
