/** The messages between the main thread and a replica. Moments are on the main thread's clock. */
import type { Permission } from "../../acl/access.ts";
import type { ReplicaReport } from "../../api/replicas.ts";
import type { Consistency } from "../../api/store.ts";
import { topic } from "../../threads/link.ts";
import type { Bytes } from "../../types/bytes.ts";
import type { Millis } from "../../types/ids.ts";
import type { ReplicaSettings } from "../replicated.ts";
import { heldMax } from "../server/leader-line.ts";

export type SharedMemory = Readonly<Record<"ring" | "head" | "rateLimit" | "memos", SharedArrayBuffer>>;

/** The part of a report that the thread itself knows. */
export type Progress = Omit<ReplicaReport, "slot" | "starts">;

/** An answer from which the replica learns the main thread's time. */
export interface Timed {
  readonly receivedAt: Millis;
}

export interface Welcome extends Timed {
  readonly slot: number;
  readonly memory: SharedMemory;
}

export interface Edition extends ReplicaSettings {
  readonly edition: number;
}

export const toMain = {
  hello: topic<undefined, Welcome>("replica.hello"),
  settings: topic<undefined, Edition>("replica.settings"),
  beat: topic<Progress, Timed>("replica.beat"),
  /**
   * A catalog that has reached `position` of the ring is fresh enough. The bound leaves it to the
   * main thread to refuse those that wait for a leader.
   */
  fresh: topic<Consistency, Timed & { readonly position: number }>("replica.fresh", 2 * heldMax),
  /** Takes a snapshot, and answers with the position at which the ring continues it. */
  load: topic<undefined, number>("replica.load"),
  /** The next bytes of that snapshot; none at its end. */
  piece: topic<undefined, Bytes>("replica.piece"),
  denied: topic<{ readonly accessor: string; readonly permission: Permission }>("replica.denied"),
};

export const toReplica = {
  wake: topic<undefined>("replica.wake"),
  /** The replica fetches the settings itself, so that a stuck one has no copies piling up. */
  settingsChanged: topic<undefined>("replica.settingsChanged"),
  report: topic<{ readonly withHash: boolean }, Progress>("replica.report"),
  quiesce: topic<undefined>("replica.quiesce"),
};
