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
import { AgentError, unreachable } from "../../../core/base/errors/errors.ts";
import type { Runtime } from "../../../core/ports/mod.ts";
import { ConsulError, FetchError } from "../../client/errors.ts";
import { ErrorLog, ownerOfError, type StatusTracker } from "../../plugin-host/support/status.ts";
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
  /** Adds a plugin that was loaded from the file `status.source`. */
  addModule(status: StatusTracker): Promise<void>;
  /** Adds a plugin that was passed as an object, so that its files are unknown. */
  addObject(status: StatusTracker): void;
}

interface KnownPlugin extends PluginFiles {
  readonly status: StatusTracker;
}

type Origin =
  | { readonly kind: "agent" }
  /** The error comes from one of the `suspects`. */
  | { readonly kind: "plugin"; readonly suspects: readonly StatusTracker[] }
  | { readonly kind: "unknown" };

/** Installs the process-wide error handlers. */
export function catchUncaught(runtime: Runtime): UncaughtErrors {
  // This file's name as stack traces show it, which tells where the agent's files are.
  const [thisFile = ""] = stackFilesOf(new Error("here"));
  const plugins: KnownPlugin[] = [];
  const log = new ErrorLog(runtime.logger);

  function onUncaught(error: unknown): void {
    const origin = originOf(error, plugins, (file) => isAgentFile(file, thisFile));
    switch (origin.kind) {
      case "agent":
        crash(error as Error);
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
    if (suspects.length === 1) {
      suspects[0]?.reportError("left an error uncaught", error);
      return;
    }

    const names = suspects.map(({ name }) => name).join(" or ");
    log.write("Plugin left an error uncaught", { plugin: names }, error);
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
 * Decides whose code caused an error. The first rule that matches applies.
 *
 * In a bundle without a source map, the frames of a compiled-in plugin look like those of the
 * agent. Its errors then count as the agent's, because it is safer to exit.
 */
function originOf(error: unknown, plugins: readonly KnownPlugin[], isOfAgent: (file: string) => boolean): Origin {
  const files = stackFilesOf(error);

  // A failed assertion is a bug in the agent, even if a plugin's call led to it.
  const [innermostFile] = files;
  const isThrownInAgent = innermostFile !== undefined && isOfAgent(innermostFile);
  if (isThrownInAgent && failedAssertion.test(Object(error).message)) return { kind: "agent" };

  // The plugin host marks the errors that it has passed to a plugin.
  const markedOwner = ownerOfError(error);
  if (markedOwner !== undefined) return { kind: "plugin", suspects: [markedOwner] };

  // The agent's code has crashed, and no plugin has called it. A frame in a library does not count,
  // because tracers wrap the agent's timers.
  const isClientError = error instanceof ConsulError || error instanceof FetchError;
  const hasCrashed = isThrownInAgent && !isClientError && !isExpectedRejection(error);
  const foreignFiles = files.filter((file) => !isOfAgent(file));
  const isCalledByPlugin = foreignFiles.some((file) => plugins.some(({ isSource }) => isSource(normalize(file))));
  if (hasCrashed && !isCalledByPlugin) return { kind: "agent" };

  // A frame identifies one plugin. A frame in one of the agent's libraries is no evidence, because
  // a plugin may import the same library.
  const otherFiles = files.filter((file) => !(isOfAgent(file) && isLibraryFile(file)));
  const owner = ownerOfFiles(otherFiles, plugins);
  if (owner !== undefined) return { kind: "plugin", suspects: [owner] };

  // Some plugin is involved, but it is not known which. The agent itself does not use the client.
  if (isClientError || foreignFiles.length > 0) return { kind: "plugin", suspects: plugins.map(({ status }) => status) };

  // The error has no frames, like that of a socket, or a plugin may not have awaited its call.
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
 * Whether a call to the agent can reject with this error although the agent has no bug. An
 * AbortError is the reason of an aborted signal. A SyntaxError comes from `entry.json()`, where
 * Bun's tail calls can remove the plugin's frame.
 */
function isExpectedRejection(error: unknown): boolean {
  const { name } = Object(error);
  return error instanceof AgentError || name === "AbortError" || name === "SyntaxError";
}

function isLibraryFile(file: string): boolean {
  return file.includes("node_modules");
}

function isAgentFile(file: string, thisFile: string): boolean {
  // Without source maps, a stack trace lists the chunks of the bundle, which share one directory.
  const listsChunks = !thisFile.endsWith(".ts");
  if (listsChunks) return dirname(file) === dirname(thisFile);

  // Otherwise it lists the source files.
  const root = thisFile.slice(0, thisFile.lastIndexOf("adapters"));
  return file.startsWith(root) && sourceDirectory.test(file.slice(root.length));
}

/** The files in the stack, innermost first, without the runtime's own. */
export function stackFilesOf(error: unknown): readonly string[] {
  try {
    const stack = (error as Error).stack ?? "";
    const locations = Array.from(stack.matchAll(frameWithFile), ([, location = ""]) => location);
    const files = locations.map((location) => (location.startsWith("file:") ? fileURLToPath(location) : location));
    return files.filter((file) => !fileOfRuntime.test(file));
  } catch {
    return []; // a plugin may throw any value
  }
}

function crash(error: Error): void {
  console.error(error.stack);
  process.exit(1);
}
