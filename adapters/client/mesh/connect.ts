/**
 * `connect`: a `fetch` into the mesh. It uses the agent's HTTP client, because the `fetch` of the
 * runtimes cannot be given a connection that we have verified.
 */
import { connectTimeoutDefault } from "../../../core/connect/mesh/mesh.ts";
import type { Destination, DialTarget } from "../../../core/connect/mesh/targets.ts";
import { formatAddress, type HttpClient, type HttpClientRequest, type HttpClientResponse } from "../../../core/ports/mod.ts";
import { abortWith } from "../../../core/time/cancel-source.ts";
import type { Cancel } from "../../../core/types/cancel.ts";
import { ConsulError } from "../errors.ts";
import { abortable, linkedAbortController } from "../waiting.ts";
import { createHttpClient } from "../../shared/http-client.ts";
import { ConnectionPool } from "../../shared/http-pool.ts";
import { toConsulError, joinMesh, type MeshMembership } from "./join.ts";
import type { ConnectOptions, Upstream } from "./types.ts";

export const idlePerInstanceMax = 64;
/** A body up to this size frees its connection even if nobody reads it. */
const readAheadBytesMax = 64 * 1024;
const statusesWithoutBody = [204, 205, 304];

export async function openUpstream(name: string, options: ConnectOptions): Promise<Upstream> {
  // A caller without types may leave the options out.
  const joined = await joinMesh(options?.as, { ...options });
  const destination: Destination = {
    kind: options.query ? "prepared_query" : "service",
    name,
    datacenter: options.datacenter ?? "",
  };
  const pool = new ConnectionPool(joined.runtime.clock, idlePerInstanceMax);
  const base = URL.canParse(`https://${name}`) ? `https://${name}` : "https://service";
  const close = async (): Promise<void> => {
    joined.leaving.abort();
    pool.clear();
  };
  const way = { ...joined, pool, name, find: () => joined.mesh.find(destination) };
  const fetch: Upstream["fetch"] = async (input, init) =>
    sendToUpstream(way, new Request(input instanceof Request ? input : new URL(input, base), init));
  return { fetch, close, [Symbol.asyncDispose]: close };
}

interface Way extends MeshMembership {
  readonly pool: ConnectionPool;
  readonly name: string;
  readonly connectTimeout?: number;
  find(): Promise<readonly DialTarget[]>;
  /** Hears that no target completed a handshake. */
  onUnreachable?(): void;
  /** Hears that the exchange is over, and its connection closed or back in the pool. */
  onEnd?(): void;
}

export async function sendToUpstream(way: Way, request: Request): Promise<Response> {
  const { leaving, name } = way;
  const controller = linkedAbortController(request.signal);
  const { signal: cancel } = controller;
  const abort = abortWith(leaving, controller);
  const end = (): void => {
    abort();
    way.onEnd?.();
  };
  const explain = (error: unknown): unknown => request.signal.reason ?? toConsulError(`The call of "${name}" failed`, error);
  try {
    const { host, pathname, search } = new URL(request.url);
    // Bun forgets the Content-Type of a form if its body is read first.
    const headers = { host, "user-agent": "proconsul", ...Object.fromEntries(request.headers) };
    const body = request.body && new Uint8Array(await abortable(request.arrayBuffer(), cancel));
    const targets = await abortable(way.find(), cancel);
    if (!targets[0]) throw new ConsulError("no-instance", `"${name}" has no healthy instance in the mesh`);
    const url = `${pathname}${search}`;
    const sent = { method: request.method, url, headers, headersAreLatin1: true, cancel, ...(body && { body }) };
    return await streamed(firstReachable(way, targets, cancel), sent, { end, explain });
  } catch (error) {
    end();
    throw explain(error);
  }
}

/**
 * A client whose URLs are paths. Each target gets its own exchange, so that the pool keeps a
 * connection under the instance at its other end, and uses it only while that one is healthy.
 */
function firstReachable(way: Way, targets: readonly DialTarget[], cancel: Cancel): HttpClient {
  const { mesh, runtime, pool, onUnreachable, connectTimeout = connectTimeoutDefault } = way;
  return {
    async request(request) {
      let firstFailure: unknown;
      for (const target of targets) {
        let isDialing = false;
        const connect = async () => {
          isDialing = true;
          const stream = await mesh.dial([target], connectTimeout, cancel);
          isDialing = false;
          return stream;
        };
        // The scheme is "http" because `dial` has secured the stream already.
        const url = `http://${formatAddress(target.address)}${request.url}`;
        try {
          return await createHttpClient({ ...runtime, proxies: () => undefined, connect }, pool).request({ ...request, url });
        } catch (error) {
          if (!isDialing) throw error;
          firstFailure ??= error;
        }
      }
      onUnreachable?.();
      throw firstFailure;
    },
  };
}

/** Resolves when the head is there. The body arrives as fast as it is read, and `end` follows. */
function streamed(
  client: HttpClient,
  request: HttpClientRequest,
  { end, explain }: { readonly end: () => void; readonly explain: (error: unknown) => unknown },
): Promise<Response> {
  let queue!: ReadableStreamDefaultController<Uint8Array>;
  let resume: (() => void) | undefined;
  const body = new ReadableStream<Uint8Array>(
    { start: (controller) => (queue = controller), pull: () => resume?.(), cancel: end },
    { highWaterMark: readAheadBytesMax, size: (piece) => piece.length },
  );
  request.cancel?.addEventListener("abort", () => resume?.());
  const receive = async (piece: Uint8Array): Promise<void> => {
    queue.enqueue(piece);
    if (queue.desiredSize! < 0 && !request.cancel?.aborted) await new Promise<void>((resolve) => (resume = resolve));
  };
  return new Promise<Omit<HttpClientResponse, "body" | "truncated">>((resolve, reject) => {
    client
      .request({ ...request, receive, receiveHead: resolve, receivesAnyStatus: true })
      .then(resolve)
      .then(() => queue.close())
      .catch((error: unknown) => {
        reject(error);
        queue.error(explain(error));
      })
      .finally(end);
  }).then(({ status, statusText, headers: joined }) => {
    const { "set-cookie": cookies, ...others } = joined;
    const headers = new Headers(others);
    // The client has joined repeated headers. A comma inside a cookie is that of its date.
    for (const cookie of cookies?.split(/, (?=[^\s;,=]+=)/) ?? []) headers.append("set-cookie", cookie);
    return new Response(statusesWithoutBody.includes(status) ? null : body, { status, statusText, headers });
  });
}
