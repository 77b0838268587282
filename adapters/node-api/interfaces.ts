import type { NetworkAddress } from "../../core/ports/host.ts";
import { lazyBuiltin } from "./builtin.ts";
import { readOptionalText } from "./permissions.ts";

const os = lazyBuiltin<typeof import("node:os")>("node:os");

/** The addresses of all interfaces that are up. The runtimes do not report others. */
export function listInterfaceAddresses(): readonly NetworkAddress[] {
  const outward = defaultInterface();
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
        hasDefaultRoute: name === outward,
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

/** The interface of the default route. Undefined if there is none, and outside Linux. */
function defaultInterface(): string | undefined {
  const routes = (readOptionalText("/proc/net/route") ?? "").split("\n").slice(1);
  return routes.map((line) => line.split("\t")).find(([, to, , , , , , mask]) => to === "00000000" && mask === "00000000")?.[0];
}
