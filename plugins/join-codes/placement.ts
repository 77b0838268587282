/**
 * Chooses a new agent's bind address. On the issuer's own machine, where people try things out, it
 * also chooses ports and a name that the agents there do not have.
 */

import type { Settings } from "../../core/config/schema/decode.ts";
import { defaultSettings } from "../../core/config/schema/defaults.ts";
import { parseHttpUrl } from "../../core/formats/go/http-url.ts";
import { parseUnmappedIp, specialNetworks } from "../../core/formats/go/ip.ts";
import { type Address, AgentError, type Host, inNetworks, type Millis, type Streams } from "../../core/interfaces/plugin/mod.ts";
import { type Issuer, isOnLoopback } from "../shared/join-code.ts";
import type { EnrollRuntime } from "./redeem.ts";

const portKeys = ["ports.http", "ports.dns", "ports.server", "ports.serf_lan", "ports.serf_wan"];
/** The second agent of a machine gets 8510 for 8500, the third 8520. */
const shiftStep = 10;
/** Beyond this, the HTTP ports would collide with the DNS ports. */
const shiftMax = 90;
const routeTimeout: Millis = 3000;
const loopback = "127.0.0.1";

/** Returns values by their keys in the configuration. */
export async function chooseAddressPortsAndName(
  issuer: Issuer,
  settings: Settings,
  runtime: EnrollRuntime,
): Promise<Record<string, string | number>> {
  const { host, streams, crypto } = runtime;
  const target = issuer.kind === "server" ? issuer.address : parseHttpUrl(issuer.url);
  const isIssuerLocal = isOnLoopback(issuer) || isOwnAddress(target.host, host);
  if (!isIssuerLocal) {
    const address = await addressTowards(target, streams);
    // The way to a rendezvous may lead through the internet, where gossip does not belong.
    const isSuitable = address !== undefined && (issuer.kind === "server" || isPrivate(address));
    // With an advertised address, Consul's default of all interfaces is sure to include it.
    return isSuitable && !settings.has("advertise_addr") ? { bind_addr: address } : {};
  }
  const address = isOwnAddress(target.host, host) ? target.host : loopback;
  const keys = portKeys.filter((key) => !settings.has(key));
  // An issuing server on this machine probably has the default ports and node name.
  for (let shift = issuer.kind === "server" ? shiftStep : 0; shift <= shiftMax; shift += shiftStep) {
    const ports = Object.fromEntries(keys.map((key) => [key, Number(defaultSettings.get(key)) + shift]));
    const wanted = Object.values(ports).flatMap((port) => [address, loopback].map((at) => ({ host: at, port })));
    if (!(await areFree(wanted, streams))) continue;
    const name = shift === 0 ? {} : { node_name: `${host.hostname()}-${crypto.randomBytes(2).toHex()}` };
    return { bind_addr: address, ...ports, ...name };
  }
  throw new AgentError("config-invalid", {
    message:
      "Cannot find free ports for one more agent. Set -http-port, -dns-port, -server-port, -serf-lan-port and -serf-wan-port",
  });
}

export function isOwnAddress(address: string, host: Host): boolean {
  return host.interfaces().some((own) => own.address === address);
}

function isPrivate(address: string): boolean {
  const ip = parseUnmappedIp(address);
  return ip !== undefined && inNetworks(ip, specialNetworks);
}

/** The address from which this machine reaches `target`. Undefined without a direct route. */
async function addressTowards(target: Address, streams: Streams): Promise<string | undefined> {
  const stream = await streams.connect(target, { timeout: routeTimeout }).catch(() => undefined);
  const address = stream?.local.host;
  stream?.abort(new AgentError("closed", { message: "Probe connection closed after finding the local address" }));
  return address;
}

async function areFree(addresses: readonly Address[], streams: Streams): Promise<boolean> {
  try {
    for (const address of addresses) await (await streams.listen(address, () => {})).close();
    return true;
  } catch {
    return false;
  }
}
