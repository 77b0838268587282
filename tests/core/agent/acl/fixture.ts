/**
 * The ACL layer with the real store, shared reads and catalog. Commands are applied at once,
 * without Raft.
 */
import { createCrypto } from "../../../../adapters/ports/node-api/crypto.ts";
import { aclFromResolver } from "../../../../core/agent/acl/acl.ts";
import { AclStore } from "../../../../core/agent/acl/acl-store.ts";
import { CatalogResolver } from "../../../../core/agent/acl/catalog-resolver.ts";
import { QueryCache } from "../../../../core/agent/server/blocking-queries.ts";
import { RequestAndApplyMetrics } from "../../../../core/agent/server/raft/store-metrics.ts";
import { ServerStore, type ServerStoreOptions } from "../../../../core/agent/server/server-store.ts";
import { utf8 } from "../../../../core/base/bytes.ts";
import type { AclConfig } from "../../../../core/config/acl.ts";
import type { AclApi } from "../../../../core/interfaces/api/acl.ts";
import type { WriteOptions } from "../../../../core/interfaces/api/store.ts";
import { readCacheKey } from "../../../../core/interfaces/operations/read-key.ts";
import { noMetrics } from "../../../../core/ports/telemetry.ts";
import { CacheBudget } from "../../../../core/scheduling/limits/cache-budget.ts";
import { DenialLog } from "../../../../core/state/acl/denials.ts";
import { hashSecret } from "../../../../core/state/acl/secrets.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { UnindexedAclRecord } from "../../../../core/state/catalog/model/acl-records.ts";
import type { Command, DeregisterCommand, TxnKvVerb, TxnOp, TxnVerb } from "../../../../core/state/catalog/model/commands.ts";
import { type Query, type QueryKind, resultFromItems } from "../../../../core/state/catalog/model/queries.ts";
import type { CheckFields, ServiceFields } from "../../../../core/state/catalog/model/records.ts";
import { hcl } from "../../../support/acl.ts";
import { linksTo, putPolicy, putToken } from "../../../support/acl-records.ts";
import { noLag } from "../../../support/current-server.ts";
import { constantRandom, VirtualClock } from "../../../support/virtual-clock.ts";

export const crypto = createCrypto();
export const waitMillis = 1000;

export const set = (key: string, value = "v"): Command => ({
  kind: "kv",
  op: { op: "set", key, value: utf8(value), flags: 0 },
  now: 0,
});
export const deleteTree = (prefix: string): Command => ({ kind: "kv", op: { op: "deleteTree", prefix }, now: 0 });
export const kvOp = (verb: TxnKvVerb, key: string): TxnOp => ({
  on: "kv",
  verb,
  key,
  value: utf8("t"),
  flags: 0,
  index: 0,
  session: "",
});
export const uuid = "10de0000-0000-0000-0000-000000000000";
export const nodeOp = (verb: TxnVerb, node: string, id = ""): TxnOp => ({
  on: "node",
  verb,
  node: { id, node, address: "10.0.0.1", datacenter: "", taggedAddresses: undefined, meta: undefined, modifyIndex: 0 },
});
export const serviceOp = (verb: TxnVerb, service: ServiceFields): TxnOp => ({
  on: "service",
  verb,
  node: "n1",
  service: { ...service, modifyIndex: 0 },
});
export const checkOp = (verb: TxnVerb, check: CheckFields): TxnOp => ({
  on: "check",
  verb,
  node: "n1",
  check: { ...check, modifyIndex: 0 },
});
export const deregistration = (node: string, more: Partial<DeregisterCommand> = {}): Command => ({
  kind: "deregister",
  node,
  serviceId: undefined,
  checkId: undefined,
  now: 0,
  ...more,
});
export function createSession(node: string, id = uuid): Command {
  const checks = { nodeChecks: [], serviceChecks: undefined, checks: undefined };
  return {
    kind: "sessionCreate",
    session: { id, name: "", node, lockDelay: 0, behavior: "release", ttl: "", ...checks },
    now: 0,
  };
}

export class Fixture {
  readonly clock = new VirtualClock();
  readonly catalog = new Catalog();
  readonly cacheBudget = new CacheBudget({ clock: this.clock });
  readonly shared: QueryCache;
  readonly store: ServerStore;
  readonly aclStore: AclStore;
  readonly acl: AclApi;
  /** The tokens of the requests that went to another datacenter. */
  readonly sent: (string | undefined)[] = [];
  /** These enter the log after the ACL layer's next decision, and ahead of its command. */
  readonly ahead: Command[] = [];
  readonly #acl: Partial<AclConfig>;

  constructor(acl: Partial<AclConfig> = {}) {
    this.#acl = acl;
    const { clock, catalog } = this;
    const config = { datacenter: "dc1", http: { kvKeyValidation: true }, acl: { defaultPolicy: "deny", ...acl } as AclConfig };
    const limits = { defaultWait: waitMillis, maxWait: waitMillis };
    this.shared = new QueryCache({ catalog, clock, limits, random: constantRandom(), meta: (index) => store.meta(index) });
    const leading = { isLeader: () => true, leaseValid: () => true, leader: () => "me", lastContact: () => 0 };
    const send = async (_: unknown, { token }: WriteOptions) => this.sent.push(token);
    const store = new ServerStore({
      budget: { admit: (command: Command) => command },
      clock,
      catalog,
      queryCache: this.shared,
      lag: noLag,
      isNew: () => false,
      currentConfig: () => config,
      metrics: new RequestAndApplyMetrics(noMetrics),
      raft: {
        ...leading,
        appliedIndex: 0,
        commitIndex: 0,
        writeEncoded: async (command: Command) => this.apply(...this.ahead.splice(0), command),
      },
      sessions: { renew: () => true },
      datacenters: {
        store: () => ({
          write: send,
          read: send,
          renewSession: send,
          readShared: ({ options }: { options: WriteOptions }) => send("", options),
        }),
      },
    } as unknown as ServerStoreOptions);
    this.store = store;
    this.cacheBudget.start();
    const parts = { clock, crypto, catalog, config, store, cacheBudget: this.cacheBudget };
    const resolver = new CatalogResolver(parts);
    this.acl = aclFromResolver(resolver, new DenialLog(clock));
    this.aclStore = new AclStore({ ...parts, resolver, acl: this.acl });
  }

  /** Applies one batch without the ACL layer. Returns the last result. */
  apply(...commands: readonly Command[]) {
    const results = commands.map((command) => this.catalog.apply(this.catalog.lastIndex + 1, command));
    this.catalog.watches.flush();
    return results.at(-1);
  }

  /** Makes or changes the token with this secret. Its accessor is "id-" and the secret. */
  grant(secret: string, rules: string, more: Partial<UnindexedAclRecord<"tokens">> = {}): void {
    const token = { secret, secretHash: hashSecret(crypto, secret), policies: linksTo(secret), ...more };
    this.apply(putPolicy(secret, { rules: hcl(rules) }), putToken(`id-${secret}`, token));
  }

  /** Another server with the same state, which has answered nothing yet. */
  peer(): Fixture {
    const peer = new Fixture(this.#acl);
    const restore = peer.catalog.restore();
    for (const chunk of this.catalog.snapshot()) restore.push(chunk);
    restore.finish();
    peer.catalog.watches.flush();
    return peer;
  }

  keyOf(query: Query): string {
    return readCacheKey(query, { consistency: "default" }, ["test"]);
  }

  read(token: string, query: Query, minIndex = 0) {
    return this.aclStore.readShared<QueryKind, { readonly result: unknown; readonly isLong: boolean }>(
      {
        key: this.keyOf(query),
        query,
        options: { consistency: "default", token },
        render: (result) => ({ result, isLong: false }),
        *renderLong(items) {
          yield;
          return {
            result: resultFromItems(
              query.kind,
              [...items].filter((item) => item !== undefined),
            ),
            isLong: true,
          };
        },
      },
      { minIndex, wait: 0 },
    );
  }
}
