/** The warnings about security that an agent logs once, at its start. */

import type { AgentConfig, ListenAddress } from "../config/config.ts";
import { isLoopback } from "../formats/go/ip.ts";

/** Undefined if the agent listens only on loopback, or has both ACLs and TLS. */
export function exposureWarning(config: AgentConfig): string | undefined {
  const { acl, tls } = config;
  const isMemberOpen = ![config.bindAddr, config.serfLanBind, ...(config.server ? [config.serfWanBind] : [])].every(isLoopback);
  const isHttpOpen = config.httpAddrs.some(isOpen);
  if (!isMemberOpen && !isHttpOpen && ![...config.httpsAddrs, ...config.dnsAddrs, ...config.dnsTlsAddrs].some(isOpen))
    return undefined;
  const hasRpcTls = tls.verifyOutgoing && (!config.server || tls.rpc.verifyIncoming);
  const lacks = [
    ...(acl.isEnabled && acl.defaultPolicy === "deny" ? [] : ["ACLs that deny by default"]),
    ...(isMemberOpen && !hasRpcTls ? ["TLS between agents"] : []),
    ...(isHttpOpen ? ["TLS for the HTTP API"] : []),
  ];
  if (lacks.length === 0) return undefined;
  return (
    `This agent listens beyond loopback without ${lacks.join(", and without ")}. Others may be able to read and change its data. ` +
    "`consul tls init` sets up a secure cluster; docs/guides/secure-running-cluster.md shows how to secure a running one"
  );
}

export const missingAgentTokenWarning =
  "This agent has no agent token, so ACLs may refuse the updates of its node, and hide all names from its DNS. " +
  "Start it with a join code from `consul invite`, or set acl.tokens.agent and acl.tokens.dns";

function isOpen(address: ListenAddress): boolean {
  return "host" in address && !isLoopback(address.host);
}
