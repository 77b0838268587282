/** The rules that the budgets of a server share: memory-budget.ts and disk-budget.ts. */

import type { Millis } from "../../base/types/ids.ts";
import type { WarningSink, WarningType } from "../../base/warnings/warnings.ts";
import type { Clock, Logger } from "../../ports/mod.ts";
import { truncateCheckOutputs } from "../../state/catalog/apply/growth.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { Retention } from "../../state/catalog/model/changes.ts";
import type { Command } from "../../state/catalog/model/commands.ts";

const warningInterval: Millis = 60_000;

/**
 * Returns a command that grows the state with shorter outputs of its checks, if it then grows
 * nothing. So the status of a check gets through a full budget.
 */
export function withoutGrowth(
  catalog: Pick<Catalog, "isGrownBy">,
  command: Command,
  full: "memory" | "disk",
): Command | undefined {
  const shortened = truncateCheckOutputs(command, full);
  return shortened !== command && !catalog.isGrownBy(shortened) ? shortened : undefined;
}

/** Keeps an operator from deleting more data while an earlier deletion has yet to take effect. */
export function remedyUnlessFreeing(catalog: Pick<Catalog, "hasUnsweptKeys">, remedy: string): string {
  if (!catalog.hasUnsweptKeys) return remedy;
  return "Deleted keys count until the snapshots and reads that are under way have ended, so try again";
}

/** History keeps deleted records: if it could fill a budget, deleting would free nothing. */
export function limitRetention(retention: Retention, bytesMax: number): Retention {
  return {
    ...retention,
    changesBytesMax: Math.min(retention.changesBytesMax, Math.floor(bytesMax)),
    versionsBytesMax: Math.min(retention.versionsBytesMax, Math.floor(bytesMax)),
  };
}

export type BudgetState = "ok" | "low" | "full";

const logLevels = { ok: "info", low: "warn", full: "error" } as const;

/** "full" raises both warnings and hides "low", so that a state between the two stays listed. */
export function updateBudgetWarnings(
  warnings: WarningSink | undefined,
  types: Readonly<Record<"low" | "full", WarningType>>,
  state: BudgetState,
  cause: string,
): void {
  if (state === "ok") warnings?.clear(types.low);
  else warnings?.raise(types.low, cause);
  if (state === "full") warnings?.raise(types.full, cause);
  else warnings?.clear(types.full);
}

/** Logs each change of a budget's state, and repeats a bad state once a minute. */
export class BudgetLog {
  readonly #options: { readonly clock: Pick<Clock, "monotonic">; readonly logger: Logger };
  readonly #messages: Readonly<Record<BudgetState, string>>;
  #state: BudgetState = "ok";
  #loggedAt: Millis = 0;

  constructor(
    options: { readonly clock: Pick<Clock, "monotonic">; readonly logger: Logger },
    messages: Readonly<Record<BudgetState, string>>,
  ) {
    this.#options = options;
    this.#messages = messages;
  }

  note(state: BudgetState, fields: Readonly<Record<string, string>>): void {
    const now = this.#options.clock.monotonic();
    if (state === this.#state && (state === "ok" || now - this.#loggedAt < warningInterval)) return;
    this.#state = state;
    this.#loggedAt = now;
    this.#options.logger.log(logLevels[state], this.#messages[state], fields);
  }
}
