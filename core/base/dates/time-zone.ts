import type { EpochMillis } from "../types/ids.ts";

/**
 * The difference between a place's local time and UTC, which changes with the seasons and with
 * laws.
 */
export interface TimeZone {
  at(moment: EpochMillis): LocalOffset;
}

interface LocalOffset {
  /** Local time minus UTC; positive in the east. */
  readonly seconds: number;
  /** The abbreviation at that moment: "UTC", "EDT", or "GMT+8" where the runtime knows none. */
  readonly name: string;
}

/** RFC 3339 has only years of four digits. */
const earliest = Date.parse("0000-01-01T00:00:00.000Z");
const latest = Date.parse("9999-12-31T23:59:59.999Z");

const noOffset: LocalOffset = { seconds: 0, name: "UTC" };

export const utc: TimeZone = { at: () => noOffset };

/**
 * The local time with its offset, as logs have it: "2026-11-20T19:31:40.304+0800". In UTC the
 * offset is "Z". `colon` is what stands between the offset's hours and minutes.
 */
export function formatLocalTimestamp(moment: EpochMillis, zone: TimeZone, colon: "" | ":" = ""): string {
  const { seconds } = zone.at(moment);
  return writtenTime(moment + seconds * 1000) + (seconds === 0 ? "Z" : writtenOffset(seconds, colon));
}

/**
 * "2026-11-20T11:31:40.304". A peer or a snapshot can supply any number, so a time outside of the
 * four-digit years becomes the nearest one within them. `toISOString` could throw otherwise.
 */
function writtenTime(moment: EpochMillis): string {
  const millis = moment >= earliest ? Math.min(Math.floor(moment), latest) : earliest;
  return new Date(millis).toISOString().slice(0, -"Z".length);
}

const padded = (value: number): string => String(value).padStart(2, "0");

/** "+0800", or "+08:00" with a colon. Seconds, which only historical times have, are left out. */
function writtenOffset(seconds: number, colon: "" | ":" = ""): string {
  const minutes = Math.trunc(Math.abs(seconds) / 60);
  return `${seconds < 0 ? "-" : "+"}${padded(Math.trunc(minutes / 60))}${colon}${padded(minutes % 60)}`;
}
