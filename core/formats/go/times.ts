/** Times in JSON. */

import { formatLocalTimestamp, utc } from "../../base/dates/time-zone.ts";
import type { EpochMillis } from "../../base/types/ids.ts";

/** Go has this time where there is none. */
export const zeroTime = "0001-01-01T00:00:00Z";

const trailingZeros = /\.?0*Z$/;

/** RFC 3339 as Go writes it. */
export function timeJson(time: EpochMillis | undefined): string {
  if (time === undefined) return zeroTime;

  const written = formatLocalTimestamp(time, utc);
  return Math.floor(time) % 10 === 0 ? written.replace(trailingZeros, "Z") : written;
}
