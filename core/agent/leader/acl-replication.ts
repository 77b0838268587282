/**
 * The leader of a secondary datacenter keeps a copy of the primary's policies and roles, and with
 * `enable_token_replication` of its global tokens.
 */
import type { AclReplication } from "../../api/acl-admin.ts";
import { isPrimary } from "../../config/acl.ts";
import { AclCopy, type AclCopyOptions, type CopiedTable } from "./acl-copy.ts";
import { Replication, type ReplicationOptions } from "./replication.ts";

export type AclReplicatorOptions = AclCopyOptions & ReplicationOptions;

export class AclReplicator {
  readonly #config: ReplicationOptions["config"];
  readonly #replication: Replication<CopiedTable>;

  constructor(options: AclReplicatorOptions) {
    this.#config = options.config;
    this.#replication = new Replication(options, "ACL", (asking) => new AclCopy(options, asking));
  }

  /** Undefined if this datacenter copies nothing. */
  status(): AclReplication | undefined {
    const { isEnabled, primaryDatacenter: source, replicatesTokens: includesTokens } = this.#config.acl;
    if (!isEnabled || isPrimary(this.#config)) return undefined;
    return { indexes: { policies: 0, roles: 0, tokens: 0 }, ...this.#replication.status(), source, includesTokens };
  }

  start(): void {
    if (this.#config.acl.isEnabled) this.#replication.start();
  }

  stop(): void {
    this.#replication.stop();
  }
}
