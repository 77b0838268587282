import { AgentError } from "../../../../core/base/errors/errors.ts";
import { pauseAwareClock } from "../../../../core/ports/clock.ts";
import type { Host } from "../../../../core/ports/host.ts";
import { DnsResolver, type DnsResolverOptions } from "../../../../core/protocols/dns/names.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { isGranted } from "../system/permissions.ts";

const files = lazyBuiltin<typeof import("node:fs/promises")>("node:fs/promises");
const dns = lazyBuiltin<typeof import("node:dns/promises")>("node:dns/promises");

/**
 * On these systems, names also come from sources other than files. The system's resolver is used
 * there, at the cost of a thread per lookup.
 */
const systemsWithOtherSources: readonly string[] = ["darwin", "win32"];
/** The runtimes have four threads for names and files together. */
const systemLookupsMax = 2;
const resolverFile = "/etc/resolv.conf";

export function createDnsResolver(
  dependencies: Omit<DnsResolverOptions, "readText" | "systemLookup"> & { readonly host: Host },
): DnsResolver {
  const readText = async (path: string): Promise<string | undefined> =>
    isGranted({ name: "read", path })
      ? files()
          .readFile(path, "utf8")
          .catch(() => undefined)
      : undefined;
  // The system's resolver needs no permission to read its files.
  const usesSystemResolver =
    systemsWithOtherSources.includes(dependencies.host.platform) || !isGranted({ name: "read", path: resolverFile });
  // These two only give the default search domain and the order of addresses.
  const host = {
    hostname: () => (isGranted({ name: "sys", kind: "hostname" }) ? dependencies.host.hostname() : ""),
    interfaces: () => (isGranted({ name: "sys", kind: "networkInterfaces" }) ? dependencies.host.interfaces() : []),
  };
  return new DnsResolver({
    ...dependencies,
    // After a pause, a response may be waiting in its socket.
    clock: pauseAwareClock(dependencies.clock),
    host,
    readText: dependencies.host.platform === "win32" ? readTextOnWindows : readText,
    ...(usesSystemResolver ? { systemLookup: queueLookups(lookUp) } : {}),
  });
}

/** Windows has none of the files, and every user could create them in C:\etc. */
async function readTextOnWindows(path: string): Promise<string | undefined> {
  // Deno may name public servers instead of the system's, which must not see private names.
  if (path !== resolverFile || "Deno" in globalThis) return undefined;
  const servers = new (dns().Resolver)().getServers();
  return servers.map((server) => `nameserver ${server}\n`).join("");
}

type Lookup = (name: string) => Promise<readonly string[]>;

/** Runs a few lookups at a time. The others share one queue, so that they can pass a slow one. */
export function queueLookups(lookup: Lookup): Lookup {
  const waiting: (() => void)[] = [];
  let unfinished = 0;
  return async (name) => {
    unfinished++;
    if (unfinished > systemLookupsMax) await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await lookup(name);
    } finally {
      unfinished--;
      waiting.shift()?.();
    }
  };
}

async function lookUp(name: string): Promise<readonly string[]> {
  try {
    const found = await dns().lookup(name, { all: true, order: "verbatim" });
    return [...new Set(found.map(({ address }) => address))];
  } catch (error) {
    throw new AgentError("connection-refused", { message: `lookup ${name}: no such host`, cause: error });
  }
}
