/**
 * The limits that a configuration sets: `http_config.block_endpoints` and
 * `http_config.allow_write_http_from`.
 */
import type { AgentConfig } from "../config/config.ts";
import { inNetworks, parseUnmappedIp } from "../go/ip.ts";

/** Returns true if one of the configured prefixes blocks the path. */
export function isBlocked(config: AgentConfig, path: string): boolean {
  for (const prefix of config.http.blockEndpoints) if (path.startsWith(prefix)) return true;
  return false;
}

/**
 * Returns true for every read, and for writes from the configured networks. `address` is the IP
 * address of the client, or "" on a Unix socket.
 */
export function mayWrite(config: AgentConfig, method: string, address: string): boolean {
  const allowed = config.http.allowWriteHttpFrom;
  if (allowed.length === 0 || isReadMethod(method)) return true;
  const ip = parseUnmappedIp(address);
  return ip !== undefined && inNetworks(ip, allowed);
}

/** True for the methods that change nothing. */
export function isReadMethod(method: string): boolean {
  return method === "GET" || method === "HEAD" || method === "OPTIONS";
}
