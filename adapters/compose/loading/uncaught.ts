/**
 * Catches the errors of a plugin's own timers, sockets and forgotten promises, at which a runtime
 * would end the process. A mistake in the agent's own code still ends it, because its state is then
 * unknown. The stack tells the two apart. AsyncLocalStorage cannot: a plugin's context would pass
 * to every timer of Raft that one of its writes sets.
 */
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { AgentError } from "../../../core/types/errors.ts";
import type { ErrorReporter } from "./guard.ts";

/** `names` has the name of each plugin by its file. It is read at each error. */
export function catchUncaught(names: ReadonlyMap<string, string>, report: ErrorReporter): void {
  const thisFile = stackFilesOf(new Error("here"))[0] ?? "";
  const caught = (error: unknown): void => {
    const files = stackFilesOf(error);
    const name = files.map((file) => names.get(file)).find(Boolean);
    // An AgentError is an expected answer to a call, which a plugin may have forgotten to await.
    if (name === undefined && files[0] !== undefined && isAgentFile(files[0], thisFile) && !(error instanceof AgentError)) {
      process.stderr.write(`${(error as Error).stack}\n`);
      process.exit(1);
    }
    report(name ?? [...names.values()].join(" or "), "left an error uncaught", error);
  };
  process.on("uncaughtException", caught);
  process.on("unhandledRejection", caught);
}

/** A stack names the chunks, which share a folder, or with source maps the sources. */
function isAgentFile(file: string, thisFile: string): boolean {
  if (!thisFile.endsWith(".ts")) return dirname(file) === dirname(thisFile);
  const root = thisFile.slice(0, thisFile.lastIndexOf("adapters"));
  return file.startsWith(root) && /^(?:core|adapters|plugins|node_modules)[\\/]/.test(file.slice(root.length));
}

/** The files in the stack, innermost first, without the runtime's own. */
export function stackFilesOf(error: unknown): readonly string[] {
  try {
    return [...((error as Error).stack ?? "").matchAll(/^\s+at (?:async )?(?:.*? \()?(.+?):\d+(?::\d+)?\)?$/gm)]
      .map(([, file = ""]) => (file.startsWith("file:") ? fileURLToPath(file) : file))
      .filter((file) => !/^(?:node:|ext:|internal:|native$|unknown$)/.test(file));
  } catch {
    return []; // a plugin may throw any value
  }
}
