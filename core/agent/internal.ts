/**
 * The internals that built-in features use: ACLs, Connect, join codes, prepared queries, gRPC and
 * repair. The package does not export this module, so any commit may change it.
 */

// The extension points of servers, and what `InternalContext` offers for them.

export { type ConfigDefaultsContext, queryExecutors } from "../plugin/plugin.ts";
export type * from "../plugin/rpc.ts";
export * from "../plugin/server.ts";

// RPC: calls, handlers and connections.

export * from "../endpoints/dispatch/method.ts";
export { readHandler, readHandlers } from "../endpoints/dispatch/read-method.ts";
export { callOnce, RpcClient } from "../rpc/client.ts";
export { firstByte } from "../rpc/first-byte.ts";
export type { RpcHandler } from "../rpc/server.ts";
export { type CallOutcome, callBytesMax } from "../serf/calls.ts";

// RPC: MessagePack, and the structs that methods share.

export { Fields } from "../codec/fields.ts";
export { decode, depthMax, type Encodable, encode, encodeListInSteps, Float, Malformed, type Value } from "../codec/msgpack.ts";
export { decodeQueryMeta, decodeQueryOptions, encodeQueryMeta, requestDatacenter } from "../endpoints/wire/query-options.ts";
export {
  decodeCheckServiceNode,
  decodeRaftIndex,
  encodeCheckServiceNode,
  findNonDefaultTenancyField,
} from "../endpoints/wire/records.ts";
export {
  encodeMap,
  encodeTime,
  jsonObjectToMsgpackMap,
  nanoseconds,
  type Struct,
  structsField,
  timeField,
} from "../endpoints/wire/values.ts";

// The catalog: keys, watches and filter expressions.

export { readCacheKey } from "../api/read-key.ts";
export { Catalog } from "../catalog/catalog.ts";
export { compileFilter, filterErrorPrefix, type Predicate } from "../catalog/filter/filter.ts";
export { validateLookupId, validateUuid } from "../catalog/model/uuid.ts";
export { caseInsensitiveKey } from "../catalog/tables/table.ts";
export { topics, type Unwatch } from "../catalog/tables/watch.ts";
export { list, map, struct, text } from "../schema/schema.ts";
export type { RecordShape } from "../schema/table.ts";
export { withJitter } from "../time/waiters.ts";
export { foldCase } from "../values/names.ts";

// Subscriptions to the instances of a service, for a plugin that serves them in its own protocol.

export { type CloseReason, healthQueryForSubscription, type SubscriptionKey } from "../endpoints/subscribe.ts";
export {
  type ChangeEncoding,
  type InstanceChange,
  type ServiceHealthFeed,
  serviceInstanceKey,
  stateReplacedReason,
} from "./server/subscriptions/feed.ts";
export { batchesOf, type EventWriter } from "./server/subscriptions/subscriber.ts";
export { Subscriptions } from "./server/subscriptions/subscriptions.ts";

// The configuration, also before it is checked (for `InternalPlugin.configDefaults`).

export { type AclConfig, datacenterStoresTokens, defaultIntentionAction, isPrimaryDatacenter } from "../config/acl.ts";
export type { Setting, Settings } from "../config/schema/decode.ts";
export { defaultSettings } from "../config/schema/defaults.ts";
export { configError, Values } from "../config/schema/values.ts";
export { requireWritable } from "../config/snapshot-copy.ts";
export { buildTlsAndAutoEncrypt } from "../config/tls.ts";

// Types of health checks.

export type { CheckDefinition } from "../config/definitions/definitions.ts";
export { type CheckOutcome, checkTypes, type RunLimits } from "../plugin/check-types.ts";
export { scriptOutput, tailOutput, truncateOutput } from "./checks/output.ts";
export { failureOutcome, type RunDependencies, statusOfExitCode, unsupportedOutcome } from "./checks/runs.ts";

// Parts of the agent: servers among the members, replication from the primary.

export * from "./leader/replication.ts";
export { nameKey } from "./members/index-keys.ts";
export { serverOf } from "./members/servers.ts";

// ACLs: checking the permissions of a caller.

export { isUncheckedTokenError, isUnknownTokenError, permissionDeniedError, unknownTokenError } from "../acl/denial.ts";
export { denialsPerTokenMax } from "../acl/denials.ts";
export { permissionsTo } from "../acl/operations.ts";
export { authorizeRequest, requirePermissions } from "../api/admit.ts";
export { catalogSyncTokenOf } from "../api/local.ts";
export {
  confirmDeregistration,
  permissionForLocalCheck,
  permissionForLocalNode,
  permissionForLocalService,
} from "../api/local-access.ts";
export { tokenForRemote } from "../api/remote-datacenter.ts";
export { CallerFactory, hasExpired } from "./acl/callers.ts";

// ACLs: rules and how they are compiled.

export { type Action, aclResources, isNamedResource, normalizeResourceName, type Rule } from "../acl/authorizer.ts";
export { mergeRules, ruleKeyOf, withImpliedIntentions } from "../acl/compile.ts";
export { appliesInDatacenter, ruleSourcesOf, type TokenRuleSource, tokenRulesInDatacenter } from "../acl/grants.ts";
export { permits } from "../acl/rule-index.ts";
export { checkNewRules } from "../acl/rules.ts";
export { type Template, templates } from "../acl/templates.ts";
export { hclQuote, translateRules } from "../acl/translate.ts";

// ACLs: records in the catalog and in RPC.

export { anonymousToken, managementPolicyId, readOnlyPolicyId } from "../acl/acl.ts";
export { hashSecret, hiddenSecret } from "../acl/secrets.ts";
export {
  type AclRecordInput,
  decodeAclRecordInput,
  encodeAclStruct,
  type StructReader,
  type StructWriter,
} from "../acl/structs.ts";
export * from "../acl/tokens.ts";
export { bootstrapResetMessage } from "../catalog/apply/acl.ts";
export * from "../catalog/model/acl-records.ts";
export { aclTableNames } from "../catalog/tables/acl-tables.ts";
export {
  aclBatchReadCall,
  aclReadMethods,
  type BatchReadableAclTable,
  requireAtMostOneTokenFilter,
} from "../endpoints/acl-reads.ts";
export { ownTokenCall } from "../endpoints/acl-resolve.ts";
export * from "../endpoints/wire/acl.ts";

// Connect: certificates and their CA.

export { publicCaRoots, rootName } from "../catalog/apply/connect-ca.ts";
export type { CaFields, CaRecord, CaRoot } from "../catalog/model/ca-records.ts";
export { findBlock } from "../codec/pem.ts";
export {
  type CaConfiguration,
  defaultCaConfiguration,
  initialCaConfiguration,
  type ParsedCaSettings,
  parseCaSettings,
} from "../connect/ca-settings.ts";
export { formatColonHex, isDnsName, validityForTtl } from "../connect/connect.ts";
export * from "../connect/spiffe.ts";
export { caRoots, caRootsToStruct, decodeCaConfiguration, decodeRoots } from "../endpoints/connect-ca.ts";

// Connect: intentions.

export * from "../api/intentions.ts";
export { checkMatchNameLimit } from "../catalog/query/intentions.ts";
export type { IntentionDraft } from "../connect/intention-rules.ts";
export * from "../connect/intentions.ts";
export { intentionsKind } from "../connect/service-intentions.ts";
export { intentionApplyHandler } from "../endpoints/intention.ts";

// Connect: config entries and discovery chains.

export { checkBootstrapEntries } from "../config/bootstrap-entries.ts";
export {
  type ConfigEntry,
  canonicalEntryName,
  hashOf,
  type IntentionPermission as RequestPermission,
} from "../connect/config-entries.ts";
export { type ChainOverrides, chainShape, overridesShape } from "../connect/discovery-chain.ts";
export { decodeStruct, requireEntryKind } from "../connect/entry-decode.ts";
export { stringifyByShape } from "../connect/entry-json.ts";
export { normalizeAndValidateEntry, parseEntry } from "../connect/entry-rules.ts";
export { entryKinds, entryShapes, isEntryKind, l7IntentionShape, unsupportedEntryKinds } from "../connect/entry-schema.ts";
export { meshHandlers } from "../endpoints/config-entry.ts";
export { discoveryChain } from "../endpoints/discovery-chain.ts";

// Prepared queries.

export * from "../api/prepared-queries.ts";
export { failoverDatacenters, preparedQueryFromJson, preparedQueryToJson } from "../catalog/model/prepared-query-fields.ts";
export { decodeQuery, encodeQuery } from "../endpoints/prepared-query.ts";

// Connect and prepared queries: their records, and the fields that later Consuls added.

export {
  type ConfigEntryRecord,
  type ConnectCommand,
  type IntentionRecord,
  type PreparedQuery,
  requireVisible,
  type ServiceQuery,
} from "../catalog/model/connect-records.ts";
export {
  tenancyFields,
  unsupportedIntentionFields,
  unsupportedQueryTargetFields,
} from "../config/definitions/unsupported-fields.ts";

// Join codes.

export {
  describeIssuer,
  type Issuer,
  isOnLoopback,
  type JoinCode,
  parseCode,
  rejectJoinCodeAsAddress,
} from "../acl/join-code.ts";
export * from "../acl/join-code-exchange.ts";
export * from "../catalog/model/join-code-records.ts";

// Types and utilities of the lower layers that core/plugin/mod.ts does not have.

export type { Caller } from "../acl/acl.ts";
export type { Authorizer } from "../acl/authorizer.ts";
export { type AclApi, untilPermissionsChange } from "../api/acl.ts";
// The audit log.
export { checkTarget, serviceTarget } from "../api/audit.ts";
export type { CacheMeta } from "../api/cache.ts";
export type { ClusterApi, Member } from "../api/cluster.ts";
export type { CheckRunReport } from "../api/local.ts";
export { localCheckTarget, localServiceTarget, maintenanceAction, removedServiceTargets } from "../api/local-audit.ts";
export { aclActionOf, httpRequestOf, type Repair, type RepairApi, type RepairResult, repairKinds } from "../api/repair.ts";
export {
  type BlockingOptions,
  type Consistency,
  effectiveWait,
  type ReadMeta,
  type ReadOptions,
  type WriteOptions,
} from "../api/store.ts";
export type { Command, CommandResult, JoinCodeCommand } from "../catalog/model/commands.ts";
export type { QueryOf, QueryResults, ResultItemOf } from "../catalog/model/queries.ts";
export type { CheckServiceNode, Indexed } from "../catalog/model/records.ts";
export { badRequest, errorCodeOf, isServerOutageError, rejected } from "../errors/errors.ts";
export { formatDuration } from "../go/duration.ts";
export { parseHttpUrl } from "../go/http-url.ts";
export { formatIp, parseIp, parseUnmappedIp, specialNetworks } from "../go/ip.ts";
export { JsonError, parseJson, parseLiteralJsonBody } from "../go/json.ts";
export { atoi, parseUint64 } from "../go/numbers.ts";
export { goQuote } from "../go/text.ts";
export { FairQueue } from "../limits/fair-queue.ts";
export { FairSemaphore } from "../limits/fair-semaphore.ts";
export { LruCache } from "../limits/lru-cache.ts";
export { RefusalLog } from "../limits/refusal-log.ts";
export type { WorkQueue } from "../limits/scheduler.ts";
export { filterBudget } from "../limits/step-budget.ts";
export { collectInSteps, filterInSteps, sortInSteps, visitAll } from "../limits/steps.ts";
export { Turns } from "../limits/turns.ts";
export { type UnauthenticatedCaller, UnauthenticatedQueues, unauthenticatedCpuShare } from "../limits/unauthenticated.ts";
export { jsonBodyLimits } from "../limits/work-limits.ts";
export { gaugeEmitters, repairApi } from "../plugin/plugin.ts";
export type { Certificates, CertificateWithKey, SubjectAltNames, Validity } from "../ports/certificates.ts";
export {
  type FileStore,
  type Http2,
  type Http2Headers,
  type Http2ServerStream,
  type Http2Stream,
  type Metrics,
  type Random,
  randomBelow,
  shuffle,
} from "../ports/mod.ts";
export type { AuditTarget } from "../types/audit.ts";
export type { LogIndex, NodeId } from "../types/ids.ts";
export { type AuditDetails, auditTarget, shortId } from "../values/audit.ts";
export { compareAsUtf8 } from "../values/bytes.ts";
export { withoutEmpty } from "../values/json.ts";
export { WarningGroup } from "../warnings/group.ts";
export { autoEncryptDenied, autoEncryptFailing } from "../warnings/network.ts";

// The warnings of the service mesh.

export {
  bootstrapEntryRejected,
  leafRenewalFailing,
  meshCaFailing,
  meshRootExpired,
  meshRootExpiring,
} from "../warnings/features.ts";
