/** Lets the holder of a token wait for its change. The changes of other tokens go unnoticed. */
import { type Catalog, topics, waitOf } from "../../../core/agent/extension.ts";
import { type AclApi, type AgentConfig, type Blocking, type Caller, CancelSource, pause } from "../../../core/plugin/mod.ts";
import { find, type RecordOptions } from "../records.ts";

interface OwnChangeOptions extends RecordOptions {
  readonly catalog: Pick<Catalog, "evaluate" | "watches">;
  readonly config: Pick<AgentConfig, "defaultQueryTime" | "maxQueryTime">;
  readonly acl: Pick<AclApi, "watch">;
}

/** Resolves when the token passes `minIndex`, gets other rights or ends, or the wait is over. */
export async function ownChange(options: OwnChangeOptions, caller: Caller, { minIndex, wait, cancel }: Blocking): Promise<void> {
  const { catalog, acl, clock, config } = options;
  // A datacenter without tokens of its own learns of changes through the rights alone.
  const hasPassed = (): boolean =>
    ((find(options, "tokens", caller.accessor) ?? caller.grants?.token)?.modifyIndex ?? 0) > minIndex;
  if (hasPassed() || cancel?.aborted === true) return;
  const waiting = new CancelSource();
  const end = (): void => waiting.abort();
  const watches = [acl.watch(caller, end), catalog.watches.watch([topics.acl("tokens")], () => hasPassed() && end())];
  cancel?.addEventListener("abort", end);
  await pause(clock, waitOf(config, wait), waiting);
  cancel?.removeEventListener("abort", end);
  for (const unwatch of watches) unwatch();
}
