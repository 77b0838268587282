/**
 * `proconsul/server`: for plugins that add RPC methods or leader routines (docs/plugins.md).
 *
 * This interface is unstable. It shows the server's own types, so any release may change it.
 */

export type * from "../plugin/rpc.ts";
export * from "../plugin/server.ts";

// RPC: calls, handlers, and the MessagePack values that they exchange.
export { Fields } from "../codec/fields.ts";
export { decode, encode, Float, Malformed, type Value } from "../codec/msgpack.ts";
export { type Call, readCall, writeCall } from "../endpoints/dispatch/method.ts";
export type { RpcNeeds } from "../endpoints/dispatch/needs.ts";
export type { Struct } from "../endpoints/wire/values.ts";
export type { RpcCall, RpcHandler } from "../rpc/server.ts";
export { type CallOutcome, callBytesMax } from "../serf/calls.ts";

// The rules of ACLs.
export { denial } from "../acl/denial.ts";
export { checkPermission, nodePermission, servicePermission } from "../api/local-access.ts";
export { tokenOf } from "../api/local.ts";

// The rules of the catalog and of checks.
export { foldedKey } from "../catalog/tables/table.ts";
export { keepFront } from "./checks/output.ts";

// The token of a request that is no matter of the store.
export { admit } from "../api/admit.ts";
export { tokenForRemote } from "../api/remote-datacenter.ts";

// The structs that RPC methods share.
export { encodeList } from "../codec/msgpack.ts";
export type { ListCall } from "../endpoints/dispatch/method.ts";
export { decodeQueryMeta, decodeQueryOptions, encodeQueryMeta, requestDatacenter } from "../endpoints/wire/query-options.ts";
export { decodeCheckedInstance, encodeCheckedInstance } from "../endpoints/wire/records.ts";

// The rules of prepared queries.
export {
  changeQuery,
  type Executed,
  type Execution,
  executionKey,
  foundQuery,
  queryById,
  type QueryExecutor,
} from "../api/prepared-queries.ts";
export { listedDatacenters, queryFields, queryFrom } from "../catalog/model/prepared-query-fields.ts";
export type { PreparedQuery, ServiceQuery } from "../catalog/model/connect-records.ts";
export { laterQueryTarget } from "../definitions/later-fields.ts";
export { decodeQuery, encodeQuery } from "../endpoints/prepared-query.ts";
export { queryExecutors } from "../plugin/plugin.ts";
// ACL records in RPC.
export { aclReadMethods, batchCall, type BatchTable } from "../endpoints/acl-reads.ts";
export { ownTokenCall } from "../endpoints/acl-resolve.ts";
export { decodeAclRecord, decodeDraft, decodeIndexes, encodeAclRecord, encodeDraft, wireNames } from "../endpoints/wire/acl.ts";

// ACL records, and how their rules are compiled.
export { type Action, hasNames, resources, type Rule } from "../acl/authorizer.ts";
export { anonymous, readOnlyPolicyId } from "../acl/acl.ts";
export { mergeRules, subjectOf, withImpliedIntentions } from "../acl/compile.ts";
export { unknownToken } from "../acl/denial.ts";
export { denialsPerTokenMax } from "../acl/denials.ts";
export { countsIn, rulesOf, type Source, sourcesOf } from "../acl/grants.ts";
export { permits } from "../acl/rule-index.ts";
export { rulesText } from "../acl/rule-text.ts";
export { checkNewRules } from "../acl/rules.ts";
export { hashSecret, hiddenSecret } from "../acl/secrets.ts";
export { type AclDraft, readDraft, type StructReader, type StructWriter, writeStruct } from "../acl/structs.ts";
export { isIdentityName, type Template, templateFault, templates } from "../acl/templates.ts";
export { type AgentIdentity, agentTokenAccessor, hashed, newAgentToken, newToken } from "../acl/tokens.ts";
export { translateRules } from "../acl/translate.ts";
export { Callers, hasExpired } from "./acl/callers.ts";
export {
  type AclCommand,
  type AclFields,
  type AclListKind,
  type AclRecordKind,
  aclRecordQuery,
  type AclRecords,
  type AclRow,
  type AclTable,
  type Grants,
  type Link,
  type RuleSources,
  type TokenRecord,
} from "../catalog/model/acl-records.ts";
export { aclTableNames } from "../catalog/tables/acl-tables.ts";
export { bootstrapFault } from "../catalog/apply/acl.ts";
export { isPrimary, keepsTokens } from "../config/acl.ts";

// Copying records from the primary datacenter.
export {
  type ReplicationReadOptions,
  changeOf,
  type ReplicationRound,
  Replication,
  type ReplicationOptions,
  writeAll,
} from "./leader/replication.ts";

// Handlers that read, and fields that many methods share.
export type { Encodable } from "../codec/msgpack.ts";
export { findBlock } from "../codec/pem.ts";
export { type NamedHandler, refused, refusing, type HandlerContext } from "../endpoints/dispatch/method.ts";
export { readHandler, readHandlers } from "../endpoints/dispatch/read-method.ts";
export { encodeMap, encodeTime, indexField, structs, timeField } from "../endpoints/wire/values.ts";

// Reading and watching the catalog; filter expressions.
export { readKey } from "../api/read-key.ts";
export { waitOf } from "../api/store.ts";
export type { Catalog } from "../catalog/catalog.ts";
export type { Field, FieldTable } from "../catalog/filter/filter-fields.ts";
export { compileFilter, type Predicate, serverPrefix } from "../catalog/filter/filter.ts";
export { idFault, idLookupFault } from "../catalog/model/uuid.ts";
export { topics, type Unwatch } from "../catalog/tables/watch.ts";
// Permissions of operations outside the store, and what the configuration allows.
export { permissionsTo } from "../acl/operations.ts";
export { type AclConfig, defaultIntentionAction } from "../config/acl.ts";
export { requireWritable } from "../config/snapshot-copy.ts";

// The rules of Connect: certificates, intentions, config entries and discovery chains.
export {
  checkSourceType,
  intentionDelete,
  intentionIdFault,
  intentionNotFound,
  intentionPut,
  intentionsReplace,
  notDeleted,
  type IdAndTimeSource,
} from "../api/intentions.ts";
export {
  type CaConfiguration,
  type CaSettings,
  defaultCaConfiguration,
  firstCaConfiguration,
  settingsOf,
  stateIsReadOnly,
  stateOf,
} from "../connect/ca-settings.ts";
export { type ConfigEntry, type EntryKind, storedName } from "../connect/config-entries.ts";
export { isDnsName, lasting, renewalDelay, validFor } from "../connect/connect.ts";
export { type ChainOverrides, chainShape, overridesShape } from "../connect/discovery-chain.ts";
export { decodeStruct, statedKind } from "../connect/entry-decode.ts";
export { shapedJson } from "../connect/entry-json.ts";
export { parseEntry } from "../connect/entry-rules.ts";
export { entryShapes, isEntryKind, serviceIntentionsShape } from "../connect/entry-schema.ts";
export { decodePermissions } from "../connect/intention-permissions.ts";
export type { IntentionDraft } from "../connect/intention-rules.ts";
export {
  decidingFor,
  endFields,
  endOf,
  type Ends,
  type Intention,
  type IntentionEnd,
  intentionText,
  parseEnd,
  precedenceOf,
  readEnds,
  sameEnd,
  sameEnds,
} from "../connect/intentions.ts";
export {
  decodeServiceIntentions,
  type DestinationDraft,
  intentionsKind,
  ruleFields,
  serviceIntentionsOf,
} from "../connect/service-intentions.ts";
export {
  type AgentId,
  agentUri,
  authorityUri,
  type LeafId,
  parseSpiffe,
  type ServiceId,
  serviceUri,
  trustDomainFor,
} from "../connect/spiffe.ts";

// The records of Connect in the catalog, and filters over them.
export type { CaFields, CaRecord, CaRoot } from "../catalog/model/ca-records.ts";
export { rootName, rootsOf } from "../catalog/apply/connect-ca.ts";
export { selectorsOf } from "../catalog/filter/entry-fields.ts";
export { checkMatchedNames } from "../catalog/query/intentions.ts";
export { entryIndexes } from "../catalog/apply/intentions.ts";
export {
  type ConfigEntryRecord,
  type IntentionRecord,
  type ConnectCommand,
  unlessHidden,
} from "../catalog/model/connect-records.ts";
export { laterIntention, tenancy } from "../definitions/later-fields.ts";

// The CA and discovery chains in RPC.
export { caRoots, decodeCaConfiguration, decodeRoots, writeRoots } from "../endpoints/connect-ca.ts";
export { discoveryChain } from "../endpoints/discovery-chain.ts";
export { encodeJsonObject } from "../endpoints/wire/values.ts";

// The configuration before it is checked, for `Plugin.configDefaults`.
export type { Setting, Settings } from "../config/schema/decode.ts";
export { defaultSettings } from "../config/schema/defaults.ts";
export { tlsOf } from "../config/tls.ts";
export { refuse, Values } from "../config/schema/values.ts";
export type { ConfigDefaultsContext } from "../plugin/plugin.ts";

// Calls to a server before there is an agent.
export { callOnce, RpcClient } from "../rpc/client.ts";
export { firstByte } from "../rpc/first-byte.ts";

// The rules of join codes, and of the agent tokens that they bring.
export { describeIssuer, isOnLoopback, type Issuer, type JoinCode, parseCode, refuseCodesAmong } from "../acl/join-code.ts";
export {
  createCode,
  createKeyPair,
  derive,
  type Enrollment,
  type Grant,
  grantedServersMax,
  isHostName,
  type KeyPair,
  keysOf,
  openAnswer,
  openRequest,
  type ProvenRequest,
  type RedeemAnswer,
  redeemPath,
  type RedeemRequest,
  sealRequest,
} from "../acl/join-code-exchange.ts";
export { demandAll } from "../api/admit.ts";
export {
  defaultTerms,
  type Denial,
  type JoinCodeRecord,
  type JoinCodeTerms,
  type JoinCodeUse,
  listed,
  type ListedJoinCode,
  type EnrollmentRejection,
  termsFault,
  withUse,
} from "../catalog/model/join-code-records.ts";
export { serverOf } from "./members/servers.ts";
