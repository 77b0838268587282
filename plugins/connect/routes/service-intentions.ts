/** /v1/config/service-intentions: the intentions of each destination as one config entry. */
import {
  compileFilter,
  decodeServiceIntentions,
  type DestinationDraft,
  endOf,
  entryIndexes,
  type Intention,
  type IntentionRecord,
  intentionsKind,
  intentionsReplace,
  precedenceOf,
  sameEnd,
  selectorsOf,
  serviceIntentionsShape,
} from "../../../core/agent/extension.ts";
import {
  collected,
  compareAsUtf8,
  filterBudget,
  type JsonObject,
  type LogIndex,
  sameData,
  sorted,
  withoutEmpty,
} from "../../../core/plugin/mod.ts";
import {
  type ApiContext,
  type HttpReply,
  type HttpRequest,
  jsonBody,
  jsonInOrder,
  rendered,
  renderedList,
  renderers,
  serveShared,
} from "../../http/extension.ts";
import { type EntryView, missingEntry, reading } from "./config.ts";
import { needsOurServers, writeByNames } from "./intentions.ts";
import { ruleFields } from "./intention-json.ts";

export function serviceIntentionsView(context: ApiContext): readonly [kind: string, view: EntryView] {
  async function replace(request: HttpRequest, draft: DestinationDraft, index: LogIndex | undefined): Promise<boolean> {
    const result = await writeByNames(context, request, await intentionsReplace(context, draft, index));
    if (result === undefined) throw needsOurServers(intentionsKind);
    return result.kind === "took" && result.effect;
  }
  const view: EntryView = {
    get: (request, name) => get(context, request, name),
    list: (request) => list(context, request),
    put: async (request, entry, index) => replace(request, decodeServiceIntentions(entry), index),
    delete: (request, name, index) => replace(request, { destination: endOf(name), drafts: [] }, index),
  };
  return [intentionsKind, view];
}

function get(context: ApiContext, request: HttpRequest, name: string): Promise<HttpReply> {
  const destination = endOf(name);
  return serveShared<"intentionMatch">(context, request, {
    ...reading(context, request),
    query: { kind: "intentionMatch", side: "destination", ends: [destination] },
    render([matched = []], meta, pretty) {
      const rows = matched.filter((row) => sameEnd(row.destination, destination));
      if (rows.length === 0) return missingEntry(intentionsKind, name, meta);
      return rendered(200, jsonBody(jsonInOrder(entryOf(name, rows)), pretty), meta, undefined);
    },
  });
}

function list(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const filter = request.query.get("filter");
  return serveShared<"intentions">(context, request, {
    ...reading(context, request),
    query: { kind: "intentions", isForEntries: true },
    layout: filter,
    ...renderers<IntentionRecord>((rows, meta, pretty) =>
      renderedList(entries(rows, filter), meta, { write: jsonInOrder }, { pretty, consistency: undefined }),
    ),
  });
}

/** Yields undefined where other work may have its turn. */
function* entries(items: Iterable<IntentionRecord | undefined>, filter: string): Iterable<JsonObject | undefined> {
  const matches = compileFilter(filter, selectorsOf(serviceIntentionsShape), filterBudget(!Array.isArray(items)));
  const named = (yield* collected(items)).filter(({ destination }) => destination.namespace === "default");
  const rows = yield* sorted(named, (left, right) => compareAsUtf8(left.destination.name, right.destination.name));
  let first = 0;
  for (const [at, { destination }] of rows.entries()) {
    if (rows[at + 1]?.destination.name === destination.name) continue;
    const entry = entryOf(destination.name, rows.slice(first, at + 1));
    first = at + 1;
    yield matches?.(entry) === false ? undefined : entry;
  }
}

function entryOf(name: string, rows: readonly IntentionRecord[]): JsonObject {
  const { createIndex, modifyIndex } = entryIndexes(rows);
  return { ...serviceIntentionsOf(name, rows), CreateIndex: createIndex, ModifyIndex: modifyIndex };
}

/** `intentions` are in order of precedence. The entry has a Meta if all of them have the same. */
function serviceIntentionsOf(name: string, intentions: readonly Intention[]): JsonObject {
  const meta = intentions[0]?.meta ?? {};
  const isShared = intentions.every((intention) => sameData(intention.meta, meta));
  const sources = intentions.map((intention) =>
    withoutEmpty({
      Name: intention.source.name,
      Namespace: intention.source.namespace === "default" ? "" : intention.source.namespace,
      ...ruleFields(intention),
      Precedence: precedenceOf(intention),
      Type: "consul",
      Description: intention.description,
      LegacyMeta: isShared ? {} : intention.meta,
    }),
  );
  return withoutEmpty({ Kind: intentionsKind, Name: name, Sources: sources, Meta: isShared ? meta : {} });
}
