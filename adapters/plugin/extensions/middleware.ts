/** `addMiddleware`: puts Hono middleware in front of the HTTP API. */
import type { MiddlewareHandler, Next } from "hono";
import { callback, parseFields, type Rules, rule } from "../../../core/types/rules.ts";
import { httpMiddleware } from "../../../plugins/http/hono.ts";
import { isResponse, notRunningResponse, requireValidResponse, responseForError } from "../support/responses.ts";
import type { PluginScope } from "../support/scope.ts";

/** Hono middleware, and the paths of the HTTP API that it wraps. */
export interface PluginMiddleware {
  /**
   * A path pattern of Hono, such as "/v1/kv/*". As for a route, "/v1/kv/" also matches all paths
   * below it. Default: all paths.
   */
  readonly path?: string;
  /**
   * Returns a `Response`, or awaits `next()`. It runs before the ACLs are checked, and
   * `c.env.remoteAddress` is the client's IP address. If it throws, the request fails with 500.
   */
  readonly handler: MiddlewareHandler<{ Bindings: { readonly remoteAddress: string } }>;
}

const middlewareRules: Rules<PluginMiddleware> = {
  path: rule('a pattern such as "/v1/kv/*"', (path) => typeof path === "string" && (path === "*" || path.startsWith("/"))),
  handler: callback,
};

export function addMiddleware(scope: PluginScope, given: PluginMiddleware): void {
  const { status } = scope;
  const { path = "*", handler } = parseFields(middlewareRules, ["handler"], given, "addMiddleware: middleware");

  scope.internals.extend(httpMiddleware, {
    // To Hono, "/v1/kv/" is one path. Middleware with the path of a route must cover that route.
    path: path.endsWith("/") ? `${path}*` : path,
    // Middleware may keep callers out, so it is never skipped, whatever the state of its plugin.
    async handler(c, next) {
      if (status.isRequired && !(await scope.waitUntilStarted())) return notRunningResponse(status);

      const downstream = new Downstream(next);
      try {
        // `every` of hono/combine passes the context to `next`.
        const result = await handler(c, (argument?: unknown) => downstream.call(argument === c ? undefined : argument));
        await downstream.finish();
        if (isResponse(result)) return requireValidResponse(result);
        if (!c.finalized) throw new TypeError("middleware must return a Response, or await next()");
      } catch (error) {
        await downstream.finish().catch(() => {}); // the first error says more
        // Hono would otherwise copy the headers of the API's response into the new one.
        c.res = undefined;
        c.res = responseForError(status, "failed in its middleware", error);
      }
      return undefined;
    },
  });
}

/** Guards Hono's `next` against the habits of Express, which would let a request through. */
class Downstream {
  readonly #next: Next;
  #running: Promise<void> | undefined;
  #isFinished = false;

  constructor(next: Next) {
    this.#next = next;
  }

  /** Passes the request on at most once, and only while the middleware runs. */
  call(argument: unknown): Promise<void> {
    if (this.#isFinished) return Promise.resolve();

    const misuse = () => Promise.reject(new TypeError("next() takes no argument. To reject a request, return a Response"));
    this.#running ??= argument === undefined ? this.#next() : misuse();
    this.#running.catch(() => {}); // `finish` reports it, even if the middleware does not await it
    return this.#running;
  }

  async finish(): Promise<void> {
    this.#isFinished = true;
    await this.#running;
  }
}
