/** Calls a rendezvous server, which may be slow, or something else altogether. */
import {
  AgentError,
  type HttpClient,
  type HttpClientRequest,
  isObject,
  type Json,
  type JsonObject,
  type Millis,
  oneLine,
  text,
  utf8,
} from "../../../core/plugin/mod.ts";

export interface RendezvousCall extends Pick<HttpClientRequest, "method" | "tls" | "cancel" | "responseBytesMax"> {
  /** As `parseRendezvousUrl` returns it. */
  readonly endpoint: string;
  readonly path: string;
  readonly token: string;
  readonly body?: JsonObject | undefined;
}

const timeout: Millis = 10_000;
const responseBytesMax = 64 * 1024;
const reasonLengthMax = 300;

/**
 * Resolves with the answer, whose fields are not checked. Rejects as the client does, or with
 * `rejected`. Follows no redirect, because that could take the token elsewhere.
 */
export async function callRendezvous(client: HttpClient, call: RendezvousCall): Promise<JsonObject> {
  const { endpoint, path, token, body, ...rest } = call;
  const response = await client.request({
    url: endpoint + path,
    headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" },
    ...(body && { body: utf8(JSON.stringify(body)) }),
    timeout,
    responseBytesMax,
    closeAfter: true,
    ...rest,
  });
  const parsed = response.truncated ? undefined : objectIn(text(response.body));
  if (parsed !== undefined && response.status < 300) return parsed;
  const error = parsed?.["error"];
  const reason = typeof error === "string" ? error : "This is not a rendezvous server. Check the endpoint and its proxy.";
  const shown = oneLine(token === "" ? reason : reason.replaceAll(token, "hidden"), reasonLengthMax);
  throw new AgentError("rejected", { message: `${shown} (status ${response.status})` });
}

function objectIn(json: string): JsonObject | undefined {
  try {
    const value: Json = JSON.parse(json);
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
