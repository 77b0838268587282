/**
 * Adds the commands of plugins to the command table. Plugins come only from the program itself,
 * `-plugin` and CONSUL_CLI_PLUGINS. No directory is searched: anybody may have put a file there.
 */
import type { LoadedCommand } from "./command.ts";
import { type CommandTable, entries } from "./command-table.ts";
import type { CliContext } from "./context.ts";

export interface AddedCommand {
  /** The name of the plugin. */
  readonly plugin: string;
  readonly path: string;
  readonly synopsis: string;
  readonly command: LoadedCommand;
}

export interface CommandLineContext extends CliContext {
  /** Loads the commands of these plugin modules, and of those in CONSUL_CLI_PLUGINS. */
  readonly pluginCommands?: (modules: readonly string[], warn: (message: string) => void) => Promise<readonly AddedCommand[]>;
}

/** Rejects if one of `modules` cannot be loaded. Other problems are passed to `warn`. */
export async function tableWithPlugins(
  context: CommandLineContext,
  modules: readonly string[],
  warn: (message: string) => void,
): Promise<CommandTable> {
  const hasPlugins =
    context.ownPluginNames !== undefined || modules.length > 0 || Boolean(context.host.env["CONSUL_CLI_PLUGINS"]);
  if (!hasPlugins || context.pluginCommands === undefined) return entries;

  const table = new Map(entries);
  for (const { plugin, path, synopsis, command } of await context.pluginCommands(modules, warn)) {
    const [firstWord = ""] = path.split(" ");
    const isTaken = entries.has(firstWord) || typeof table.get(path)?.does === "function";
    if (isTaken) {
      warn(`The command "${path}" of the plugin "${plugin}" is ignored, because its name is taken`);
      continue;
    }
    table.set(path, { path, synopsis, does: async () => command });
    if (!table.has(firstWord))
      table.set(firstWord, { path: firstWord, synopsis: `Commands of the plugin "${plugin}"`, does: "group" });
  }
  return table;
}

/** A built-in command loads no plugin, so that a broken plugin cannot affect it. */
export function isBuiltInCommand(words: readonly string[]): boolean {
  const name = words[0] === "help" ? words[1] : words[0];
  return name !== undefined && entries.has(name);
}
