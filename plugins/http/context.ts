/** The parts that every route needs, and the way in which routes answer shared reads. */

import { AgentError } from "../../core/base/errors/errors.ts";
import type { Cancel } from "../../core/base/types/cancel.ts";
import { type JsonListEncoding, type JsonTextParts, jsonArrayPieces } from "../../core/formats/go/json-write.ts";
import type { AgentApi } from "../../core/interfaces/api/agent.ts";
import { stalenessOf } from "../../core/interfaces/api/cache.ts";
import type { RepairApi } from "../../core/interfaces/api/repair.ts";
import type { BlockingOptions, Consistency, ReadMeta, ReadOptions, SharedRead } from "../../core/interfaces/api/store.ts";
import { readCacheKey } from "../../core/interfaces/operations/read-key.ts";
import type { InternalContext } from "../../core/interfaces/plugin/plugin.ts";
import type { Clock } from "../../core/ports/clock.ts";
import type { Compression } from "../../core/ports/compression.ts";
import type { Crypto } from "../../core/ports/crypto.ts";
import type { Host } from "../../core/ports/host.ts";
import type { Logger, LogMonitor, Metrics } from "../../core/ports/telemetry.ts";
import { RefusalLog } from "../../core/scheduling/limits/refusal-log.ts";
import { finish } from "../../core/scheduling/limits/steps.ts";
import type { QueryKind, QueryOf, QueryResults, ResultItemOf } from "../../core/state/catalog/model/queries.ts";
import { logError } from "./log.ts";
import { isPretty, type ReadParameters } from "./query.ts";
import { errorReply } from "./reply.ts";
import { callerIpOf, type HttpReply, type HttpRequest } from "./route.ts";
import {
  buildRenderedReply,
  createSharedReplyRead,
  effectiveConsistency,
  encodeJsonListInSteps,
  errorMetaHeaders,
  type RenderedReply,
  renderListReplyUnlessLarge,
  renderObjectReply,
  replyWithCurrentIndex,
  type SharedReplyRead,
} from "./shared.ts";

export interface ApiContext {
  readonly agent: AgentApi;
  readonly clock: Clock;
  readonly compression: Compression | undefined;
  readonly crypto: Crypto;
  readonly logger: Logger;
  readonly refusals: RefusalLog;
  readonly metrics: Metrics;
  /** Absent if the runtime cannot measure the machine. */
  readonly host?: Pick<Host, "report" | "profiler" | "memory" | "processUsage">;
  /** Absent if the runtime does not give access to its log. */
  readonly logFollow?: LogMonitor;
  /**
   * Aborted when the agent stops. It ends streams, and requests from inside the process, which
   * have no connection that could close.
   */
  readonly closing?: Cancel;
  /** Absent without the plugin "repair". */
  readonly repairs?: RepairApi | undefined;
}

/** Returns the parts of a plugin's context that `serveShared` and routes take. */
export function apiContext({ agent, runtime }: Pick<InternalContext<unknown>, "agent" | "runtime">): ApiContext {
  // Operators look for failed requests under Consul's name, whichever plugin serves the route.
  const logger = runtime.logger.child("agent").child("http");
  const { clock, compression, crypto, metrics, host, logFollow } = runtime;
  const refusals = new RefusalLog(clock, logger);
  return { agent, clock, compression, crypto, logger, refusals, metrics, ...(host && { host }), ...(logFollow && { logFollow }) };
}

/** A read needs `render`, or `list`, or both. */
export type ServeSharedOptions<Kind extends QueryKind> = SharedFields<Kind> &
  (Required<Pick<SharedFields<Kind>, "render">> | Required<Pick<SharedFields<Kind>, "list">>);

interface SharedFields<Kind extends QueryKind> {
  readonly query: QueryOf<Kind>;
  /**
   * Must differ if one route renders the same answer in several ways. For example, /v1/kv/ has a
   * raw layout.
   */
  readonly layout?: string;
  readonly parameters: ReadParameters;
  /** `consistency` is undefined unless `showConsistency` is set. */
  readonly render?: (
    result: QueryResults[Kind],
    meta: ReadMeta,
    pretty: boolean,
    consistency: string | undefined,
  ) => RenderedReply;
  /** Renders a list item by item. With `render`, only a long one, and with the same result. */
  readonly list?: JsonListEncoding<ResultItemOf<Kind>>;
  /** Replaces `list` if the answer is one object with long lists. */
  readonly parts?: (result: ResultItemOf<Kind>) => JsonTextParts;
  /** Replaces `list` if all items are needed before the first can be rendered. */
  readonly renderLong?: (
    items: Iterable<ResultItemOf<Kind> | undefined>,
    meta: () => ReadMeta,
    pretty: boolean,
    consistency: string | undefined,
  ) => Generator<undefined, RenderedReply, undefined>;
  /**
   * Whether replies have the header X-Consul-Effective-Consistency. Catalog and health reads have
   * it.
   */
  readonly showConsistency: boolean;
  /** Whether errors have index headers, too. Only errors of the KV store have none. */
  readonly errorsCarryIndex: boolean;
  /** Whether the route supports `?cached`, and then answers with X-Cache. */
  readonly cacheable?: boolean;
  /** Whether any server may answer if the wait for a leader has timed out. */
  readonly staleWithoutLeader?: boolean;
  /**
   * Lets the next GET of the same target skip the route, whatever its token. So the route must not
   * check permissions, read anything else or word errors, and neither query nor encoding may
   * depend on the caller. It has no effect with `staleWithoutLeader`.
   */
  readonly dependsOnlyOnTarget?: boolean;
}

/** Answers a read. All equal requests get the same rendered body. */
export async function serveShared<Kind extends QueryKind>(
  context: ApiContext,
  request: HttpRequest & { remember?(read: SharedReplyRead): void },
  options: ServeSharedOptions<Kind>,
): Promise<HttpReply> {
  const { parameters } = options;
  const { token } = parameters.options;
  const isCached = options.cacheable === true && parameters.cached;
  // A cached answer may be old, so any server may give it, even without a leader.
  const consistency = isCached ? "stale" : parameters.consistency;
  let read = sharedRead(context, request, options, { consistency, said: parameters.consistency, isCached });
  const blocking = parameters.blocking ?? nonBlockingOptions(request);
  const mayFallBack = options.staleWithoutLeader === true && consistency !== "stale";
  // This comes before the wait, so that the next thousand watchers of the target skip the route.
  if (options.dependsOnlyOnTarget && !options.staleWithoutLeader && parameters.maxStale === 0 && !request.query.has("token"))
    request.remember?.(read);
  try {
    let cached = await read.read(blocking, token);
    if (parameters.maxStale > 0 && stalenessOf(cached) > parameters.maxStale) {
      read = sharedRead(context, request, options, fromLeader);
      cached = await read.read(blocking, token);
    }
    return cached.rendered.isTooLarge ? await read.stream(cached, request, token) : replyWithCurrentIndex(cached);
  } catch (error) {
    if (mayFallBack && error instanceof AgentError && error.code === "no-leader")
      return serveShared(context, request, {
        ...options,
        parameters: { ...parameters, consistency: "stale", maxStale: 0 },
      });
    if (!options.errorsCarryIndex) throw error;
    logError(context, request, error);
    return errorReply(error, errorMetaHeaders);
  }
}

/** Does not wait for a change, but `cancel` can end the read while it waits for a leader. */
export function nonBlockingOptions(request: Pick<HttpRequest, "cancel" | "from">): BlockingOptions {
  return { minIndex: 0, wait: 0, cancel: request.cancel, source: callerIpOf(request) };
}

interface Source {
  readonly consistency: Consistency;
  /** The consistency that the reply names. */
  readonly said: Consistency;
  readonly isCached: boolean;
}

const fromLeader: Source = { consistency: "default", said: "default", isCached: false };

function sharedRead<Kind extends QueryKind>(
  context: ApiContext,
  request: HttpRequest,
  options: ServeSharedOptions<Kind>,
  { consistency, said, isCached }: Source,
): SharedReplyRead {
  const pretty = isPretty(request, context.agent);
  const shown = options.showConsistency ? effectiveConsistency(said) : undefined;
  // The caller's own options are left out, because this read is kept for later requests. For the
  // same reason, no closure here may refer to `options` or `request`.
  const { maxStale, options: given } = options.parameters;
  let readOptions: ReadOptions = { consistency };
  if (given.datacenter !== undefined) readOptions = { ...readOptions, datacenter: given.datacenter };
  if (maxStale > 0 && !isCached) readOptions = { ...readOptions, maxStale };
  const { query, layout = "", render, list, errorsCarryIndex } = options;
  const encoding = list as JsonListEncoding<ResultItemOf<Kind>>;
  const route = request.path.slice(0, request.path.length - request.rest.length);
  const onError = (error: unknown): HttpReply => errorReply(error, errorsCarryIndex ? errorMetaHeaders : []);
  return createSharedReplyRead<Kind>(
    context,
    {
      onError,
      isCached,
      encode: (items, out) => jsonArrayPieces(items, encoding, pretty, out),
    },
    {
      key: readCacheKey(query, readOptions, ["http", route, layout, shown ?? "", pretty]),
      query,
      options: readOptions,
      isNegative: isCached ? isEmptyReply : undefined,
      render(result, meta) {
        if (render !== undefined) return render(result, meta, pretty, shown);
        const items = result as readonly ResultItemOf<Kind>[];
        return buildRenderedReply(200, finish(encodeJsonListInSteps(items, encoding, pretty)), meta, shown);
      },
      renderLong: longRendererOf(options, pretty, shown),
    },
  );
}

function isEmptyReply(reply: object): boolean {
  return (reply as RenderedReply).body.length <= "null\n".length;
}

function longRendererOf<Kind extends QueryKind>(
  { list, parts, renderLong }: SharedFields<Kind>,
  pretty: boolean,
  consistency: string | undefined,
): SharedRead<Kind, RenderedReply>["renderLong"] {
  if (list !== undefined) return (items, meta) => renderListReplyUnlessLarge(items, meta, list, { pretty, consistency });
  if (parts !== undefined) return (items, meta) => renderObjectReply(items, meta, parts, { pretty, consistency });
  return renderLong && ((items, meta) => renderLong(items, meta, pretty, consistency));
}
