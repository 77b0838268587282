/** Finds a setting that one source gives twice, under its old name and its new one. */
import type { Settings } from "./decode.ts";
import { renamedKeys } from "./keys.ts";

const commonTlsKeys = [
  "ca_file",
  "ca_path",
  "cert_file",
  "key_file",
  "verify_incoming",
  "verify_outgoing",
  "verify_server_hostname",
];

/** Each new name with an old one that it overrides. */
const namePairs: readonly (readonly [string, string])[] = [
  ...renamedKeys,
  ...commonTlsKeys.map((key) => [`tls.defaults.${key}`, key] as const),
  ["tls.https.verify_incoming", "verify_incoming_https"],
  ["tls.internal_rpc.verify_incoming", "verify_incoming_rpc"],
  ["tls.internal_rpc.verify_server_hostname", "verify_server_hostname"],
  ["primary_datacenter", "acl_datacenter"],
  ["acl.default_policy", "acl_default_policy"],
  ["acl.down_policy", "acl_down_policy"],
  ["acl.enable_key_list_policy", "acl_enable_key_list_policy"],
  ["acl.enable_token_replication", "enable_acl_replication"],
  ["acl.token_ttl", "acl_ttl"],
  ["acl.tokens.agent", "acl_agent_token"],
  ["acl.tokens.agent_master", "acl_agent_master_token"],
  ["acl.tokens.agent_recovery", "acl_agent_master_token"],
  ["acl.tokens.default", "acl_token"],
  ["acl.tokens.initial_management", "acl_master_token"],
  ["acl.tokens.master", "acl_master_token"],
  ["acl.tokens.replication", "acl_replication_token"],
];

/** Returns an error for each value that would be dropped. It shows none: some are secrets. */
export function supersededValueErrors(settings: Settings): readonly string[] {
  // Templates write "" for a setting that has no value.
  const isSet = (key: string): boolean => (settings.get(key) ?? "") !== "";
  return namePairs
    .filter(([newName, oldName]) => isSet(newName) && isSet(oldName) && settings.get(newName) !== settings.get(oldName))
    .map(([newName, oldName]) => `${oldName} is an old name of ${newName}, and the two have different values. Remove one`);
}
