/** The type of a configuration that a program gives. */

import type { ConfigKeys } from "./input-keys.ts";
import type { PluginSettings } from "./plugins.ts";

/** The keys of a configuration file, including the blocks of plugins. */
export interface ConfigInput extends ConfigKeys {
  /** The settings of plugins, by the name of a plugin object or by the module to load. */
  readonly plugins?: Readonly<Record<string, PluginSettings>> | readonly string[];
  // These three belong to our optional plugins, which core cannot import.
  /** Makes this agent a read-only replica of the cluster at `address` (docs/guides/follow.md). */
  readonly follow?: {
    readonly address?: string | undefined;
    readonly token?: string | undefined;
    readonly kv_prefixes?: readonly string[] | undefined;
    readonly services?: readonly string[] | undefined;
  };
  /** Syncs the endpoints of Kubernetes Services into the catalog (docs/guides/kubernetes.md). */
  readonly kubernetes_sync?: {
    readonly enabled: boolean;
    readonly kubeconfig?: string | undefined;
    readonly node_name?: string | undefined;
    readonly namespaces?: readonly string[] | undefined;
    readonly watch_namespaces?: readonly string[] | undefined;
    readonly shared_services?: readonly string[] | undefined;
  };
  /**
   * Saves a snapshot to `path` every `interval`, such as "1h", and keeps the newest `retain` of
   * them. A `retain` of 0 keeps all (docs/guides/backup.md).
   */
  readonly snapshot_schedule?: {
    readonly interval?: string | undefined;
    readonly path?: string | undefined;
    readonly retain?: number | undefined;
    readonly s3?: {
      readonly endpoint?: string | undefined;
      readonly region?: string | undefined;
      readonly access_key_id?: string | undefined;
      readonly secret_access_key?: string | undefined;
      readonly session_token?: string | undefined;
      readonly kms_key?: string | undefined;
      readonly server_side_encryption?: boolean | undefined;
      readonly enable_kms?: boolean | undefined;
      readonly force_path_style?: boolean | undefined;
      readonly allow_http?: boolean | undefined;
    };
  };
}
