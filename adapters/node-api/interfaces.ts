import type { Clock } from "../../core/ports/clock.ts";
import type { NetworkAddress } from "../../core/ports/host.ts";
import type { Millis } from "../../core/types/ids.ts";
import { lazyBuiltin } from "./builtin.ts";
import { readOptionalText } from "./permissions.ts";
import { outputOfSync, windowsProgram } from "./system-program.ts";

const os = lazyBuiltin<typeof import("node:os")>("node:os");

/** For this long, the default route is not looked up again, because that may start a program. */
const routeAgeMax: Millis = 1000;

/** Returns `Host.interfaces`. */
export function createInterfaceLister(clock: Clock): () => readonly NetworkAddress[] {
  let last: { readonly route: string | undefined; readonly at: Millis } | undefined;
  return () =>
    listInterfaceAddresses(() => {
      if (last === undefined || clock.monotonic() - last.at > routeAgeMax)
        last = { route: findDefaultRoute(), at: clock.monotonic() };
      return last.route;
    });
}

/** The addresses of all interfaces that are up. The runtimes do not report others. */
function listInterfaceAddresses(defaultRoute: () => string | undefined): readonly NetworkAddress[] {
  return Object.entries(os().networkInterfaces()).flatMap(([name, addresses]) =>
    (addresses ?? []).map((each): NetworkAddress => {
      // Node 18.0 to 18.3 return a number here, Deno and Bun the name.
      const family = String(each.family).endsWith("6") ? 6 : 4;
      return {
        name,
        address: each.address,
        family,
        internal: each.internal,
        prefixLength: Number(each.cidr?.split("/")[1] ?? (family === 4 ? 32 : 128)),
        flags: flagsOf(name, each.internal),
        // Only address templates read this.
        get hasDefaultRoute() {
          const route = defaultRoute();
          return name === route || (addresses ?? []).some(({ address }) => address === route);
        },
      };
    }),
  );
}

/** The flags that Go knows, with their bits in Linux. */
const flagBits: readonly (readonly [NetworkAddress["flags"][number], number])[] = [
  ["up", 0x1],
  ["broadcast", 0x2],
  ["loopback", 0x8],
  ["point-to-point", 0x10],
  ["multicast", 0x1000],
];

function flagsOf(name: string, internal: boolean): NetworkAddress["flags"] {
  const bits = readOptionalText(`/sys/class/net/${name}/flags`);
  if (bits === undefined) return internal ? ["up", "loopback"] : ["up"]; // not on Linux, or an alias such as "eth0:1"
  return flagBits.filter(([, bit]) => (Number(bits) & bit) !== 0).map(([flag]) => flag);
}

/** The name or an address of the default route's interface. Undefined if none is found. */
export function findDefaultRoute(platform = process.platform, run = outputOfSync): string | undefined {
  if (platform === "win32") {
    // The headings are translated. A row has destination, mask, gateway, interface and metric.
    const table = run(windowsProgram("route"), ["print", "-4", "0.0.0.0"]) ?? "";
    const rows = [...table.matchAll(/^ *0\.0\.0\.0 +0\.0\.0\.0 +\S.* ([\d.]{7,}) +(\d+)\s*$/gm)];
    return rows.sort((left, right) => Number(left[2]) - Number(right[2]))[0]?.[1];
  }
  if (platform !== "linux") return /^ *interface: (\S+)/m.exec(run("/sbin/route", ["-n", "get", "default"]) ?? "")?.[1];
  const routes = (readOptionalText("/proc/net/route") ?? "").split("\n").slice(1);
  return routes.map((line) => line.split("\t")).find(([, to, , , , , , mask]) => to === "00000000" && mask === "00000000")?.[0];
}
