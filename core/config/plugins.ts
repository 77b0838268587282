/** The key `plugins`: modules to load, each with its own section. Core imports none of them. */
import type { HclObject, HclValue } from "../hcl/hcl.ts";
import { AgentError } from "../types/errors.ts";
import { isObject } from "../types/json.ts";

export interface PluginEntry {
  /** A path or the name of a package, as it was written. */
  readonly module: string;
  /** The configuration file that names the module. Without one, the working directory counts. */
  readonly namedIn?: string;
  readonly section: Readonly<Record<string, unknown>>;
}

/** The entry for `-plugin MODULE`. */
export function pluginOfFlag(module: string): PluginEntry {
  return { module, section: {} };
}

/**
 * Reads blocks by module, or a list of modules. `hasBlocks` says that the value was written in HCL,
 * whose parser puts each block into a list. Throws `config-invalid`.
 */
export function readPlugins(value: HclValue, hasBlocks: boolean): readonly PluginEntry[] {
  return [value].flat().flatMap<PluginEntry>((item) => {
    if (typeof item === "string") return pluginOfFlag(item);
    if (!isObject(item)) throw refuse("./seeds.mjs");
    return Object.entries(item).flatMap(([module, sections]) =>
      [sections].flat().map((section) => {
        if (!isObject(section)) throw refuse(module);
        return { module, section: hasBlocks ? asInJson(section) : section };
      }),
    );
  });
}

/** A single block becomes an object. Repeated blocks and lists of values stay lists. */
function asInJson(block: HclObject): HclObject {
  const plain = (value: HclValue): HclValue => {
    if (!Array.isArray(value)) return isObject(value) ? asInJson(value) : value;
    return value.length === 1 && isObject(value[0]) ? asInJson(value[0]) : value.map(plain);
  };
  return Object.fromEntries(Object.entries(block).map(([key, value]) => [key, plain(value)]));
}

function refuse(module: string): AgentError {
  return new AgentError("config-invalid", { message: `'plugins' takes a block for each module: plugins { "${module}" {} }` });
}
