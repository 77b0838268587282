import { parseZoneRule, readZoneFile } from "../../core/codec/time-zone.ts";
import { type TimeZone, utc } from "../../core/types/time-zone.ts";
import { builtin } from "./builtin.ts";
import { grantedEnvironment, ifReadable } from "./permissions.ts";

const fs = builtin<typeof import("node:fs")>("node:fs");

const zoneFolders = ["/usr/share/zoneinfo", "/usr/lib/zoneinfo", "/etc/zoneinfo"];

/**
 * The machine's time zone: what the variable TZ names, otherwise /etc/localtime. Where neither
 * leads to a zone file, as in an image without zone files, the runtime's own zone is used, which
 * knows most names.
 */
export function localZone(): TimeZone {
  const named = grantedEnvironment()["TZ"];
  if (named === "") return utc;
  const name = (named ?? "/etc/localtime").replace(/^:/, "");
  const paths = name.startsWith("/") ? [name] : zoneFolders.map((folder) => `${folder}/${name}`);
  for (const path of paths) {
    const zone = ifReadable(path, () => readZoneFile(fs().readFileSync(path)));
    if (zone !== undefined) return zone;
  }
  return parseZoneRule(name) ?? { at: (moment) => ({ seconds: new Date(moment).getTimezoneOffset() * -60, name: "" }) };
}
