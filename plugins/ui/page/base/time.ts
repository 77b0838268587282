/** Times for people. All arguments are milliseconds. */
import { computed, signal } from "@preact/signals";
import { defineMessages, plural } from "./messages.ts";
import { settings } from "./settings.ts";

export const minute = 60_000;
export const hour = 60 * minute;
export const day = 24 * hour;

/** Changes every second while the tab is visible. */
export const now = signal(Date.now());
setInterval(() => {
  if (!document.hidden) now.value = Date.now();
}, 1000);

const formats = computed(() => {
  const locale = settings.language.value === "zh" ? "zh-CN" : "en-GB";
  // Making a format takes milliseconds, so each waits for its first use.
  const format = (options: Intl.DateTimeFormatOptions) => computed(() => new Intl.DateTimeFormat(locale, options));
  return {
    clock: format({ timeStyle: "short" }),
    seconds: format({ timeStyle: "medium" }),
    weekday: format({ weekday: locale === "zh-CN" ? "short" : "long" }),
    date: format({ dateStyle: "medium" }),
    day: format({ weekday: "long", day: "numeric", month: "long" }),
    exact: format({ dateStyle: "full", timeStyle: "long" }),
  };
});

/** Without a form: the clock within 24 hours, the weekday within 6 days, then the date. */
export function timeText(time: number, form?: keyof typeof formats.value): string {
  const age = Math.abs(Date.now() - time);
  return formats.value[form ?? (age < day ? "clock" : age < 6 * day ? "weekday" : "date")].value.format(time);
}

const units = defineMessages(
  { second: "s", minute: "min", hour: "h", days: (count: number) => plural(count, "day") },
  { second: "秒", minute: "分钟", hour: "小时", days: (count) => `${count} 天` },
);

/** "40 s", "47 min", "8 h", "3 days". */
export function durationText(span: number): string {
  if (span < minute) return `${Math.max(1, Math.floor(span / 1000))} ${units.second}`;
  if (span < 2 * hour) return `${Math.floor(span / minute)} ${units.minute}`;
  return span < 2 * day ? `${Math.floor(span / hour)} ${units.hour}` : units.days(Math.floor(span / day));
}

/** "72 h", "71 h 47 min". */
export function hoursAndMinutesText(span: number): string {
  if (span < hour) return durationText(span);
  return `${Math.floor(span / hour)} ${units.hour}${span % hour < minute ? "" : ` ${durationText(span % hour)}`}`;
}

/** Resolves after `span`, or as soon as `signal` is aborted. */
export function pause(span: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, signal.aborted ? 0 : span);
    signal.addEventListener("abort", end);
  });
}
