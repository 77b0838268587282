/** /v1/txn: several operations that succeed or fail together. */

import { type Bytes, emptyBytes, utf8 } from "../../../core/base/bytes.ts";
import { AgentError, rejected } from "../../../core/base/errors/errors.ts";
import { tenancyFields } from "../../../core/config/definitions/unsupported-fields.ts";
import { JsonError, parseLiteralJsonBody } from "../../../core/formats/go/json.ts";
import {
  bytes,
  type Decoded,
  type DecodedFields,
  decodeAs,
  slice,
  string,
  struct,
  uint64,
} from "../../../core/formats/go/json-decode.ts";
import { indentJson, jsonArrayPieces, jsonString } from "../../../core/formats/go/json-write.ts";
import { jsonReader } from "../../../core/formats/schema/read.ts";
import { int, list, nullIfEmpty, text } from "../../../core/formats/schema/schema.ts";
import { defineRecord, embedded, field, shapeVariant, table } from "../../../core/formats/schema/table.ts";
import { jsonWriter } from "../../../core/formats/schema/write-json.ts";
import type { ReadMeta, SharedRead } from "../../../core/interfaces/api/store.ts";
import { queryMetaJsonShape } from "../../../core/interfaces/endpoints/wire/query-options.ts";
import { txnErrorCode } from "../../../core/interfaces/operations/audit.ts";
import { encodeUnlessLarge, type HeldResult, readAsStream } from "../../../core/interfaces/operations/large-results.ts";
import { readCacheKey } from "../../../core/interfaces/operations/read-key.ts";
import {
  isReadOnly,
  isTreeRead,
  type TxnKvVerb,
  type TxnOp,
  type TxnResult,
  type TxnVerb,
  truncatedResultsMessage,
  txnOpsMax,
} from "../../../core/state/catalog/model/commands.ts";
import { nodeRecordShape } from "../../../core/state/catalog/model/record-tables.ts";
import {
  asNumber,
  asString,
  asStruct,
  healthCheckGoType,
  nodeServiceGoType,
  readCheckFields,
  readServiceFields,
  txnNodeGoType,
} from "../bodies.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { largeReply } from "../large-reply.ts";
import { logTooLarge } from "../log.ts";
import { isPretty, parseWriteOptions, readParameters } from "../query.ts";
import { HttpError, jsonBody, jsonHeaders, jsonReply } from "../reply.ts";
import { txnResultJson, txnResultShape } from "../shapes.ts";
import { concatInTurns, leaderHeaders } from "../shared.ts";
import { refuseNewRestrictedKeys } from "./kv-names.ts";

const txnOps = slice(
  struct("api.TxnOp", {
    KV: struct(
      "api.KVTxnOp",
      { Verb: string, Key: string, Value: bytes, Flags: uint64, Index: uint64, Session: string },
      tenancyFields,
    ),
    Node: struct("api.NodeTxnOp", {
      Verb: string,
      Node: txnNodeGoType,
    }),
    Service: struct("api.ServiceTxnOp", { Verb: string, Node: string, Service: nodeServiceGoType }),
    Check: struct("api.CheckTxnOp", { Verb: string, Check: healthCheckGoType }),
  }),
  "api.TxnOps",
);

export function txnRoutes(context: ApiContext): readonly Route[] {
  return [{ path: "/v1/txn", methods: ["PUT"], body: txnOps, handle: (request) => transact(context, request) }];
}

async function transact(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { agent } = context;
  const ops = await readOps(context, request);
  const pretty = isPretty(request, agent);
  if (isReadOnly(ops)) return read(context, request, ops, pretty);

  const command = { kind: "txn", ops, now: agent.store.now() } as const;
  await refuseNewRestrictedKeys(context, request, command);

  const result = await agent.store.write(command, parseWriteOptions(request, agent));
  if (result.kind === "rejected") throw rejected(result.message);
  if (result.kind !== "txn") throw rejected("the transaction returned no result");
  if (result.isCut === true) throw rejected(truncatedResultsMessage);
  return jsonReply(writeOutcomeJson(result), pretty, result.errors.length > 0 ? 409 : 200);
}

/** Trees may be large, so they are read and rendered in turns. */
async function read(
  { agent, compression }: ApiContext,
  request: HttpRequest,
  ops: readonly TxnOp[],
  pretty: boolean,
): Promise<HttpReply> {
  const { audit } = request;
  if (audit !== undefined) audit.isWrite = false;
  const { options } = readParameters(request, agent);
  const query = { kind: "txnRead", ops } as const;
  if (!ops.some(isTreeRead)) {
    const { meta, result } = await agent.store.read<"txnRead">(query, options);
    if (audit !== undefined) audit.errorCode = txnErrorCode(result.errors);
    return outcomeReply(result, meta, jsonBody(outcomeJson(result, meta), pretty));
  }
  const { cancel = request.cancel, ...where } = options;
  const shared: SharedRead<"txnRead", RenderedOutcome> = {
    key: readCacheKey(query, where, ["http", "/v1/txn", pretty]),
    query,
    options: where,
    render: (result, meta) => ({
      ...renderedOutcome(outcomeReply(result, meta, jsonBody(outcomeJson(result, meta), pretty))),
      errorCode: txnErrorCode(result.errors),
    }),
    *renderLong(results, meta) {
      const pieces = yield* encodeUnlessLarge(results, (all, out) => jsonArrayPieces(all, resultList, pretty, out));
      if (pieces === undefined) return { reply: outcomeReply(noResults, meta(), emptyBytes), bytes: 0, isTooLarge: true };
      const [before, after] = aroundResults(meta(), pretty);
      return renderedOutcome(outcomeReply(noResults, meta(), yield* concatInTurns([before, ...pieces, after])));
    },
  };
  const first = await agent.store.readShared(shared, { minIndex: 0, wait: 0, cancel });
  if (audit !== undefined) audit.errorCode = first.rendered.errorCode;
  if (!first.rendered.isTooLarge) return first.rendered.reply;
  const { meta, rendered } = await readAsStream(agent.store, shared, {
    earlier: first.meta,
    cancel,
    *encode(results, out, list) {
      const [before, after] = aroundResults(list.meta, pretty);
      out.push(before);
      yield* jsonArrayPieces(results, resultList, pretty, out);
      out.push(after);
    },
  });
  if (!("streamed" in rendered)) return rendered.reply;
  return largeReply(request, outcomeReply(noResults, meta, emptyBytes).headers, rendered.streamed, compression);
}

const resultList = { write: txnResultJson, level: 2 };
const noResults = { results: [], errors: [] };

/** The text of a reply before its list of results, and after it. */
function aroundResults(meta: ReadMeta, pretty: boolean): readonly [Bytes, Bytes] {
  const frame = outcomeJson(noResults, meta);
  return (pretty ? `${indentJson(frame)}\n` : frame).split("[]", 2).map(utf8) as [Bytes, Bytes];
}

interface RenderedOutcome extends HeldResult {
  readonly reply: HttpReply;
  readonly errorCode?: string | undefined;
}

function renderedOutcome(reply: HttpReply): RenderedOutcome {
  return { reply, bytes: reply.body.length };
}

function outcomeReply({ errors }: Outcome, meta: ReadMeta, body: Bytes): HttpReply {
  return { status: errors.length > 0 ? 409 : 200, headers: [...jsonHeaders, ...leaderHeaders(meta)], body };
}

interface Outcome {
  readonly results: readonly TxnResult[];
  readonly errors: readonly { readonly opIndex: number; readonly what: string }[];
}

const resultsUnlessFailed = ({ results, errors }: Outcome) => (errors.length > 0 ? null : results);
const failureShape = defineRecord("structs.TxnError", { opIndex: field("OpIndex", int), what: field("What", text) });
const outcomeShape = table<Outcome>("structs.TxnResponse", {
  results: field("Results", { ...list(txnResultShape), get: resultsUnlessFailed }),
  errors: field("Errors", nullIfEmpty(list(failureShape))),
});
const metaShape = shapeVariant(queryMetaJsonShape, { NotModified: null, Backend: null, ResultsFilteredByACLs: null });
const writeOutcomeJson = jsonWriter(outcomeShape);
const readOutcomeJson = jsonWriter(defineRecord("", { outcome: embedded(outcomeShape), meta: embedded(metaShape) }));

function outcomeJson(outcome: Outcome, { lastContact, knownLeader }: ReadMeta): string {
  return readOutcomeJson({ outcome, meta: { index: 0, lastContact: Math.trunc(lastContact), knownLeader, consistency: "" } });
}

async function readOps(context: ApiContext, request: HttpRequest): Promise<readonly TxnOp[]> {
  const { limits } = context.agent.config;
  const bytesMax = Math.max(limits.txnMaxReqLen, limits.kvMaxValueSize);
  const given = await decodeOps(context, request, bytesMax);
  if (given.length > txnOpsMax)
    throw new HttpError(413, `Transaction contains too many operations (${given.length} > ${txnOpsMax})`);
  return given.flatMap((op) => {
    requireValueFits(context, request, asStruct(op["KV"]));
    return txnOp(op, context.agent.config.datacenter);
  });
}

function requireValueFits(context: ApiContext, request: HttpRequest, kv: DecodedFields | undefined): void {
  const bytesMax = context.agent.config.limits.kvMaxValueSize;
  const value = kv?.["Value"];
  if (!(value instanceof Uint8Array) || value.length <= bytesMax) return;

  logTooLarge(context, request, "limits.kv_max_value_size");
  throw new HttpError(
    413,
    `Value for key ${jsonString(asString(kv?.["Key"]))} is too large (${value.length} > ${bytesMax} bytes)`,
  );
}

async function decodeOps(context: ApiContext, request: HttpRequest, bytesMax: number): Promise<readonly DecodedFields[]> {
  try {
    const decoded = decodeAs(txnOps, parseLiteralJsonBody(await request.body(bytesMax)), { unknownFields: "refuse" });
    return Array.isArray(decoded) ? (decoded as readonly Decoded[]).map((op) => asStruct(op) ?? {}) : [];
  } catch (error) {
    if (error instanceof JsonError) throw new HttpError(400, `Failed to parse body: ${error.message}`);
    if (error instanceof AgentError && error.code === "too-large") {
      logTooLarge(context, request, "limits.txn_max_req_len");
      throw new HttpError(413, `${error.message} See https://www.consul.io/docs/agent/options.html#txn_max_req_len.`);
    }
    throw error;
  }
}

/**
 * If an object has several operations, Consul takes the first of KV, Node, Service and Check. If it
 * has none, Consul ignores the object.
 */
function txnOp(op: DecodedFields, datacenter: string): TxnOp[] {
  const kv = asStruct(op["KV"]);
  if (kv !== undefined) return [kvTxnOp(kv)];
  const node = asStruct(op["Node"]);
  if (node !== undefined) return [nodeTxnOp(node, datacenter)];
  const service = asStruct(op["Service"]);
  if (service !== undefined) return [serviceTxnOp(service)];
  const check = asStruct(op["Check"]);
  return check === undefined ? [] : [checkTxnOp(check)];
}

function kvTxnOp(given: DecodedFields): TxnOp {
  const value = given["Value"] instanceof Uint8Array ? given["Value"] : emptyBytes;
  const key = asString(given["Key"]);
  return {
    on: "kv",
    verb: asString(given["Verb"]) as TxnKvVerb,
    key,
    value,
    flags: typeof given["Flags"] === "bigint" ? given["Flags"] : asNumber(given["Flags"]),
    index: asNumber(given["Index"]),
    session: asString(given["Session"]),
  };
}

const readNode = jsonReader(nodeRecordShape);

function nodeTxnOp(given: DecodedFields, datacenter: string): TxnOp {
  const { createIndex: _create, ...node } = readNode(asStruct(given["Node"]) ?? {});
  return { on: "node", verb: asString(given["Verb"]) as TxnVerb, node: { ...node, datacenter: node.datacenter || datacenter } };
}

function serviceTxnOp(given: DecodedFields): TxnOp {
  const service = asStruct(given["Service"]) ?? {};
  return {
    on: "service",
    verb: asString(given["Verb"]) as TxnVerb,
    node: asString(given["Node"]),
    service: { ...readServiceFields(service), modifyIndex: asNumber(service["ModifyIndex"]) },
  };
}

function checkTxnOp(given: DecodedFields): TxnOp {
  const check = asStruct(given["Check"]) ?? {};
  return {
    on: "check",
    verb: asString(given["Verb"]) as TxnVerb,
    node: asString(check["Node"]),
    check: { ...readCheckFields(check), modifyIndex: asNumber(check["ModifyIndex"]) },
  };
}
