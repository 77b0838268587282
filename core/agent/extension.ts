/**
 * `proconsul/server`: for plugins that add RPC methods, leader routines or targets for snapshots
 * (docs/guides/plugins.md).
 */

// The server in which a plugin runs.
export type { CatalogReader, ServerContext } from "../plugin/rpc.ts";
export { type LeaderRoutine, leaderRoutines, type QueryPrerequisite, queryPrerequisites } from "../plugin/server.ts";
export { caseInsensitiveKey } from "../catalog/tables/table.ts";
export { recordFromJson } from "../catalog/model/record-json.ts";
export { validateMetadata } from "../catalog/model/validate-service.ts";
export { foldCase } from "../types/names.ts";

// RPC methods and calls.
export { type RpcMethod, rpcMethods } from "../plugin/server.ts";
export { readCall, writeCall } from "../endpoints/dispatch/method.ts";
export { Fields } from "../codec/fields.ts";
export { authorizeRequest } from "../api/admit.ts";

// Snapshots.
export { restoreBlockers, type SnapshotTarget, type SnapshotTargetProvider, snapshotTargets } from "../plugin/server.ts";
export { archiveBytesMax, limitArchiveSize } from "../archive/format.ts";
export { inBlocks } from "../codec/byte-transform.ts";
export { piecesWrittenBy } from "../codec/pipe.ts";
export { verifySnapshotFile } from "../archive/verify.ts";
