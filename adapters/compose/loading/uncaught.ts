/**
 * Catches errors from a plugin's own timers, sockets and unawaited promises, which would otherwise
 * exit the process. An error in the agent's own code still exits it, because the agent's state is
 * then unknown.
 *
 * The stack trace tells the two apart. AsyncLocalStorage cannot, because a plugin's context would
 * propagate to every Raft timer that one of its writes sets. A plugin is blamed only on evidence.
 */
import { dirname, normalize } from "node:path";
import { fileURLToPath } from "node:url";
import { AgentError, unreachable } from "../../../core/errors/errors.ts";
import type { Runtime } from "../../../core/ports/mod.ts";
import { ConsulError } from "../../client/errors.ts";
import { ErrorLog, ownerOfError, type StatusTracker } from "../../plugin/support/status.ts";
import { filesImportedBy, type PluginFiles } from "./ownership.ts";

/** With the default of 10, the plugin's frame could be cut off below those of the agent. */
const stackFramesMin = 50;

/** The messages of `assert` and `unreachable`. */
const failedAssertion = /^(?:assertion failed|unreachable): /;
const frameWithFile = /^\s+at (?:async )?(?:.*? \()?(.+?):\d+(?::\d+)?\)?$/gm;
const fileOfRuntime = /^(?:node:|ext:|internal:|native$|unknown$)/;
const sourceDirectory = /^(?:core|adapters|plugins|node_modules)[\\/]/;

/** Registers the plugins that may leave an error uncaught. */
export interface UncaughtErrors {
  /** The `source` of the status is the plugin's main file. */
  addModule(status: StatusTracker): Promise<void>;
  /** A plugin that is a part of the program. Its files are not known. */
  addObject(status: StatusTracker): void;
}

interface KnownPlugin extends PluginFiles {
  readonly status: StatusTracker;
}

type Origin =
  | { readonly kind: "agent" }
  /** It is one of these plugins. */
  | { readonly kind: "plugin"; readonly suspects: readonly StatusTracker[] }
  | { readonly kind: "unknown" };

/** Installs the process-wide error handlers. */
export function catchUncaught(runtime: Runtime): UncaughtErrors {
  const [thisFile = ""] = stackFilesOf(new Error("here"));
  const plugins: KnownPlugin[] = [];
  const log = new ErrorLog(runtime.logger);

  function onUncaught(error: unknown): void {
    const origin = originOf(error, plugins, (file) => isAgentFile(file, thisFile));
    switch (origin.kind) {
      case "agent":
        console.error((error as Error).stack);
        process.exit(1);
        break;
      case "plugin":
        blame(origin.suspects, error);
        break;
      case "unknown":
        log.write("Uncaught error of unknown origin", {}, error);
        break;
      default:
        unreachable(origin);
    }
  }

  function blame(suspects: readonly StatusTracker[], error: unknown): void {
    const names = suspects.map(({ name }) => name).join(" or ");
    if (suspects.length === 1) suspects[0]?.reportError("left an error uncaught", error);
    else log.write("Plugin left an error uncaught", { plugin: names }, error);
  }

  Error.stackTraceLimit = Math.max(Error.stackTraceLimit, stackFramesMin);
  process.on("uncaughtException", onUncaught);
  process.on("unhandledRejection", onUncaught);

  return {
    async addModule(status) {
      plugins.push({ status, ...(await filesImportedBy(status.source)) });
    },
    addObject(status) {
      plugins.push({ status, isSource: (file) => !isLibraryFile(file), owns: () => false });
    },
  };
}

/**
 * In a bundle without a source map, the frames of a compiled-in plugin look like those of the
 * agent. Its errors then count as the agent's, because it is safer to exit.
 */
function originOf(error: unknown, plugins: readonly KnownPlugin[], isOfAgent: (file: string) => boolean): Origin {
  const files = stackFilesOf(error);
  const isExpected = error instanceof ConsulError || isResultOfCall(error);
  const isCrashInAgent = !isExpected && files[0] !== undefined && isOfAgent(files[0]);
  if (isCrashInAgent) {
    // Tracers and other libraries wrap the agent's timers, so their frames prove nothing.
    const callers = files.filter((file) => !isOfAgent(file));
    const isCalledByPlugin = callers.some((file) => plugins.some(({ isSource }) => isSource(normalize(file))));
    if (!isCalledByPlugin && ownerOfError(error) === undefined) return { kind: "agent" };
    if (failedAssertion.test(Object(error).message)) return { kind: "agent" };
  }

  // A plugin may import a library of which the agent has a copy of its own.
  const otherFiles = files.filter((file) => !(isOfAgent(file) && isLibraryFile(file)));
  const owner = ownerOfError(error) ?? ownerOfFiles(otherFiles, plugins);
  if (owner !== undefined) return { kind: "plugin", suspects: [owner] };

  // The agent itself does not use the client.
  const isOfSomePlugin = error instanceof ConsulError || !files.every(isOfAgent);
  if (isOfSomePlugin) return { kind: "plugin", suspects: plugins.map(({ status }) => status) };

  // What remains is the result of a call, or has no frames, like the error of a socket.
  return { kind: "unknown" };
}

/** Returns the owner of the innermost file that only one plugin imports. */
function ownerOfFiles(files: readonly string[], plugins: readonly KnownPlugin[]): StatusTracker | undefined {
  for (const file of files) {
    const owners = plugins.filter(({ owns }) => owns(normalize(file)));
    if (owners.length === 1) return owners[0]?.status;
  }
  return undefined;
}

/**
 * The agent creates these errors as the result of a call, which it or a plugin has not awaited. An
 * AbortError is the reason of an aborted signal. A SyntaxError comes from `entry.json()`, where
 * Bun's tail calls can remove the plugin's frame.
 */
function isResultOfCall(error: unknown): boolean {
  const { name } = Object(error);
  return error instanceof AgentError || name === "AbortError" || name === "SyntaxError";
}

function isLibraryFile(file: string): boolean {
  return file.includes("node_modules");
}

/** A stack lists the bundle's chunks, which share a directory, or with source maps the sources. */
function isAgentFile(file: string, thisFile: string): boolean {
  if (!thisFile.endsWith(".ts")) return dirname(file) === dirname(thisFile);

  const root = thisFile.slice(0, thisFile.lastIndexOf("adapters"));
  return file.startsWith(root) && sourceDirectory.test(file.slice(root.length));
}

/** The files in the stack, innermost first, without the runtime's own. */
export function stackFilesOf(error: unknown): readonly string[] {
  try {
    const frames = ((error as Error).stack ?? "").matchAll(frameWithFile);
    const files = Array.from(frames, ([, file = ""]) => (file.startsWith("file:") ? fileURLToPath(file) : file));
    return files.filter((file) => !fileOfRuntime.test(file));
  } catch {
    return []; // a plugin may throw any value
  }
}
