import type { Alarm, Alarms } from "../../core/ports/alarms.ts";

/** Alarms that a test can count, and pass from one run of an agent to the next. */
export const memoryAlarms = () => new Map<string, Alarm<unknown>>() as Alarms & { readonly size: number };
