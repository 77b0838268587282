/**
 * The server behind `consul console`. It serves the page, and passes the page's calls to an agent.
 * It may hold credentials, so it guards against three strangers:
 *
 *   another site in the same browser            by the headers Origin and Sec-Fetch-Site
 *   a name that was rebound to this machine     by the header Host
 *   another user of this machine                by a secret prefix of the path
 */
import type { DirectRequest, DirectResponse } from "../../core/ports/http.ts";
import { emptyBytes, utf8 } from "../../core/types/bytes.ts";
import { AgentError, messageOf } from "../../core/types/errors.ts";
import type { Api } from "./api/api.ts";
import { consoleRoute } from "../ui/extension.ts";

export interface ConsoleProxy {
  readonly api: Api;
  /** "" or "/SECRET". */
  readonly prefix: string;
}

const page = consoleRoute("/ui/");
const requestBytesMax = 16 * 1024 * 1024;
const responseBytesMax = 512 * 1024 * 1024;
const loopbackHost = /^(127\.0\.0\.1|localhost)(:\d+)?$/;
const dotSegment = /[/\\](\.|%2e){1,2}([/\\]|$)/i;
/** An old Consul serves a raw value as HTML. Its scripts must not run in the console's origin. */
const inert = [
  "Content-Security-Policy",
  "sandbox; default-src 'none'",
  "X-Content-Type-Options",
  "nosniff",
  "Cache-Control",
  "no-store",
];

export async function answerConsole({ api, prefix }: ConsoleProxy, request: DirectRequest): Promise<DirectResponse> {
  if (!loopbackHost.test(request.header("host") ?? ""))
    return refusal(403, "The console answers only at 127.0.0.1 and localhost.");
  if (!request.target.startsWith(`${prefix}/`)) return refusal(404, "Open the address that `consul console` has printed.");
  const target = request.target.slice(prefix.length);
  const [path = ""] = target.split("?");
  if (path === "/" || path === "/ui") return { status: 302, headers: ["Location", "ui/"], body: emptyBytes };
  if (path.startsWith("/ui/"))
    return page.handle({
      method: request.method,
      target,
      rest: path.slice("/ui/".length),
      header: (name) => request.header(name),
    });
  if (!path.startsWith("/v1/") || dotSegment.test(path)) return refusal(404, "The console serves only /ui/ and /v1/.");
  if (isForeign(request)) return refusal(403, "Only the console's own page may call the agent through this address.");
  try {
    return await forward(api, target, request);
  } catch (error) {
    return refusal(error instanceof AgentError && error.code === "too-large" ? 413 : 502, messageOf(error));
  }
}

function isForeign(request: DirectRequest): boolean {
  const own = `http://${request.header("host")}`;
  return (
    (request.header("origin") ?? own) !== own || !["same-origin", "none"].includes(request.header("sec-fetch-site") ?? "none")
  );
}

/** Passes on no cookies and follows no redirects, so credentials reach the agent alone. */
async function forward(api: Api, target: string, request: DirectRequest): Promise<DirectResponse> {
  const { method, cancel } = request;
  const token = request.header("x-consul-token") || undefined;
  const body = await request.body(requestBytesMax);
  const answer = await api.sendRaw({ method, target, token, cancel, responseBytesMax, ...(method !== "GET" && { body }) });
  if (answer.truncated) return refusal(502, `The agent's answer exceeds ${responseBytesMax} bytes. Ask the agent directly.`);
  const headers = Object.entries(answer.headers).filter(([name]) => name === "content-type" || name.startsWith("x-consul-"));
  return { status: answer.status, headers: [...headers.flat(), ...inert], body: answer.body };
}

function refusal(status: number, message: string): DirectResponse {
  return { status, headers: ["Content-Type", "text/plain; charset=utf-8", ...inert], body: utf8(message) };
}
