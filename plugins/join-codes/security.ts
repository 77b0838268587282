/**
 * The ACL and TLS settings that a join code provides. A client gets the CAs and an agent token,
 * with which `auto_encrypt` fetches its certificate. A server gets only settings: its certificate
 * lets it bypass all ACLs, so that must come from the holder of the CA's key.
 */

import type { Setting, Settings } from "../../core/config/schema/decode.ts";
import { Values } from "../../core/config/schema/values.ts";
import { buildTlsAndAutoEncrypt } from "../../core/config/tls.ts";
import type { Host } from "../../core/interfaces/plugin/mod.ts";
import type { JoinGrant } from "../shared/join-code-exchange.ts";

export interface AclAndTlsNeeds {
  readonly isServer: boolean;
  readonly wantsToken: boolean;
  readonly wantsCertificate: boolean;
  readonly wantsAuthorities: boolean;
  readonly tlsError: string | undefined;
}

const serverTlsError =
  "a join code brings no certificate for a server. Make one with `consul tls cert create -server`, " +
  "and give it to this agent as cert_file and key_file";
const noDataDirError = "this agent has no data directory for the cluster's CA. Give it one, or ca_file";

export function aclAndTlsNeedsOf(settings: Settings, host: Host, hasDataDir: boolean): AclAndTlsNeeds {
  const values = new Values(settings, host);
  const { tls, autoEncrypt } = buildTlsAndAutoEncrypt(values, []);
  const isServer = values.flag("server");
  const wantsCertificate = !autoEncrypt.tls && tls.rpc.certFile === "";
  const wantsAuthorities = tls.rpc.caFile === "" && tls.rpc.caPath === "";
  const storageError = wantsAuthorities && !hasDataDir ? noDataDirError : undefined;
  return {
    isServer,
    wantsToken: !isServer && values.text("acl.tokens.agent") === "" && values.text("acl_agent_token") === "",
    wantsCertificate,
    wantsAuthorities,
    tlsError: isServer && wantsCertificate ? serverTlsError : storageError,
  };
}

/** Returns values by their keys in the configuration. `node` is the name that was asked for. */
export function aclAndTlsConfigFromGrant({ acl, tls }: JoinGrant, needs: AclAndTlsNeeds, node: string): Record<string, Setting> {
  const { isServer } = needs;
  return {
    // A server without these would not enforce ACLs.
    ...(acl && { "acl.enabled": true, acl_default_policy: acl.defaultPolicy, primary_datacenter: acl.primaryDatacenter }),
    // DNS answers with the issued token, so it must not open together with the API.
    ...(acl?.issuesAgentTokens && { "addresses.dns": "127.0.0.1" }),
    ...(acl?.issuesAgentTokens && isServer && { "acl.issue_agent_tokens": true }),
    // The token fits this name only, and a host name may change.
    ...(acl?.agentToken && { node_name: node, "acl.tokens.agent": acl.agentToken, "acl.tokens.dns": acl.agentToken }),
    // Otherwise a restart would bring back the issued token after an operator has replaced it.
    ...(acl?.agentToken && { "acl.enable_token_persistence": true }),
    ...(tls && {
      domain: tls.domain,
      verify_outgoing: true,
      verify_server_hostname: tls.verifyServerHostname,
      ...(isServer
        ? { verify_incoming_rpc: true, "auto_encrypt.allow_tls": tls.signs }
        : { "auto_encrypt.tls": needs.wantsCertificate }),
    }),
  };
}
