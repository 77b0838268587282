/**
 * Why members of a gossip pool were accused of having failed, as far as this agent knows; see
 * core/swim/evidence.ts.
 */
import type { Accusation as Heard } from "../swim/evidence.ts";
import type { SwimMachine } from "../swim/swim.ts";
import type { EpochMillis, Millis } from "../types/ids.ts";

export interface Evidence {
  /** This agent's own health score: 0 is healthy. */
  readonly health: number;
  /** The latest few hundred accusations, oldest first. */
  readonly accusations: readonly Accusation[];
  /** When this agent's process was paused, and how late it then was. */
  readonly stalls: readonly { readonly at: EpochMillis; readonly late: Millis }[];
}

export interface Accusation {
  readonly node: string;
  readonly incarnation: number;
  readonly at: EpochMillis;
  readonly by: string;
  readonly grounds: AccusationCause;
  /** Other members that accused it, too. Each of them shortened its time to refute. */
  readonly confirmations: readonly { readonly by: string; readonly at: EpochMillis }[];
  readonly outcome: "open" | "refuted" | "dead" | "left";
  readonly settledAt: EpochMillis | undefined;
  /** The member that declared it dead, or the member itself when it left. */
  readonly settledBy: string | undefined;
  /** When a member that was declared dead was heard again. */
  readonly returnedAt: EpochMillis | undefined;
}

export type AccusationCause =
  /** This agent's own probe: a ping, then pings through helpers and over a stream. */
  | {
      readonly kind: "probe";
      readonly sentAt: EpochMillis;
      readonly directTimeout: Millis;
      readonly timeout: Millis;
      readonly helpers: readonly { readonly via: string; readonly answer: "nack" | "silence" | "unasked" }[];
      readonly stream: "failed" | "silence" | "unasked";
      readonly health: number;
    }
  /**
   * The accuser's message arrived by gossip, or another member's state said so in a push-pull
   * exchange.
   */
  | { readonly kind: "gossip" | "exchange" };

/** The evidence of an agent that is in no pool. */
export const noEvidence: Evidence = { health: 0, accusations: [], stalls: [] };

/**
 * SWIM's evidence, with wall-clock times. `toWall` is the current wall time minus the current
 * monotonic time.
 */
export function evidenceOf(swim: SwimMachine, node: string | undefined, toWall: number): Evidence {
  const { evidence, healthScore } = swim;
  return {
    health: healthScore,
    accusations: evidence.accusations(node).map((accusation) => dated(accusation, toWall)),
    stalls: evidence.stalls.map(({ at, late }) => ({ at: at + toWall, late })),
  };
}

function dated(heard: Heard, toWall: number): Accusation {
  const { grounds, confirmations } = heard;
  const wall = (time: Millis | undefined): number | undefined => (time === undefined ? undefined : time + toWall);
  return {
    ...heard,
    at: heard.at + toWall,
    grounds: grounds.kind === "probe" ? { ...grounds, sentAt: grounds.sentAt + toWall } : grounds,
    confirmations: confirmations.map(({ by, at }) => ({ by, at: at + toWall })),
    settledAt: wall(heard.settledAt),
    returnedAt: wall(heard.returnedAt),
  };
}
