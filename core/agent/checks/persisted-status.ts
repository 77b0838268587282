/** The status of a check, and how it is persisted with its alarm while the agent does not run. */
import type { CheckStatus } from "../../catalog/model/records.ts";
import type { Alarms, Clock } from "../../ports/mod.ts";
import type { Millis } from "../../types/ids.ts";

export interface CheckTimerState {
  /** The end of the TTL. Undefined if it is over, or if the check has none. */
  readonly expires: Millis | undefined;
  readonly criticalSince: Millis | undefined;
  /** By this time the check has expired or its service is reaped, unless a result comes first. */
  readonly due: Millis | undefined;
  /** For a check that alarms run: its next run, and the results that its thresholds count. */
  readonly nextRun?: Millis | undefined;
  readonly counts?: { readonly successes: number; readonly failures: number };
}

export interface PersistedStatus extends CheckTimerState {
  readonly status: CheckStatus;
  readonly output: string;
}

/** Takes and gives times of the monotonic clock. */
export class PersistedStatuses {
  readonly #alarms: Alarms;
  readonly #clock: Clock;

  constructor(alarms: Alarms, clock: Clock) {
    this.#alarms = alarms;
    this.#clock = clock;
  }

  get(id: string): PersistedStatus | undefined {
    const note = this.#alarms.get<PersistedStatus>(itemOf(id))?.note;
    return note && shifted(note, this.#clock.monotonic() - this.#clock.wall());
  }

  set(id: string, persistedStatus: PersistedStatus): void {
    const note = shifted(persistedStatus, this.#clock.wall() - this.#clock.monotonic());
    this.#alarms.set(itemOf(id), { due: note.due as number | undefined, note });
  }

  delete(id: string): void {
    this.#alarms.delete(itemOf(id));
  }
}

const itemOf = (id: string): string => `check/${id}`;

function shifted(persistedStatus: PersistedStatus, by: Millis): PersistedStatus {
  const shift = (time: Millis | undefined): Millis | undefined => (time === undefined ? undefined : time + by);
  return {
    ...persistedStatus,
    expires: shift(persistedStatus.expires),
    criticalSince: shift(persistedStatus.criticalSince),
    nextRun: shift(persistedStatus.nextRun),
    due: shift(persistedStatus.due),
  };
}
