/**
 * The help for the program and for groups of commands. command-help.ts has the help for a single
 * command.
 */
import { consulVersion, proconsulVersion } from "../../core/version.ts";
import type { LoadedCommand } from "./command.ts";
import { type CommandTable, children, type Entry, entries, isRunnable, sections } from "./command-table.ts";

/** The output of `consul help`. */
export function rootHelp(table: CommandTable): string {
  const lines = [
    "Usage: consul <command> [options] [arguments]",
    "",
    `  Proconsul ${proconsulVersion}: the Consul ${consulVersion} agent and its command line, in TypeScript.`,
    "",
  ];
  for (const { title, commands } of sections) {
    lines.push(title, "", ...listing(commands.map((name) => entries.get(name) as Entry)), "");
  }
  const added = children("", table).filter(({ path }) => !entries.has(path));
  if (added.length > 0) lines.push("Commands of plugins", "", ...listing(added), "");
  lines.push(
    "  * left out",
    "",
    "  consul help COMMAND   explains a command, with examples",
    "  consul -version       shows the version",
    "",
  );
  return lines.join("\n");
}

/** The help for a command that only contains others, such as `consul kv`. */
export function groupHelp(group: Entry, table: CommandTable): string {
  const below = children(group.path, table);
  const legend = below.every(isRunnable) ? [] : ["", "  * left out"];
  return [
    `Usage: consul ${group.path} <subcommand> ${group.path.startsWith("operator") ? "[options]" : "[options] [args]"}`,
    "",
    `  ${group.synopsis}.`,
    "",
    "Subcommands",
    "",
    ...listing(below),
    ...legend,
    "",
    `  consul help ${group.path} SUBCOMMAND   explains a subcommand, with examples`,
    "",
  ].join("\n");
}

/** The help for a command of Consul that is left out. */
export function leftOutHelp(entry: Entry): string {
  return `consul ${entry.path}: ${entry.synopsis}.\n\n  ${leftOutMessage(entry)}\n`;
}

export function leftOutMessage(entry: Entry): string {
  return `consul ${entry.path}: ${entry.message}`;
}

/** A short hint that is printed after an error in the flags. */
export function usageLine(entry: Entry, command: LoadedCommand): string {
  return `Usage: ${command.usage}\n\nRun "consul ${entry.path} -h" for its options and examples.\n`;
}

function listing(below: readonly Entry[]): string[] {
  const name = (entry: Entry): string => entry.path.slice(entry.path.lastIndexOf(" ") + 1);
  const width = Math.max(...below.map((entry) => name(entry).length));
  return below.map((entry) => `  ${isRunnable(entry) ? " " : "*"} ${name(entry).padEnd(width)}   ${entry.synopsis}`);
}
