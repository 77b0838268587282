/** The extension point through which other plugins answer the names of a domain. */

import type { AgentConfig } from "../../core/config/config.ts";
import type { ExtensionPoint } from "../../core/interfaces/plugin/plugin.ts";
import { isDomainName, splitName, zoneOf } from "./names.ts";

export interface ZoneExtension {
  /** As {@link parseZoneDomain} returns it. */
  readonly domain: string;
  /** While this is false, queries get SERVFAIL and `resolve` is not called. */
  isAvailable(): boolean;
  /** Returns records in the format of `dns-packet`, or undefined if the name does not exist. */
  resolve(
    query: { readonly name: string; readonly type: string },
    context: { readonly signal: AbortSignal; readonly remoteAddress: string },
  ): unknown;
  /** Called if `resolve` throws, times out or returns a malformed record. */
  onError(error: unknown, queriedName: string): void;
}

export const dnsZones: ExtensionPoint<ZoneExtension> = { name: "dns-zones" };
/** Stand-ins for the zones of failed plugins. A working plugin may take over such a domain. */
export const failedDnsZones: ExtensionPoint<ZoneExtension> = { name: "failed-dns-zones" };

/** Returns the domain in lower case without a final dot. Throws if it is invalid or taken. */
export function parseZoneDomain(given: string, config: AgentConfig, others: readonly ZoneExtension[]): string {
  if (!isDomainName(given)) throw new TypeError(`The DNS zone "${given}" must be a domain name such as "acme.internal"`);

  // Any label below the agent's domain may be the name of a datacenter.
  const labels = splitName(given);
  const reserved = zoneOf(labels, { domain: splitName(config.domain), altDomain: splitName(config.altDomain) });
  if (reserved !== undefined)
    throw new TypeError(`The DNS zone "${given}" is in the agent's own domain "${reserved.join(".")}". Choose one outside of it`);

  const domain = labels.join(".");
  if (others.some((other) => other.domain === domain))
    throw new TypeError(`The DNS zone "${given}" has already been added. Give each zone its own domain`);
  return domain;
}
