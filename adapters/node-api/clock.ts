import type { Clock } from "../../core/ports/clock.ts";
import { PauseAwareClock } from "../../core/time/pause-aware-clock.ts";
import type { TimeZone } from "../../core/types/time-zone.ts";
import { PlatformTimer } from "../shared/platform-timer.ts";
import { localZone } from "./local-zone.ts";

/**
 * `Clock` over `performance.now`, `setTimeout` and `setImmediate`, which Node, Bun and Deno share.
 */
export function createClock(): Clock {
  let zone: TimeZone | undefined;
  let listening: Clock | undefined;
  const clock: Clock = {
    monotonic: () => performance.now(),
    wall: () => Date.now(),
    get zone() {
      zone ??= localZone();
      return zone;
    },
    get listening(): Clock {
      listening ??= new PauseAwareClock(clock);
      return listening;
    },
    after: (delay, fire) => new PlatformTimer(delay, fire),
    // setImmediate comes after all sockets and files that are ready in this turn of the event loop.
    soon: (fire) => void setImmediate(fire),
  };
  return clock;
}
