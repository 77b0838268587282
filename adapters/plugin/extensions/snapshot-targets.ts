/** `addSnapshotTarget`: lets the snapshot schedule store its files through a plugin. */
import { type SnapshotTarget, type SnapshotTargetProvider, snapshotTargets } from "../../../core/plugin/server.ts";
import { messageOf, rejected } from "../../../core/types/errors.ts";
import { callback } from "../../../core/types/rules.ts";
import type { PluginScope } from "../support/scope.ts";

const reason = "failed in a snapshot target";

export function addSnapshotTarget(scope: PluginScope, provider: SnapshotTargetProvider): void {
  snapshotTargets.check?.(provider);
  scope.internals.extend(snapshotTargets, { scheme: provider.scheme, open: (path) => guardTarget(scope, provider.open(path)) });
}

/** The schedule handles a target's errors. This only adds them to the status of the plugin. */
function guardTarget({ status, waitUntilRunning }: PluginScope, target: SnapshotTarget): SnapshotTarget {
  for (const method of ["list", "write", "read", "remove"] as const)
    callback(target?.[method], `The method ${method} of the snapshot target of plugin "${status.name}"`);

  async function call<Result>(signal: AbortSignal, work: () => Promise<Result>): Promise<Result> {
    if (!(await waitUntilRunning())) throw new Error(`the plugin "${status.name}" is not running`);
    try {
      return await work();
    } catch (error) {
      const isRetained = Object(error).code === "rejected";
      if (isRetained) throw rejected(messageOf(error));
      if (!signal.aborted) status.reportError(reason, error);
      throw error;
    }
  }

  return {
    list: (prefix, signal) => call(signal, () => target.list(prefix, signal)),
    write: (name, content, signal) => call(signal, () => target.write(name, content, signal)),
    remove: (name, signal) => call(signal, () => target.remove(name, signal)),
    async *read(name, signal) {
      try {
        yield* target.read(name, signal);
      } catch (error) {
        if (!signal.aborted) status.reportError(reason, error);
        throw error;
      }
    },
  };
}
