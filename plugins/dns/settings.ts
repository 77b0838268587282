import type { Millis } from "../../core/base/types/ids.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { isLoopback, parseUnmappedIp } from "../../core/formats/go/ip.ts";
import type { Address } from "../../core/ports/net.ts";
import { splitName, type Zones, zoneOf } from "./names.ts";
import type { SizeRules } from "./size.ts";

/** The agent's settings in the form that DNS needs, computed once per configuration. */
export interface Settings {
  readonly config: AgentConfig;
  readonly zones: Zones;
  /** The domain of the names in answers, without the last dot. */
  readonly domain: string;
  /** The settings for questions in `alt_domain`, whose answers stay in that domain. */
  readonly alt?: Settings;
  /** The names in the SOA record. */
  readonly primary: string;
  readonly mailbox: string;
  readonly datacenter: string;
  /** In seconds. */
  readonly nodeTtl: number;
  /** The host of each may be a name. */
  readonly recursors: readonly Address[];
  /** Entries of `recursors` that are neither addresses nor names. They are not used. */
  readonly badRecursors: readonly string[];
  /** Entries of `recursors` at which this agent listens. They would loop, so they are not used. */
  readonly ownRecursors: readonly string[];
  readonly sizes: SizeRules;
  /** The TTL in seconds for a service, given by its name in lower case. */
  serviceTtl(service: string): number;
}

const dnsPort = 53;

export function settingsOf(config: AgentConfig): Settings {
  const domain = splitName(config.domain);
  const altDomain = splitName(config.altDomain);
  const recursors: Address[] = [];
  const badRecursors: string[] = [];
  const ownRecursors: string[] = [];
  for (const text of config.recursors) {
    const address = recursorAddress(text);
    if (address === undefined) badRecursors.push(text);
    else if (isOwnListener(address, config)) ownRecursors.push(text);
    else recursors.push(address);
  }
  const { udpAnswerLimit, enableTruncate, disableCompression } = config.dns;
  const inDomain = (labels: readonly string[]): Settings => ({
    config,
    zones: { domain, altDomain },
    domain: labels.join("."),
    primary: ["ns", ...labels].join("."),
    mailbox: ["hostmaster", ...labels].join("."),
    datacenter: config.datacenter.toLowerCase(),
    nodeTtl: toTtlSeconds(config.dns.nodeTtl),
    recursors,
    badRecursors,
    ownRecursors,
    sizes: { udpAnswerLimit, enableTruncate, compress: !disableCompression },
    serviceTtl: serviceTtls(config.dns.serviceTtl),
  });
  return { ...inDomain(domain), alt: inDomain(altDomain) };
}

/** The settings that answer a question for this name. */
export function settingsFor(labels: readonly string[], settings: Settings): Settings {
  if (settings.zones.altDomain.length === 0) return settings;
  return (zoneOf(labels, settings.zones) === settings.zones.altDomain && settings.alt) || settings;
}

/** Accepts "8.8.8.8", "8.8.8.8:53", "2001:db8::1", "[2001:db8::1]:53" and "dns.example.com:53". */
function recursorAddress(text: string): Address | undefined {
  if (parseUnmappedIp(text) !== undefined) return { host: text, port: dnsPort };
  const match = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(text);
  const host = match?.[1] ?? match?.[2] ?? "";
  const port = match?.[3] === undefined ? dnsPort : Number(match[3]);
  const isHost = parseUnmappedIp(host) !== undefined || (match?.[1] === undefined && /^[\w-]+(?:\.[\w-]+)*\.?$/.test(host));
  return !isHost || port === 0 || port > 65535 ? undefined : { host, port };
}

/**
 * An entry with the service's exact name takes precedence, then the longest matching prefix that
 * ends in "*".
 */
function serviceTtls(ttls: Readonly<Record<string, Millis>>): (service: string) => number {
  const exact = new Map(Object.entries(ttls));
  const prefixes = [...exact].filter(([name]) => name.endsWith("*")).map(([name, ttl]) => ({ prefix: name.slice(0, -1), ttl }));
  prefixes.sort((left, right) => right.prefix.length - left.prefix.length);
  return (service) => toTtlSeconds(exact.get(service) ?? prefixes.find(({ prefix }) => service.startsWith(prefix))?.ttl ?? 0);
}

/**
 * Rounds down to whole seconds and limits the result to 31 bits, as RFC 2181 section 8 requires of
 * a TTL.
 */
export function toTtlSeconds(duration: Millis): number {
  return Math.min(Math.max(Math.floor(duration / 1000), 0), 0x7fffffff);
}

function isOwnListener({ host, port }: Address, { dnsAddrs, advertiseAddr }: AgentConfig): boolean {
  const isThisMachine = isLoopback(host) || host === advertiseAddr;
  return dnsAddrs.some((at) => {
    if ("path" in at || at.port !== port) return false;
    return at.host === host || (at.host === "0.0.0.0" && isThisMachine && !host.includes(":"));
  });
}
