/** Lets the holder of a token wait for its change. The changes of other tokens go unnoticed. */
import type { Caller } from "../../acl/acl.ts";
import type { AclApi } from "../../api/acl.ts";
import { type Blocking, waitOf } from "../../api/store.ts";
import type { Catalog } from "../../catalog/catalog.ts";
import { topics } from "../../catalog/watch.ts";
import type { AgentConfig } from "../../config/config.ts";
import { pause } from "../../ports/clock.ts";
import { CancelSource } from "../../time/cancel-source.ts";
import { find, type Ground } from "./records.ts";

export interface OwnChangeGround extends Ground {
  readonly catalog: Pick<Catalog, "evaluate" | "watches">;
  readonly config: Pick<AgentConfig, "defaultQueryTime" | "maxQueryTime">;
  readonly acl: Pick<AclApi, "watch">;
}

/** Resolves when the token has passed `minIndex`, has other rights or has ended, or the wait is over. */
export async function ownChange(ground: OwnChangeGround, caller: Caller, { minIndex, wait, cancel }: Blocking): Promise<void> {
  const { catalog, acl, clock, config } = ground;
  // A datacenter without tokens of its own learns of changes through the rights alone.
  const hasPassed = (): boolean =>
    ((find(ground, "tokens", caller.accessor) ?? caller.grants?.token)?.modifyIndex ?? 0) > minIndex;
  if (hasPassed() || cancel?.aborted === true) return;
  const waiting = new CancelSource();
  const end = (): void => waiting.abort();
  const watches = [acl.watch(caller, end), catalog.watches.watch([topics.acl("tokens")], () => hasPassed() && end())];
  cancel?.addEventListener("abort", end);
  await pause(clock, waitOf(config, wait), waiting);
  cancel?.removeEventListener("abort", end);
  for (const unwatch of watches) unwatch();
}
