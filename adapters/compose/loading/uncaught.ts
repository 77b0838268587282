/**
 * Catches errors from a plugin's own timers, sockets and unawaited promises, which would otherwise
 * exit the process. An error in the agent's own code still exits it, because the agent's state is
 * then unknown. The stack trace tells the two apart. AsyncLocalStorage cannot, because a plugin's
 * context would propagate to every Raft timer that one of its writes sets.
 */
import { basename, dirname, normalize } from "node:path";
import { fileURLToPath } from "node:url";
import { AgentError } from "../../../core/errors/errors.ts";
import type { Runtime } from "../../../core/ports/mod.ts";
import { ConsulError } from "../../client/errors.ts";
import { ownerOfError, StatusTracker } from "../../plugin/support/status.ts";
import { filesImportedBy } from "./ownership.ts";

/** With the default of 10, the plugin's frame could be cut off below those of the agent. */
const stackFramesMin = 50;

/** The messages of `assert` and `unreachable`. */
const failedAssertion = /^(?:assertion failed|unreachable): /;

/** Registers the plugins that may leave an error uncaught. */
export interface UncaughtErrors {
  /** The `source` of the status is the plugin's main file. */
  addModule(status: StatusTracker): Promise<void>;
  /** A plugin that is a part of the program. Its files are not known. */
  addObject(status: StatusTracker): void;
}

/** Installs the process-wide error handlers. */
export function catchUncaught(runtime: Runtime): UncaughtErrors {
  const thisFile = stackFilesOf(new Error("here"))[0] ?? "";
  const plugins: { readonly status: StatusTracker; readonly owns: (file: string) => boolean }[] = [];
  let sharesFilesWithPlugins = false;
  const unattributed = new StatusTracker({ name: "", source: "" }, runtime);

  /** A file that several plugins import is not attributed to any of them. */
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
    const isOfAgent = hasOnlyAgentFrames && (!sharesFilesWithPlugins || failedAssertion.test(Object(error).message));
    if (owner === undefined && isOfAgent && !isExpectedRejection(error)) {
      console.error((error as Error).stack);
      process.exit(1);
    }

    const statuses = plugins.map(({ status }) => status);
    const onlyPlugin = statuses.length === 1 ? statuses[0] : undefined;
    unattributed.name = statuses.map(({ name }) => name).join(" or ");
    (owner ?? onlyPlugin ?? unattributed).reportError("left an error uncaught", error);
  }

  Error.stackTraceLimit = Math.max(Error.stackTraceLimit, stackFramesMin);
  process.on("uncaughtException", onUncaught);
  process.on("unhandledRejection", onUncaught);

  return {
    async addModule(status) {
      plugins.push({ status, owns: await filesImportedBy(status.source) });
    },
    addObject(status) {
      plugins.push({ status, owns: () => false });
      // In a bundle without a source map, the frames of the plugin look like those of the agent.
      sharesFilesWithPlugins = !thisFile.endsWith(".ts") && basename(dirname(thisFile)) !== "chunks";
    },
  };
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

/** A stack lists the bundle's chunks, which share a directory, or with source maps the sources. */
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
