import { isChangedByUrlParser } from "../../core/go/url.ts";
import { AgentError } from "../../core/types/errors.ts";

/**
 * Makes the request for a path of an embedded agent. Throws `bad-request` if the class URL would
 * turn the path into another, as it turns "/v1/kv/a/../b" into "/v1/kv/b".
 */
export function embeddedAgentRequest(target: string, base = "http://agent", init?: RequestInit): Request {
  // The class also drops tabs, the ends of lines, and blanks at the end.
  if (isChangedByUrlParser(target) || /^[^?]*(?:\p{Cc}| $)/u.test(target))
    throw new AgentError("bad-request", {
      message: "Cannot send the request: URL normalization would change its path. Escape names with encodeURIComponent",
    });
  return new Request(new URL(target, base), init);
}
