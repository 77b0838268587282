/**
 * The names of the core that built-in features import. It is a part of `proconsul/unstable`.
 *
 * A built-in feature is an {@link InternalPlugin}. Its `setup` receives the agent
 * ({@link AgentApi}) and the ports of the runtime ({@link Runtime}).
 */

// Plugins, their extension points and hooks.

export type { HookTypes } from "./hooks.ts";
export {
  type AwsCredentials,
  awsCredentialSources,
  type ExtensionPoint,
  type InternalContext,
  type InternalPlugin,
  type Lifecycle,
  metricSinks,
} from "./plugin.ts";

// Providers for auto-join.

export { infrastructureNamePattern, parseRendezvousUrl } from "../../config/atlas-names.ts";
export {
  type DiscoveryKey,
  type DiscoveryOptions,
  discoveryProviders,
  type InternalDiscoveryContext,
  type InternalDiscoveryProvider,
} from "./discovery.ts";

// The agent and its catalog.

export type { AgentConfig } from "../../config/config.ts";
export { checkDefinition, serviceDefinition } from "../../config/definitions/defaults.ts";
export type { Permission } from "../../state/acl/authorizer.ts";
export type { Change } from "../../state/catalog/model/changes.ts";
export type { TxnOp } from "../../state/catalog/model/commands.ts";
export type { Query } from "../../state/catalog/model/queries.ts";
export type { ServiceFields } from "../../state/catalog/model/records.ts";
export type { AgentTokensApi } from "../api/acl.ts";
export type { AgentApi } from "../api/agent.ts";
export { remoteExecEvent, type UserEvent } from "../api/events.ts";
export type { StoreApi } from "../api/store.ts";

// The ports of the runtime.

export type { Clock, Timer } from "../../ports/clock.ts";
export { type Crypto, uuid } from "../../ports/crypto.ts";
export type { DatagramSocket, Datagrams } from "../../ports/datagrams.ts";
export type { Host } from "../../ports/host.ts";
export type { HttpClient, HttpClientRequest, HttpClientResponse } from "../../ports/http.ts";
export type { Capability, Runtime } from "../../ports/mod.ts";
export type { ProcessCommand, ProcessExit, ProcessResult, ProcessRunner } from "../../ports/process-runner.ts";
export { randomBetween } from "../../ports/random.ts";
export type { ByteStream, Streams } from "../../ports/streams.ts";
export type { NetworkAddress } from "../../ports/system.ts";
export type { Logger, MetricLabels, MetricListener } from "../../ports/telemetry.ts";

// Time, cancellation and long work.

export { cancelledError } from "../../base/errors/cancellation.ts";
export type { Cancel } from "../../base/types/cancel.ts";
export type { EpochMillis, Millis } from "../../base/types/ids.ts";
export { pause } from "../../ports/clock.ts";
export { Backoff, type BackoffRange, backoffDelay } from "../../scheduling/limits/backoff.ts";
export { RateLimit } from "../../scheduling/limits/rate-limit.ts";
export { turnAfterWait } from "../../scheduling/limits/scheduler.ts";
export type { Steps } from "../../scheduling/limits/steps.ts";
export { inTurns, piecesInTurns } from "../../scheduling/limits/turns.ts";
export { abortWith, CancelSource } from "../../scheduling/time/cancel-source.ts";
export { mapConcurrently } from "../../scheduling/time/map-concurrently.ts";
export { withTimeout } from "../../scheduling/time/with-timeout.ts";

// Addresses and DNS.

export { inNetworks, parseSocketIp } from "../../formats/go/ip.ts";
export { type Address, formatAddress } from "../../ports/net.ts";
export { encodeDnsQuery } from "../../protocols/dns/codec.ts";
export { canonicalDnsName } from "../../protocols/dns/machine-files.ts";
export { DnsResolver } from "../../protocols/dns/names.ts";
export { dnsRecordTypes } from "../../protocols/dns/packets.ts";
export { type DecodedDnsRecord, type DnsMessage, decodeDnsMessage } from "../../protocols/dns/read-message.ts";

// Errors.

export { AgentError, type ErrorCode, hasErrorCode, messageOf, unreachable } from "../../base/errors/errors.ts";

// Warnings.

export {
  followFailing,
  kubernetesServiceNotSynced,
  kubernetesSyncFailing,
  metricsSinkFailing,
  scheduledSnapshotsFailing,
} from "../../base/warnings/features.ts";
export { noLeaderWarnings } from "../../base/warnings/network.ts";
export { certExpiryWarningWindow } from "../../base/warnings/thresholds.ts";
export type { WarningSink, WarningType } from "../../base/warnings/warnings.ts";

// Bytes, text and JSON.

export { type Bytes, concat, emptyBytes, fileText, fromBase64, text, utf8 } from "../../base/bytes.ts";
export { deepEqual } from "../../base/objects/deep-equal.ts";
export { isObject } from "../../base/objects/json.ts";
export { commonPrefix } from "../../base/text/common-prefix.ts";
export { oneLine } from "../../base/text/one-line.ts";
export { redactUrl } from "../../base/text/redact-url.ts";
export type { Json, JsonObject, StringMap } from "../../base/types/json.ts";
export { readCertificates, readPrivateKey } from "../../formats/codec/pem.ts";
export { formatDuration, parseDuration } from "../../formats/go/duration.ts";
export { parseExactJson, parseJsonFile } from "../../formats/go/json.ts";
export { parseBool } from "../../formats/go/numbers.ts";
