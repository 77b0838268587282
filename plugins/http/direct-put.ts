/** Writes a key without the router: PUT /v1/kv/key with at most one of flags, cas, acquire, release. */
import type { WriteOptions } from "../../core/api/store.ts";
import type { DirectRequest } from "../../core/ports/http.ts";
import type { Cancel } from "../../core/types/cancel.ts";
import type { ApiContext } from "./context.ts";
import type { HttpReply } from "./extension.ts";
import { logError, logFinished } from "./log.ts";
import { headerToken } from "./query.ts";
import { booleanReply, errorReply } from "./reply.ts";
import type { RouteMetrics } from "./request-metrics.ts";
import { type KvChange, kvOp, writeKv } from "./routes/kv.ts";
import { isPrintable, parseTarget } from "./target.ts";

const kvPrefix = "/v1/kv/";
const kvNumber = /^(flags|cas)=(\d{1,15})$/;
const kvSession = /^(acquire|release)=([0-9a-fA-F-]{36})$/;

type Finish = (reply: HttpReply, request: DirectRequest) => HttpReply | Promise<HttpReply>;

export class DirectPut {
  readonly #context: ApiContext;
  readonly #metrics: RouteMetrics | undefined;
  readonly #finish: Finish;

  constructor(context: ApiContext, metrics: RouteMetrics | undefined, finish: Finish) {
    this.#context = context;
    this.#metrics = metrics;
    this.#finish = finish;
  }

  /** Returns undefined if the route must answer. */
  handle(request: DirectRequest): Promise<HttpReply> | undefined {
    const { config } = this.#context.agent;
    const isOpen = config.http.allowWriteHttpFrom.length === 0 && config.http.blockEndpoints.length === 0;
    if (!isOpen || !request.target.startsWith(kvPrefix)) return undefined;
    const target = parseTarget(request.target);
    if (target.kind !== "path") return undefined;
    const key = target.path.slice(kvPrefix.length);
    const change = kvChange(target.rawQuery);
    if (key === "" || !isPrintable(key) || change === undefined) return undefined;
    const length = request.header("content-length");
    if (length === undefined || Number(length) > config.limits.kvMaxValueSize) return undefined;
    return this.#putKey(request, key, change);
  }

  async #putKey(request: DirectRequest, key: string, change: KvChange): Promise<HttpReply> {
    const { agent, clock } = this.#context;
    const begun = clock.monotonic();
    try {
      const value = await request.body(agent.config.limits.kvMaxValueSize);
      const effect = await writeKv(this.#context, kvOp(key, change, value), new DirectWrite(request));
      return this.#finish(booleanReply(effect, agent.config.devMode), request);
    } catch (error) {
      logError(this.#context, request, error);
      return this.#finish(errorReply(error), request);
    } finally {
      const now = clock.monotonic();
      this.#metrics?.onAnswered("PUT", 200, begun, now);
      logFinished(this.#context, request, now - begun);
    }
  }
}

/** The options of a write. A request creates its `cancel` only when that is read. */
class DirectWrite implements WriteOptions {
  readonly token: string;
  readonly #request: DirectRequest;

  constructor(request: DirectRequest) {
    this.#request = request;
    this.token = headerToken(request) ?? "";
  }

  get cancel(): Cancel {
    return this.#request.cancel;
  }
}

/** Returns undefined if the query string is not one of the simple forms. */
function kvChange(rawQuery: string): KvChange | undefined {
  if (rawQuery === "") return { op: "set", flags: 0 };
  const number = kvNumber.exec(rawQuery);
  if (number !== null) {
    const value = Number(number[2]);
    return number[1] === "flags" ? { op: "set", flags: value } : { op: "cas", flags: 0, index: value };
  }
  const session = kvSession.exec(rawQuery);
  return session === null ? undefined : { op: session[1] as "acquire" | "release", flags: 0, session: session[2] as string };
}
