/** The agent's own ports and addresses: where it listens, and how others reach it. */

import type { StringMap } from "../base/types/json.ts";
import { parseIp } from "../formats/go/ip.ts";
import { detectAdvertiseAddress, expandAddresses, type NetworkInterfaceSource } from "./addresses/addresses.ts";
import type { AgentConfig } from "./config.ts";
import { configError, noAddressMessage, type Values } from "./schema/values.ts";

export const portMax = 65535;

/** Port 0 means "off", as in Consul, unless the caller asked for free ports. */
export function portsOf(values: Values, freePorts: boolean): AgentConfig["ports"] {
  const port = (name: string, zero = freePorts ? 0 : -1): number => {
    const given = values.number(`ports.${name}`);
    if (given > portMax) values.errors.push(`ports.${name}: invalid port: ${given}`);
    return given === 0 ? zero : Math.max(given, -1);
  };
  /** Programs look up these ports in `/v1/agent/self`, and nothing listens there. */
  const unserved = (name: string): number => {
    port(name);
    return -1;
  };
  const ports = {
    dns: port("dns"),
    dnsTls: port("dns_tls"),
    http: port("http"),
    https: port("https"),
    server: port("server"),
    serfLan: port("serf_lan"),
    serfWan: port("serf_wan"),
    grpc: unserved("grpc"),
    sidecarMin: port("sidecar_min_port", -1),
    sidecarMax: port("sidecar_max_port", -1),
  };
  for (const name of ["proxy", "sidecar", "expose"]) {
    if (values.number(`ports.${name}_max_port`) >= values.number(`ports.${name}_min_port`)) continue;
    throw configError(
      `${name}_min_port must be less than ${name}_max_port. To disable, set both to zero.`,
      `ports.${name}_min_port`,
    );
  }
  return ports;
}

type OwnAddresses = Pick<
  AgentConfig,
  "bindAddr" | "advertiseAddr" | "advertiseAddrWan" | "serfLanBind" | "serfWanBind" | "taggedAddresses"
>;

export function bindAndAdvertiseAddresses(values: Values, host: NetworkInterfaceSource): OwnAddresses {
  const bindAddr = bindAddress(values, host);
  const ipv6 = bindAddr.includes(":");
  const ownFamily = values.text("advertise_addr") || values.text(ipv6 ? "advertise_addr_ipv6" : "advertise_addr_ipv4");
  const given = values.ip("advertise_addr", ownFamily);
  if (given === undefined && isAnyAddress(bindAddr) && ownFamily.includes("{{") && values.errors.length === 0)
    throw configError(`Advertise address cannot be 0.0.0.0, :: or [::]: ${noAddressMessage(ownFamily)}`, "advertise_addr");
  const advertiseAddr = given ?? (isAnyAddress(bindAddr) && ownFamily === "" ? detect(bindAddr, host) : bindAddr);
  const v6 = advertiseAddr.includes(":");
  const advertiseAddrWan =
    values.ip(
      "advertise_addr_wan",
      values.text("advertise_addr_wan") || values.text(v6 ? "advertise_addr_wan_ipv6" : "advertise_addr_wan_ipv4"),
    ) ?? advertiseAddr;
  return {
    bindAddr,
    advertiseAddr,
    advertiseAddrWan,
    serfLanBind: values.ip("serf_lan") ?? bindAddr,
    serfWanBind: values.ip("serf_wan") ?? bindAddr,
    taggedAddresses: taggedAddresses(values, advertiseAddr, advertiseAddrWan),
  };
}

/**
 * If the text is no address, Consul reports only that there is none, also if a template is wrong.
 * Here a template's own problem is shown.
 */
function bindAddress(values: Values, host: NetworkInterfaceSource): string {
  const text = values.text("bind_addr");
  const errors: string[] = [];
  const addresses = expandAddresses("bind_addr", text, host, errors);
  const [address] = addresses;
  if (address === undefined && text.includes("{{"))
    throw configError(errors[0] ?? `bind_addr cannot be empty: ${noAddressMessage(text)}`);
  if (address === undefined) throw configError("bind_addr cannot be empty");
  if (addresses.length > 1)
    throw configError("bind_addr cannot contain multiple addresses. Use 'addresses.{dns,http,https}' instead.");
  if ("path" in address) throw configError("bind_addr cannot be a unix socket");
  return address.host;
}

function detect(bindAddr: string, host: NetworkInterfaceSource): string {
  const found = detectAdvertiseAddress(bindAddr.includes(":") ? 6 : 4, host);
  if (found.kind === "error") throw configError(found.error);
  return found.address;
}

const familyKeys: Readonly<Record<string, string>> = {
  lan_ipv4: "advertise_addr_ipv4",
  lan_ipv6: "advertise_addr_ipv6",
  wan_ipv4: "advertise_addr_wan_ipv4",
  wan_ipv6: "advertise_addr_wan_ipv6",
};

/**
 * The node's tagged addresses. Tags from the configuration file are kept unless a detected address
 * has the same tag. A tag such as `lan_ipv4` exists only if there is an address of that family.
 */
function taggedAddresses(values: Values, lan: string, wan: string): StringMap {
  const family = (address: string): string => (address.includes(":") ? "ipv6" : "ipv4");
  const detected: Record<string, string> = { lan, [`lan_${family(lan)}`]: lan, wan, [`wan_${family(wan)}`]: wan };
  for (const [tag, key] of Object.entries(familyKeys)) {
    const address = values.ip(key);
    if (address === undefined) continue;
    detected[tag] = address;
    // The WAN address defaults to the LAN address of the same family.
    detected[tag.replace("lan", "wan")] ??= address;
  }
  const given = Object.entries(values.map("tagged_addresses")).map(([tag, text]) => [
    tag,
    values.filled(`tagged_addresses.${tag}`, text),
  ]);
  return { ...Object.fromEntries(given), ...detected };
}

/** True for 0.0.0.0 and ::, in any notation. */
export function isAnyAddress(address: string): boolean {
  return parseIp(address)?.every((byte) => byte === 0) ?? false;
}
