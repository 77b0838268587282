/**
 * The discovery chain of a service: all config entries that bear on a call to it, as one graph.
 *
 *   router ──routes──► splitter ──weights──► resolver ──► target, and targets to fail over to
 *
 * Each stage but the resolver may be missing. A chain is data under Consul's key names, in which an
 * empty field is absent. discovery-chain-compiler.ts makes it.
 */
import type { ConfigEntry, EntryKind, Route } from "./config-entries.ts";
import { routeShape, type StructShape, shapes } from "./entry-schema.ts";

export type DiscoveryChain = {
  readonly ServiceName: string;
  readonly Namespace: string;
  readonly Datacenter: string;
  /** Identifies the overrides that have changed the chain. */
  readonly CustomizationHash?: string;
  readonly Protocol: string;
  readonly StartNode: string;
  /** By "TYPE:NAME". */
  readonly Nodes: Readonly<Record<string, ChainNode>>;
  readonly Targets: Readonly<Record<string, ChainTarget>>;
};

export type ChainNode = { readonly Name: string } & (
  | { readonly Type: "router"; readonly Routes: readonly { readonly Definition: Route; readonly NextNode: string }[] }
  | { readonly Type: "splitter"; readonly Splits: readonly ChainSplit[] }
  | { readonly Type: "resolver"; readonly Resolver: ChainResolver }
);

/** `Weight` is a percentage. The next node is always a resolver. */
export type ChainSplit = { readonly Weight?: number; readonly NextNode: string };

type ChainResolver = {
  readonly ConnectTimeout: string;
  /** No entry says anything about resolving the service. */
  readonly Default?: true;
  readonly Target: string;
  readonly Failover?: { readonly Targets: readonly string[] };
};

/** A set of instances. */
export type ChainTarget = {
  readonly ID: string;
  readonly Service: string;
  readonly ServiceSubset?: string;
  readonly Namespace: string;
  readonly Datacenter: string;
  readonly MeshGateway?: { readonly Mode: string };
  readonly Subset?: { readonly Filter?: string; readonly OnlyPassing?: boolean };
  readonly External?: true;
  readonly SNI: string;
  readonly Name: string;
};

/** The settings of a caller's upstream, which beat those of the entries. */
export type ChainOverrides = {
  readonly OverrideMeshGateway?: { readonly Mode: string };
  readonly OverrideProtocol?: string;
  readonly OverrideConnectTimeout?: string;
};

export interface ChainRequest {
  readonly service: string;
  /** The datacenter of targets for which no entry names one. */
  readonly compileIn: string;
  /** The caller's datacenter. Its targets need no mesh gateway. */
  readonly useIn: string;
  readonly overrides: ChainOverrides;
}

export type FindEntry = <Kind extends EntryKind>(kind: Kind, name: string) => ConfigEntry<Kind> | undefined;

/** The protocol that the defaults give to a service, in lower case. */
export function protocolOf(find: FindEntry, service: string): string {
  const given = find("service-defaults", service)?.Protocol ?? find("proxy-defaults", "global")?.Config?.["protocol"];
  return typeof given === "string" && given !== "" ? given.toLowerCase() : "tcp";
}

const { text, flag, duration, list, map, struct, optional, shown } = shapes;

const nodeShape = struct({
  Type: text,
  Name: text,
  Routes: list(struct({ Definition: { ...routeShape, isOptional: true }, NextNode: text })),
  Splits: list(struct({ Weight: { kind: "float32" }, NextNode: text })),
  Resolver: optional({ ConnectTimeout: duration, Default: flag, Target: text, Failover: optional({ Targets: list(text) }) }),
});

const targetShape = struct({
  ID: text,
  Service: text,
  ServiceSubset: text,
  Namespace: text,
  Datacenter: text,
  MeshGateway: shown(struct({ Mode: text })),
  Subset: shown(struct({ Filter: text, OnlyPassing: flag })),
  External: flag,
  SNI: text,
  Name: text,
});

export const chainShape: StructShape = struct({
  ServiceName: text,
  Namespace: text,
  Datacenter: text,
  CustomizationHash: text,
  Protocol: text,
  StartNode: text,
  Nodes: map(nodeShape),
  Targets: map(targetShape),
});

export const overridesShape: StructShape = struct({
  OverrideMeshGateway: struct({ Mode: text }),
  OverrideProtocol: text,
  OverrideConnectTimeout: duration,
});
