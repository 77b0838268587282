/**
 * Time zones as Unix keeps them.
 *
 *   /etc/localtime, /usr/share/zoneinfo/Asia/Tokyo ──readZoneFile──┐
 *                                                                  ├──► TimeZone
 *   TZ="CET-1CEST,M3.5.0,M10.5.0/3" ───────────────parsePosixTzRule───┘
 *
 * A zone file (RFC 8536) lists past changes of the offset. Its last line is a rule for all times
 * after them, in the same language as the variable TZ. The runtimes cannot read either: they know a
 * zone by its name only, and where /etc/localtime is a copy, as in many containers, they use UTC.
 */

import type { EpochMillis } from "../types/ids.ts";
import { type Bytes, text } from "../values/bytes.ts";
import { calendarDate, dayNumber } from "../values/calendar.ts";
import type { LocalOffset, TimeZone } from "../values/time-zone.ts";

const headerBytes = 44;
const daySeconds = 86_400;

/** Undefined if these bytes are not a zone file. Files of the first version are not read. */
export function readZoneFile(file: Bytes): TimeZone | undefined {
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength);
  try {
    if (text(file.subarray(0, 4)) !== "TZif" || view.getUint8(4) < 0x32) return undefined;
    // Skip the first block, which has 32-bit times for old readers. The second has 64-bit times.
    const first = readCounts(view, 0);
    const start = headerBytes + blockBytes(first, 4);
    return readBlock(file, view, start, readCounts(view, start));
  } catch (error) {
    if (error instanceof RangeError) return undefined; // the file is shorter than its header says
    throw error;
  }
}

interface Counts {
  readonly utcFlags: number;
  readonly standardFlags: number;
  readonly leapSeconds: number;
  readonly changes: number;
  readonly types: number;
  readonly nameBytes: number;
}

function readCounts(view: DataView, start: number): Counts {
  return {
    utcFlags: view.getUint32(start + 20),
    standardFlags: view.getUint32(start + 24),
    leapSeconds: view.getUint32(start + 28),
    changes: view.getUint32(start + 32),
    types: view.getUint32(start + 36),
    nameBytes: view.getUint32(start + 40),
  };
}

function blockBytes(counts: Counts, timeBytes: number): number {
  const { utcFlags, standardFlags, leapSeconds, changes, types, nameBytes } = counts;
  return changes * (timeBytes + 1) + types * 6 + nameBytes + leapSeconds * (timeBytes + 4) + standardFlags + utcFlags;
}

function readBlock(file: Bytes, view: DataView, start: number, counts: Counts): TimeZone | undefined {
  const times = start + headerBytes;
  const indexes = times + counts.changes * 8;
  const types = indexes + counts.changes;
  const names = types + counts.types * 6;
  const end = start + headerBytes + blockBytes(counts, 8);
  if (counts.types === 0 || end > file.byteLength) return undefined;
  const offset = (type: number): LocalOffset => {
    const at = names + view.getUint8(types + type * 6 + 5);
    return { seconds: view.getInt32(types + type * 6), name: text(file.subarray(at, file.indexOf(0, at))) };
  };
  const changes = Array.from({ length: counts.changes }, (_, at) => ({
    from: Number(view.getBigInt64(times + at * 8)),
    offset: offset(view.getUint8(indexes + at)),
  }));
  const before = offset(0);
  const rule = parsePosixTzRule(text(file.subarray(end)).trim());
  return {
    at(moment) {
      const now = moment / 1000;
      const last = changes.at(-1);
      if (rule !== undefined && (last === undefined || now >= last.from)) return rule.at(moment);
      return changes.findLast(({ from }) => from <= now)?.offset ?? before;
    },
  };
}

/** A day of the year at which the offset changes, and the second of that day in local time. */
interface ChangeRule {
  readonly day:
    | { readonly kind: "weekday"; readonly month: number; readonly week: number; readonly weekday: number }
    | { readonly kind: "day"; readonly day: number; readonly leap: boolean };
  readonly second: number;
}

const rulePattern = /^(<[^<>]+>|[A-Za-z]{3,})([-+]?[\d:]+)(?:(<[^<>]+>|[A-Za-z]{3,})([-+]?[\d:]+)?(?:,([^,]+),([^,]+))?)?$/;

/**
 * Reads a rule such as "JST-9" or "CET-1CEST,M3.5.0,M10.5.0/3": standard time, then summer time and
 * the days on which it begins and ends. Undefined if the text is no such rule.
 */
export function parsePosixTzRule(written: string): TimeZone | undefined {
  const parts = rulePattern.exec(written);
  if (parts === null) return undefined;
  const [, name, west, summerName, summerWest, begin = "M3.2.0", end = "M11.1.0"] = parts;
  const standard = offsetOf(name, west);
  if (standard === undefined) return undefined;
  if (summerName === undefined) return { at: () => standard };
  const summer = summerWest === undefined ? { seconds: standard.seconds + 3600 } : offsetOf(summerName, summerWest);
  const begins = changeRule(begin);
  const ends = changeRule(end);
  if (summer === undefined || begins === undefined || ends === undefined) return undefined;
  const summerTime = { seconds: summer.seconds, name: bare(summerName) };
  return {
    at(moment) {
      const { year } = calendarDate(Math.floor((moment / 1000 + standard.seconds) / daySeconds));
      const from = changeAt(begins, year) - standard.seconds * 1000;
      const until = changeAt(ends, year) - summerTime.seconds * 1000;
      // In the southern hemisphere, summer time spans the new year.
      const isSummer = from < until ? moment >= from && moment < until : moment >= from || moment < until;
      return isSummer ? summerTime : standard;
    },
  };
}

/** In a POSIX rule, a positive offset is west of UTC. */
function offsetOf(name: string | undefined, west: string | undefined): LocalOffset | undefined {
  const seconds = secondsOf(west ?? "");
  return seconds === undefined || name === undefined ? undefined : { seconds: 0 - seconds, name: bare(name) };
}

const bare = (name: string): string => name.replace(/[<>]/g, "");

/** Reads "[+-]hours[:minutes[:seconds]]". */
function secondsOf(written: string): number | undefined {
  const parts = /^([-+]?)(\d{1,3})(?::(\d{1,2}))?(?::(\d{1,2}))?$/.exec(written);
  if (parts === null) return undefined;
  const seconds = Number(parts[2]) * 3600 + Number(parts[3] ?? 0) * 60 + Number(parts[4] ?? 0);
  return parts[1] === "-" ? -seconds : seconds;
}

/** Reads "M3.5.0/2" (month, week, weekday; 5 is the last week), "J60" or "59" (day of the year). */
function changeRule(written: string): ChangeRule | undefined {
  const [date = "", time = "2"] = written.split("/");
  const second = secondsOf(time);
  if (second === undefined) return undefined;
  const weekday = /^M(\d{1,2})\.([1-5])\.([0-6])$/.exec(date);
  if (weekday !== null) {
    const [month, week, day] = weekday.slice(1).map(Number) as [number, number, number];
    return month >= 1 && month <= 12 ? { day: { kind: "weekday", month, week, weekday: day }, second } : undefined;
  }
  if (!/^J?\d{1,3}$/.test(date)) return undefined;
  // J1 is 1 January, and 29 February is not counted. Without the letter, the first day is 0.
  const leap = !date.startsWith("J");
  return { day: { kind: "day", day: leap ? Number(date) : Number(date.slice(1)) - 1, leap }, second };
}

/** The moment of a change in milliseconds, as if local time were UTC. */
function changeAt({ day, second }: ChangeRule, year: number): EpochMillis {
  return (dayOf(day, year) * daySeconds + second) * 1000;
}

/** Days since 1970. */
function dayOf(day: ChangeRule["day"], year: number): number {
  const first = (month: number): number => dayNumber(year, month, 1);
  if (day.kind === "day") {
    const hasLeapDay = first(3) - first(2) === 29;
    return first(1) + day.day + (hasLeapDay && !day.leap && day.day >= 59 ? 1 : 0);
  }
  const start = first(day.month);
  // 1 January 1970 was a Thursday.
  const weekdayOfFirst = (((start + 4) % 7) + 7) % 7;
  const found = start + ((day.weekday - weekdayOfFirst + 7) % 7) + (day.week - 1) * 7;
  const next = day.month === 12 ? dayNumber(year + 1, 1, 1) : first(day.month + 1);
  return found < next ? found : found - 7;
}
