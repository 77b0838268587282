/**
 * The definition of a command: its flags, its help and its function. Its file in commands/ is
 * loaded when the command is called.
 */
import { messageOf } from "../../core/errors/errors.ts";
import type { CliContext } from "./context.ts";
import type { FlagOccurrence, Flags, FlagValues } from "./flags.ts";

export interface Command<Definitions extends Flags> {
  /** The text after "Usage: ", such as "consul kv put [options] KEY [DATA]". */
  readonly usage: string;
  /** Paragraphs, separated by empty lines. Lines are wrapped when the text is shown. */
  readonly description: string;
  readonly examples: readonly Example[];
  readonly flags: Definitions;
  /** Flags may also follow the arguments. None of Consul's own commands allows that. */
  readonly flagsAnywhere?: boolean;
  /** Set if the command prints a log. With -log-json, its errors are lines of this module. */
  readonly logModule?: string;
  /**
   * Runs the command and resolves with the exit code. Rejects with {@link CommandError} for a
   * failure whose text should be printed.
   */
  readonly run: (call: Call<Definitions>) => Promise<number>;
}

interface Example {
  /** The purpose of the example, as an imperative: "Store a value". */
  readonly purpose: string;
  /** The command line, without the "$". */
  readonly line: string;
}

export interface Call<Definitions extends Flags> {
  readonly context: CliContext;
  readonly flags: FlagValues<Definitions>;
  /** The names of the flags that were given on the command line. */
  readonly given: ReadonlySet<string>;
  readonly occurrences: readonly FlagOccurrence[];
  readonly args: readonly string[];
}

/** A command as the command table holds it, without the specific types of its flags. */
export interface LoadedCommand {
  readonly usage: string;
  readonly description: string;
  readonly examples: readonly Example[];
  readonly flags: Flags;
  readonly flagsAnywhere?: boolean;
  readonly logModule?: string;
  readonly run: (call: Call<Flags>) => Promise<number>;
}

export function defineCommand<const Definitions extends Flags>(command: Command<Definitions>): LoadedCommand {
  // command-line.ts parses the arguments with this same `flags` object, so the values have the
  // types that `run` expects.
  return command as unknown as LoadedCommand;
}

/** The command failed. `message` is printed to standard error without changes. */
export class CommandError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.name = "CommandError";
    this.exitCode = exitCode;
  }
}

/** Waits for `work`. If it fails, the error text becomes "`what`: reason", and the exit code 1. */
export async function orFail<Result>(what: string, work: Promise<Result>): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    throw error instanceof CommandError ? error : new CommandError(`${what}: ${messageOf(error)}`);
  }
}

/** Throws if there are positional arguments, for commands that take none. */
export function refuseArguments(args: readonly string[]): void {
  if (args.length > 0) throw new CommandError(`Too many arguments (expected 0, got ${args.length})`);
}

/** Returns the key or prefix that is a command's only argument. "" if there is none. */
export function keyArgument(args: readonly string[]): string {
  if (args.length > 1) throw new CommandError(`Too many arguments (expected 1, got ${args.length})`);
  return args[0] ?? "";
}

/** Consul's commands drop a leading slash, and scripts rely on it: "/" lists all keys. */
export function withoutLeadingSlash(key: string): string {
  return key.replace(/^\//, "");
}

/** Prints one line to standard output. */
export function printLine(context: CliContext, line: string): void {
  context.host.stdout(`${line}\n`);
}

/** Prints one line to standard error. */
export function printError(context: CliContext, line: string): void {
  context.host.stderr(`${line}\n`);
}
