/**
 * The records of ACLs under Consul's field names. JSON, RPC and archives have the same structs,
 * and differ only in how they write times, durations, hashes and free-form data.
 */
import type {
  AclRecordByTable,
  AclTable,
  PolicyOrRoleLink,
  RuleSources,
  TaggedAclRecord,
  UnindexedAclRecord,
} from "../catalog/model/acl-records.ts";
import { rejected } from "../errors/errors.ts";
import type { EpochMillis, Millis } from "../types/ids.ts";
import type { JsonObject } from "../types/json.ts";
import { withoutEmpty } from "../values/json.ts";
import { templates } from "./templates.ts";

/** A record as a user wants it. Its links have an ID or a name. A new record may lack its ID. */
export type AclRecordInput = TaggedAclRecord & {
  /** For tokens: create one with the given ID, instead of replacing it. */
  readonly isNew?: boolean;
  /** For new tokens: the time until they expire. */
  readonly ttl?: Millis;
};

export interface StructWriter<Value> {
  time(time: EpochMillis): Value;
  duration(duration: Millis): Value;
  hash(base64: string): Value;
  json(object: JsonObject): Value;
  /** The variables of a template. `name` is "" if it takes none. */
  variables(name: string): JsonObject;
}

/** Missing fields are read as empty. */
export interface StructReader {
  text(name: string): string;
  texts(name: string): readonly string[];
  flag(name: string): boolean;
  struct(name: string): StructReader;
  structs(name: string): readonly StructReader[];
  time(name: string): EpochMillis | undefined;
  duration(name: string): Millis;
  hash(name: string): string;
  json(name: string): JsonObject;
}

type Written<Value> = { readonly [field: string]: Value | JsonObject[string] };

interface Shape<Table extends AclTable> {
  write<Value>(record: UnindexedAclRecord<Table>, to: StructWriter<Value>): Written<Value>;
  read(from: StructReader): UnindexedAclRecord<Table>;
}

/** Has Consul's order of fields, and leaves out the empty ones that Consul leaves out. */
export function encodeAclStruct<Table extends AclTable, Value>(
  table: Table,
  record: AclRecordByTable[Table],
  to: StructWriter<Value>,
): Written<Value> {
  return { ...shapes[table].write(record, to), CreateIndex: record.createIndex, ModifyIndex: record.modifyIndex };
}

export function encodeAclRecordInput<Value>({ table, record, ttl }: AclRecordInput, to: StructWriter<Value>): Written<Value> {
  return {
    ...encodeAclStruct(table, { ...record, createIndex: 0, modifyIndex: 0 }, to),
    ...(ttl ? { ExpirationTTL: to.duration(ttl) } : {}),
  };
}

/** The `secretHash` of a token is "", because no struct has it. */
export function decodeAclStruct<Table extends AclTable>(table: Table, from: StructReader): UnindexedAclRecord<Table> {
  return shapes[table].read(from);
}

/** Throws `rejected` for a token with rules of its own: only the legacy API writes those. */
export function decodeAclRecordInput(table: AclTable, from: StructReader): AclRecordInput {
  for (const field of table === "tokens" ? ["Rules", "Type"] : [])
    if (from.text(field) !== "") throw rejected(`${field} cannot be specified for this token`);
  return { table, record: decodeAclStruct(table, from), ttl: from.duration("ExpirationTTL") } as AclRecordInput;
}

const shapes: { readonly [Table in AclTable]: Shape<Table> } = {
  tokens: {
    write: (token, to) => ({
      AccessorID: token.id,
      ...withoutEmpty({ SecretID: token.secret }),
      Description: token.description,
      ...writeSources(token, token.roles, to),
      ...withoutEmpty({ Type: token.legacy?.type ?? "", Rules: token.legacy?.rules ?? "" }),
      Local: token.isLocal,
      ...withoutEmpty({ AuthMethod: token.authMethod }),
      ...(token.expires !== undefined && { ExpirationTime: to.time(token.expires) }),
      CreateTime: to.time(token.created),
      Hash: to.hash(token.hash),
    }),
    read: (from) => ({
      ...readHead(from, "AccessorID"),
      ...readSources(from),
      secret: from.text("SecretID"),
      secretHash: "",
      roles: from.structs("Roles").map(readLink),
      isLocal: from.flag("Local"),
      authMethod: from.text("AuthMethod"),
      created: from.time("CreateTime") ?? 0,
      expires: from.time("ExpirationTime"),
      ...((from.text("Type") || from.text("Rules")) !== "" && { legacy: { type: from.text("Type"), rules: from.text("Rules") } }),
      hash: from.hash("Hash"),
    }),
  },
  policies: {
    write: (policy, to) => ({
      ...writeLink(policy),
      Description: policy.description,
      Rules: policy.rules,
      ...withoutEmpty({ Datacenters: policy.datacenters }),
      Hash: to.hash(policy.hash),
    }),
    read: (from) => ({
      ...readHead(from, "ID"),
      name: from.text("Name"),
      rules: from.text("Rules"),
      datacenters: from.texts("Datacenters"),
      hash: from.hash("Hash"),
    }),
  },
  roles: {
    write: (role, to) => ({
      ...writeLink(role),
      Description: role.description,
      ...writeSources(role, [], to),
      Hash: to.hash(role.hash),
    }),
    read: (from) => ({ ...readHead(from, "ID"), ...readSources(from), name: from.text("Name"), hash: from.hash("Hash") }),
  },
  authMethods: {
    write: (method, to) => ({
      ...(method.tokenTtlMax !== 0 && { MaxTokenTTL: to.duration(method.tokenTtlMax) }),
      Name: method.id,
      Type: method.type,
      ...withoutEmpty({ DisplayName: method.displayName, Description: method.description, TokenLocality: method.tokenLocality }),
      Config: to.json(method.config),
    }),
    read: (from) => ({
      ...readHead(from, "Name"),
      type: from.text("Type"),
      displayName: from.text("DisplayName"),
      tokenTtlMax: from.duration("MaxTokenTTL"),
      tokenLocality: from.text("TokenLocality"),
      config: from.json("Config"),
    }),
  },
  bindingRules: {
    write: (rule, to) => ({
      ID: rule.id,
      Description: rule.description,
      AuthMethod: rule.authMethod,
      Selector: rule.selector,
      BindType: rule.bindType,
      BindName: rule.bindName,
      ...(rule.bindVariable !== "" && { BindVars: to.variables(rule.bindVariable) }),
    }),
    read: (from) => ({
      ...readHead(from, "ID"),
      authMethod: from.text("AuthMethod"),
      selector: from.text("Selector"),
      bindType: from.text("BindType"),
      bindName: from.text("BindName"),
      bindVariable: from.struct("BindVars").text("Name"),
    }),
  },
};

const readHead = (from: StructReader, idField: string) => ({ id: from.text(idField), description: from.text("Description") });
const readLink = (from: StructReader): PolicyOrRoleLink => ({ id: from.text("ID"), name: from.text("Name") });
const writeLink = ({ id, name }: PolicyOrRoleLink): JsonObject => ({ ID: id, Name: name });
function writeSources(sources: RuleSources, roles: readonly PolicyOrRoleLink[], to: StructWriter<unknown>): JsonObject {
  return withoutEmpty({
    Policies: sources.policies.map(writeLink),
    Roles: roles.map(writeLink),
    ServiceIdentities: sources.serviceIdentities.map(({ service, datacenters }) =>
      withoutEmpty({ ServiceName: service, Datacenters: datacenters }),
    ),
    NodeIdentities: sources.nodeIdentities.map(({ node, datacenter }) => ({ NodeName: node, Datacenter: datacenter })),
    TemplatedPolicies: sources.templatedPolicies.map(({ template, name, datacenters }) =>
      withoutEmpty({
        TemplateID: templateId(template),
        TemplateName: template,
        TemplateVariables: to.variables(name),
        Datacenters: datacenters,
      }),
    ),
  });
}

function templateId(name: string): string {
  return templates.has(name) ? `00000000-0000-0000-0000-00000000000${templates.get(name)?.number}` : "";
}

function readSources(from: StructReader): RuleSources {
  return {
    policies: from.structs("Policies").map(readLink),
    serviceIdentities: from
      .structs("ServiceIdentities")
      .map((one) => ({ service: one.text("ServiceName"), datacenters: one.texts("Datacenters") })),
    nodeIdentities: from
      .structs("NodeIdentities")
      .map((one) => ({ node: one.text("NodeName"), datacenter: one.text("Datacenter") })),
    templatedPolicies: from.structs("TemplatedPolicies").map((one) => ({
      template: one.text("TemplateName"),
      name: one.struct("TemplateVariables").text("Name"),
      datacenters: one.texts("Datacenters"),
    })),
  };
}
