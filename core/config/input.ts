/** The type of a configuration that a program gives. It is derived from the table of keys. */

import type { CheckDefinitionInput, ServiceDefinitionInput } from "./definitions-from-code.ts";
import type { PluginSettings } from "./plugins.ts";
import type { TypeByKey } from "./schema/keys.ts";

/** The keys of a configuration file. */
export interface ConfigInput extends ConfigSection<""> {
  /** The settings of plugins, by the name of a plugin object or by the module to load. */
  readonly plugins?: Readonly<Record<string, PluginSettings>> | readonly string[];
  // These three belong to our optional plugins, which core cannot import.
  /** Makes this agent a read-only replica of the cluster at `address` (docs/guides/follow.md). */
  readonly follow?: SectionKeys<"address" | "token", string> & SectionKeys<"kv_prefixes" | "services", readonly string[]>;
  /** Syncs the endpoints of Kubernetes Services into the catalog (docs/guides/kubernetes.md). */
  readonly kubernetes_sync?: { readonly enabled: boolean } & SectionKeys<"kubeconfig" | "node_name", string> &
    SectionKeys<"namespaces" | "watch_namespaces" | "shared_services", readonly string[]>;
  /**
   * Saves a snapshot to `path` every `interval`, such as "1h", and keeps the newest `retain` of
   * them. A `retain` of 0 keeps all (docs/guides/snapshot-schedule.md).
   */
  readonly snapshot_schedule?: SectionKeys<"interval" | "path", string> & {
    readonly retain?: number;
    readonly s3?: SectionKeys<
      "endpoint" | "region" | "access_key_id" | "secret_access_key" | "session_token" | "kms_key",
      string
    > &
      SectionKeys<"server_side_encryption" | "enable_kms" | "allow_http", boolean>;
  };
}

type SectionKeys<Name extends string, Value> = { readonly [Key in Name]?: Value | undefined };

type ConfigSection<Prefix extends string> = {
  readonly [Name in NameAfter<Prefix, keyof TypeByKey> as Name extends `${infer List}[]`
    ? List
    : Name extends "*"
      ? string
      : Name]?: ConfigValue<`${Prefix}${Name}`> | undefined;
};

/** A dot before a digit belongs to the name. */
type NameAfter<Prefix extends string, Key> = Key extends `${Prefix}${infer Rest}`
  ? Rest extends `${infer Name}.${infer Tail}`
    ? Tail extends `${number}`
      ? Rest
      : Name
    : Rest
  : never;

type ConfigValue<Key extends string> = Key extends keyof TypeByKey
  ? ValueByType[TypeByKey[Key]]
  : Key extends `${string}[]`
    ? readonly ConfigSection<`${Key}.`>[]
    : ConfigSection<`${Key}.`>;

interface ValueByType extends Record<"int" | "uint" | "uint64" | "float", number>, Record<"string" | "duration", string> {
  bool: boolean;
  /** Allows `retry_join: [agent.joinAddress]`. An undefined item is rejected at run time. */
  strings: readonly (string | undefined)[];
  map: Readonly<Record<string, string>>;
  object: object;
  objects: readonly object[];
  check: CheckDefinitionInput;
  checks: readonly CheckDefinitionInput[];
  service: ServiceDefinitionInput;
  services: readonly ServiceDefinitionInput[];
}
