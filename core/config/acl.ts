/** The section `acl`, and the flat keys from before Consul 1.4, over which it wins. */
import type { Millis } from "../base/types/ids.ts";
import type { Values } from "./schema/values.ts";

export type AgentTokenKind =
  | "default" //        requests that bring no token
  | "agent" //          the agent's own node, its coordinate, remote execution
  | "recovery" //       accepted by this agent alone, also without servers; never sent
  | "replication" //    reading from the primary datacenter
  | "registration" //   services and checks in files that name no token
  | "dns";

export interface AclConfig {
  readonly isEnabled: boolean;
  /** Holds the policies, the roles and the global tokens. The agent's own unless one is named. */
  readonly primaryDatacenter: string;
  readonly defaultPolicy: "allow" | "deny";
  /** `default_intention_policy`, which also holds without ACLs. */
  readonly intentionPolicy: "allow" | "deny" | "";
  /** Decides while the servers that know a token cannot be reached. */
  readonly downPolicy: "allow" | "deny" | "extend-cache" | "async-cache";
  /** How long an agent relies on a record that it had to ask for. */
  readonly tokenTtl: Millis;
  readonly policyTtl: Millis;
  readonly roleTtl: Millis;
  /** Listing keys needs "list" on the prefix. */
  readonly demandsKeyList: boolean;
  readonly replicatesTokens: boolean;
  readonly persistsTokens: boolean;
  /** This server makes an agent token for itself, and one for each client with a join code. */
  readonly issuesAgentTokens: boolean;
  /** The leader of the primary datacenter makes a management token of this secret; "" for none. */
  readonly initialManagement: string;
  /** Secrets; "" for none. */
  readonly tokens: Readonly<Record<AgentTokenKind, string>>;
}

type Placed = { readonly acl: AclConfig; readonly datacenter: string };

export function isPrimaryDatacenter({ acl, datacenter }: Placed): boolean {
  return acl.primaryDatacenter === datacenter;
}

/** Whether the servers of this datacenter have tokens in their catalog. */
export function datacenterStoresTokens(config: Placed): boolean {
  return isPrimaryDatacenter(config) || config.acl.replicatesTokens;
}

/** Decides about a connection to which no intention applies. */
export function defaultIntentionAction({ intentionPolicy, isEnabled, defaultPolicy }: AclConfig): "allow" | "deny" {
  return intentionPolicy || (isEnabled ? defaultPolicy : "allow");
}

const roleTtlDefault: Millis = 30_000;

/** validate.ts refuses other words for the policies. */
export function buildAclConfig(values: Values): AclConfig {
  const first = (...keys: readonly string[]): string => keys.map((key) => values.text(key)).find((text) => text !== "") ?? "";
  const ttl = (key: string, missing: Millis): Millis => (values.text(key) === "" ? missing : values.millis(key));
  return {
    isEnabled: values.flag("acl.enabled", values.text("acl_datacenter") !== ""),
    primaryDatacenter: first("primary_datacenter", "acl_datacenter", "datacenter").toLowerCase(),
    defaultPolicy: first("acl.default_policy", "acl_default_policy") as AclConfig["defaultPolicy"],
    intentionPolicy: values.text("default_intention_policy") as AclConfig["intentionPolicy"],
    downPolicy: first("acl.down_policy", "acl_down_policy") as AclConfig["downPolicy"],
    tokenTtl: ttl("acl.token_ttl", values.millis("acl_ttl")),
    policyTtl: values.millis("acl.policy_ttl"),
    roleTtl: ttl("acl.role_ttl", roleTtlDefault),
    demandsKeyList: values.flag("acl.enable_key_list_policy", values.flag("acl_enable_key_list_policy")),
    replicatesTokens: values.flag(
      "acl.enable_token_replication",
      values.flag("enable_acl_replication") || values.text("acl_replication_token") !== "",
    ),
    persistsTokens: values.flag("acl.enable_token_persistence"),
    issuesAgentTokens: values.flag("acl.issue_agent_tokens"),
    initialManagement: first("acl.tokens.master", "acl_master_token"),
    tokens: {
      default: first("acl.tokens.default", "acl_token"),
      agent: first("acl.tokens.agent", "acl_agent_token"),
      recovery: first("acl.tokens.agent_master", "acl_agent_master_token"),
      replication: first("acl.tokens.replication", "acl_replication_token"),
      registration: values.text("acl.tokens.config_file_service_registration"),
      dns: values.text("acl.tokens.dns"),
    },
  };
}
