/** The tokens of an agent's ports and plugins in the container, and how to replace one. */

import type { Capability, Runtime } from "../../core/ports/mod.ts";
import type { AgentPlugin } from "./user-plugins.ts";

/** A string that carries the type of its value. */
export type Token<Value> = string & { readonly type?: Value };

export const portInjectionPrefix = "port:";
export const pluginInjectionPrefix = "plugin:";

const port = <Name extends Capability>(name: Name): Token<Runtime[Name]> => portInjectionPrefix + name;

export const tokens: {
  readonly clock: Token<Runtime["clock"]>;
  readonly logger: Token<Runtime["logger"]>;
  /** A function that opens the stores of a data directory, or of `undefined` for memory. */
  readonly storage: Token<NonNullable<Runtime["openStorage"]>>;
  /** Any port of `Runtime`. */
  port<Name extends Capability>(name: Name): Token<Runtime[Name]>;
  /** A plugin by its name, such as "ui". `undefined` leaves it out. */
  plugin(name: string): Token<AgentPlugin | undefined>;
} = {
  clock: port("clock"),
  logger: port("logger"),
  storage: port("openStorage") as Token<NonNullable<Runtime["openStorage"]>>,
  port,
  plugin: (name) => pluginInjectionPrefix + name,
};

export interface Override {
  readonly token: string;
  readonly replace: (current: never) => unknown;
}

/** `replace` gets the value that the token would have had, and returns a wrapper or another one. */
export function override<Value>(token: Token<Value>, replace: (current: Value) => NoInfer<Value>): Override {
  return { token, replace };
}
