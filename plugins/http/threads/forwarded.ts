/** The main thread's side: answers the requests that one replica has forwarded. */
import type { Clock } from "../../../core/ports/clock.ts";
import type { DirectRequest } from "../../../core/ports/http.ts";
import type { Link } from "../../../core/threads/link.ts";
import { Parcels } from "../../../core/threads/parcels.ts";
import { abortWith, CancelSource } from "../../../core/time/cancel-source.ts";
import { type Bytes, emptyBytes } from "../../../core/types/bytes.ts";
import { AgentError } from "../../../core/types/errors.ts";
import { tooLarge } from "../fetch-request.ts";
import type { MainEntrance } from "../listener.ts";
import { Batches } from "./batches.ts";
import {
  type Answered,
  type AskedDirectly,
  type AskedForStream,
  type Batch,
  batches,
  bodies,
  departures,
  requests,
  routePaths,
  type StreamHead,
  streams,
  waitingRequests,
} from "./threads.ts";

/** Call this in the turn that makes the link. `entrance` is first called when a replica listens. */
export function answerForwardedRequests(link: Link, clock: Clock, entrance: () => MainEntrance): void {
  const forwarded = new Forwarded(link, clock, entrance);
  link.serve(routePaths, () => entrance().paths());
  link.serve(requests, (asked) => forwarded.answer(asked));
  link.serve(waitingRequests, (asked) => forwarded.answer(asked));
  link.serve(streams, (asked) => forwarded.openStream(asked));
  link.serve(batches, (id) => forwarded.nextBatch(id));
  link.serve(departures, (id) => forwarded.cancel(id));
  link.closed.addEventListener("abort", () => forwarded.cancelAll());
}

class Forwarded {
  readonly #link: Link;
  readonly #clock: Clock;
  readonly #entrance: () => MainEntrance;
  readonly #parcels: Parcels;
  readonly #running = new Map<number, { abort(reason: unknown): void }>();
  /** The replica ends each stream with a departure, also one that has failed or is complete. */
  readonly #streams = new Map<number, Batches>();

  constructor(link: Link, clock: Clock, entrance: () => MainEntrance) {
    this.#link = link;
    this.#clock = clock;
    this.#entrance = entrance;
    this.#parcels = new Parcels(link);
  }

  async answer({ id, scheme, method, target, from, headers, body }: AskedDirectly): Promise<Answered> {
    const cancel = new CancelSource();
    const request: DirectRequest = {
      method,
      target,
      from,
      cancel,
      header: (name) => headerOf(headers, name),
      body: (bytesMax) => (body === undefined ? this.#fetchBody(id, bytesMax) : within(body, bytesMax)),
    };
    this.#running.set(id, cancel);
    try {
      const reply = await this.#entrance().direct(request, scheme);
      return reply && { status: reply.status, headers: reply.headers, body: this.#parcels.pack(reply.body) };
    } finally {
      this.#running.delete(id);
    }
  }

  async openStream({ id, method, url, from, headers, hasBody }: AskedForStream): Promise<StreamHead> {
    const controller = new AbortController();
    const { signal } = controller;
    this.#running.set(id, controller);
    // The replica's listener has bounded this body already.
    const body = hasBody ? ((await this.#fetchBody(id, Infinity)) as Uint8Array<ArrayBuffer>) : null;
    const response = await this.#entrance().fetch(new Request(url, { method, headers, body, signal }), from);
    const head = { status: response.status, headers: [...response.headers] };
    if (response.body === null) return { ...head, first: undefined };
    const stream = new Batches(this.#clock, response.body);
    const first = await stream.ready();
    if (!signal.aborted) this.#streams.set(id, stream);
    abortWith(signal, stream);
    return { ...head, first };
  }

  nextBatch(id: number): Batch | Promise<Batch> {
    return this.#streams.get(id)?.next() ?? { bytes: emptyBytes, isLast: true };
  }

  cancel(id: number): void {
    this.#running.get(id)?.abort(new AgentError("connection-closed", { message: "The client went away" }));
    this.#running.delete(id);
    this.#streams.delete(id);
  }

  cancelAll(): void {
    for (const id of this.#running.keys()) this.cancel(id);
  }

  async #fetchBody(id: number, bytesMax: number): Promise<Bytes> {
    return this.#parcels.unpack(await this.#link.call(bodies, { id, bytesMax }));
  }
}

function within(body: Bytes, bytesMax: number): Promise<Bytes> {
  return body.length > bytesMax ? Promise.reject(tooLarge(body.length, bytesMax)) : Promise.resolve(body);
}

/** The first of several headers counts, as at a socket. */
function headerOf(headers: readonly string[], name: string): string | undefined {
  for (let at = 0; at < headers.length; at += 2) {
    const given = headers[at] as string;
    if (given.length === name.length && given.toLowerCase() === name) return headers[at + 1];
  }
  return undefined;
}
