/**
 * Catches the errors of a plugin's own timers, sockets and forgotten promises, at which a runtime
 * would end the process. A mistake in the agent's own code still ends it, because its state is then
 * unknown. The stack tells the two apart. AsyncLocalStorage cannot: a plugin's context would pass
 * to every timer of Raft that one of its writes sets.
 */
import { dirname, normalize } from "node:path";
import { fileURLToPath } from "node:url";
import type { Runtime } from "../../../core/ports/mod.ts";
import { AgentError } from "../../../core/types/errors.ts";
import { ConsulError } from "../../client/errors.ts";
import { ownerOfError, StatusTracker } from "../../plugin/support/status.ts";
import { filesImportedBy } from "./ownership.ts";

/** With the default of 10, the plugin's frame could be cut off below those of the agent. */
const stackFramesMin = 50;

/** Installs the handlers of the process. The `source` of each status is a plugin's main file. */
export async function catchUncaught(statuses: readonly StatusTracker[], runtime: Runtime): Promise<void> {
  const thisFile = stackFilesOf(new Error("here"))[0] ?? "";
  const plugins = await Promise.all(statuses.map(async (status) => ({ status, owns: await filesImportedBy(status.source) })));
  const unattributed = new StatusTracker({ name: "", source: "" }, runtime);

  /** A file that several plugins import names none of them. */
  function ownerOf(files: readonly string[]): StatusTracker | undefined {
    for (const file of files) {
      const owners = plugins.filter(({ owns }) => owns(normalize(file)));
      if (owners.length === 1) return owners[0]?.status;
    }
    return undefined;
  }

  function onUncaught(error: unknown): void {
    const files = stackFilesOf(error);
    const owner = ownerOfError(error) ?? ownerOf(files);
    const hasOnlyAgentFrames = files.length > 0 && files.every((file) => isAgentFile(file, thisFile));
    if (owner === undefined && hasOnlyAgentFrames && !isExpectedRejection(error)) {
      process.stderr.write(`${(error as Error).stack}\n`);
      process.exit(1);
    }

    const onlyPlugin = statuses.length === 1 ? statuses[0] : undefined;
    unattributed.name = statuses.map(({ name }) => name).join(" or ");
    (owner ?? onlyPlugin ?? unattributed).reportError("left an error uncaught", error);
  }

  Error.stackTraceLimit = Math.max(Error.stackTraceLimit, stackFramesMin);
  process.on("uncaughtException", onUncaught);
  process.on("unhandledRejection", onUncaught);
}

/**
 * The agent creates these errors as the result of a call, which a plugin may have forgotten to
 * await. An AbortError is the reason of an aborted signal. A SyntaxError comes from `entry.json()`,
 * where Bun's tail calls can remove the plugin's frame.
 */
function isExpectedRejection(error: unknown): boolean {
  return (
    error instanceof AgentError || error instanceof ConsulError || ["AbortError", "SyntaxError"].includes(Object(error).name)
  );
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
