import type { Alarm, Alarms } from "../../core/ports/alarms.ts";

/** Alarms that a test can count, and pass from one run of an agent to the next. */
export function memoryAlarms() {
  const holds = new Set<object>();
  function keepAwake(): () => void {
    const hold = {};
    holds.add(hold);
    return () => void holds.delete(hold);
  }

  const items = new Map<string, Alarm<unknown>>() as Alarms & Map<string, Alarm<unknown>>;
  return Object.assign(items, { holds, keepAwake });
}
