/**
 * The leader of a secondary datacenter keeps a copy of the primary's policies and roles, and with
 * `enable_token_replication` of its global tokens. One round makes the copy equal to the original:
 *
 *   read:    tokens ──► roles ──► policies
 *   write:   delete tokens ──► put policies ──► put roles ──► put tokens ──► delete roles and policies
 *
 * This order never leaves a dangling link, because a link to a missing policy with deny rules would
 * widen the permissions of a token. Local tokens are never touched.
 */

import {
  type PrimaryReadOptions,
  type ReplicationRound,
  SecondaryReplicator,
  type SecondaryReplicatorOptions,
  unknownFieldLogger,
  waitForPrimaryChange,
  writeReplicatedRecords,
} from "../../../core/agent/leader/replication.ts";
import type { LogIndex } from "../../../core/base/types/ids.ts";
import { isPrimaryDatacenter } from "../../../core/config/acl.ts";
import type { ReadOptions } from "../../../core/interfaces/api/store.ts";
import { aclBatchReadCall } from "../../../core/interfaces/endpoints/acl-reads.ts";
import type { Call } from "../../../core/interfaces/endpoints/dispatch/method.ts";
import { AgentError, type StoreApi } from "../../../core/interfaces/plugin/mod.ts";
import type { ServerContext } from "../../../core/interfaces/plugin/rpc.ts";
import { Turns } from "../../../core/scheduling/limits/turns.ts";
import { anonymousToken } from "../../../core/state/acl/acl.ts";
import type { AclReplicationStatus } from "../../../core/state/acl/reply-shapes.ts";
import { hashSecret, hiddenSecret } from "../../../core/state/acl/secrets.ts";
import type {
  AclCommand,
  AclRecordByTable,
  TaggedAclRecord,
  TokenRecord,
} from "../../../core/state/catalog/model/acl-records.ts";
import { type AclRecordDependencies, findByName, findRecord } from "../records.ts";
import { revokeConfiguredSecrets } from "../revocation.ts";
import { storesTokenNames } from "../token-names.ts";

type Primary = Pick<StoreApi, "read" | "readShared"> & { call<Reply>(call: Call<Reply>, options: ReadOptions): Promise<Reply> };

export interface AclReplicatorOptions extends AclRecordDependencies, SecondaryReplicatorOptions {
  /** This server's store, without ACL checks. */
  readonly store: Pick<StoreApi, "read">;
  readonly raft: Pick<ServerContext["raft"], "write" | "commonFormat">;
  readonly datacenters: { store(datacenter: string): Primary };
}

const lists = {
  policies: { kind: "aclPolicies" },
  roles: { kind: "aclRoles" },
  tokens: { kind: "aclTokens", isLocal: false },
} as const;
type CopiedTable = keyof typeof lists;
type ListKind = (typeof lists)[CopiedTable]["kind"];
type Copied = AclRecordByTable[CopiedTable];

interface Difference<Table extends CopiedTable> {
  /** Of the primary's list. */
  readonly index: LogIndex;
  readonly changed: readonly AclRecordByTable[Table][];
  /** The IDs of the records that only the copy has. */
  readonly gone: readonly string[];
}

/** The records in one reply. A policy may have 4 MiB. */
const fetchedMax = { policies: 8, roles: 256, tokens: 1024 };

export class AclReplicator {
  readonly #config: SecondaryReplicatorOptions["config"];
  readonly #replication: SecondaryReplicator<CopiedTable>;

  constructor(options: AclReplicatorOptions) {
    this.#config = options.config;
    const onUnknownField = unknownFieldLogger(options.logger);
    this.#replication = new SecondaryReplicator(
      options,
      "ACL",
      (readOptions) => new AclCopy(options, readOptions, onUnknownField),
    );
  }

  /** Undefined if this datacenter copies nothing. */
  status(): AclReplicationStatus | undefined {
    const { isEnabled, primaryDatacenter: source, replicatesTokens: includesTokens } = this.#config.acl;
    if (!isEnabled || isPrimaryDatacenter(this.#config)) return undefined;
    return { indexes: { policies: 0, roles: 0, tokens: 0 }, ...this.#replication.status(), source, includesTokens };
  }

  start(): void {
    if (this.#config.acl.isEnabled) this.#replication.start();
  }

  stop(): void {
    this.#replication.stop();
  }
}

class AclCopy implements ReplicationRound<CopiedTable> {
  readonly tables: readonly CopiedTable[];
  readonly #options: AclReplicatorOptions;
  readonly #primary: Primary;
  readonly #readOptions: PrimaryReadOptions;
  readonly #onUnknownField: (field: string) => void;
  /** A record that cannot be stored fails the round at its end, so that it holds up no other. */
  #deferredError: string | undefined;

  constructor(options: AclReplicatorOptions, readOptions: PrimaryReadOptions, onUnknownField: (field: string) => void) {
    this.#onUnknownField = onUnknownField;
    this.tables = options.config.acl.replicatesTokens ? ["policies", "roles", "tokens"] : ["policies", "roles"];
    this.#options = options;
    this.#primary = options.datacenters.store(readOptions.datacenter);
    this.#readOptions = readOptions;
  }

  async update(): Promise<Readonly<Record<CopiedTable, LogIndex>>> {
    const tokens = this.tables.includes("tokens") ? await this.#compare("tokens") : { index: 0, changed: [], gone: [] };
    const roles = await this.#compare("roles");
    const policies = await this.#compare("policies");
    await this.#delete("tokens", tokens.gone);
    await this.#putNamed("policies", policies.changed);
    await this.#putNamed("roles", roles.changed);
    await this.#putTokens(tokens.changed);
    await this.#delete("roles", roles.gone);
    await this.#delete("policies", policies.gone);
    this.#throwDeferredError();
    return { policies: policies.index, roles: roles.index, tokens: tokens.index };
  }

  changeOf(table: CopiedTable, minIndex: LogIndex): Promise<unknown> {
    return waitForPrimaryChange(this.#primary, lists[table], minIndex, this.#readOptions);
  }

  /** The lists of Consul's servers lack rules and secrets, so changed records are read again. */
  async #compare<Table extends CopiedTable>(table: Table): Promise<Difference<Table>> {
    const { store, clock } = this.#options;
    const theirs = await this.#primary.read<ListKind>(lists[table], this.#readOptions);
    const ours = await store.read<ListKind>(lists[table], { consistency: "stale" });
    const turns = new Turns(clock, "normal");
    const unmatched = new Map<string, Copied>();
    for (const record of ours.result) {
      unmatched.set(record.id, record);
      if (turns.over) await turns.next();
    }
    const wanted: string[] = [];
    for (const record of theirs.result) {
      if (isCurrent(unmatched.get(record.id), this.#storable(record))) unmatched.delete(record.id);
      else if (record.id !== "") wanted.push(record.id); // a token from before 1.4 may have no ID
      if (turns.over) await turns.next();
    }
    const changed: AclRecordByTable[Table][] = [];
    for (let at = 0; at < wanted.length; at += fetchedMax[table]) {
      const records = await this.#primary.call(
        aclBatchReadCall(table, wanted.slice(at, at + fetchedMax[table]), this.#onUnknownField),
        this.#readOptions,
      );
      // A token that was recreated under the same ID is deleted first, which frees its old secret.
      for (const record of records)
        if (createTimeOf(unmatched.get(record.id)) === createTimeOf(record)) unmatched.delete(record.id);
      changed.push(...records.map((record) => this.#storable(record)));
    }
    return { index: theirs.meta.index, changed, gone: [...unmatched.keys()] };
  }

  #storable<Row extends Copied>(record: Row): Row {
    if (!("secret" in record) || storesTokenNames(this.#options.raft)) return record;
    const { name: _, ...nameless } = record;
    return nameless as Row;
  }

  /**
   * Names are unique, and a name may have moved to another record, so its previous holder is
   * renamed first.
   */
  async #putNamed(table: "policies" | "roles", records: readonly AclRecordByTable[typeof table][]): Promise<void> {
    await this.#write(records, ({ id, name }) => {
      const holder = findByName(this.#options, table, name);
      return holder && holder.id !== id ? put(table, { ...holder, name: `renamed ${holder.id}`, hash: "" }) : undefined;
    });
    await this.#write(records, (record) => put(table, record));
    // Later records may link to the one that is missing.
    this.#throwDeferredError();
  }

  /** The anonymous token comes last, because it tells the servers that the copy is complete. */
  async #putTokens(tokens: readonly TokenRecord[]): Promise<void> {
    for (const isLast of [false, true])
      await this.#write(
        tokens.filter(({ id }) => (id === anonymousToken.accessor) === isLast),
        (token) => this.#tokenCommand(token),
      );
  }

  /** The placeholder for a secret must never become one (CVE-2019-8336). */
  #tokenCommand(token: TokenRecord): AclCommand | undefined {
    const before = findRecord(this.#options, "tokens", token.id);
    const secret = token.secret === hiddenSecret ? before?.secret : token.secret;
    if (before?.isLocal || token.isLocal)
      this.#deferredError = `Cannot replicate the token ${token.id}: a local token has its AccessorID`;
    else if (!secret)
      this.#deferredError = 'The replication token may not read the secrets of tokens. It needs the rule acl = "write"';
    else return this.#putOrBootstrapCommand({ ...token, secret, secretHash: hashSecret(this.#options.crypto, secret) }, before);
    return undefined;
  }

  /**
   * The first complete copy marks ACLs as bootstrapped. Otherwise anybody could create a management
   * token if this datacenter later became the primary one.
   */
  #putOrBootstrapCommand(token: TokenRecord, before: TokenRecord | undefined): AclCommand {
    if (token.id !== anonymousToken.accessor || before !== undefined) return put("tokens", token);
    const { result: resetIndex } = this.#options.catalog.evaluate<"aclResetIndex">({ kind: "aclResetIndex" });
    return { kind: "aclBootstrap", token, resetIndex };
  }

  async #delete(table: CopiedTable, ids: readonly string[]): Promise<void> {
    const options = this.#options;
    // This datacenter may become the primary one.
    const tokens = table === "tokens" ? ids.flatMap((id) => findRecord(options, table, id) ?? []) : [];
    await revokeConfiguredSecrets(options, options.raft, tokens);
    await this.#write(ids, (id) => ({ kind: "aclDelete", table, id }));
  }

  async #write<Item>(items: readonly Item[], commandOf: (item: Item) => AclCommand | undefined): Promise<void> {
    const { raft, clock } = this.#options;
    this.#deferredError =
      (await writeReplicatedRecords({ raft, clock }, items, commandOf, this.#readOptions.cancel)) ?? this.#deferredError;
  }

  #throwDeferredError(): void {
    if (this.#deferredError !== undefined) throw new AgentError("rejected", { message: this.#deferredError });
  }
}

/**
 * An empty hash proves nothing (CVE-2020-12797), and Consul's hash covers neither the secret, the
 * expiry nor the name of a token.
 */
function isCurrent(copy: Copied | undefined, original: Copied): boolean {
  const hasSameHash = original.hash !== "" && copy?.hash === original.hash;
  return hasSameHash && copy?.name === original.name && createTimeOf(copy) === createTimeOf(original);
}

const createTimeOf = (record: Copied | undefined) => (record && "created" in record ? record.created : undefined);

/** The catalog gives the record indexes of its own. */
function put(table: CopiedTable, { createIndex: _, modifyIndex: __, ...record }: Copied): AclCommand {
  return { kind: "aclPut", ...({ table, record } as TaggedAclRecord) };
}
