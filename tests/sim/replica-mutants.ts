/** Errors planted in replicas. Each names the fault under which it shows. */
import type { Mutation } from "./mutants.ts";
import type { faults } from "./replica-faults.ts";

const freshness = "core/agent/replicas/freshness.ts";
const leaseCheck = "leaseHolds(seen, mainTime.now(), clock.wall())";

export const replicaMutations: readonly (Mutation & { readonly fault: keyof typeof faults })[] = [
  {
    name: "a replica answers without catching up",
    file: freshness,
    edits: [["copy.catchUp() ? standing : undefined", "standing"]],
    fault: "a request overtakes the news of a write",
  },
  {
    name: "a replica's lease lasts until main withdraws it",
    file: freshness,
    edits: [[leaseCheck, "seen.leaseUntil > 0"]],
    fault: "the leader's main thread stands still",
  },
  {
    name: "a replica's lease ignores the wall clock",
    file: freshness,
    edits: [[leaseCheck, "mainTime.now() < seen.leaseUntil"]],
    fault: "the leader's machine is suspended",
  },
  {
    name: "a replica takes its own clock for that of main",
    file: "core/agent/replicas/main-time.ts",
    edits: [[" + this.#offset;", ";"]],
    fault: "the leader's main thread stands still, and the wall clock is set back",
  },
  {
    name: "an overtaken replica goes on at the end of the ring",
    file: "core/threads/ring.ts",
    edits: [
      ["if (batch === undefined) return undefined;", "if (!batch) return (this.#position = this.#cells[endCell]), [];"],
      ["laps > 1", "false"],
    ],
    fault: "replicas are overtaken",
  },
  {
    name: "replicas are not told of an installed snapshot",
    file: "core/agent/replicas/feed.ts",
    edits: [["ring.overtakeAll();", ""]],
    fault: "the leader is cut off, and then installs a snapshot",
  },
];
