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
  readDatacenter,
  parseEnableParameter,
  readParameters,
  type ReadParameters,
  refuseNamespace,
  parseWriteOptions,
} from "./query.ts";
export { requirePathSuffix } from "./routes/selection.ts";

// Request bodies: Go's types, and the values of decoded fields.
export * from "../../core/go/json-decode.ts";
export {
  decodeOrBadRequest,
  asStruct,
  asBoolean,
  jsonBodyBytesMax,
  asStructList,
  asNumber,
  readBody,
  asStringMap,
  asString,
  asStrings,
} from "./bodies.ts";

// Reads. `serveShared` answers blocking queries, and renders once for all who ask the same.
export { cacheControlOf, cacheHeaders } from "./cache.ts";
export { apiContext, type ApiContext, nonBlockingOptions, serveShared } from "./context.ts";
export {
  effectiveConsistency,
  concatInTurns,
  metaHeaders,
  buildRenderedReply,
  renderObjectReply,
  shortAndLongRenderers,
  errorMetaHeaders,
} from "./shared.ts";
export { serveEmptyList } from "./routes/empty-lists.ts";
export { addressTranslationFor } from "./routes/translate.ts";

// Replies and errors.
export * from "./reply.ts";
export { logError } from "./log.ts";

// JSON as Go writes it.
export {
  jsonArray,
  jsonInInsertionOrder,
  jsonObjectPieces,
  type JsonTextParts,
  jsonString,
  jsonStringMap,
  jsonWithSortedKeys,
  jsonListFieldParts,
} from "../../core/go/json-write.ts";
export { checkRunsJson } from "./routes/since.ts";
export { checkJson, nodeJson, nodeServiceJson } from "./shapes.ts";
export { timeJson, zeroTime } from "./times.ts";
