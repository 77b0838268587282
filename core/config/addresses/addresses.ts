/**
 * Turns address settings into addresses: fills in templates and checks each address. Error texts
 * are Consul's.
 */

import { inNetworks, parseIp, specialNetworks, withoutZone } from "../../formats/go/ip.ts";
import { goQuote } from "../../formats/go/text.ts";
import { formatAddress } from "../../ports/net.ts";
import { configuredInterfaces, expandTemplate, type NetworkInterfaceSource } from "./sockaddr.ts";

export type { NetworkInterfaceSource };

export type ListenAddress = { readonly host: string; readonly port: number } | { readonly path: string };

/** An IP literal without brackets, or the path of a Unix socket. */
export type ExpandedAddress = { readonly host: string } | { readonly path: string };

/**
 * Splits a list of addresses at its spaces. If one address is invalid, adds a problem and returns
 * an empty list, so that the caller can go on and report further problems as well.
 */
export function expandAddresses(
  key: string,
  text: string,
  host: NetworkInterfaceSource,
  errors: string[],
): readonly ExpandedAddress[] {
  const words = expandWords(key, text, host, errors);
  const addresses: ExpandedAddress[] = [];
  for (const word of words) {
    if (word.startsWith("unix://")) {
      addresses.push({ path: word.slice("unix://".length) });
      continue;
    }
    const bare = word.startsWith("[") && word.endsWith("]") ? word.slice(1, -1) : word;
    if (parseIp(bare) === undefined) {
      errors.push(`${key}: invalid ip address: ${word}`);
      return [];
    }
    addresses.push({ host: bare });
  }
  return addresses;
}

/**
 * Expands a setting that may hold at most one IP address. Returns undefined when it is empty or
 * invalid; an invalid one also adds a problem.
 */
export function expandIp(key: string, text: string, host: NetworkInterfaceSource, errors: string[]): string | undefined {
  const words = expandWords(key, text, host, errors);
  if (words.length > 1) {
    errors.push(`${key}: multiple addresses found: ${words.join(" ")}`);
    return undefined;
  }
  if (words[0]?.startsWith("unix://")) {
    errors.push(`${key} cannot be a unix socket`);
    return undefined;
  }
  const address = expandAddresses(key, words.join(" "), host, errors)[0];
  return address !== undefined && "host" in address ? address.host : undefined;
}

/**
 * Fills in the templates of a setting that may hold a name. An entry with a provider stays as it
 * is, because its command may have braces of its own.
 */
export function expandHost(key: string, text: string, host: NetworkInterfaceSource, errors: string[]): readonly string[] {
  if (text.includes("{{") && !/^[^{]*=/.test(text)) return expandWords(key, text, host, errors);
  return text === "" ? [] : [text];
}

/**
 * Fills in templates that stand for one address within a longer text, such as a URL. Consul takes
 * these settings literally, so braces that call none of the Get functions stay as they are.
 */
export function expandEmbeddedAddress(key: string, text: string, host: NetworkInterfaceSource, errors: string[]): string {
  // A loop, a condition or a variable reaches over several pairs of braces.
  const isCompound = /\{\{[-\s]*(?:if\b|with\b|range\b|\$)[^}]*\bGet/.test(text);
  return text.replace(isCompound ? /\{\{.*\}\}/gs : /\{\{[-\s(]*Get.*?\}\}/gs, (template) => {
    const known = errors.length;
    const words = expandWords(key, template, host, errors);
    if (words.length !== 1 && errors.length === known)
      errors.push(`${key}: ${goQuote(template)} must find one address on this machine, but finds ${words.length}`);
    return words[0] ?? "";
  });
}

function expandWords(key: string, text: string, host: NetworkInterfaceSource, errors: string[]): readonly string[] {
  const expanded = expandTemplate(text, host);
  if (expanded.kind === "text") return expanded.text.split(/\s+/).filter((word) => word !== "");
  errors.push(`${key}: error parsing ${goQuote(text)}: ${expanded.error}`);
  return [];
}

/** Where an interface listens. Returns an empty list when the interface's port is disabled (-1). */
export function listenAddresses(addresses: readonly ExpandedAddress[], port: number): readonly ListenAddress[] {
  if (port < 0) return [];
  return addresses.map((address) => ("path" in address ? address : { host: address.host, port }));
}

export function formatListen(address: ListenAddress): string {
  return "path" in address ? address.path : formatAddress(address);
}

const loopbackAndLink = ["127.0.0.0/8", "169.254.0.0/16", "::1/128", "fe80::/10"];

export type DetectedAdvertiseAddress =
  { readonly kind: "found"; readonly address: string } | { readonly kind: "error"; readonly error: string };

/**
 * Finds the address to advertise when the agent binds to all interfaces: the only private IPv4
 * address, or the only public IPv6 address. Loopback addresses count only on a machine that has no
 * others.
 *
 * An interface without a carrier counts only if none has one, as early in a boot. Consul always
 * counts it, and so refuses to start beside an idle Docker bridge.
 */
export function detectAdvertiseAddress(family: 4 | 6, host: NetworkInterfaceSource): DetectedAdvertiseAddress {
  const running = host.interfaces();
  const hasCarrier = running.some((entry) => !entry.internal);
  const all = hasCarrier ? running : configuredInterfaces(host).filter(({ flags }) => flags.includes("up"));
  const outward = all.filter((entry) => !entry.internal);
  const candidates = (outward.length > 0 ? outward : all)
    .filter((entry) => entry.family === family)
    .map((entry) => withoutZone(entry.address))
    .filter((address) => {
      const ip = parseIp(address);
      return ip !== undefined && inNetworks(ip, [...specialNetworks, ...loopbackAndLink]) === (family === 4);
    });
  const kind = family === 4 ? "private IPv4" : "public IPv6";
  if (candidates.length > 1) {
    return { kind: "error", error: `Multiple ${kind} addresses found. Please configure one with 'bind' and/or 'advertise'.` };
  }
  const address = candidates[0];
  return address === undefined ? { kind: "error", error: `No ${kind} address found` } : { kind: "found", address };
}
