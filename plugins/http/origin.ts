/**
 * Keeps foreign web pages away from the API. Every page that a user opens can reach an agent on
 * loopback, in two ways:
 *
 *   it rebinds its own name to the agent's address, and reads and writes    ─► the rule for Host
 *   it sends a write to the agent's address, without seeing the answer      ─► the rule for Origin
 *
 * Both rules rest on headers that a page can neither forge nor remove. Other programs can say any
 * Host and Origin, so refusing them would protect nothing. docs/reference/trust.md has the whole
 * table.
 */

import { oneLine } from "../../core/base/text/one-line.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { parseIp } from "../../core/formats/go/ip.ts";
import type { DirectRequest } from "../../core/ports/http.ts";
import { isReadMethod } from "./access.ts";
import { textReply } from "./reply.ts";
import type { HttpReply } from "./route.ts";

type RequestHead = Pick<DirectRequest, "method" | "header">;

const shownLengthMax = 300;

/** Returns the refusal for a request of a foreign page. `scheme` is that of the listener. */
export function checkRequestOrigin(config: AgentConfig, request: RequestHead, scheme: "http" | "https"): HttpReply | undefined {
  if (!mayBeBrowser(request)) return undefined;
  const name = hostName(request.header("host") ?? "");
  // A rebound name does not get through a handshake, because the certificate lacks it.
  if (scheme === "http" && !cameThroughTls(request) && !isOwnName(config, name))
    return forbiddenReply("Browsers may not use this agent under the name", name, "allowed_hosts");
  const origin = request.header("origin")?.toLowerCase();
  if (isReadMethod(request.method) || isSameOrigin(request, origin) || isAllowedOrigin(config, origin)) return undefined;
  return forbiddenReply("This agent rejects cross-origin writes from the origin", origin ?? "null", "allowed_origins");
}

/**
 * A page may replace User-Agent and Accept-Language, but it cannot remove the latter, and it has no
 * say in Accept-Encoding and Sec-*. The `fetch` of Node and Deno sends Accept-Language, too. Node's
 * sends Sec-Fetch-Mode without Sec-Fetch-Site, and Deno's offers other encodings. A Firefox whose
 * user has chosen no language still sends Priority, which a page cannot remove either.
 */
function mayBeBrowser(request: RequestHead): boolean {
  if (request.header("origin") !== undefined || request.header("sec-fetch-site") !== undefined) return true;
  if (request.header("user-agent")?.includes("Gecko") || request.header("priority") !== undefined) return true;
  if (request.header("accept-language") === undefined || request.header("sec-fetch-mode") !== undefined) return false;
  return /deflate|identity/.test(request.header("accept-encoding") ?? "");
}

/** Browsers send Sec-Fetch-Site only to HTTPS and loopback, so a proxy has terminated TLS. */
function cameThroughTls(request: RequestHead): boolean {
  return request.header("sec-fetch-site") !== undefined && !request.header("origin")?.startsWith("http:");
}

function hostName(host: string): string {
  return host
    .toLowerCase()
    .replace(/:\d*$/, "")
    .replace(/^\[(.*)\]$|\.$/, "$1");
}

/** Names that cannot be registered in the public DNS: one label, or a domain for private use. */
const privateName = /^[^.]*$|\.(?:localhost|local|localdomain|internal|home\.arpa|lan|home|corp|svc)$/;

/** Other names in the agent's domain do not count, because any service can point its own here. */
function isOwnName({ http, nodeName, datacenter, domain, altDomain }: AgentConfig, name: string): boolean {
  if (parseIp(name) !== undefined) return true;
  const inDomain = ["consul.service", `${nodeName}.node`].flatMap((own) => [
    `${own}.${domain}`,
    `${own}.${datacenter}.${domain}`,
  ]);
  if ([nodeName, ...inDomain].map(hostName).includes(name)) return true;
  const isInDomain = [domain, altDomain].some((own) => own !== "" && name.endsWith(`.${hostName(own)}`));
  if (privateName.test(name) && !isInDomain) return true;
  return http.allowedHosts.some((allowed) => (allowed.startsWith("*") ? name.endsWith(allowed.slice(1)) : name === allowed));
}

/**
 * A proxy may have replaced Host. The two X- headers then tell, because a foreign page can send
 * them only if the agent's CORS headers allow it.
 */
function isSameOrigin(request: RequestHead, origin: string | undefined): boolean {
  const site = request.header("sec-fetch-site");
  if (site !== undefined) return site === "same-origin" || site === "none";
  if (origin === undefined || request.header("x-requested-with") === "console") return true;
  const hosts = [request.header("host"), request.header("x-forwarded-host")?.split(",")[0]];
  return hosts.some((host) => host !== undefined && origin.endsWith(`://${host.trim().toLowerCase()}`));
}

/** CORS headers that allow methods are how Consul's users open the API to a page, so they count. */
function isAllowedOrigin({ http }: AgentConfig, origin = "null"): boolean {
  const headers = new Map(Object.entries(http.responseHeaders).map(([name, value]) => [name.toLowerCase(), value]));
  const byCors = headers.has("access-control-allow-methods") ? headers.get("access-control-allow-origin") : undefined;
  return [...http.allowedOrigins, byCors].some((allowed) => allowed === "*" || allowed === origin);
}

function forbiddenReply(claim: string, value: string, key: string): HttpReply {
  const remedy = `If it is yours, add it to http_config.${key} and reload. ["*"] switches this check off.`;
  return textReply(403, `${claim} "${oneLine(value, shownLengthMax)}". ${remedy}`, ["X-Content-Type-Options", "nosniff"]);
}
