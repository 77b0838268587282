/** `addMiddleware`: puts Hono middleware in front of the HTTP API. */
import type { MiddlewareHandler } from "hono";
import { callback, parseFields, type Rules, rule } from "../../../core/types/rules.ts";
import { httpMiddleware } from "../../../plugins/http/hono.ts";
import { isResponse, notRunningResponse, responseForError } from "../support/responses.ts";
import type { PluginScope } from "../support/scope.ts";

/** Hono middleware, and the paths of the HTTP API that it wraps. */
export interface PluginMiddleware {
  /** A path pattern of Hono, such as "/v1/kv/*". Default: all paths. */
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
    path,
    // Middleware may keep callers out, so it is never skipped, whatever the state of its plugin.
    async handler(c, next) {
      if (status.isRequired && !(await scope.waitUntilRunning())) return notRunningResponse(status);

      try {
        const result = await handler(c, next);
        if (isResponse(result)) return result;
        if (!c.finalized) throw new TypeError("middleware must return a Response, or await next()");
      } catch (error) {
        // Hono would otherwise copy the headers of the API's response into the new one.
        c.res = undefined;
        c.res = responseForError(status, "failed in its middleware", error);
      }
      return undefined;
    },
  });
}
