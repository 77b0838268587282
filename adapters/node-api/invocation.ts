/**
 * Chooses the shell, finds the program and quotes its arguments. The library cross-spawn does not
 * fit: it searches the current folder first, and lets a batch file's arguments run commands.
 */
import type { CommandLine } from "../../core/ports/process-runner.ts";
import { lazyBuiltin } from "./builtin.ts";
import { grantedEnvironment, ifReadable } from "./permissions.ts";
import { windowsProgram } from "./system-program.ts";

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
  // cmd does not understand the \" that other programs get, so ["cmd", "/c", line] is a line, too.
  const [flag = "", line = ""] = args;
  const isLine = "line" in command || (args.length === 2 && /^\/c$/i.test(flag) && line.includes('"'));
  if (isLine && /\\cmd\.exe$/i.test(file)) {
    // cmd would open the script in an editor, which exits with 0.
    if (/\.ps1$/i.test(firstWordOf(line) ?? "")) throw new Error(needsInterpreter);
    return { ...byCmd(line, env), isMissing: isMissing(firstWordOf(line), env) };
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

/** The flags override the registry's settings, and /s takes off only the outer quotes. */
function byCmd(line: string, env: Environment): Invocation {
  if (/[\r\n]/.test(line)) throw new Error("cmd would drop all after a line break. Pass that text in a file");
  return { argv: [windowsProgram("cmd"), "/d", "/e:on", "/v:off", "/s", "/c", `"${line}"`], env, windowsVerbatimArguments: true };
}

/**
 * A doubled quote keeps the rest of the word quoted. cmd expands %NAME% even in quotes, which the
 * empty substring %cd:~,% after each % prevents. Rust's standard library has the same rules.
 */
function quoteForBatch(word: string): string {
  if (/^[\w.:\\/+-]+$/.test(word)) return word;
  const escaped = word.replace(/\\*"|\\+$/g, (found) => found.replace(/./g, "$&$&"));
  return `"${escaped.replaceAll("%", "%%cd:~,%")}"`;
}

/** Unlike Windows itself, this looks in the current folder only if the name is a path. */
function findProgram(name: string, env: Environment): string | undefined {
  const extensions = (variableIn(env, "PATHEXT") || ".com;.exe;.bat;.cmd").match(/\.(?:com|exe|bat|cmd)\b/gi) ?? [];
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
  const word = /^[\s@(]*("[^"%]+"|\w:[^\s"%^&|<>(),;=]*|[^\s"%^&|<>(),;=/]+)(?:[\s&|<>),;=/]|$)/.exec(line)?.[1];
  return word?.replaceAll('"', "");
}

function isMissing(name: string | undefined, env: Environment): boolean {
  return name !== undefined && !cmdBuiltIn.test(name) && !findProgram(name, env) && !findProgram(`.\\${name}`, env);
}

/** Windows ignores the case of these names. */
function variableIn(env: Environment, name: string): string | undefined {
  return Object.entries(env).find(([key]) => key.toUpperCase() === name.toUpperCase())?.[1];
}
