/**
 * Loads the plugins that the configuration and `-plugin` name. docs/guides/plugins.md has the
 * user's side.
 *
 *   modules.ts    finds a module and imports it; compiler.ts does so for TypeScript and packages
 *   trust.ts      refuses a file that another user could have written or chosen
 *   forms.ts      turns the default export into a plugin
 *   guard.ts      keeps the failures of its setup, start, listeners and stop from the agent
 *   uncaught.ts   does the same for errors that nobody catches
 *
 * A mistake in the configuration is an error, like any other there: a missing file, an unsafe one,
 * a wrong section. A mistake in a plugin's code is reported, and the agent goes on without it.
 */
import type { PluginEntry } from "../../../core/config/plugins.ts";
import { type AnyPlugin, requireCapabilities } from "../../../core/plugin/host.ts";
import type { Runtime } from "../../../core/ports/mod.ts";
import { withTimeout } from "../../../core/time/with-timeout.ts";
import { AgentError } from "../../../core/types/errors.ts";
import type { Millis } from "../../../core/types/ids.ts";
import { asPlugin } from "./forms.ts";
import { createErrorReporter, describeThrown, guardPlugin } from "./guard.ts";
import { findModule, importDefault } from "./modules.ts";
import { trustedPath } from "./trust.ts";
import { catchUncaught } from "./uncaught.ts";

const importTimeMax: Millis = 15_000;

interface Found {
  /** Absolute, and without links. */
  readonly file: string;
  readonly section: PluginEntry["section"];
}

export interface LoadedPlugin {
  readonly plugin: AnyPlugin;
  /** The section, as the plugin's schema has read it. */
  readonly config: unknown;
}

interface Loading {
  readonly runtime: Runtime;
  /** The plugins that are there already. */
  readonly others: readonly AnyPlugin[];
}

/**
 * Returns `others` and the plugins that could be loaded, and logs the rest. Only an agent that
 * `ownsProcess` catches stray errors. Rejects with `config-invalid`.
 */
export async function loadForAgent(
  entries: readonly PluginEntry[],
  options: Loading & { readonly ownsProcess: boolean },
): Promise<readonly AnyPlugin[]> {
  const logger = options.runtime.logger.child("agent");
  const report = createErrorReporter(logger);
  const found = await findAll(entries);
  const names = new Map(found.map(({ file }) => [file, file]));
  if (options.ownsProcess) catchUncaught(names, report);
  const loaded = await importAll(found, options, (file, error) => report(file, "could not be loaded, and is left out", error));
  for (const [file, { plugin }] of loaded) {
    names.set(file, plugin.name);
    logger.log("info", "Loaded plugin", { plugin: plugin.name, file });
  }
  return [...options.others, ...[...loaded.values()].map(({ plugin, config }) => guardPlugin(plugin, config, report))];
}

/** Rejects with `config-invalid` for a mistake in a plugin's code, too: a person sees it. */
export async function loadForCommand(entries: readonly PluginEntry[], options: Loading): Promise<readonly LoadedPlugin[]> {
  return [...(await importAll(await findAll(entries), options, refuse)).values()];
}

/** A file that is named twice is loaded once. Its sections are merged; the later key wins. */
async function findAll(entries: readonly PluginEntry[]): Promise<readonly Found[]> {
  const found = new Map<string, Found>();
  for (const entry of entries) {
    const file = await findTrusted(entry).catch((error: unknown) =>
      refuse(`"${entry.module}"${entry.namedIn ? ` in ${entry.namedIn}` : ""}`, error),
    );
    found.set(file, { file, section: { ...found.get(file)?.section, ...entry.section } });
  }
  return [...found.values()];
}

/** A writer of the configuration could name any of root's scripts, so that file is checked too. */
async function findTrusted(entry: PluginEntry): Promise<string> {
  if (entry.namedIn !== undefined) await trustedPath(entry.namedIn);
  return trustedPath(await findModule(entry));
}

async function importAll(
  found: readonly Found[],
  { runtime, others }: Loading,
  onFailure: (file: string, error: unknown) => void,
): Promise<ReadonlyMap<string, LoadedPlugin>> {
  const loaded = new Map<string, LoadedPlugin>();
  const names = new Set(others.map(({ name }) => name));
  for (const { file, section } of found) {
    let plugin: AnyPlugin;
    try {
      plugin = asPlugin(await withTimeout(runtime.clock, importTimeMax, importDefault(file)));
      requireCapabilities(plugin, runtime);
      requireLoadOrder(plugin, names);
    } catch (error) {
      onFailure(file, error);
      continue;
    }
    names.add(plugin.name);
    loaded.set(file, { plugin, config: readSection(plugin, section) });
  }
  return loaded;
}

function requireLoadOrder({ name, after = [] }: AnyPlugin, earlier: ReadonlySet<string>): void {
  if (earlier.has(name)) throw new Error(`another plugin is named "${name}". Give this one another name`);
  const missing = after.find((other) => !earlier.has(other));
  if (missing !== undefined) throw new Error(`it must start after "${missing}". Load that plugin first`);
}

function readSection({ name, config }: AnyPlugin, section: Found["section"]): unknown {
  const [key] = Object.keys(section);
  if (config === undefined && key !== undefined)
    refuse(`"${name}"`, `it takes no settings, but its block has "${key}". The keys of a provider belong in retry_join`);
  try {
    return config?.schema.parse(section);
  } catch (error) {
    return refuse(`"${name}"`, error);
  }
}

function refuse(plugin: string, cause: unknown): never {
  throw new AgentError("config-invalid", { message: `plugin ${plugin}: ${describeThrown(cause)}`, cause });
}
