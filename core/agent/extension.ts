/**
 * `proconsul/server`: for plugins that add RPC methods or leader routines (docs/guides/plugins.md).
 *
 * This interface is unstable. It shows the server's own types, so any release may change it.
 */

// The extension points of servers, and what `PluginContext` offers for them.
export { type ConfigDefaultsContext, queryExecutors } from "../plugin/plugin.ts";
export type * from "../plugin/rpc.ts";
export * from "../plugin/server.ts";

// RPC: calls, handlers and connections.
export * from "../endpoints/dispatch/method.ts";
export type { RpcNeeds } from "../endpoints/dispatch/needs.ts";
export { readHandler, readHandlers } from "../endpoints/dispatch/read-method.ts";
export { callOnce, RpcClient } from "../rpc/client.ts";
export { firstByte } from "../rpc/first-byte.ts";
export type { RpcHandler } from "../rpc/server.ts";
export { callBytesMax, type CallOutcome } from "../serf/calls.ts";

// RPC: MessagePack, and the structs that methods share.
export { Fields } from "../codec/fields.ts";
export { decode, depthMax, type Encodable, encode, encodeList, Float, isMap, Malformed, type Value } from "../codec/msgpack.ts";
export { decodeQueryMeta, decodeQueryOptions, encodeQueryMeta, requestDatacenter } from "../endpoints/wire/query-options.ts";
export { decodeCheckedInstance, decodeIndexed, encodeCheckedInstance, enterpriseField } from "../endpoints/wire/records.ts";
export {
  encodeJsonObject,
  encodeMap,
  encodeTime,
  nanoseconds,
  type Struct,
  structs,
  timeField,
} from "../endpoints/wire/values.ts";

// The catalog: keys, watches and filter expressions.
export { readKey } from "../api/read-key.ts";
export { Catalog } from "../catalog/catalog.ts";
export type { Field, FieldTable } from "../catalog/filter/filter-fields.ts";
export { compileFilter, type Predicate, serverPrefix } from "../catalog/filter/filter.ts";
export { idFault, idLookupFault } from "../catalog/model/uuid.ts";
export type { Effect } from "../catalog/model/changes.ts";
export { connectName } from "../catalog/tables/tables.ts";
export { caseInsensitiveKey } from "../catalog/tables/table.ts";
export { foldCase } from "../types/names.ts";
export { topics, type Unwatch } from "../catalog/tables/watch.ts";

// Subscriptions to the instances of a service, for a plugin that serves them in its own protocol.
export { type Ending, queryOf, type Subject } from "../endpoints/subscribe.ts";
export { type Change as InstanceChange, type ChangeEncoding, type Feed, keyOf, replaced } from "./server/subscriptions/feed.ts";
export { batchesOf, type EventWriter } from "./server/subscriptions/subscriber.ts";
export { Subscriptions } from "./server/subscriptions/subscriptions.ts";

// The configuration, also before it is checked (for `Plugin.configDefaults`).
export { type AclConfig, defaultIntentionAction, isPrimary, keepsTokens } from "../config/acl.ts";
export type { Setting, Settings } from "../config/schema/decode.ts";
export { defaultSettings } from "../config/schema/defaults.ts";
export { refuse, Values } from "../config/schema/values.ts";
export { requireWritable } from "../config/snapshot-copy.ts";
export { tlsOf } from "../config/tls.ts";

// Parts of the agent: servers among the members, check output, replication from the primary.
export { serverOf } from "./members/servers.ts";
export { keepFront } from "./checks/output.ts";
export * from "./leader/replication.ts";

// Snapshots: verifying a file.
export { archiveBytesMax } from "../archive/format.ts";
export { archiveIn, verifyArchive } from "../archive/verify.ts";

// ACLs: checking the permissions of a caller.
export { denial, unknownToken } from "../acl/denial.ts";
export { denialsPerTokenMax } from "../acl/denials.ts";
export { permissionsTo } from "../acl/operations.ts";
export { Callers, hasExpired } from "./acl/callers.ts";
export { authorizeRequest, demandAll } from "../api/admit.ts";
export { tokenOf } from "../api/local.ts";
export { checkPermission, confirmingRemoval, nodePermission, servicePermission } from "../api/local-access.ts";
export { tokenForRemote } from "../api/remote-datacenter.ts";

// ACLs: rules and how they are compiled.
export { type Action, comparedName, hasNames, resources, type Rule } from "../acl/authorizer.ts";
export { mergeRules, subjectOf, withImpliedIntentions } from "../acl/compile.ts";
export { countsIn, rulesOf, type Source, sourcesOf } from "../acl/grants.ts";
export { permits } from "../acl/rule-index.ts";
export { checkNewRules } from "../acl/rules.ts";
export { type Template, templates } from "../acl/templates.ts";
export { hclQuote, translateRules } from "../acl/translate.ts";

// ACLs: records in the catalog and in RPC.
export { anonymous, readOnlyPolicyId } from "../acl/acl.ts";
export { hashSecret, hiddenSecret } from "../acl/secrets.ts";
export { type AclDraft, readDraft, type StructReader, type StructWriter, writeStruct } from "../acl/structs.ts";
export * from "../acl/tokens.ts";
export { bootstrapFault } from "../catalog/apply/acl.ts";
export * from "../catalog/model/acl-records.ts";
export { aclTableNames } from "../catalog/tables/acl-tables.ts";
export { aclReadMethods, withOneFilter, batchCall, type BatchTable } from "../endpoints/acl-reads.ts";
export { ownTokenCall } from "../endpoints/acl-resolve.ts";
export * from "../endpoints/wire/acl.ts";

// Connect: certificates and their CA.
export { rootName, rootsOf } from "../catalog/apply/connect-ca.ts";
export type { CaFields, CaRecord, CaRoot } from "../catalog/model/ca-records.ts";
export { findBlock } from "../codec/pem.ts";
export {
  type CaConfiguration,
  type CaSettings,
  defaultCaConfiguration,
  firstCaConfiguration,
  settingsOf,
} from "../connect/ca-settings.ts";
export { isDnsName, lasting, validFor, withColons } from "../connect/connect.ts";
export * from "../connect/spiffe.ts";
export { caRoots, decodeCaConfiguration, decodeRoots, writeRoots } from "../endpoints/connect-ca.ts";

// Connect: intentions.
export * from "../api/intentions.ts";
export { checkMatchedNames } from "../catalog/query/intentions.ts";
export type { IntentionDraft } from "../connect/intention-rules.ts";
export * from "../connect/intentions.ts";
export { intentionsKind } from "../connect/service-intentions.ts";
export { intentionWriter } from "../endpoints/intention.ts";

// Connect: config entries and discovery chains.
export { type ConfigEntry, hashOf, type Permission as RequestPermission, storedName } from "../connect/config-entries.ts";
export { type ChainOverrides, chainShape, overridesShape } from "../connect/discovery-chain.ts";
export { decodeStruct, entryKindOf } from "../connect/entry-decode.ts";
export { shapedJson } from "../connect/entry-json.ts";
export { checkedEntry, parseEntry } from "../connect/entry-rules.ts";
export { entryKinds, entryShapes, isEntryKind, omittedKinds, requestRulesShape } from "../connect/entry-schema.ts";
export { checkBootstrapEntries } from "../config/bootstrap-entries.ts";
export { meshHandlers } from "../endpoints/config-entry.ts";
export { discoveryChain } from "../endpoints/discovery-chain.ts";

// Prepared queries.
export * from "../api/prepared-queries.ts";
export { listedDatacenters, queryFields, queryFrom } from "../catalog/model/prepared-query-fields.ts";
export { decodeQuery, encodeQuery } from "../endpoints/prepared-query.ts";

// Connect and prepared queries: their records, and the fields that later Consuls added.
export {
  type ConfigEntryRecord,
  type ConnectCommand,
  type IntentionRecord,
  type PreparedQuery,
  type ServiceQuery,
  unlessHidden,
} from "../catalog/model/connect-records.ts";
export { laterIntention, laterQueryTarget, tenancy } from "../definitions/later-fields.ts";

// Join codes.
export { describeIssuer, isOnLoopback, type Issuer, type JoinCode, parseCode, refuseCodesAmong } from "../acl/join-code.ts";
export * from "../acl/join-code-exchange.ts";
export * from "../catalog/model/join-code-records.ts";
