/**
 * Chooses the shell, finds the program and quotes its arguments. The library cross-spawn does not
 * fit: it searches the current folder first, and lets a batch file's arguments run commands.
 */
import type { CommandLine } from "../../../core/ports/process-runner.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { grantedEnvironment, ifReadable } from "../system/permissions.ts";
import { windowsProgram } from "../system/system-program.ts";

const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");
const paths = lazyBuiltin<typeof import("node:path")>("node:path");

type Environment = Readonly<Record<string, string | undefined>>;

export interface Invocation {
  readonly argv: readonly [string, ...string[]];
  readonly env: Environment;
  readonly windowsVerbatimArguments?: boolean;
  /** Whether cmd will not find the line's first program. It then exits with an ordinary 1. */
  readonly isMissing?: boolean;
}

const needsInterpreter =
  "the program is not an .exe, .com, .bat or .cmd file. Name its interpreter, as in: powershell -File a.ps1";

/** On Windows, throws if the program is missing, or an argument cannot be passed safely. */
export function invocationOf(command: CommandLine, added: Environment): Invocation {
  const name = programOf(command);
  const args = "line" in command ? ["-c", command.line] : command.slice(1);
  if (process.platform !== "win32") return { argv: [name, ...args], env: { ...process.env, ...added } };
  const inherited = Object.entries(process.env).filter(([key]) => variableIn(added, key) === undefined);
  const env = { ...Object.fromEntries(inherited), ...added };
  const file = findProgram(name, env);
  if (file === undefined) throw Object.assign(new Error("not found"), { code: "ENOENT" });
  const line = /\\cmd\.exe$/i.test(file) && ("line" in command ? command.line : lineOf(args, env));
  if (line !== false) {
    const targets = (line.match(/(?:"[^"]*"|\^.|>&|[^&|])+/g) ?? []).map((part) => targetOf(firstWordOf(part), env));
    if (targets.includes("document")) throw new Error(needsInterpreter);
    return { ...byCmd(line, env), isMissing: targets[0] === "missing" };
  }
  if (/\.(?:bat|cmd)$/i.test(file)) return byCmd([file, ...args].map(quoteForBatch).join(" "), env);
  if (/\.(?:com|exe)$/i.test(file)) return { argv: [file, ...args], env };
  throw new Error(needsInterpreter);
}

/** The program or the shell. On Windows, $SHELL can be a path that only Git Bash understands. */
export function programOf(command: CommandLine): string {
  if (!("line" in command)) return command[0];
  const chosen = command.shell === "user" && grantedEnvironment()["SHELL"];
  if (process.platform !== "win32") return chosen || "/bin/sh";
  return (chosen && !chosen.startsWith("/") && findProgram(chosen, process.env)) || windowsProgram("cmd");
}

/** The line of ["cmd", "/c", ...]. cmd would misread the quotes that other programs get. */
function lineOf(args: readonly string[], env: Environment): string | false {
  const [flag = "", first = "", ...rest] = args.slice(args.findIndex((word) => !/^\/[ds]$/i.test(word)));
  const quote = (word: string): string => (/^$|[\s"]/.test(word) ? inQuotes(word) : word);
  const path = first.replace(/%([^%]+)%/g, (all, name) => variableIn(env, name) ?? all);
  const isPath = findProgram(path, env) ?? findProgram(`.\\${path}`, env);
  return /^\/c$/i.test(flag) && [isPath ? quote(first) : first, ...rest.map(quote)].join(" ");
}

/** The flags override the registry's settings, and /s takes off only the outer quotes. */
function byCmd(line: string, env: Environment): Invocation {
  if (/[\r\n]/.test(line)) throw new Error("cmd would drop all after a line break. Pass that text in a file");
  return { argv: [windowsProgram("cmd"), "/d", "/e:on", "/v:off", "/s", "/c", `"${line}"`], env, windowsVerbatimArguments: true };
}

/**
 * A doubled quote keeps the rest of the word quoted. cmd expands %NAME% even in quotes, which the
 * empty substring %cd:~,% after each % prevents. Rust's standard library has the same rules.
 */
const quoteForBatch = (word: string): string => (/^[\w.:\\/+-]+$/.test(word) ? word : inQuotes(word).replaceAll("%", "%%cd:~,%"));

const inQuotes = (word: string): string => `"${word.replace(/\\*"|\\+$/g, (found) => found.replace(/./g, "$&$&"))}"`;

/** Unlike Windows itself, this looks in the current folder only if the name is a path. */
function findProgram(name: string, env: Environment, accepted = /\.(?:com|exe|bat|cmd)\b/gi): string | undefined {
  const extensions = (variableIn(env, "PATHEXT") || ".com;.exe;.bat;.cmd").match(accepted) ?? [];
  const names = extensions.map((extension) => name + extension);
  if (paths().extname(name) !== "") names.unshift(name);
  const searched = (variableIn(env, "PATH") ?? "").replaceAll('"', "").split(";").filter(paths().isAbsolute);
  const files = (/[\\/:]/.test(name) ? ["."] : searched).flatMap((folder) => names.map((each) => paths().resolve(folder, each)));
  // `stat` fails for the aliases of programs from the Microsoft Store.
  return files.find((file) => ifReadable(file, () => !fs().lstatSync(file).isDirectory()));
}

const cmdBuiltIn =
  /^(?:assoc|break|call|cd|chdir|cls|color|copy|date|del|dir|echo|endlocal|erase|exit|for|ftype|goto|if|md|mkdir|mklink|move|path|pause|popd|prompt|pushd|rd|rem|ren|rename|rmdir|set|setlocal|shift|start|time|title|type|ver|verify|vol|\w:|echo[.:].*|cd[.\\].*)$/i;

/** Undefined if cmd would expand it. For cmd, the / of ./job.cmd ends the word. */
export function firstWordOf(line: string): string | undefined {
  const word = /^[\s@(]*(?:call\s+)?("[^"%]+"|\w:[^\s"%^&|<>(),;=]*|[^\s"%^&|<>(),;=/]+)(?:[\s&|<>),;=/]|$)/i.exec(line)?.[1];
  return word?.replaceAll('"', "");
}

/** cmd opens a document by its file association, often in an editor, and then exits with 0. */
function targetOf(name: string | undefined, env: Environment): "command" | "document" | "missing" {
  if (name === undefined || cmdBuiltIn.test(name)) return "command";
  const file = findProgram(`.\\${name}`, env, /\.\w+/g) ?? findProgram(name, env, /\.\w+/g);
  return /\.(?!(?:com|exe|bat|cmd)$)[a-z]\w*$/i.test(file ?? name) ? "document" : file ? "command" : "missing";
}

/** Windows ignores the case of these names. */
function variableIn(env: Environment, name: string): string | undefined {
  return Object.entries(env).find(([key]) => key.toUpperCase() === name.toUpperCase())?.[1];
}
