/** The order of the faults in a run. */
import type { Release } from "../support/old-release.ts";
import type { FaultKind } from "./history.ts";

export interface Step {
  readonly kind: FaultKind;
  /** Before the fault, the leadership passes to a voter of this release. */
  readonly leader?: Release;
}

/** From the first upgrade until the fifth, the voters have both releases. */
export const upgradeOrder: readonly string[] = ["s1", "c1", "s2", "replica", "s3", "c2"];
const mixedStages = upgradeOrder.indexOf("s3");

/**
 * Upgrades every agent, and spreads `faults` over the time in which the voters have both releases.
 * A fault that occurs twice meets a leader of each release. Restores wait for the upgrade of the
 * last server, because a leader rejects them while a server has an earlier data format.
 */
export function upgradeSchedule(faults: readonly FaultKind[]): Step[] {
  const mixed = faults.filter((kind) => kind !== "restore");
  const kinds = [...new Set(mixed)];
  const steps = mixed.map((kind, at): Step => {
    const isRepetition = mixed.indexOf(kind) < at;
    return { kind, leader: (kinds.indexOf(kind) + Number(isRepetition)) % 2 === 0 ? "old" : "new" };
  });
  const restores = faults.filter((kind) => kind === "restore").map((kind): Step => ({ kind }));
  const during = (stage: number) =>
    stage === mixedStages ? restores : steps.filter((_, at) => Math.floor((at * mixedStages) / steps.length) === stage);
  return upgradeOrder.flatMap((_, stage): Step[] => [{ kind: "upgrade" }, ...during(stage)]);
}
