/** A replica's side: passes whole requests on to the main thread. */
import type { DirectRequest, DirectResponse } from "../../../core/ports/http.ts";
import type { Address } from "../../../core/ports/net.ts";
import type { Link } from "../../../core/threads/link.ts";
import { Parcels, tight } from "../../../core/threads/parcels.ts";
import { abortWith } from "../../../core/time/cancel-source.ts";
import { clientGone } from "../../../core/types/cancel.ts";
import { AgentError, assert } from "../../../core/types/errors.ts";
import type { Entrance, Scheme } from "../listener.ts";
import { errorReply } from "../reply.ts";
import { type Batch, batches, bodies, departures, requests, streams, waitingRequests } from "./threads.ts";

/** A longer body is read only when a route asks for it, within the route's own limit. */
const inlineBytesMax = 64 * 1024;

export class Forwarder implements Entrance {
  readonly #link: Link;
  readonly #parcels: Parcels;
  /** The requests whose body the main thread may ask for. */
  readonly #unread = new Map<number, Pick<DirectRequest, "body">>();
  #lastId = 0;

  constructor(link: Link) {
    this.#link = link;
    this.#parcels = new Parcels(link);
    link.serve(bodies, async ({ id, bytesMax }) => {
      const request = this.#unread.get(id);
      if (request === undefined) throw clientGone();
      return this.#parcels.pack(await request.body(bytesMax));
    });
  }

  /** Resolves with undefined if the route streams. A full link is the status 429. */
  async direct(request: DirectRequest, scheme: Scheme): Promise<DirectResponse | undefined> {
    const { method, target, from, cancel } = request;
    const headers = request.headers?.();
    assert(headers !== undefined, "a request from a socket lists its headers");
    const id = ++this.#lastId;
    const depart = (): void => this.#link.tell(departures, id);
    try {
      const body = hasShortBody(request) ? tight(await request.body(inlineBytesMax)) : undefined;
      if (body === undefined) this.#unread.set(id, request);
      const mayWait = method === "GET" && /[?&;](?:index|hash|wait)\b/.test(target);
      const answered = this.#link.call(mayWait ? waitingRequests : requests, { id, scheme, method, target, from, headers, body });
      cancel.addEventListener("abort", depart);
      if (cancel.aborted) depart();
      const reply = await answered;
      return reply && { status: reply.status, headers: reply.headers, body: await this.#parcels.unpack(reply.body) };
    } catch (error) {
      if (error instanceof AgentError) return errorReply(error);
      throw error; // the listener logs a mistake, and keeps its words from the client
    } finally {
      cancel.removeEventListener("abort", depart);
      this.#unread.delete(id);
    }
  }

  /** Rejects as a call of the link does. */
  async fetch(request: Request, from: Address): Promise<Response> {
    const { method, url } = request;
    const id = ++this.#lastId;
    this.#unread.set(id, { body: async () => new Uint8Array(await request.arrayBuffer()) });
    const opened = this.#link.call(streams, {
      id,
      method,
      url,
      from,
      headers: [...request.headers],
      hasBody: request.body !== null,
    });
    const abort = (): void => {
      this.#unread.delete(id);
      this.#link.tell(departures, id);
    };
    // `#unread` keeps the request until then. The signal of a collected Request would never fire.
    const depart = abortWith(request.signal, { abort });
    try {
      const { first, ...head } = await opened;
      if (first === undefined) depart();
      return new Response(first === undefined ? null : this.#streamOf(id, first, depart), head);
    } catch (error) {
      depart();
      throw error;
    }
  }

  #streamOf(id: number, first: Batch, depart: () => void): ReadableStream<Uint8Array> {
    const pass = (controller: ReadableStreamDefaultController<Uint8Array>, { bytes, isLast }: Batch): void => {
      if (bytes.length > 0) controller.enqueue(bytes);
      if (!isLast) return;
      controller.close();
      depart();
    };
    return new ReadableStream<Uint8Array>(
      {
        start: (controller) => pass(controller, first),
        pull: async (controller) => {
          try {
            pass(controller, await this.#link.call(batches, id));
          } catch (error) {
            depart();
            throw error;
          }
        },
        cancel: depart,
      },
      // With 0, the main thread is asked only when the client reads.
      { highWaterMark: 0 },
    );
  }
}

function hasShortBody(request: DirectRequest): boolean {
  if (request.header("expect") !== undefined || request.header("transfer-encoding") !== undefined) return false;
  return Number(request.header("content-length") ?? 0) <= inlineBytesMax;
}
