/**
 * Decides whether an agent's use of a resource is flat. The time after the warm-up is cut into
 * thirds, and the mean of the last is compared with the mean of the first. Means even out the
 * sawtooth of the Raft log, and the difference between a leader and a follower.
 */
import type { Sample } from "./records.ts";

export const warmUpMinutes = 30;
/** In a shorter run, a third has too few compactions and terms for a mean. */
export const judgedMinutesMin = 60;

export const resources = [
  { key: "heap", title: "heap after collection, MiB", growthMax: 1 },
  { key: "resident", title: "resident memory, MiB", growthMax: 8 },
  { key: "descriptors", title: "open descriptors", growthMax: 3 },
  // The Raft log grows and shrinks by segments of 4 MiB.
  { key: "disk", title: "data directory, MiB", growthMax: 2 },
] as const;

export interface Trend {
  readonly agent: string;
  readonly resource: (typeof resources)[number]["key"];
  readonly first: number;
  readonly last: number;
  readonly isFlat: boolean;
}

/** Returns a trend for each agent and resource, or none if the run is too short. */
export function judgeGrowth(samples: readonly Sample[]): Trend[] {
  const end = minutesOf(samples);
  if (Math.round(end) < judgedMinutesMin) return [];
  const third = (end - warmUpMinutes) / 3;
  return agentsOf(samples).flatMap((agent) =>
    resources.map(({ key, growthMax }) => {
      const meanFrom = (start: number): number => {
        const own = samples.filter((sample) => sample.agent === agent && sample.minute >= start && sample.minute < start + third);
        return own.reduce((sum, sample) => sum + sample[key], 0) / own.length;
      };
      const first = meanFrom(warmUpMinutes);
      const last = meanFrom(end - third);
      // The mean of no samples is NaN, which fails the comparison.
      return { agent, resource: key, first, last, isFlat: last - first <= growthMax };
    }),
  );
}

export function minutesOf(samples: readonly Sample[]): number {
  return samples.at(-1)?.minute ?? 0;
}

export function agentsOf(samples: readonly Sample[]): string[] {
  return [...new Set(samples.map(({ agent }) => agent))];
}
