/**
 * The program `consul`: finds the command for the given words, runs it, and returns its exit code.
 *
 *   argv ─► find the command (the longest path that the words match) ─► load its file ─► parse its words ─► help, or run
 *
 * Results go to standard output, everything else to standard error. The exit codes are Consul's:
 *
 *     0    success, or help that was asked for
 *     1    any failure; also a group without a subcommand (`consul kv`)
 *     2    `members` found no match; a command failed under `exec` or `lock`
 *     127  unknown command, or none given
 *
 * This file and the command table must not import the agent, the HTTP server or a large library, so
 * that each command loads only what it needs.
 */

import { messageOf } from "../../core/base/errors/errors.ts";
import { closestMatch } from "../../core/base/text/closest-match.ts";
import { parseBool } from "../../core/formats/go/numbers.ts";
import { type CommandLineContext, isBuiltInCommand, tableWithPlugins } from "./added-commands.ts";
import { parseCommandWords } from "./arguments.ts";
import { type Call, CommandError, type LoadedCommand, printError, printLine } from "./command.ts";
import { commandHelp } from "./command-help.ts";
import { type CommandTable, children, type Entry, entries } from "./command-table.ts";
import type { CliContext } from "./context.ts";
import type { Flags } from "./flags.ts";
import { groupHelp, leftOutHelp, leftOutMessage, rootHelp, usageLine } from "./help.ts";
import { leftOutFlagMessage } from "./left-out.ts";

/** Runs the command and resolves with the exit code. All output has been written by then. */
export async function runCommandLine(context: CommandLineContext): Promise<number> {
  const line = context.host.env["COMP_LINE"];
  if (line !== undefined) return complete(context, line);

  const words = readWords(context.argv);
  if (words.autocomplete !== undefined) return changeCompletion(context, words.autocomplete);
  if (words.version) return runEntry({ ...context, table: entries }, entries.get("version") as Entry, []);
  if (isBuiltInCommand(words.rest)) {
    const strayFlags = words.strayFlags || words.plugins.length > 0;
    return dispatch({ ...context, table: entries }, { ...words, strayFlags });
  }

  let table: CommandTable;
  try {
    table = await tableWithPlugins(context, words.plugins, (message) => printError(context, `Warning: ${message}`));
  } catch (error) {
    printError(context, `Error loading plugins: ${messageOf(error)}`);
    return 1;
  }
  return dispatch({ ...context, table }, words);
}

/** Ignores `-plugin` in the line: pressing Tab must not run a file that is only being typed. */
async function complete(context: CommandLineContext, wholeLine: string): Promise<number> {
  const { completions } = await import("./completion.ts");
  const point = Number(context.host.env["COMP_POINT"] ?? "");
  const line = point > 0 ? wholeLine.slice(0, point) : wholeLine;
  const finishedWords = line.split(/\s+/).slice(1, -1);
  const table = isBuiltInCommand(finishedWords) ? entries : await tableWithPlugins(context, [], () => {});
  context.host.stdout(await completions(line, table));
  return 0;
}

interface DispatchContext extends CliContext {
  readonly table: CommandTable;
}

async function dispatch(context: DispatchContext, words: Words): Promise<number> {
  const [first] = words.rest;
  if (first === undefined) {
    if (words.help) context.host.stdout(rootHelp(context.table));
    else context.host.stderr(rootHelp(context.table));
    return words.help ? 0 : 127;
  }
  const { entry, args } = findEntry(context.table, words.rest);
  if (entry === undefined) {
    unknown(context, "", first);
    if (args.some((word) => pluginFlag.test(word)))
      printError(context, `Put -plugin before the command: consul -plugin FILE ${first}`);
    // The list of commands is so long that it would push the message off the screen.
    else printError(context, 'Run "consul help" for a list of commands.');
    return 127;
  }
  if (words.help) return showHelp(context, entry);
  if (words.strayFlags) {
    printError(
      context,
      "Invalid flags before the subcommand. If these flags are for\nthe subcommand, please put them after the subcommand.\n",
    );
    printError(context, `Run "consul ${entry.path} -h" for its options and examples.`);
    return 1;
  }
  return runEntry(context, entry, args);
}

async function changeCompletion(context: CliContext, change: "install" | "uninstall"): Promise<number> {
  const { updateShellProfiles } = await import("./completion.ts");
  try {
    printLine(context, await updateShellProfiles(context, change));
    return 0;
  } catch (error) {
    printError(context, messageOf(error));
    return 1;
  }
}

interface Words {
  /** All words from the first word of the command on. */
  readonly rest: readonly string[];
  /** Whether -h or -help comes before the command. */
  readonly help: boolean;
  readonly version: boolean;
  /** The modules of `-plugin` flags before the command. */
  readonly plugins: readonly string[];
  /** Whether there are other flags before the command. */
  readonly strayFlags: boolean;
  readonly autocomplete: "install" | "uninstall" | undefined;
}

const helpFlag = /^--?(?:h|help)$/;
const pluginFlag = /^--?plugin(?:=(.*))?$/;

function readWords(argv: readonly string[]): Words {
  let start = -1;
  let help = false;
  let version = false;
  let strayFlags = false;
  let autocomplete: Words["autocomplete"];
  const plugins: string[] = [];
  for (let at = 0; at < argv.length && start < 0; at++) {
    const word = argv[at] as string;
    if (word === "--") break;
    if (helpFlag.test(word)) help = true;
    else if (/^--?autocomplete-install$/.test(word)) autocomplete = "install";
    else if (/^--?autocomplete-uninstall$/.test(word)) autocomplete = "uninstall";
    else if (word === "") continue;
    else if (["-v", "-version", "--version"].includes(word)) version = true;
    else if (pluginFlag.test(word)) {
      const inlineValue = pluginFlag.exec(word)?.[1];
      if (inlineValue === undefined) at++;
      const module = inlineValue ?? argv[at];
      if (module) plugins.push(module);
    } else if (word.startsWith("-")) strayFlags = true;
    else start = at;
  }
  return { rest: start < 0 ? [] : argv.slice(start), help, version, plugins, strayFlags, autocomplete };
}

/** Finds the entry with the longest path that matches the beginning of `words`. */
function findEntry(
  table: CommandTable,
  words: readonly string[],
): { readonly entry: Entry | undefined; readonly args: readonly string[] } {
  let entry: Entry | undefined;
  let length = 0;
  for (let taken = 1; taken <= words.length; taken++) {
    const found = table.get(words.slice(0, taken).join(" "));
    if (found === undefined) break;
    entry = found;
    length = taken;
  }
  return { entry, args: words.slice(length) };
}

/** `consul help kv put`. Unlike with `-h`, an unknown word is an error. */
async function explain(context: DispatchContext, words: readonly string[]): Promise<number> {
  const names = words.filter((word) => !word.startsWith("-"));
  if (names.length === 0) {
    context.host.stdout(rootHelp(context.table));
    return 0;
  }
  const { entry, args } = findEntry(context.table, names);
  if (entry !== undefined && (args.length === 0 || entry.does === "left-out")) return showHelp(context, entry);
  unknown(context, entry?.path ?? "", args[0] as string);
  return entry === undefined ? 127 : 1;
}

async function showHelp(context: DispatchContext, entry: Entry): Promise<number> {
  context.host.stdout(await helpOf(context, entry));
  return 0;
}

async function helpOf(context: DispatchContext, entry: Entry): Promise<string> {
  switch (entry.does) {
    case "help":
      return rootHelp(context.table);
    case "group":
      return groupHelp(entry, context.table);
    case "left-out":
      return leftOutHelp(entry);
    default:
      return commandHelp(await entry.does());
  }
}

async function runEntry(context: DispatchContext, entry: Entry, args: readonly string[]): Promise<number> {
  if (typeof entry.does !== "function" && helpFlag.test(args[0] ?? "")) return showHelp(context, entry);

  switch (entry.does) {
    case "help":
      return explain(context, args);
    case "group":
      if (args[0] !== undefined && !args[0].startsWith("-")) unknown(context, entry.path, args[0]);
      context.host.stderr(groupHelp(entry, context.table));
      return 1;
    case "left-out":
      printError(context, leftOutMessage(entry));
      return 1;
    default:
      return runCommand(context, entry, await entry.does(), args);
  }
}

async function runCommand(
  context: DispatchContext,
  entry: Entry,
  command: LoadedCommand,
  args: readonly string[],
): Promise<number> {
  const { logModule } = command;
  const { formatJsonError } = context;
  const isJson = logModule !== undefined && formatJsonError !== undefined && asksForJsonLog(args);
  const printFailure = (message: string): void =>
    printError(context, isJson ? formatJsonError(logModule, message.replace(/^==> /, "")) : message);

  const parsed = parseCommandWords(command, args);
  if (parsed.kind === "help") return showHelp(context, entry);
  if (parsed.kind === "invalid") {
    printFailure(explainFlagError(entry, command.flags, parsed.message));
    if (!isJson) context.host.stderr(usageLine(entry, command));
    return command.usageExitCode ?? 1;
  }
  const { values, given, occurrences, positional } = parsed;
  const call: Call<Flags> = { context, flags: values, given, occurrences, args: positional };
  try {
    return await command.run(call);
  } catch (error) {
    printFailure(messageOf(error));
    return error instanceof CommandError ? error.exitCode : 1;
  }
}

/** Looks at the words themselves, because parsing stops at a mistake before the flag. */
function asksForJsonLog(args: readonly string[]): boolean {
  const flag = args.findLast((word) => /^--?log-json(=|$)/.test(word));
  if (flag === undefined) return false;
  const parsed = parseBool(flag.split("=")[1] ?? "true");
  return "value" in parsed && parsed.value;
}

function unknown(context: DispatchContext, path: string, word: string): void {
  const prefix = path === "" ? "" : `${path} `;
  const like = closestMatch(
    word,
    children(path, context.table).map((entry) => entry.path.slice(prefix.length)),
  );
  const known = path === "" ? "consul: no command" : `consul ${path}: no subcommand`;
  printError(context, `${known} "${word}"${like === undefined ? "" : `. Did you mean "consul ${prefix}${like}"?`}`);
}

function explainFlagError({ path }: Entry, flags: Flags, message: string): string {
  const flag = /^flag provided but not defined: -(.*)$/.exec(message)?.[1];
  if (flag === undefined) return message;
  const leftOut = leftOutFlagMessage({ path, flag });
  if (leftOut !== undefined) return `consul ${path} -${flag}: ${leftOut}`;
  const like = closestMatch(flag, Object.keys(flags));
  return like === undefined ? message : `${message}\nDid you mean -${like}?`;
}
