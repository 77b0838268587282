/** The key `plugins`: modules to load, each with its own section. Core imports none of them. */

import { AgentError } from "../base/errors/errors.ts";
import { isObject } from "../base/objects/json.ts";
import { type HclObject, type HclValue, unwrapBlocks } from "../formats/hcl/hcl.ts";

/** The block of one plugin below the key `plugins`. */
export interface PluginSettings {
  /** The ACL token of the plugin's client. Default: the agent's default token. */
  readonly token?: string;
  /** Whether the agent exits if the plugin fails to load or to start. */
  readonly required?: boolean;
  /** The plugin's own settings. */
  readonly config?: Readonly<Record<string, unknown>>;
}

export interface PluginEntry extends PluginSettings {
  /** A path, the name of a package or the name of a plugin object, as it was written. */
  readonly module: string;
  /** The configuration file that names the module. Without one, the working directory counts. */
  readonly namedIn?: string;
}

/** The entry for `-plugin MODULE`. */
export function pluginOfFlag(module: string): PluginEntry {
  return { module };
}

/** Merges the blocks of a plugin that is named several times. The later key wins. */
export function mergePluginSettings(blocks: readonly PluginSettings[]): PluginSettings {
  let merged: PluginSettings = {};
  for (const block of blocks) merged = { ...merged, ...block, config: { ...merged.config, ...block.config } };
  return merged;
}

/**
 * Returns the `running` entries, in their order, with the tokens of the same blocks in `next`. A
 * block that `next` lacks keeps its token.
 */
export function withTokensOf(next: readonly PluginEntry[], running: readonly PluginEntry[]): readonly PluginEntry[] {
  const unmatched = [...next];
  return running.map((entry) => {
    const at = unmatched.findIndex(({ module, namedIn }) => module === entry.module && namedIn === entry.namedIn);
    if (at === -1) return entry;

    const token = unmatched.splice(at, 1)[0]?.token;
    const { token: _replaced, ...others } = entry;
    return token === undefined ? others : { ...others, token };
  });
}

/** Reads blocks by module, or a list of modules. Throws `config-invalid`. */
export function readPlugins(value: HclValue): readonly PluginEntry[] {
  return [value].flat().flatMap<PluginEntry>((item) => {
    if (typeof item === "string") return pluginOfFlag(item);
    if (!isObject(item)) throw refuse("./seeds.mjs");
    return Object.entries(item).flatMap(([module, sections]) =>
      [sections].flat().map((section) => {
        if (!isObject(section)) throw refuse(module);
        return { module, ...readSettings(module, unwrapBlocks(section) as HclObject) };
      }),
    );
  });
}

function readSettings(module: string, block: HclObject): PluginSettings {
  const invalid = (problem: string) => new AgentError("config-invalid", { message: `plugin "${module}": ${problem}` });
  const { token, required, config, ...others } = block;

  const [unknownKey] = Object.keys(others);
  if (unknownKey !== undefined) {
    const remedy = `Put the plugin's own settings into config { ${unknownKey} = … }`;
    throw invalid(`its block has "${unknownKey}", but takes only token, required and config. ${remedy}`);
  }
  if (token !== undefined && typeof token !== "string") throw invalid("token must be a string");
  if (required !== undefined && typeof required !== "boolean") throw invalid("required must be true or false");
  if (config !== undefined && !isObject(config)) throw invalid("config must be a single block");
  return block;
}

function refuse(module: string): AgentError {
  return new AgentError("config-invalid", { message: `'plugins' takes a block for each module: plugins { "${module}" {} }` });
}
