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
 * A fault that occurs twice meets a leader of each release.
 */
export function upgradeSchedule(faults: readonly FaultKind[]): Step[] {
  const kinds = [...new Set(faults)];
  const steps = faults.map((kind, at): Step => {
    const isRepetition = faults.indexOf(kind) < at;
    return { kind, leader: (kinds.indexOf(kind) + Number(isRepetition)) % 2 === 0 ? "old" : "new" };
  });
  const during = (stage: number) => steps.filter((_, at) => Math.floor((at * mixedStages) / steps.length) === stage);
  return upgradeOrder.flatMap((_, stage): Step[] => [{ kind: "upgrade" }, ...during(stage)]);
}
