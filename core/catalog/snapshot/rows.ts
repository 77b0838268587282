/**
 * Checks the rows of a snapshot.
 *
 * A snapshot that a server wrote for itself is trusted, because it is protected by checksums. An
 * operator's archive may come from anywhere, and a field of a wrong type would cause an error much
 * later, in the code that reads it. So each row is checked before it is stored. Its indexes must
 * not exceed the snapshot's own, because everything written later must have a higher index. The
 * records that it refers to must come before it, because commands rely on the catalog's invariants.
 */
import { decodeStruct, isStored } from "../../connect/entry-decode.ts";
import { isStoredEntry } from "../../connect/entry-rules.ts";
import { configurationFault } from "../../connect/ca-settings.ts";
import { requestRulesShape } from "../../connect/entry-schema.ts";
import { goQuote } from "../../go/text.ts";
import { isUint64, type LogIndex } from "../../types/ids.ts";
import { deepEqual } from "../../types/same.ts";
import { conflictOf } from "../apply/acl.ts";
import type { AclRow } from "../model/acl-records.ts";
import type { CaRecord } from "../model/ca-records.ts";
import { findIntention } from "../apply/intentions.ts";
import { conflictOfQuery } from "../apply/prepared-queries.ts";
import { serviceQueryFrom } from "../model/prepared-query-fields.ts";
import type { CheckRecord } from "../model/records.ts";
import type { IntentionRecord, PreparedQuery } from "../model/connect-records.ts";
import { caseInsensitiveKey } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";
import { idKey } from "../model/uuid.ts";

type Test = (value: unknown) => boolean;
type Shape = Readonly<Record<string, Test>>;

const text: Test = (value) => typeof value === "string";
const number: Test = (value) => typeof value === "number";
const flag: Test = (value) => typeof value === "boolean";
const whole: Test = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const bytes: Test = (value) => value instanceof Uint8Array;
/** The last millisecond of the year 9999, where RFC 3339 ends. */
const timeMax = 253_402_300_799_999;
const time: Test = (value) => typeof value === "number" && value >= 0 && value <= timeMax;
const object: Test = (value) =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array);
const optional =
  (test: Test): Test =>
  (value) =>
    value === undefined || test(value);
const listOf =
  (test: Test): Test =>
  (value) =>
    Array.isArray(value) && value.every(test);
const mapOf =
  (test: Test): Test =>
  (value) =>
    object(value) && Object.values(value as object).every(test);
const shaped =
  (shape: Shape): Test =>
  (value) =>
    object(value) && Object.entries(shape).every(([name, test]) => test((value as Readonly<Record<string, unknown>>)[name]));
const oneOf =
  (...allowed: readonly string[]): Test =>
  (value) =>
    allowed.includes(value as string);

const texts = listOf(text);
const textMap = optional(mapOf(text));
const locality = optional(shaped({ region: text, zone: text }));

const service: Shape = {
  node: text,
  kind: text,
  id: text,
  service: text,
  tags: texts,
  address: text,
  taggedAddresses: optional(mapOf(shaped({ address: text, port: number }))),
  meta: textMap,
  port: number,
  ports: optional(listOf(shaped({ name: text, port: number, isDefault: flag }))),
  socketPath: optional(text),
  locality,
  weights: shaped({ passing: number, warning: number }),
  enableTagOverride: flag,
  proxy: optional(object),
  connectNative: flag,
};

const check: Shape = {
  node: text,
  checkId: text,
  name: text,
  status: text,
  notes: text,
  output: text,
  serviceId: text,
  type: text,
  interval: optional(text),
  timeout: optional(text),
  exposedPort: optional(number),
  definition: object,
  serviceName: text,
  serviceTags: texts,
  since: optional(time),
};

const session: Shape = {
  id: text,
  name: text,
  node: text,
  lockDelay: number,
  behavior: oneOf("release", "delete"),
  ttl: text,
  nodeChecks: texts,
  serviceChecks: optional(listOf(shaped({ id: text, namespace: text }))),
  checks: optional(texts),
  isEnding: optional(flag),
};

const coordinate: Shape = {
  node: text,
  segment: text,
  coordinate: shaped({ vec: listOf(number), error: number, adjustment: number, height: number }),
};

const autopilot: Shape = {
  cleanupDeadServers: flag,
  lastContactThreshold: number,
  maxTrailingLogs: isUint64,
  minQuorum: isUint64,
  serverStabilizationTime: number,
  redundancyZoneTag: text,
  disableUpgradeMigration: flag,
  upgradeVersionTag: text,
};

const indexed: Shape = { createIndex: whole, modifyIndex: whole };

const described: Shape = { id: text, description: text, ...indexed };
const links = listOf(shaped({ id: text, name: text }));
const ruleSources: Shape = {
  policies: links,
  serviceIdentities: listOf(shaped({ service: text, datacenters: texts })),
  nodeIdentities: listOf(shaped({ node: text, datacenter: text })),
  templatedPolicies: listOf(shaped({ template: text, name: text, datacenters: texts })),
};

const preparedQuery: Shape = {
  id: text,
  name: text,
  session: text,
  token: text,
  template: shaped({ type: text, regexp: text, removesEmptyTags: flag }),
  service: (value) => deepEqual(serviceQueryFrom(value), value),
  dnsTtl: text,
};

const intentionEnd = shaped({ namespace: text, name: text, remote: (value) => value === undefined || mapOf(text)(value) });
const requestRules = (rules: object) => isStored(rules, (json) => decodeStruct(requestRulesShape, json, "agent"));
const intention: Shape = {
  source: intentionEnd,
  destination: intentionEnd,
  action: oneOf("allow", "deny"),
  permissions: (Permissions) => deepEqual(Permissions, []) || requestRules({ Permissions }),
  jwt: (JWT) => JWT === undefined || requestRules({ JWT }),
  position: (value) => value === undefined || whole(value),
  defaultAddress: text,
  defaultPort: Number.isSafeInteger,
  hash: text,
  meta: mapOf(text),
  created: time,
  updated: time,
};

/** A certificate may begin before 1970. */
const date: Test = (value) => typeof value === "number" && time(Math.abs(value));
const caRoot = shaped({
  id: text,
  keyId: text,
  clusterId: text,
  cert: text,
  ...indexed,
  name: text,
  intermediates: texts,
  serial: (value) => typeof value === "string" && /^(0|[1-9]\d{0,19})$/.test(value) && isUint64(BigInt(value)),
  notBefore: date,
  notAfter: date,
  keyKind: shaped({ type: text, bits: whole }),
});
const ca: Shape = {
  ...indexed,
  key: text,
  root: caRoot,
  intermediate: text,
  retired: listOf(shaped({ root: caRoot, trustedUntil: date })),
  configuration: shaped({ provider: text, config: object, state: textMap, isForced: flag, ...indexed }),
};

/** For each table whose rows are objects, the type of each field. */
const objects: Readonly<Record<string, Shape>> = {
  nodes: {
    id: text,
    node: text,
    address: text,
    datacenter: text,
    taggedAddresses: textMap,
    meta: textMap,
    locality,
    ...indexed,
  },
  services: { ...service, ...indexed },
  checks: { ...check, ...indexed },
  sessions: { ...session, ...indexed },
  coordinates: coordinate,
  historyRules: { prefix: text, isEnabled: flag },
  autopilot: { ...autopilot, ...indexed },
  ca,
  preparedQueries: { ...preparedQuery, ...indexed },
  configEntries: { entry: isStoredEntry, ...indexed },
  intentions: { ...described, ...intention },
  policies: { ...described, hash: text, name: text, rules: text, datacenters: texts },
  roles: { ...described, ...ruleSources, hash: text, name: text },
  authMethods: { ...described, type: text, displayName: text, tokenTtlMax: number, tokenLocality: text, config: object },
  bindingRules: { ...described, authMethod: text, selector: text, bindType: text, bindName: text, bindVariable: text },
  tokens: {
    ...described,
    ...ruleSources,
    hash: text,
    secret: text,
    secretHash: text,
    roles: links,
    isLocal: flag,
    authMethod: text,
    created: time,
    expires: optional(time),
    legacy: optional(shaped({ type: text, rules: text })),
  },
};

const author: Test = (value) => value === true || text(value);
const key: Shape = {
  key: text,
  value: bytes,
  flags: isUint64,
  lockIndex: whole,
  session: optional(text),
  ...indexed,
  time: optional(time),
  author: optional(author),
};

/** For each table whose rows are lists, the type of each item, in their order. */
const lists: Readonly<Record<string, readonly (readonly [name: string, test: Test])[]>> = {
  indexes: Object.entries({ topic: text, index: whole }),
  lockDelays: Object.entries({ key: text, index: whole, duration: number }),
  tombstones: Object.entries({ key: text, index: whole }),
  kv: Object.entries(key),
  history: Object.entries(key),
};

/** For these tables, the items that are indexes of the log. */
const indexItems: Readonly<Record<string, readonly number[]>> = {
  indexes: [1],
  lockDelays: [1],
  tombstones: [1],
  kv: [5, 6],
  history: [5, 6],
};

/**
 * A phrase that says what is wrong with a row; undefined when nothing is. Rows of tables that are
 * not listed here are not checked.
 */
export function faultOf(table: string, row: unknown, lastIndex: LogIndex, tables: Tables): string | undefined {
  const fault = shapeFault(table, row, lastIndex) ?? referenceFault(table, row, tables);
  return fault && `${subjectOf(table, row)} ${fault}`;
}

/** The fields that identify a row. None is a secret: the `id` of a token is its accessor. */
const namingFields = ["node", "id", "checkId", "Kind", "Name"];
const nameLengthMax = 256;

/** `row` may have any form. */
function subjectOf(table: string, row: unknown): string {
  const record = Object(Object(row).entry ?? row) as Readonly<Record<string, unknown>>;
  const parts = Array.isArray(row) ? [row[0]] : namingFields.map((field) => record[field]);
  const names = parts.filter((part): part is string => typeof part === "string" && part !== "");
  if (names.length === 0) return `a row of ${table}`;
  return `the row ${names.map((name) => goQuote(name.slice(0, nameLengthMax))).join(" ")} of ${table}`;
}

/** Rows that refer to a node, a service or a session must come after it. */
function referenceFault(table: string, row: unknown, tables: Tables): string | undefined {
  switch (table) {
    case "services":
    case "checks":
    case "sessions": {
      const { node, serviceId = "" } = row as Pick<CheckRecord, "node"> & Partial<CheckRecord>;
      if (tables.nodes.get(caseInsensitiveKey(node)) === undefined) return "names a node that is not there";
      return serviceId === "" || tables.services.get(caseInsensitiveKey(node, serviceId)) !== undefined
        ? undefined
        : "names a service that is not there";
    }
    case "ca":
      return refused(configurationFault((row as CaRecord).configuration));
    case "kv": {
      const session = (row as readonly (string | undefined)[])[4];
      return session === undefined || tables.sessions.get(idKey(session)) !== undefined
        ? undefined
        : "names a session that is not there";
    }
    case "preparedQueries":
      return refused(conflictOfQuery(tables, row as PreparedQuery));
    case "intentions":
      return findIntention(tables, (row as IntentionRecord).id) && "has the ID of another";
    case "policies":
    case "roles":
    case "authMethods":
    case "bindingRules":
    case "tokens":
      return refused(conflictOf(tables.acl, { table, record: row } as AclRow));
    default:
      return undefined;
  }
}

function refused(reason: string | undefined): string | undefined {
  return reason && `is refused: ${reason}`;
}

function shapeFault(table: string, row: unknown, lastIndex: LogIndex): string | undefined {
  const shape = objects[table];
  if (shape !== undefined) {
    if (!object(row)) return "is no record";
    const record = row as Readonly<Record<string, unknown>>;
    const broken = Object.keys(shape).find((name) => !(shape[name] as Test)(record[name]));
    if (broken !== undefined) return `has a wrong field ${broken}`;
    return "modifyIndex" in shape && !inOrder(record["createIndex"], record["modifyIndex"], lastIndex)
      ? "has an index out of order"
      : undefined;
  }
  const items = lists[table];
  if (items === undefined) return undefined;
  if (!Array.isArray(row) || row.length > items.length) return "is malformed";
  const broken = items.find(([, test], at) => !test(row[at]));
  if (broken !== undefined) return `has a wrong field ${broken[0]}`;
  const late = (indexItems[table] ?? []).some((at) => (row[at] as number) > lastIndex);
  return late || (table === "kv" && row[5] > row[6]) ? "has an index out of order" : undefined;
}

function inOrder(create: unknown, modify: unknown, last: LogIndex): boolean {
  return (create as number) <= (modify as number) && (modify as number) <= last;
}
