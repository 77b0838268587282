/**
 * `proconsul/http`: how a plugin adds a route to the HTTP API, and how it uses that API without a
 * socket. Other plugins must not import anything else from this folder.
 *
 * ```ts
 * context.extend(httpRoutes, {
 *   path: "/v1/hello/",
 *   methods: ["GET"],
 *   handle: (request) => Response.json({ hello: request.rest }),
 * });
 * ```
 */
export * from "./route.ts";
export { honoRoute, httpMiddleware } from "./hono.ts";

// Reading requests as Consul does.
export { isBlocked, mayWrite } from "../../core/api/http-access.ts";
export { acceptsGzip } from "./gzip.ts";
export { isPretty, readEnable, readParameters, refuseNamespace, writeOptions } from "./query.ts";
export { readToken } from "./token.ts";

// Replies. `serveShared` answers blocking queries, and renders once for all who ask the same.
export { type ApiContext, apiContext, serveShared } from "./context.ts";
export { blockedReply, jsonBody, jsonReply, HttpError } from "./reply.ts";
export { runsJson } from "./routes/since.ts";
export { rendered } from "./shared.ts";

// Bodies and replies in the JSON of Go.
export {
  any,
  bool,
  custom,
  type DecodedFields,
  decode,
  int,
  map,
  safeInt,
  slice,
  string,
  struct,
  uint64,
} from "../../core/go/json-decode.ts";
export {
  jsonArray,
  jsonInOrder,
  jsonObjectPieces,
  type JsonParts,
  jsonString,
  jsonStringMap,
  jsonValue,
  listParts,
} from "../../core/go/json-write.ts";
export { readBody, rejected } from "./bodies.ts";
export { emptyReply, errorReply, jsonHeaders, otherMethodReply } from "./reply.ts";

// The parts of a read that a route answers without `serveShared`.
export { cacheControlOf, cacheHeaders } from "./cache.ts";
export { logError } from "./log.ts";
export type { ReadParameters } from "./query.ts";
export { translation } from "./routes/translate.ts";
export { checkJson, nodeJson, nodeServiceJson } from "./shapes.ts";
export { effectiveConsistency, joined, metaHeaders, unknownMeta } from "./shared.ts";
// Request bodies, decoded as Go decodes them.
export type { Decoded, GoFields, GoType } from "../../core/go/json-decode.ts";
export { decodeOrRefuse, fields, flag, jsonBodyBytesMax, list, number, text, texts } from "./bodies.ts";

// The caller and the parameters of a request; Go's JSON and the headers of replies.
export { callerOf } from "./access.ts";
export { notBlocking } from "./context.ts";
export { readDatacenter } from "./query.ts";
export { textReply } from "./reply.ts";
export { timeJson, zeroTime } from "./times.ts";

// Bodies, headers and long lists.
export { stringMap } from "./bodies.ts";
export { booleanReply, textHeaders } from "./reply.ts";
export { emptyList } from "./routes/empty-lists.ts";
export { requiredName } from "./routes/selection.ts";
export { type RenderedBody, renderedList, renderedObject, renderers, withoutIndex } from "./shared.ts";
