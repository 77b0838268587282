/**
 * /v1/internal/ui/service-topology/: the services that a service calls, and those that call it.
 *
 * The registrations of proxies list the calls, and the intentions allow or deny them. A native
 * service lists no upstreams, so it counts as calling every service in the mesh that it may call.
 */

import { isObject } from "../../../core/base/objects/json.ts";
import type { Json, JsonObject } from "../../../core/base/types/json.ts";
import { defaultIntentionAction } from "../../../core/config/acl.ts";
import type { AgentConfig } from "../../../core/config/config.ts";
import { type JsonTextParts, jsonInInsertionOrder, jsonObjectParts, longField } from "../../../core/formats/go/json-write.ts";
import type { ReadOptions, StoreApi } from "../../../core/interfaces/api/store.ts";
import { rowsBetweenPauses, type Steps } from "../../../core/scheduling/limits/steps.ts";
import type { CheckServiceNode, ServiceRecord } from "../../../core/state/catalog/model/records.ts";
import {
  createIntentionEnd,
  findDecidingIntention,
  type Intention,
  type IntentionEnds,
  type Side,
  sameEnds,
} from "../../../core/state/connect/intentions.ts";
import { proxyDestinationName, summarizeServices, summaryFields } from "./service-summary.ts";

interface TopologyInput {
  readonly name: string;
  readonly datacenter: string;
  readonly protocol: Json;
  /** The intentions that apply to the service as a source, and as a destination. */
  readonly matched: Readonly<Record<Side, readonly Intention[]>>;
  readonly defaultAction: Intention["action"];
  /** Changes whenever the other fields change. */
  readonly key: string;
}

/** Reads what the topology of a service depends on, besides the instances. */
export async function readTopologyInput(
  store: StoreApi,
  config: AgentConfig,
  name: string,
  readOptions: ReadOptions,
): Promise<TopologyInput> {
  // The page must also work without a leader.
  const options = { ...readOptions, consistency: "stale" } as const;
  const match = (side: Side) =>
    store.read<"intentionMatch">({ kind: "intentionMatch", side, ends: [createIntentionEnd(name)] }, options);
  const [from, to, defaults] = await Promise.all([
    match("source"),
    match("destination"),
    store.read<"serviceConfig">({ kind: "serviceConfig", name, upstreams: [] }, options),
  ]);
  const protocol = defaults.result.ProxyConfig?.["protocol"] ?? "tcp";
  return {
    name,
    datacenter: options.datacenter || config.datacenter,
    protocol,
    matched: { source: from.result.flat(), destination: to.result.flat() },
    defaultAction: defaultIntentionAction(config.acl),
    key: JSON.stringify([name, protocol, from.meta.index, to.meta.index]),
  };
}

export function* serviceTopology(dump: Iterable<CheckServiceNode | undefined>, input: TopologyInput): Steps<JsonTextParts> {
  const { instances, up, down } = yield* findUpstreamsAndDownstreams(dump, input);
  const fields = {
    Protocol: jsonInInsertionOrder(input.protocol),
    TransparentProxy: "false",
    Upstreams: longField(yield* entries(instances, up, input.datacenter), { write: String }),
    Downstreams: longField(yield* entries(instances, down, input.datacenter), { write: String }),
    FilteredByACLs: "false",
  };
  return jsonObjectParts(Object.entries(fields));
}

export interface UpstreamsAndDownstreams {
  readonly names: ReadonlySet<string>;
  readonly verdictOn: (name: string) => JsonObject;
  /** Consul's name for the reason why a service is a neighbour. */
  readonly sourceOf: (name: string) => string;
}

/** Returns all instances, the services that the centre calls, and those that call it. */
export function* findUpstreamsAndDownstreams(
  dump: Iterable<CheckServiceNode | undefined>,
  { name, datacenter, matched, defaultAction }: TopologyInput,
): Steps<{
  readonly instances: readonly CheckServiceNode[];
  readonly up: UpstreamsAndDownstreams;
  readonly down: UpstreamsAndDownstreams;
}> {
  const instances: CheckServiceNode[] = [];
  const upstreams = new Set<string>();
  const downstreams = new Set<string>();
  const native = new Set<string>();
  const inMesh = new Set<string>();
  for (const instance of dump) {
    if (instance === undefined || instances.push(instance) % rowsBetweenPauses === 0) yield;
    if (instance?.service.connectNative) for (const names of [native, inMesh]) names.add(instance.service.service);
    const caller = instance && proxyDestinationName(instance.service);
    if (instance === undefined || caller === undefined) continue;
    inMesh.add(caller);
    for (const called of calledBy(instance.service, datacenter)) {
      if (caller === name) upstreams.add(called);
      if (called === name) downstreams.add(caller);
    }
    yield;
  }
  function* withInferred(
    declared: ReadonlySet<string>,
    candidates: Iterable<string>,
    side: Side,
  ): Steps<UpstreamsAndDownstreams> {
    const endsOf = (other: string): IntentionEnds =>
      side === "source"
        ? { source: createIntentionEnd(name), destination: createIntentionEnd(other) }
        : { source: createIntentionEnd(other), destination: createIntentionEnd(name) };
    const inferred = new Map<string, string>();
    for (const other of candidates) {
      yield;
      if (other === name || declared.has(other)) continue;
      const deciding = findDecidingIntention(endsOf(other), matched[side]);
      if ((deciding?.action ?? defaultAction) !== "allow" && !deciding?.permissions.length) continue;
      const isExact = deciding !== undefined && sameEnds(deciding, endsOf(other));
      inferred.set(other, isExact ? "specific-intention" : deciding === undefined ? "default-allow" : "wildcard-intention");
    }
    return {
      names: new Set([...declared, ...inferred.keys()]),
      verdictOn: (other) => verdict(endsOf(other), matched[side], defaultAction),
      sourceOf: (other) => inferred.get(other) ?? "proxy-registration",
    };
  }
  return {
    instances,
    up: yield* withInferred(upstreams, native.has(name) ? inMesh : [], "source"),
    down: yield* withInferred(downstreams, inMesh.has(name) ? native : [], "destination"),
  };
}

function verdict(ends: IntentionEnds, matched: readonly Intention[], defaultAction: Intention["action"]): JsonObject {
  const deciding = findDecidingIntention(ends, matched);
  return {
    DefaultAllow: defaultAction === "allow",
    Allowed: (deciding?.action ?? defaultAction) === "allow",
    HasPermissions: deciding !== undefined && deciding.permissions.length > 0,
    ExternalSource: deciding?.meta["external-source"] ?? "",
    HasExact: deciding !== undefined && sameEnds(deciding, ends),
  };
}

/** Leaves out prepared queries, and services of other datacenters and of peers. */
function calledBy({ proxy }: ServiceRecord, datacenter: string): readonly string[] {
  const listed = proxy?.["Upstreams"];
  return (Array.isArray(listed) ? listed : [])
    .filter(isObject)
    .filter((upstream) => !upstream["DestinationPeer"])
    .filter(
      (upstream) => upstream["DestinationType"] !== "prepared_query" && (upstream["Datacenter"] || datacenter) === datacenter,
    )
    .map((upstream) => String(upstream["DestinationName"]));
}

/** The JSON of each named service that has instances, sorted by name. */
function* entries(
  all: readonly CheckServiceNode[],
  { names, verdictOn, sourceOf }: UpstreamsAndDownstreams,
  datacenter: string,
): Steps<string[]> {
  const own: CheckServiceNode[] = [];
  const native = new Set<string>();
  const health = new Health();
  for (const [at, instance] of all.entries()) {
    if (at % rowsBetweenPauses === 0) yield;
    const { service } = instance;
    const name = proxyDestinationName(service) ?? service.service;
    if (!names.has(name)) continue;
    if (service.kind !== "connect-proxy") own.push(instance);
    if (service.connectNative) native.add(name);
    health.add(name, instance);
    yield;
  }
  const written: string[] = [];
  for (const summary of summarizeServices(own)) {
    yield;
    if (summary === undefined) continue;
    const mesh = {
      TransparentProxy: false,
      ConnectNative: native.has(summary.name),
      Source: sourceOf(summary.name),
      Intention: verdictOn(summary.name),
    };
    written.push(
      jsonInInsertionOrder({
        ...summaryFields({ ...summary, checks: health.of(summary.name) }),
        Datacenter: datacenter,
        ...mesh,
      }),
    );
  }
  return written;
}

/** Counts the checks of services and of their proxies by status. A check of a node counts once. */
class Health {
  readonly #seen = new Set<string>();
  readonly #counts = new Map<string, Map<string, number>>();

  add(name: string, { checks }: CheckServiceNode): void {
    const counts = this.of(name);
    this.#counts.set(name, counts);
    for (const { node, checkId, status } of checks) {
      const key = JSON.stringify([name, node, checkId]);
      if (!this.#seen.has(key)) counts.set(status, (counts.get(status) ?? 0) + 1);
      this.#seen.add(key);
    }
  }

  of(name: string): Map<string, number> {
    return this.#counts.get(name) ?? new Map();
  }
}
