/** /v1/config: writes, reads, lists and deletes config entries. */
import {
  type ConfigEntryRecord,
  type ConnectCommand,
  type EntryKind,
  entryShapes,
  isEntryKind,
  parseEntry,
  shapedJson,
  statedKind,
  storedName,
  unlessHidden,
} from "../../../core/agent/extension.ts";
import {
  AgentError,
  goQuote,
  type Json,
  jsonBodyMax,
  type LogIndex,
  parseJson,
  parseUint64,
  type ReadMeta,
  rejected,
  text,
  utf8,
} from "../../../core/plugin/mod.ts";
import {
  type ApiContext,
  booleanReply,
  emptyList,
  HttpError,
  type HttpReply,
  type HttpRequest,
  isPretty,
  jsonBody,
  jsonBodyBytesMax,
  jsonReply,
  readParameters,
  refuseNamespace,
  rendered,
  type RenderedBody,
  type Route,
  serveShared,
  textHeaders,
  writeOptions,
} from "../../http/extension.ts";

/** The entries of one kind. `index` is that of `?cas`; writes resolve with false if it differs. */
export interface EntryView {
  get(request: HttpRequest, name: string): Promise<HttpReply>;
  list(request: HttpRequest): Promise<HttpReply>;
  /** Rejects with `bad-request` if `entry`, which may be parsed HCL, cannot be decoded. */
  put(request: HttpRequest, entry: Json, index: LogIndex | undefined): Promise<boolean>;
  delete(request: HttpRequest, name: string, index: LogIndex | undefined): Promise<boolean>;
}

/** Kinds after Consul 1.8, for Envoy or for peerings. Current clients read them unasked. */
const laterKinds: ReadonlySet<string> = new Set(
  `api-gateway control-plane-request-limit exported-services file-system-certificate http-route inline-certificate
   jwt-provider mesh sameness-group tcp-route`.split(/\s+/),
);

/** `views` has the kinds that are kept in another table. */
export function configRoutes(context: ApiContext, views: ReadonlyMap<string, EntryView>): readonly Route[] {
  const viewOf = (kind: string, code: "bad-request" | "rejected"): EntryView => {
    const view = isEntryKind(kind) ? storedView(context, kind) : views.get(kind);
    if (view === undefined) throw new AgentError(code, { message: `invalid config entry kind: ${kind}` });
    return view;
  };

  async function put(request: HttpRequest): Promise<HttpReply> {
    refuseNamespace(request);
    const body = text(await request.body(jsonBodyBytesMax));
    try {
      const entry = parseJson(body, { extent: "first", limits: jsonBodyMax });
      const isWritten = await viewOf(statedKind(entry), "bad-request").put(request, entry, casIndex(request));
      return booleanReply(isWritten, isPretty(request, context.agent));
    } catch (error) {
      if (!(error instanceof AgentError) || error.code !== "bad-request") throw error;
      throw new HttpError(400, `Bad request: Request decoding failed: ${error.message}`);
    }
  }

  function get(request: HttpRequest): Promise<HttpReply> {
    const { kind, name } = targetOf(request);
    if (name === undefined) {
      if (laterKinds.has(kind)) return emptyList(context, request);
      return kind === "" ? list(context, request, "") : viewOf(kind, "rejected").list(request);
    }
    if (laterKinds.has(kind)) throw new HttpError(404, notFound(kind, name));
    return viewOf(kind, "rejected").get(request, name);
  }

  async function remove(request: HttpRequest): Promise<HttpReply> {
    const { kind, name } = targetOf(request);
    if (name === undefined) throw new HttpError(404, "Must provide both a kind and name to delete");
    const index = casIndex(request);
    const isDeleted = await viewOf(kind, "bad-request").delete(request, name, index);
    return jsonReply(index === undefined ? "{}" : String(isDeleted), isPretty(request, context.agent));
  }

  return [
    { path: "/v1/config", methods: ["PUT"], needs: "store", handle: put },
    {
      path: "/v1/config/",
      methods: ["GET", "DELETE"],
      needs: "store",
      handle: (request) => (request.method === "DELETE" ? remove : get)(request),
    },
  ];
}

/** The reply has an index, so that a client can wait for the entry. */
export function missingEntry(kind: string, name: string, meta: ReadMeta): RenderedBody {
  return rendered(404, utf8(notFound(kind, name)), meta, undefined, textHeaders);
}

function notFound(kind: string, name: string): string {
  return `Config entry not found for ${goQuote(kind)} / ${goQuote(name)}`;
}

function storedView(context: ApiContext, entryKind: EntryKind): EntryView {
  const { agent } = context;
  async function write(request: HttpRequest, command: ConnectCommand, index: LogIndex | undefined): Promise<boolean> {
    const result = await agent.store.write({ ...command, ...(index !== undefined && { index }) }, writeOptions(request, agent));
    if (result.kind === "rejected") throw rejected(result.message);
    return result.kind === "took" && result.effect;
  }
  return {
    put: async (request, entry, index) => write(request, { kind: "configEntryPut", entry: parseEntry(entry) }, index),
    delete: (request, name, index) =>
      write(request, { kind: "configEntryDelete", entryKind, name: storedName(entryKind, name) }, index),
    list: (request) => list(context, request, entryKind),
    get: (request, name) =>
      serveShared<"configEntry">(context, request, {
        ...reading(context, request),
        query: { kind: "configEntry", entryKind, name },
        render(answer, meta, pretty) {
          const found = unlessHidden(answer);
          return found
            ? rendered(200, jsonBody(recordJson(found), pretty), meta, undefined)
            : missingEntry(entryKind, name, meta);
        },
      }),
  };
}

function list(context: ApiContext, request: HttpRequest, entryKind: EntryKind | ""): Promise<HttpReply> {
  return serveShared<"configEntries">(context, request, {
    ...reading(context, request),
    query: { kind: "configEntries", entryKind, filter: request.query.get("filter") },
    list: { write: recordJson },
  });
}

/** The options of a shared read that has no header about its consistency. */
export function reading({ agent }: ApiContext, request: HttpRequest) {
  return { parameters: readParameters(request, agent), showConsistency: false, errorsCarryIndex: false };
}

function recordJson({ entry, createIndex, modifyIndex }: ConfigEntryRecord): string {
  return `${shapedJson(entryShapes[entry.Kind], entry).slice(0, -1)},"CreateIndex":${createIndex},"ModifyIndex":${modifyIndex}}`;
}

function targetOf(request: HttpRequest): { readonly kind: string; readonly name: string | undefined } {
  refuseNamespace(request);
  const [kind = "", ...name] = request.rest.split("/");
  return { kind, name: name.length === 0 ? undefined : name.join("/") };
}

function casIndex({ query }: HttpRequest): LogIndex | undefined {
  if (query.get("cas") === "") return undefined;
  const parsed = parseUint64(query.get("cas"), 10);
  if ("error" in parsed) throw rejected(parsed.error);
  return Math.min(Number(parsed.value), Number.MAX_SAFE_INTEGER);
}
