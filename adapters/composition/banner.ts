/** The table that `consul agent` prints at its start. */

import type { AgentConfig, ListenAddress } from "../../core/config/config.ts";
import { isAnyAddress } from "../../core/config/network.ts";
import { formatAddress } from "../../core/ports/net.ts";
import { proconsulVersion } from "../../core/version.ts";

const defaultApiAddress = "http://127.0.0.1:8500";

/** Scripts read Consul's rows, so ours come after them, and none of ours has "Version" in it. */
export function banner(config: AgentConfig, nodeId: string, runtime: string): string {
  const port = (addresses: readonly ListenAddress[], given: number): number => (addresses.length === 0 ? -1 : given);
  const clients = config.clientAddrs.join(" ");
  const lines = [
    ["Version", `'${config.reportedVersion}'`],
    ["Node ID", `'${nodeId}'`],
    ["Node name", `'${config.nodeName}'`],
    ["Datacenter", `'${config.datacenter}' (Segment: '${config.server ? "<all>" : ""}')`],
    ["Server", `${config.server} (Bootstrap: ${config.bootstrap})`],
    [
      "Client Addr",
      `[${clients}] (HTTP: ${port(config.httpAddrs, config.ports.http)}, HTTPS: ${port(config.httpsAddrs, config.ports.https)}, gRPC: ${config.ports.grpc}, DNS: ${port(config.dnsAddrs, config.ports.dns)})`,
    ],
    ["Cluster Addr", `${config.advertiseAddr} (LAN: ${config.ports.serfLan}, WAN: ${config.ports.serfWan})`],
    [
      "Encrypt",
      `Gossip: ${config.encrypt !== ""}, TLS-Outgoing: ${config.tls.verifyOutgoing}, TLS-Incoming: ${config.tls.rpc.verifyIncoming}, ` +
        `Auto-Encrypt-TLS: ${config.autoEncrypt.tls || config.autoEncrypt.allowTls}`,
    ],
    ["ACL Enabled", `${config.acl.isEnabled}`],
  ];
  if (config.atlasInfrastructure !== "")
    lines.push(["Atlas", `(Infrastructure: '${config.atlasInfrastructure}' Join: ${config.atlasJoin})`]);
  lines.push(["Runtime", runtime], ["Proconsul", `'${proconsulVersion}'`]);
  const ui = uiLocation(config);
  if (ui !== undefined) lines.push(["Web UI", ui]);
  const rows = lines.map(([name, value]) => `${(name as string).padStart(18)}: ${value}`);
  return `${rows.join("\n")}\n\n==> Log data will now stream in as it occurs:\n\n`;
}

/** The most important rows of the banner, as the fields of a log line. */
export function bannerFields(config: AgentConfig, nodeId: string, runtime: string): Readonly<Record<string, unknown>> {
  return {
    version: config.reportedVersion,
    proconsul: proconsulVersion,
    runtime,
    node_id: nodeId,
    node_name: config.nodeName,
    datacenter: config.datacenter,
    server: config.server,
    advertise_addr: config.advertiseAddr,
    web_ui: uiLocation(config),
  };
}

/**
 * The sentences that end the start-up of `npm start`. `consul` is the command that runs the command
 * line interface.
 */
export function nextSteps(config: AgentConfig, consul: string): string[] {
  const steps: string[] = [];
  const ui = uiLocation(config);
  if (ui !== undefined) steps.push(`Open the web UI: ${ui}`);

  const api = localApiAddress(config);
  if (api !== undefined) {
    const flag = api === defaultApiAddress ? "" : ` -http-addr=${api}`;
    steps.push(`In another terminal, try: ${consul} members${flag}`);
  }
  return steps;
}

/** Where a browser on this machine finds the web UI. Undefined if the agent does not serve it. */
function uiLocation(config: AgentConfig): string | undefined {
  const { ui, uiDir, uiContentPath } = config;
  const api = localApiAddress(config);
  if ((!ui && uiDir === "") || api === undefined) return undefined;
  return api.startsWith("unix:") ? `${uiContentPath} at ${api}` : `${api}${uiContentPath}`;
}

/** The URL at which a program on this machine reaches the HTTP API, if the agent serves it. */
function localApiAddress({ httpAddrs, httpsAddrs }: AgentConfig): string | undefined {
  const listeners = [...httpAddrs.map((at) => ({ scheme: "http", at })), ...httpsAddrs.map((at) => ({ scheme: "https", at }))];
  // A browser cannot open a Unix socket, so any port is preferred.
  const chosen = listeners.find(({ at }) => "port" in at) ?? listeners[0];
  if (chosen === undefined) return undefined;
  const { scheme, at } = chosen;
  if ("path" in at) return `unix://${at.path}`;
  // Browsers refuse 0.0.0.0 and [::].
  const host = !isAnyAddress(at.host) ? at.host : at.host.includes(":") ? "::1" : "127.0.0.1";
  return `${scheme}://${formatAddress({ host, port: at.port })}`;
}
