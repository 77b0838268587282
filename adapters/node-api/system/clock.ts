import { parsePosixTzRule, readZoneFile } from "../../../core/codec/time-zone.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import { PauseAwareClock } from "../../../core/time/pause-aware-clock.ts";
import { type TimeZone, utc } from "../../../core/values/time-zone.ts";
import { PlatformTimer } from "../../shared/platform-timer.ts";
import { lazyBuiltin } from "./builtin.ts";
import { grantedEnvironment, ifReadable } from "./permissions.ts";

/**
 * `Clock` over `performance.now`, `setTimeout` and `setImmediate`, which Node, Bun and Deno share.
 * On Node and Bun, `setImmediate` comes after all sockets and files that are ready.
 */
export function createClock(soon = (fire: () => void): void => void setImmediate(fire)): Clock {
  let zone: TimeZone | undefined;
  let pauseAware: Clock | undefined;
  const clock: Clock = {
    monotonic: () => performance.now(),
    wall: () => Date.now(),
    get zone() {
      zone ??= localZone();
      return zone;
    },
    get pauseAware(): Clock {
      pauseAware ??= new PauseAwareClock(clock);
      return pauseAware;
    },
    after: (delay, fire) => new PlatformTimer(delay, fire),
    soon,
  };
  return clock;
}

const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");

const zoneFolders = ["/usr/share/zoneinfo", "/usr/lib/zoneinfo", "/etc/zoneinfo"];

/**
 * The machine's time zone: what the variable TZ names, otherwise /etc/localtime. Where neither
 * leads to a zone file, as in an image without zone files, the runtime's own zone is used, which
 * knows most names.
 */
function localZone(): TimeZone {
  const named = grantedEnvironment()["TZ"];
  if (named === "") return utc;
  const name = (named ?? "/etc/localtime").replace(/^:/, "");
  const paths = name.startsWith("/") ? [name] : zoneFolders.map((folder) => `${folder}/${name}`);
  for (const path of paths) {
    const zone = ifReadable(path, () => readZoneFile(fs().readFileSync(path)));
    if (zone !== undefined) return zone;
  }
  return parsePosixTzRule(name) ?? { at: (moment) => ({ seconds: new Date(moment).getTimezoneOffset() * -60, name: "" }) };
}
