import type { EpochMillis } from "../types/ids.ts";

/**
 * Deadlines that outlast the agent, on a platform that stops it at any moment and starts it again
 * unnoticed. Elsewhere a start gives every session and check its full time. Here that would let
 * them live forever.
 *
 * A change is durable before the next answer leaves the agent. An item that the agent neither gets
 * nor sets while it starts has no owner, and is dropped.
 */
export interface Alarms {
  get<Note>(name: string): Alarm<Note> | undefined;
  /**
   * `dueMin` saves a write if the item is only postponed: after a crash, it may then have one of
   * its earlier deadlines, but none before `dueMin`. With 0, any of them is acceptable.
   */
  set<Note>(name: string, item: Alarm<Note>, dueMin?: EpochMillis): void;
  /** Harmless when there is no such item. */
  delete(name: string): void;
  /** Keeps the agent from sleeping until the first call of the returned function. */
  keepAwake(): () => void;
}

export interface Alarm<Note> {
  /**
   * The platform runs the agent at this time, and holds requests back until the owner has moved or
   * deleted the item. It is wall time, because no other clock outlasts a process.
   */
  readonly due?: EpochMillis | undefined;
  /** The facts that the owner needs to go on. They must survive JSON. */
  readonly note?: Note;
}
