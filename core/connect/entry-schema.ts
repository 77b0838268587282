/**
 * The fields of each kind of config entry, in the order of Consul's JSON. Decoding, JSON, the wire,
 * filters and the check of snapshots all follow these shapes.
 */
import type { EntryKind } from "./config-entries.ts";

export type Shape = (
  | { readonly kind: "string" | "bool" | "int" | "uint32" | "duration" | "any" }
  /** A percentage with two decimals. */
  | { readonly kind: "float32" }
  | { readonly kind: "list" | "map"; readonly of: Shape }
  | StructShape
) & {
  /** JSON has the field even if it is empty. */
  readonly isAlwaysShown?: true;
};

export interface StructShape {
  readonly kind: "struct";
  readonly fields: Readonly<Record<string, Shape>>;
  /** The struct may be absent, which differs from being empty. */
  readonly isOptional?: true;
}

const text: Shape = { kind: "string" };
const flag: Shape = { kind: "bool" };
const port: Shape = { kind: "int" };
const count: Shape = { kind: "uint32" };
const duration: Shape = { kind: "duration" };
const list = (of: Shape): Shape => ({ kind: "list", of });
const map = (of: Shape): Shape => ({ kind: "map", of });
const struct = (fields: StructShape["fields"]): StructShape => ({ kind: "struct", fields });
const optional = (fields: StructShape["fields"]): Shape => ({ ...struct(fields), isOptional: true });
const shown = (shape: Shape): Shape => ({ ...shape, isAlwaysShown: true });

/** The parts of shapes, for data that is derived from entries. */
export const shapes = { text, flag, port, duration, list, map, struct, optional, shown };

const head = { Kind: shown(text), Name: shown(text) };
const meta = { Meta: map(text) };
const destination = { Service: text, ServiceSubset: text, Namespace: text };
const freeForm = map({ kind: "any" });

const exposedPath = struct({ ListenerPort: port, Path: text, LocalPathPort: port, Protocol: text, ParsedFromCheck: shown(flag) });
const defaults = {
  MeshGateway: shown(struct({ Mode: text })),
  Expose: shown(struct({ Checks: flag, Paths: list(exposedPath) })),
};

const httpMatch = optional({
  PathExact: text,
  PathPrefix: text,
  PathRegex: text,
  Header: list(struct({ Name: shown(text), Present: flag, Exact: text, Prefix: text, Suffix: text, Regex: text, Invert: flag })),
  QueryParam: list(struct({ Name: shown(text), Present: flag, Exact: text, Regex: text })),
  Methods: list(text),
});

export const routeShape: StructShape = struct({
  Match: optional({ HTTP: httpMatch }),
  Destination: optional({
    RequestTimeout: duration,
    ...destination,
    PrefixRewrite: text,
    NumRetries: count,
    RetryOnConnectFailure: flag,
    RetryOnStatusCodes: list(count),
  }),
});

const split = struct({ Weight: shown({ kind: "float32" }), ...destination });
const ingressService = struct({ Name: shown(text), Hosts: shown(list(text)), ...meta });
const listener = struct({ Port: shown(port), Protocol: shown(text), Services: shown(list(ingressService)) });
const linkedService = struct({ Name: text, CAFile: text, CertFile: text, KeyFile: text, SNI: text });

/** An entry depends only on entries of its own kind and of earlier kinds. */
export const entryShapes: Readonly<Record<EntryKind, StructShape>> = {
  "proxy-defaults": struct({ ...head, Config: shown(freeForm), ...defaults, ...meta }),
  "service-defaults": struct({ ...head, Protocol: shown(text), ...defaults, ExternalSNI: text, ...meta }),
  "service-resolver": struct({
    ConnectTimeout: duration,
    ...head,
    DefaultSubset: text,
    Subsets: map(struct({ Filter: text, OnlyPassing: flag })),
    Redirect: optional({ ...destination, Datacenter: text }),
    Failover: map(struct({ ...destination, Datacenters: list(text) })),
    ...meta,
  }),
  "service-splitter": struct({ ...head, Splits: shown(list(split)), ...meta }),
  "service-router": struct({ ...head, Routes: shown(list(routeShape)), ...meta }),
  "ingress-gateway": struct({ ...head, TLS: shown(struct({ Enabled: shown(flag) })), Listeners: shown(list(listener)), ...meta }),
  "terminating-gateway": struct({ ...head, Services: shown(list(linkedService)), ...meta }),
};

const headerRule = struct({
  Name: text,
  Present: flag,
  Exact: text,
  Prefix: text,
  Suffix: text,
  Contains: text,
  Regex: text,
  Invert: flag,
  IgnoreCase: flag,
});
const requestRule = struct({ PathExact: text, PathPrefix: text, PathRegex: text, Header: list(headerRule), Methods: list(text) });
export const permissionsShape: StructShape = struct({ Permissions: list(struct({ Action: text, HTTP: requestRule })) });
const intentionSource = struct({
  Name: text,
  Namespace: text,
  Action: text,
  ...permissionsShape.fields,
  Precedence: count,
  Type: text,
  Description: text,
  LegacyMeta: map(text),
  LegacyID: text,
  LegacyCreateTime: text,
  LegacyUpdateTime: text,
});

/** This kind is a view of another table: see service-intentions.ts. */
export const serviceIntentionsShape: StructShape = struct({ ...head, Sources: list(intentionSource), ...meta });

/** The fields that entries of all kinds have. */
export const commonShape: StructShape = struct({ ...head, ...meta });

/** The shape of `ServiceConfig` in service-config.ts. */
export const serviceConfigShape: StructShape = struct({
  ProxyConfig: freeForm,
  ...defaults,
  UpstreamIDConfigs: list(struct({ Upstream: struct({ ID: text }), Config: freeForm })),
});

export function isEntryKind(kind: string): kind is EntryKind {
  return Object.hasOwn(entryShapes, kind);
}

/** The value that Go has for an absent field. */
export function zeroOf(shape: Shape): null | string | number | boolean | Record<string, never> {
  if (shape.kind === "struct") return shape.isOptional ? null : {};
  if (shape.kind === "list" || shape.kind === "map" || shape.kind === "any") return null;
  return { string: "", duration: "0s", bool: false, int: 0, uint32: 0, float32: 0 }[shape.kind];
}
