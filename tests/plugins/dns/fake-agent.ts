/**
 * An agent whose catalog consists of three lists. It implements as much of the store's interface as
 * DNS needs, in the simplest way.
 */

import { AgentError } from "../../../core/base/errors/errors.ts";
import type { AgentConfig, DnsConfig } from "../../../core/config/config.ts";
import { formatIp, parseUnmappedIp } from "../../../core/formats/go/ip.ts";
import type { AgentApi } from "../../../core/interfaces/api/agent.ts";
import type { CachedResult, ReadMeta, ReadOptions, SharedRead, StoreApi } from "../../../core/interfaces/api/store.ts";
import { finish } from "../../../core/scheduling/limits/steps.ts";
import type { QueryKind, QueryOf, QueryResults } from "../../../core/state/catalog/model/queries.ts";
import type { CheckRecord, CheckServiceNode, NodeRecord, ServiceRecord } from "../../../core/state/catalog/model/records.ts";
import { idKey, idPrefixKey } from "../../../core/state/catalog/model/uuid.ts";
import { RaisedWarnings } from "../../support/raised-warnings.ts";

const dnsDefaults: DnsConfig = {
  allowStale: true,
  useCache: false,
  cacheMaxAge: 0,
  serveStaleMaxAge: 86_400_000,
  maxStale: 87_600 * 3_600_000,
  aRecordLimit: 0,
  udpAnswerLimit: 3,
  disableCompression: false,
  enableTruncate: false,
  nodeTtl: 0,
  serviceTtl: {},
  onlyPassing: false,
  recursorTimeout: 2000,
  recursorStrategy: "sequential",
  nodeMetaTxt: true,
  soa: { refresh: 3600, retry: 600, expire: 86400, minTtl: 0 },
};

const baseConfig = {
  nodeName: "node-a",
  server: true,
  datacenter: "dc1",
  domain: "consul.",
  altDomain: "",
  recursors: [] as readonly string[],
  translateWanAddrs: false,
  dnsAddrs: [{ host: "127.0.0.1", port: 0 }],
  dnsTlsAddrs: [],
  dns: dnsDefaults,
};

class FakeStore {
  readonly nodes: NodeRecord[] = [];
  readonly services: ServiceRecord[] = [];
  readonly checks: CheckRecord[] = [];
  /** When false, no read can be answered at once, as on a client agent. */
  local = true;
  /** If set, every read throws this error. */
  failure: AgentError | undefined;
  /** How often the lists were searched. */
  evaluations = 0;
  lastContact = 0;
  /** Whether results come from the last known state. */
  isStale = false;
  /** Whether lists count as too long for a single turn. */
  isLong = false;
  readonly queries: { readonly name: string; readonly template: { readonly type: string; readonly regexp: string } }[] = [];
  /** As in the real store, only a change of the catalog ends an entry. */
  readonly #cache = new Map<string, object>();

  changed(): void {
    this.#cache.clear();
  }

  async read<Kind extends QueryKind>(query: QueryOf<Kind>, options: ReadOptions) {
    if (this.failure !== undefined) throw this.failure;
    if (
      options.datacenter !== undefined &&
      options.datacenter !== "" &&
      options.datacenter !== "dc1" &&
      options.datacenter !== "dc2"
    ) {
      throw new AgentError("no-datacenter", { message: "No path to datacenter" });
    }
    return { meta: this.#meta, result: this.#evaluate(query, options.datacenter || "dc1") };
  }

  get #meta(): ReadMeta {
    return { index: 1, knownLeader: true, lastContact: this.lastContact, ...(this.isStale && { isStale: true }) };
  }

  async readShared<Kind extends QueryKind, Rendered extends object>(
    request: SharedRead<Kind, Rendered>,
  ): Promise<CachedResult<Rendered>> {
    const { meta, result } = await this.read(request.query, request.options);
    // An undefined item is a pause.
    const steps = this.isLong && Array.isArray(result) ? request.renderLong?.([undefined, ...result], () => meta) : undefined;
    const rendered = steps === undefined ? request.render(result, meta) : finish(steps);
    this.#cache.set(request.key, rendered);
    return { meta, rendered };
  }

  sharedNow<Rendered extends object>(key: string): CachedResult<Rendered> | undefined {
    const rendered = this.local && this.failure === undefined ? this.#cache.get(key) : undefined;
    return rendered === undefined ? undefined : { meta: this.#meta, rendered: rendered as Rendered };
  }

  #evaluate<Kind extends QueryKind>(query: QueryOf<Kind>, datacenter: string): QueryResults[Kind] {
    const nodesHere = this.nodes.filter((node) => node.datacenter === datacenter);
    this.evaluations++;
    const typedQuery = query as QueryOf<QueryKind>;
    switch (typedQuery.kind) {
      case "checkedInstances":
        return this.#instances(typedQuery).filter(({ node }) => node.datacenter === datacenter) as unknown as QueryResults[Kind];
      case "nodeServices": {
        const name = typedQuery.node.toLowerCase();
        const prefix = idPrefixKey(name);
        const node =
          nodesHere.find((one) => one.node.toLowerCase() === name) ??
          nodesHere.find((one) => prefix !== undefined && idKey(one.id).startsWith(prefix));
        return (node === undefined ? undefined : { node, services: [] }) as QueryResults[Kind];
      }
      case "nodes":
        return nodesHere as unknown as QueryResults[Kind];
      case "preparedQueries":
        return this.queries as unknown as QueryResults[Kind];
      case "byAddress": {
        const same = (address: string): boolean => {
          const ip = parseUnmappedIp(address);
          return ip !== undefined && formatIp(ip) === typedQuery.address;
        };
        const nodes = nodesHere.filter((node) => same(node.address));
        const services = this.services
          .filter((service) => same(service.address))
          .map((service) => ({ service, node: this.#nodeOf(service) }));
        return { nodes, services } as unknown as QueryResults[Kind];
      }
      default:
        throw new Error(`DNS asked for ${typedQuery.kind}`);
    }
  }

  #instances(query: QueryOf<"checkedInstances">): CheckServiceNode[] {
    return this.services
      .filter((service) => {
        if (query.through === "connect") return service.kind === "connect-proxy" && service.meta?.["for"] === query.service;
        if (query.through === "ingress") return service.kind === "ingress-gateway" && service.meta?.["for"] === query.service;
        return service.service.toLowerCase() === query.service;
      })
      .filter((service) => (query.tags ?? []).every((tag) => service.tags.some((own) => own.toLowerCase() === tag)))
      .map((service) => {
        const checks = this.checks.filter(
          (check) => check.node === service.node && (check.serviceId === "" || check.serviceId === service.id),
        );
        return { service, node: this.#nodeOf(service), checks };
      })
      .filter(({ checks }) => !query.passingOnly || checks.every((check) => check.status === "passing"));
  }

  #nodeOf(service: ServiceRecord): NodeRecord {
    const node = this.nodes.find((one) => one.node === service.node);
    if (node === undefined) throw new Error(`no node ${service.node}`);
    return node;
  }
}

export interface FakeAgent {
  readonly agent: AgentApi;
  readonly store: FakeStore;
  readonly warnings: RaisedWarnings;
  /** Replaces the configuration, as a reload does. */
  configure(changes: { readonly [Key in keyof AgentConfig]?: AgentConfig[Key] }): void;
}

export function fakeAgent(): FakeAgent {
  const store = new FakeStore();
  const warnings = new RaisedWarnings();
  const held = {
    warnings,
    config: baseConfig as unknown as AgentConfig,
    store: store as unknown as StoreApi,
    cluster: { datacenters: () => ["dc1", "dc2"] },
    tokens: { get: (name: string) => `${name}-token` },
  };
  return {
    agent: held as unknown as AgentApi,
    store,
    warnings,
    configure(changes) {
      held.config = { ...held.config, ...changes };
    },
  };
}

export function nodeRecord(fields: Partial<NodeRecord> & Pick<NodeRecord, "node" | "address">): NodeRecord {
  return { id: "", datacenter: "dc1", taggedAddresses: undefined, meta: undefined, createIndex: 1, modifyIndex: 1, ...fields };
}

export function serviceRecord(fields: Partial<ServiceRecord> & Pick<ServiceRecord, "node" | "service">): ServiceRecord {
  return {
    kind: "",
    id: fields.service,
    tags: [],
    address: "",
    taggedAddresses: undefined,
    meta: undefined,
    port: 0,
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
    proxy: undefined,
    connectNative: false,
    createIndex: 1,
    modifyIndex: 1,
    ...fields,
  };
}

export function checkRecord(fields: Partial<CheckRecord> & Pick<CheckRecord, "node" | "status">): CheckRecord {
  return {
    checkId: `check-${fields.serviceId ?? ""}`,
    name: "",
    notes: "",
    output: "",
    serviceId: "",
    serviceName: "",
    serviceTags: [],
    type: "ttl",
    definition: {},
    createIndex: 1,
    modifyIndex: 1,
    ...fields,
  };
}
