/** The status of a check, and how it is persisted with its alarm while the agent does not run. */
import type { CheckStatus } from "../../catalog/records.ts";
import type { Agenda, Clock } from "../../ports/mod.ts";
import type { Millis } from "../../types/ids.ts";

export interface CheckTimes {
  /** The end of the TTL. Undefined if it is over, or if the check has none. */
  readonly expires: Millis | undefined;
  readonly criticalSince: Millis | undefined;
  /** By this time the check has expired or its service is reaped, unless a result comes first. */
  readonly due: Millis | undefined;
}

export interface CheckStanding extends CheckTimes {
  readonly status: CheckStatus;
  readonly output: string;
}

/** Takes and gives times of the monotonic clock. */
export class KeptStandings {
  readonly #agenda: Agenda;
  readonly #clock: Clock;

  constructor(agenda: Agenda, clock: Clock) {
    this.#agenda = agenda;
    this.#clock = clock;
  }

  get(id: string): CheckStanding | undefined {
    const note = this.#agenda.get<CheckStanding>(itemOf(id))?.note;
    return note && shifted(note, this.#clock.monotonic() - this.#clock.wall());
  }

  set(id: string, standing: CheckStanding): void {
    const note = shifted(standing, this.#clock.wall() - this.#clock.monotonic());
    this.#agenda.set(itemOf(id), { due: note.due as number | undefined, note });
  }

  delete(id: string): void {
    this.#agenda.delete(itemOf(id));
  }
}

const itemOf = (id: string): string => `check/${id}`;

function shifted(standing: CheckStanding, by: Millis): CheckStanding {
  const shift = (time: Millis | undefined): Millis | undefined => (time === undefined ? undefined : time + by);
  return {
    ...standing,
    expires: shift(standing.expires),
    criticalSince: shift(standing.criticalSince),
    due: shift(standing.due),
  };
}
