/**
 * Imports the plugin modules that the configuration and `-plugin` name.
 *
 *   modules.ts    finds a module and imports it; compiler.ts does so for TypeScript and packages
 *   trust.ts      refuses a file that another user could have written or chosen
 *   uncaught.ts   keeps the errors that a plugin does not catch from exiting the agent
 */

import { AgentError } from "../../../core/base/errors/errors.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import { mergePluginSettings, type PluginEntry } from "../../../core/config/plugins.ts";
import type { Runtime } from "../../../core/ports/mod.ts";
import { withTimeout } from "../../../core/scheduling/time/with-timeout.ts";
import { parsePlugin } from "../../plugin-host/parse.ts";
import type { Plugin } from "../../plugin-host/plugin.ts";
import { describeThrown, StatusTracker } from "../../plugin-host/support/status.ts";
import { findModule, importDefault } from "./modules.ts";
import { trustedPath } from "./trust.ts";
import type { UncaughtErrors } from "./uncaught.ts";

const importTimeout: Millis = 15_000;

export interface LoadedModule {
  /** Undefined if the module could not be loaded. `status` then has the reason. */
  readonly plugin: Plugin | undefined;
  /** The entries that name the module. */
  readonly blocks: readonly PluginEntry[];
  readonly status: StatusTracker;
}

interface LoadOptions {
  readonly runtime: Runtime;
  /** The names of the plugin objects that the program has passed in. */
  readonly takenNames: readonly string[];
  /** Only an agent that owns its process has handlers for uncaught errors. */
  readonly uncaught?: UncaughtErrors | undefined;
}

/**
 * Rejects with `config-invalid` if a file is missing or unsafe. An error in a module's code is
 * recorded in its status instead.
 */
export async function loadForAgent(entries: readonly PluginEntry[], options: LoadOptions): Promise<readonly LoadedModule[]> {
  const { runtime } = options;
  const found = [...(await findAll(entries))].map(([file, blocks]) => {
    const status = new StatusTracker({ name: file, source: file }, runtime);
    return { file, blocks, status };
  });
  for (const { status } of found) await options.uncaught?.addModule(status);

  const names = new Set(options.takenNames);
  const modules: LoadedModule[] = [];
  for (const { file, blocks, status } of found) {
    let exported: unknown;
    try {
      exported = await withTimeout(runtime.clock, importTimeout, importDefault(file));
      const plugin = parsePlugin(exported);
      if (names.has(plugin.name)) throw new Error(`another plugin is named "${plugin.name}". Give this one another name`);

      names.add(plugin.name);
      status.name = plugin.name;
      modules.push({ plugin, blocks, status });
      runtime.logger.child("agent").log("info", "Loaded plugin", { plugin: plugin.name, file });
    } catch (error) {
      status.isRequired = mergePluginSettings(blocks).required ?? Boolean(Object(exported).required);
      status.fail("could not be loaded", error);
      modules.push({ plugin: undefined, blocks, status });
    }
  }
  return modules;
}

/** Imports plugins for a command that runs no agent. Any error rejects with `config-invalid`. */
export async function loadForCommand(entries: readonly PluginEntry[], { clock }: Pick<Runtime, "clock">): Promise<Plugin[]> {
  const plugins: Plugin[] = [];
  for (const file of (await findAll(entries)).keys()) {
    try {
      plugins.push(parsePlugin(await withTimeout(clock, importTimeout, importDefault(file))));
    } catch (error) {
      refuse(file, error);
    }
  }
  return plugins;
}

/** Returns the entries by the real path of each module, so a file named twice is loaded once. */
async function findAll(entries: readonly PluginEntry[]): Promise<ReadonlyMap<string, readonly PluginEntry[]>> {
  const found = new Map<string, readonly PluginEntry[]>();
  for (const entry of entries) {
    const place = entry.namedIn === undefined ? "" : ` in ${entry.namedIn}`;
    const file = await findTrusted(entry).catch((error: unknown) => refuse(`"${entry.module}"${place}`, error));
    found.set(file, [...(found.get(file) ?? []), entry]);
  }
  return found;
}

/**
 * Anyone who can write the configuration file could name any of root's scripts, so that file is
 * checked too.
 */
async function findTrusted(entry: PluginEntry): Promise<string> {
  if (entry.namedIn !== undefined) await trustedPath(entry.namedIn);
  return trustedPath(await findModule(entry));
}

function refuse(plugin: string, cause: unknown): never {
  throw new AgentError("config-invalid", { message: `plugin ${plugin}: ${describeThrown(cause)}`, cause });
}
