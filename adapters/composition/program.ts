/** The options of `runConsul`. They are read only by the commands that need them. */

import { type Rules, rule } from "../../core/base/argument-rules.ts";
import { AgentError } from "../../core/base/errors/errors.ts";
import { parseOptions, parseSetting } from "../../core/config/arguments.ts";
import type { DiscoveryProvider } from "../../core/interfaces/plugin/discovery.ts";
import type { Plugin } from "../plugin-host/plugin.ts";
import { type Feature, parseWithout, requireFeature } from "./left-out.ts";

/** The differences between your `consul` and the standard one. */
export interface RunConsulOptions {
  /**
   * The plugins of this program. Their commands and auto-join providers are always available. An
   * agent calls a plugin's `setup` only if its configuration has a block with the plugin's name, or
   * if the plugin is `required`. With `() => import("my-plugin")`, commands such as
   * `consul members` do not load the plugin. Default: none.
   */
  readonly plugins?: readonly (Plugin | DiscoveryProvider | (() => Promise<object>))[];
  /** Built-in features to leave out. A configuration that needs one is rejected. Default: none. */
  readonly without?: readonly Feature[];
}

export interface Program {
  readonly plugins: readonly Plugin[];
  readonly without: readonly Feature[];
}

const optionRules: Rules<RunConsulOptions> = { plugins: rule("an array", Array.isArray), without: parseWithout };

/** Imports and checks the plugins. Rejects with `config-invalid`, or as an import does. */
export async function loadProgram(options: RunConsulOptions | undefined): Promise<Program> {
  const { plugins: given = [], without = [] } = parseOptions(optionRules, options, "runConsul");

  const plugins: Plugin[] = [];
  for (const item of given) {
    const { exportedPlugin, parsePlugin } = await import("../plugin-host/parse.ts");
    const plugin = parseSetting(parsePlugin, typeof item === "function" ? exportedPlugin(await item()) : item, "plugin");
    const { name, providers = [] } = plugin;

    if (plugins.some((other) => other.name === name))
      throw new AgentError("config-invalid", { message: `Two plugins are named "${name}"` });
    if (providers.length > 0) requireFeature(without, "auto-join", `The plugin "${name}"`);
    plugins.push(plugin);
  }
  return { plugins, without };
}
