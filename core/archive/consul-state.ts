/**
 * Translates the state inside a snapshot of the original Consul (1.8,
 * agent/consul/fsm/snapshot_oss.go) into a snapshot of our catalog.
 *
 *   {LastIndex}  (type byte, msgpack record)…
 *
 * The state is read twice. The first pass collects the table indexes, which come only at the end,
 * and counts the records that Proconsul does not keep. The second pass translates row by row, so
 * that a large state is never in memory as a whole.
 */
import { hashSecret } from "../acl/secrets.ts";
import type { AclTable, TokenRecord } from "../catalog/model/acl-records.ts";
import type { CaRecord } from "../catalog/model/ca-records.ts";
import type { Topic } from "../catalog/model/queries.ts";
import type { AutopilotRecord } from "../catalog/model/records.ts";
import { SnapshotWriter } from "../catalog/snapshot/writer.ts";
import { topics } from "../catalog/tables/watch.ts";
import { Fields } from "../codec/fields.ts";
import { Malformed, type Value } from "../codec/msgpack.ts";
import { type ByteSource, ValueReader } from "../codec/value-stream.ts";
import { decodeAclRecord } from "../endpoints/wire/acl.ts";
import { decodeAutopilot } from "../endpoints/autopilot.ts";
import { requestedEntry } from "../endpoints/wire/config-entry.ts";
import { decodeIntention } from "../endpoints/wire/intention.ts";
import { decodeQueryRecord } from "../endpoints/prepared-query.ts";
import { stringMapField } from "../endpoints/wire/values.ts";
import { decodeCheck, decodeCoordinateEntry, decodeKv, decodeServiceRecord, decodeSession } from "../endpoints/wire/records.ts";
import type { Crypto } from "../ports/crypto.ts";
import { unpackedArgs } from "../rpc/packed.ts";
import { type Bytes, concat, utf8 } from "../types/bytes.ts";
import { type AgentError, rejected } from "../types/errors.ts";
import type { LogIndex } from "../types/ids.ts";
import { ConsulCa, caTypes } from "./consul-ca.ts";

/** The limit for one record. A KV pair may be as large as Consul allows any request to be. */
const recordBytesMax = 64 * 1024 * 1024;
/** The estimated size of a row without a KV value. */
const rowBytes = 256;

const recordType = {
  register: 0,
  kv: 2,
  session: 3,
  tombstone: 5,
  coordinates: 6,
  preparedQuery: 7,
  autopilot: 9,
  intention: 12,
  index: 16,
  configEntry: 22,
} as const;
const aclTypes: ReadonlyMap<number, AclTable> = new Map([
  [17, "tokens"],
  [19, "policies"],
  [23, "roles"],
  [25, "bindingRules"],
  [27, "authMethods"],
]);
const legacyTokenType = 4;

const aclTopics: ReadonlyMap<string, Topic> = new Map([
  ["acl-tokens", topics.acl("tokens")],
  ["acl-policies", topics.acl("policies")],
  ["acl-roles", topics.acl("roles")],
  ["acl-binding-rules", topics.acl("bindingRules")],
  ["acl-auth-methods", topics.acl("authMethods")],
  // Without this index, anybody could bootstrap the restored cluster.
  ["acl-token-bootstrap", topics.aclBootstrap],
]);

/**
 * Types of records that are dropped silently, because Proconsul keeps the data elsewhere, recreates
 * it, or does not need it.
 */
const makesAnew: ReadonlySet<number> = new Set([21, 29, 30]);
/** Types of records that users created and would miss. */
const missed: ReadonlyMap<number, string> = new Map([
  [legacyTokenType, "legacy ACL tokens"],
  [10, "network areas"],
  [11, "legacy ACL bootstrap state"],
]);

export interface ConsulStateSurvey {
  readonly lastIndex: LogIndex;
  readonly kvIndex: LogIndex;
  readonly indexes: readonly (readonly [Topic, LogIndex])[];
  /** Consul writes them after their tokens and binding rules, but the catalog needs them first. */
  readonly authMethods: readonly SizedRow[];
  /** Consul has it in several records. */
  readonly ca: CaRecord | undefined;
  /**
   * Records that Proconsul does not keep: their name, for example "network areas", and their
   * number.
   */
  readonly leftBehind: ReadonlyMap<string, number>;
}

/** The first bytes of Consul's state: a msgpack map with the single key LastIndex. */
const consulStateStart: Bytes = concat([Uint8Array.of(0x81, 0xa9), utf8("LastIndex")]);

/** Whether a state begins like Consul's. Needs only the first dozen bytes. */
export function looksLikeConsulState(start: Bytes): boolean {
  return consulStateStart.every((byte, at) => start[at] === byte);
}

/** Reads a state to its end. Throws `rejected` if the state is malformed. */
export async function surveyConsulState(source: ByteSource): Promise<ConsulStateSurvey> {
  const reader = new ValueReader(source);
  let lastIndex = await readHead(reader);
  let kvIndex = 0;
  const indexes: [Topic, LogIndex][] = [];
  const authMethods: SizedRow[] = [];
  const authority = new ConsulCa();
  const leftBehind = new Map<string, number>();
  for await (const { type, value } of records(reader)) {
    // Throws for a malformed record now, before the restore begins.
    const rows = rowsOf(type, value);
    if (aclTypes.get(type) === "authMethods") authMethods.push(...rows);
    if (caTypes.has(type)) await orRejected(async () => authority.add(type, value));
    // Consul's own last index does not cover autopilot records.
    for (const [table, row] of rows)
      if (table === "autopilot") lastIndex = Math.max(lastIndex, (row as AutopilotRecord).modifyIndex);
    if (type === recordType.index) {
      const { key, index } = indexOf(value);
      // The index of a key list also covers deletions, which tombstones record.
      if (key === "kvs" || key === "tombstones") kvIndex = Math.max(kvIndex, index);
      const topic = topicOf(key);
      if (topic !== undefined) indexes.push([topic, index]);
    }
    const name = missed.get(aclTypes.has(type) && rows.length === 0 ? legacyTokenType : type);
    if (name !== undefined) leftBehind.set(name, (leftBehind.get(name) ?? 0) + 1);
  }
  const found = await orRejected(async () => authority.record());
  if (found === "foreign") leftBehind.set("certificate authorities of another provider or key type", 1);
  const ca = found === "foreign" ? undefined : found;
  if (ca !== undefined) indexes.push([topics.ca, ca.modifyIndex]);
  lastIndex = Math.max(lastIndex, ca?.modifyIndex ?? 0);
  return { lastIndex, kvIndex, indexes, ca, authMethods, leftBehind };
}

/** Reads the same state again and yields it as frames of a catalog snapshot. */
export async function* translateConsulState(
  source: ByteSource,
  survey: ConsulStateSurvey,
  crypto: Crypto,
): AsyncGenerator<Bytes> {
  const reader = new ValueReader(source);
  await readHead(reader);
  const writer = new SnapshotWriter();
  yield writer.begin(survey);
  for (const index of survey.indexes) yield* writer.row("indexes", index, rowBytes);
  for (const method of survey.authMethods) yield* writer.row(...method);
  if (survey.ca !== undefined) yield* writer.row("ca", survey.ca, rowBytes);
  const findable = (token: TokenRecord): TokenRecord => ({ ...token, secretHash: hashSecret(crypto, token.secret) });
  for await (const { type, value } of records(reader))
    for (const [table, row, bytes] of rowsOf(type, value))
      if (table !== "authMethods") yield* writer.row(table, table === "tokens" ? findable(row as TokenRecord) : row, bytes);
  yield* writer.end();
}

type SizedRow = readonly [table: string, row: unknown, bytes: number];

/** Turns one record into table rows. Throws `rejected` if the record is malformed. */
function rowsOf(type: number, value: Value): readonly SizedRow[] {
  try {
    const aclTable = aclTypes.get(type);
    if (aclTable !== undefined) return aclRows(aclTable, new Fields(value));
    switch (type) {
      case recordType.register:
        return [[...registered(new Fields(value)), rowBytes]];
      case recordType.coordinates:
        return (Array.isArray(value) ? value : []).map((entry) => [
          "coordinates",
          decodeCoordinateEntry(new Fields(entry)),
          rowBytes,
        ]);
      case recordType.autopilot:
        return [["autopilot", decodeAutopilot(new Fields(value)), rowBytes]];
      case recordType.session:
        return [["sessions", decodeSession(new Fields(value)), rowBytes]];
      case recordType.kv: {
        const { key, value: content, flags, lockIndex, session, createIndex, modifyIndex } = decodeKv(new Fields(value));
        const row = [key, content, flags, lockIndex, session, createIndex, modifyIndex];
        return [["kv", row, content.length + key.length]];
      }
      case recordType.configEntry: {
        const record = requestedEntry(new Fields(unpackedArgs(value)));
        return [["configEntries", record, JSON.stringify(record).length]];
      }
      case recordType.preparedQuery: {
        const row = decodeQueryRecord(new Fields(value));
        return [["preparedQueries", row, JSON.stringify(row).length]];
      }
      case recordType.intention: {
        const row = decodeIntention(new Fields(value));
        return [["intentions", row, JSON.stringify(row).length]];
      }
      case recordType.tombstone: {
        const { key, modifyIndex } = decodeKv(new Fields(value));
        return [["tombstones", [key, modifyIndex], rowBytes]];
      }
      default:
        return []; // an index record, or one that only the survey counts
    }
  } catch (error) {
    throw error instanceof Malformed ? malformed(error.message) : error;
  }
}

/** Empty for a legacy token to which Consul's leader has not given an accessor. */
function aclRows(table: AclTable, fields: Fields): readonly SizedRow[] {
  if (table === "tokens" && fields.text("AccessorID") === "") return [];
  const record = decodeAclRecord(table, fields);
  return [[table, record, JSON.stringify(record).length]];
}

/**
 * Decodes a registration: a node, one of its services, or one of its checks. Consul writes all
 * fields of the node with each of them.
 */
function registered(fields: Fields): readonly [table: string, row: unknown] {
  const node = fields.text("Node");
  if (fields.value("Service") !== null) return ["services", decodeServiceRecord(fields.fields("Service"), node)];
  if (fields.value("Check") !== null) return ["checks", decodeCheck(fields.fields("Check"))];
  return [
    "nodes",
    {
      id: fields.text("ID"),
      node,
      address: fields.text("Address"),
      datacenter: fields.text("Datacenter"),
      taggedAddresses: stringMapField(fields, "TaggedAddresses"),
      meta: stringMapField(fields, "NodeMeta"),
      createIndex: fields.unsigned("CreateIndex"),
      modifyIndex: fields.unsigned("ModifyIndex"),
    },
  ];
}

function indexOf(value: Value): { readonly key: string; readonly index: LogIndex } {
  try {
    const fields = new Fields(value);
    return { key: fields.text("Key"), index: fields.unsigned("Value") };
  } catch (error) {
    throw error instanceof Malformed ? malformed(error.message) : error;
  }
}

/**
 * Turns Consul's name of a table index into ours. Returns undefined for indexes that Proconsul does
 * not keep.
 */
function topicOf(key: string): Topic | undefined {
  switch (key) {
    case "nodes":
    case "services":
    case "checks":
    case "sessions":
    case "coordinates":
      return topics[key];
    case "prepared-queries":
      return topics.preparedQueries;
    case "config-entries":
      return topics.configEntries;
    case "service_last_extinction":
      return topics.extinctions;
    case "connect-intentions":
      return topics.intentions;
    default:
      return key.startsWith("service.") ? topics.service(key.slice("service.".length)) : aclTopics.get(key);
  }
}

async function readHead(reader: ValueReader): Promise<LogIndex> {
  const index = await orRejected(async () => {
    const head = await reader.value(recordBytesMax);
    return head === undefined ? undefined : new Fields(head).unsigned("LastIndex");
  });
  if (index === undefined) throw malformed("it is empty");
  return index;
}

async function* records(reader: ValueReader): AsyncGenerator<{ readonly type: number; readonly value: Value }> {
  for (;;) {
    const type = await reader.byte();
    if (type === undefined) return;
    const value = await orRejected(() => reader.value(recordBytesMax));
    if (value === undefined) throw malformed("it ends within a record");
    if (!isKnown(type)) throw malformed(`record type ${type} is unknown: it was made by another version of Consul`);
    yield { type, value };
  }
}

function isKnown(type: number): boolean {
  return (
    makesAnew.has(type) ||
    caTypes.has(type) ||
    aclTypes.has(type) ||
    missed.has(type) ||
    (Object.values(recordType) as readonly number[]).includes(type)
  );
}

async function orRejected<Result>(act: () => Promise<Result>): Promise<Result> {
  try {
    return await act();
  } catch (error) {
    throw error instanceof Malformed ? malformed(error.message) : error;
  }
}

function malformed(what: string): AgentError {
  return rejected(`Cannot restore the snapshot: the state of Consul in it is broken: ${what}`);
}
