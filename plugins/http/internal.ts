/**
 * The parts of the HTTP plugin that built-in plugins use, beyond extension.ts. The package does not
 * export this module, so any commit may change it.
 */

// Routes and middleware.

export * from "./route.ts";

// The caller of a request, and what the configuration allows it.

export { callerOf, isEndpointBlocked, isWriteAllowedFrom } from "./access.ts";
export { readToken } from "./token.ts";

// The parameters and headers of a request, as Consul reads them.

export { acceptsGzip } from "./gzip.ts";
export {
  isPretty,
  parseEnableParameter,
  parseWriteOptions,
  type ReadParameters,
  readDatacenter,
  readParameters,
  refuseNamespace,
} from "./query.ts";
export { requirePathSuffix } from "./routes/selection.ts";

// Request bodies: Go's types, and the values of decoded fields.

export * from "../../core/go/json-decode.ts";
export {
  asBoolean,
  asNumber,
  asString,
  asStringMap,
  asStrings,
  asStruct,
  asStructList,
  decodeOrBadRequest,
  jsonBodyBytesMax,
  readBody,
} from "./bodies.ts";

// Reads. `serveShared` answers blocking queries, and renders once for all who ask the same.

export { cacheControlOf, cacheHeaders } from "./cache.ts";
export { type ApiContext, apiContext, nonBlockingOptions, serveShared } from "./context.ts";
export { serveEmptyList } from "./routes/empty-lists.ts";
export { addressTranslationFor } from "./routes/translate.ts";
export {
  buildRenderedReply,
  concatInTurns,
  effectiveConsistency,
  errorMetaHeaders,
  metaHeaders,
  renderObjectReply,
  shortAndLongRenderers,
} from "./shared.ts";

// Replies and errors.

export { logError } from "./log.ts";
export * from "./reply.ts";

// JSON as Go writes it.

export {
  type JsonTextParts,
  jsonArray,
  jsonInInsertionOrder,
  jsonListFieldParts,
  jsonObjectPieces,
  jsonString,
  jsonStringMap,
  jsonWithSortedKeys,
} from "../../core/go/json-write.ts";
export { checkRunsJson } from "./routes/since.ts";
export { checkJson, nodeJson, nodeServiceJson } from "./shapes.ts";
export { timeJson, zeroTime } from "./times.ts";
