/** Adapts the requests of a typed client inside the process to `HttpApp.handle`. */

import type { Cancel } from "../../core/base/types/cancel.ts";
import type { DirectRequest } from "../../core/ports/http.ts";
import { anyCancel, bodyTooLargeError } from "./request.ts";
import type { ClientCall } from "./route.ts";

const tokenHeader = "x-consul-token";

/** `closing` ends the request when the agent stops. */
export function toDirectRequest({ method, url, token, body, cancel, from }: ClientCall, closing: Cancel): DirectRequest {
  return {
    method,
    target: url.pathname + url.search,
    from,
    cancel: anyCancel(cancel, closing),
    origin: () => url.origin,
    header: (name) => (token && name === tokenHeader ? token : undefined),
    headers: () => (token ? [[tokenHeader, token]] : []),
    async body(bytesMax) {
      if (body.length > bytesMax) throw bodyTooLargeError(body.length, bytesMax);
      return body;
    },
  };
}
