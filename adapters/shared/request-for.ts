import { parseArgument } from "../../core/config/arguments.ts";
import { string } from "../../core/types/rules.ts";
import { isChangedByUrlParser } from "../../core/go/url.ts";
import { AgentError } from "../../core/types/errors.ts";

/**
 * Makes the request for a path of an embedded agent. Throws `bad-request` if the class URL would
 * turn the path into another, as it turns "/v1/kv/a/../b" into "/v1/kv/b".
 */
export function embeddedAgentRequest(input: string | URL | Request, base = "http://agent", init?: RequestInit): Request {
  // A server such as Hono passes its environment as the second argument, which must change nothing.
  if (typeof input === "object" && "url" in Object(input))
    return init?.method || init?.headers || init?.body || init?.signal ? new Request(input, init) : (input as Request);
  const target = input instanceof URL ? input.href : parseArgument(string, input, "The path");
  // The class also drops tabs, the ends of lines, and blanks at the end.
  if (isChangedByUrlParser(target) || /^[^?]*(?:\p{Cc}| $)/u.test(target))
    throw new AgentError("bad-request", {
      message: "Cannot send the request: URL normalization would change its path. Escape names with encodeURIComponent",
    });
  return new Request(new URL(target, base), init);
}
