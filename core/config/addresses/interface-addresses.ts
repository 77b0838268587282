/**
 * Lists of the machine's addresses, as the functions of address templates filter, sort and change
 * them. Names of functions, selectors and attributes, and the texts of errors, are go-sockaddr's.
 */

import { type Bytes, compareBytes } from "../../base/bytes.ts";
import { formatIp, formatIpv6, inNetworks, networkContains, parseNetwork } from "../../formats/go/ip.ts";
import { compileRegex } from "../../formats/go/regexp.ts";
import { throwTemplateError } from "../../formats/go/template.ts";
import { goQuote } from "../../formats/go/text.ts";
import type { NetworkAddress } from "../../ports/system.ts";
import { blocksByRfc, unforwardedBlocks } from "./address-blocks.ts";

export interface InterfaceAddress extends Pick<NetworkAddress, "name" | "prefixLength" | "flags" | "hasDefaultRoute"> {
  readonly ip: Bytes;
}
export type Addresses = readonly InterfaceAddress[];
type Test = (entry: InterfaceAddress) => boolean;

/** The test behind `include` and `exclude`. */
export function addressPredicate(verb: "include" | "exclude", by: string, wanted: string): Test {
  const anyOf = (test: (part: string) => Test): Test => {
    const tests = wanted.split("|").map(test);
    return (entry) => tests.some((each) => each(entry));
  };
  switch (by.toLowerCase()) {
    case "address":
      return matching("address", wanted, (entry) => addressWithSize(entry));
    case "name":
      return matching("name", wanted, ({ name }) => name);
    case "port":
      return matching("port", wanted, () => "0");
    case "flag":
    case "flags":
      return flagTest(wanted.toLowerCase().split("|"));
    case "network":
      return anyOf(networkTest);
    case "rfc":
    case "rfcs":
      return anyOf((rfc) => {
        const blocks = Object.hasOwn(blocksByRfc, rfc) ? blocksByRfc[rfc] : undefined;
        return blocks === undefined ? throwTemplateError(`unsupported RFC ${goQuote(rfc)}`) : ({ ip }) => inNetworks(ip, blocks);
      });
    case "size":
      if (!/^\d+$/.test(wanted) || Number(wanted) > 128)
        return throwTemplateError(`invalid size ${goQuote(wanted)}: a mask has 0 to 128 bits`);
      return ({ prefixLength }) => prefixLength === Number(wanted);
    case "type":
      return anyOf((type) => typeTest(type.toLowerCase()));
    default:
      return throwTemplateError(`invalid ${verb} selector ${goQuote(by)}`);
  }
}

function matching(what: string, pattern: string, text: (entry: InterfaceAddress) => string): Test {
  const compiled = compileRegex(pattern);
  if ("error" in compiled) return throwTemplateError(`Unable to compile ${what} regexp ${goQuote(pattern)}: ${compiled.error}`);
  return (entry) => compiled.regex.test(text(entry));
}

function networkTest(text: string): Test {
  const network = parseNetwork(text.includes("/") ? text : `${text}/${text.includes(":") ? 128 : 32}`);
  if (network === undefined) return throwTemplateError(`unable to create an IP address from ${goQuote(text)}`);
  return ({ ip }) => networkContains(network, ip);
}

function typeTest(type: string): Test {
  if (type === "ip") return () => true;
  if (type === "ipv4" || type === "ipv6") return ({ ip }) => ip.length === (type === "ipv4" ? 4 : 16);
  return type === "unix" ? () => false : throwTemplateError(`unsupported type ${goQuote(type)}`);
}

const interfaceFlags: readonly string[] = ["up", "broadcast", "loopback", "point-to-point", "multicast"];

const addressFlags: Readonly<Record<string, readonly string[]>> = {
  "global unicast": [],
  "interface-local multicast": ["ff01::/16"],
  "link-local multicast": ["224.0.0.0/24", "ff02::/16"],
  "link-local unicast": ["169.254.0.0/16", "fe80::/10"],
  loopback: ["127.0.0.0/8", "::1/128"],
  multicast: ["224.0.0.0/4", "ff00::/8"],
  unspecified: ["0.0.0.0/32", "::/128"],
};
const notGlobal = ["0.0.0.0/32", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4", "255.255.255.255/32"].concat([
  "::/127",
  "fe80::/10",
  "ff00::/8",
]);

/**
 * As in go-sockaddr, an address matches if its interface has all wanted flags, or if the address
 * itself is of a wanted kind.
 */
function flagTest(wanted: readonly string[]): Test {
  const known = (flag: string): boolean => interfaceFlags.includes(flag) || flag in addressFlags;
  const unknown = wanted.find((flag) => !known(flag) && flag !== "down" && flag !== "forwardable");
  if (unknown !== undefined) return throwTemplateError(`Unknown interface flag: ${goQuote(unknown)}`);
  const ofInterface = wanted.filter((flag) => interfaceFlags.includes(flag));
  const testsInterface = ofInterface.length > 0 || wanted.includes("down");
  return ({ ip, flags }) => {
    if (testsInterface && ofInterface.every((flag) => (flags as readonly string[]).includes(flag))) return true;
    return wanted.some((flag) => {
      if (flag === "forwardable") return !inNetworks(ip, unforwardedBlocks);
      if (flag === "global unicast") return !inNetworks(ip, notGlobal);
      return inNetworks(ip, addressFlags[flag] ?? []);
    });
  };
}

type Order = (left: InterfaceAddress, right: InterfaceAddress) => number;

const sameFamily = (left: InterfaceAddress, right: InterfaceAddress): boolean => left.ip.length === right.ip.length;
const isPrivate: Test = ({ ip }) => inNetworks(ip, blocksByRfc["6890"] as readonly string[]);

const orders: Readonly<Record<string, Order>> = {
  address: (left, right) => (sameFamily(left, right) ? compareBytes(left.ip, right.ip) : 0),
  default: (left, right) => Number(right.hasDefaultRoute) - Number(left.hasDefaultRoute),
  name: (left, right) => (left.name < right.name ? -1 : Number(left.name > right.name)),
  port: () => 0,
  private: (left, right) =>
    sameFamily(left, right) ? Number(isPrivate(right)) - Number(isPrivate(left)) : isPrivate(left) ? -1 : 0,
  size: (left, right) => (sameFamily(left, right) ? left.prefixLength - right.prefixLength : 0),
  type: (left, right) => left.ip.length - right.ip.length,
};

/**
 * Some orders do not compare addresses of different families. The result then depends on the
 * algorithm, so this is Go's for short lists.
 */
export function sortAddresses(by: string, addresses: Addresses): Addresses {
  const criteria = by.split(",").map((clause): Order => {
    const [, sign, name = ""] = /^\s*([+-]?)(.*?)\s*$/.exec(clause.toLowerCase()) as RegExpExecArray;
    const order = Object.hasOwn(orders, name)
      ? (orders[name] as Order)
      : throwTemplateError(`unknown sort type: ${goQuote(clause)}`);
    return sign === "-" ? (left, right) => -order(left, right) : order;
  });
  const isLess = (left: InterfaceAddress, right: InterfaceAddress): boolean => {
    for (const order of criteria) {
      const difference = order(left, right);
      if (difference !== 0) return difference < 0;
    }
    return false;
  };
  const out = [...addresses];
  for (let next = 1; next < out.length; next++) {
    for (let at = next; at > 0; at--) {
      const before = out[at - 1] as InterfaceAddress;
      const entry = out[at] as InterfaceAddress;
      if (!isLess(entry, before)) break;
      out[at - 1] = entry;
      out[at] = before;
    }
  }
  return out;
}

/** Leaves out what repeats the entry before it. */
export function uniqueAddresses(by: string, addresses: Addresses): Addresses {
  const texts: Readonly<Record<string, (entry: InterfaceAddress) => string>> = {
    address: addressWithSize,
    name: ({ name }) => name,
  };
  const text = Object.hasOwn(texts, by.toLowerCase()) ? texts[by.toLowerCase()] : undefined;
  if (text === undefined) return throwTemplateError(`unsupported unique constraint ${goQuote(by)}`);
  return addresses.filter((entry, at) => at === 0 || text(entry) !== text(addresses[at - 1] as InterfaceAddress));
}

/** Calculates with the address, within its family ("address") or its network ("network"). */
export function applyAddressMath(operation: string, value: string, entry: InterfaceAddress): InterfaceAddress {
  const bits = entry.ip.length * 8;
  const hosts = 2n ** BigInt(bits - entry.prefixLength);
  const address = toNumber(entry.ip);
  const kind = operation.toLowerCase();
  if (kind === "mask") {
    if (!/^\d+$/.test(value) || Number(value) > bits)
      return throwTemplateError(`${goQuote(value)} is not a mask of 0 to ${bits} bits`);
    const masked = 2n ** BigInt(bits - Number(value));
    const prefixLength = Math.min(Number(value), entry.prefixLength);
    return { ...entry, ip: toIp((address / masked) * masked, bits), prefixLength };
  }
  if (kind !== "address" && kind !== "network") return throwTemplateError(`unsupported math operation: ${goQuote(operation)}`);
  if (!/^[+-]\d{1,20}$/.test(value))
    return throwTemplateError(`math ${goQuote(operation)} needs a number with its sign, like "+1": ${goQuote(value)}`);
  const offset = BigInt(value.replace("+", ""));
  if (kind === "address") return { ...entry, ip: toIp(BigInt.asUintN(bits, address + offset), bits) };
  return { ...entry, ip: toIp((address / hosts) * hosts + (((offset % hosts) + hosts) % hosts), bits) };
}

export function addressAttribute(name: string, entry: InterfaceAddress): string {
  const bits = entry.ip.length * 8;
  const isV4 = bits === 32;
  const hosts = 2n ** BigInt(bits - entry.prefixLength);
  const address = toNumber(entry.ip);
  const first = (address / hosts) * hosts;
  const shown = (value: bigint): string => printed(toIp(value, bits));
  /** In IPv4, the first and the last address of a network are no hosts, if it has others. */
  const edge = isV4 && hosts > 2n ? 1n : 0n;
  const attributes: Readonly<Record<string, () => string | undefined>> = {
    address: () => printed(entry.ip),
    host: () => printed(entry.ip),
    string: () => addressWithSize(entry),
    type: () => (isV4 ? "IPv4" : "IPv6"),
    name: () => entry.name,
    flags: () => entry.flags.join("|").replace("point-to-point", "pointtopoint"),
    port: () => "0",
    binary: () => address.toString(2).padStart(bits, "0"),
    hex: () => address.toString(16).padStart(bits / 4, "0"),
    octets: () => entry.ip.join(" "),
    mask_bits: () => String(entry.prefixLength),
    netmask: () => shown(2n ** BigInt(bits) - hosts),
    network: () => shown(first),
    size: () => String(hosts),
    first_usable: () => shown(first + edge),
    last_usable: () => shown(first + hosts - 1n - edge),
    broadcast: () => (isV4 ? shown(first + hosts - 1n) : undefined),
    uint32: () => (isV4 ? String(address) : undefined),
    uint128: () => (isV4 ? undefined : String(address)),
  };
  const key = name.toLowerCase();
  const value = Object.hasOwn(attributes, key) ? attributes[key]?.() : undefined;
  return value ?? throwTemplateError(`unsupported attribute name ${goQuote(name)}`);
}

const printed = (ip: Bytes): string => (ip.length === 4 ? (formatIp(ip) as string) : formatIpv6(ip));

/** "10.0.0.5/8", or the address alone if it is its whole network. */
function addressWithSize({ ip, prefixLength }: InterfaceAddress): string {
  return prefixLength === ip.length * 8 ? printed(ip) : `${printed(ip)}/${prefixLength}`;
}

const toNumber = (ip: Bytes): bigint => ip.reduce((sum, byte) => sum * 256n + BigInt(byte), 0n);

function toIp(value: bigint, bits: number): Bytes {
  const ip = new Uint8Array(bits / 8);
  for (let at = ip.length - 1, rest = value; at >= 0; at--, rest /= 256n) ip[at] = Number(rest % 256n);
  return ip;
}
