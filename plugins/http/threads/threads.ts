/**
 * The HTTP API with `read_threads`. This file has the messages between a replica and the main thread.
 *
 *   replica.ts ─┬─ a GET of routes/of-store.ts in this datacenter ─► the replica's own catalog
 *               └─ all else ─► forward.ts ══ link ══► forwarded.ts ─► the entrance of the main thread
 *
 *   batches.ts   reads a stream for the replica      routes.ts   /v1/internal/threads
 *
 * A forwarded request keeps its target, headers, scheme and sender, so the main thread applies every
 * rule as at a socket of its own. No request runs twice.
 */
import type { Address } from "../../../core/ports/net.ts";
import { topic } from "../../../core/threads/link.ts";
import type { Parcel } from "../../../core/threads/parcels.ts";
import type { Bytes } from "../../../core/types/bytes.ts";
import type { RoutePaths, Scheme } from "../listener.ts";

/** How many forwarded blocking reads, and how many streams, one replica may have. */
const waitingMax = 65_536;

interface Asked {
  /** Unique among the requests of one replica. */
  readonly id: number;
  readonly method: string;
  readonly from: Address;
}

export interface AskedDirectly extends Asked {
  readonly scheme: Scheme;
  readonly target: string;
  /** Names and values in turn. */
  readonly headers: readonly string[];
  /** Undefined if the body stays with the client until a route asks for it. */
  readonly body: Bytes | undefined;
}

export interface AskedForStream extends Asked {
  readonly url: string;
  readonly headers: [string, string][];
  readonly hasBody: boolean;
}

/** Undefined if the route streams. It has not run then. */
export type Answered = { readonly status: number; readonly headers: readonly string[]; readonly body: Parcel } | undefined;

export interface Batch {
  readonly bytes: Bytes;
  readonly isLast: boolean;
}

export interface StreamHead {
  readonly status: number;
  readonly headers: [string, string][];
  /** Undefined if the response has no body. */
  readonly first: Batch | undefined;
}

export const routePaths = topic<undefined, RoutePaths>("http.paths");
export const requests = topic<AskedDirectly, Answered>("http.request");
/** Blocking reads have their own room, so that they cannot keep writes out. */
export const waitingRequests = topic<AskedDirectly, Answered>("http.waiting-request", waitingMax);
/** The only call from the main thread to the replica. */
export const bodies = topic<{ readonly id: number; readonly bytesMax: number }, Parcel>("http.body");
export const streams = topic<AskedForStream, StreamHead>("http.stream");
export const batches = topic<number, Batch>("http.batch", waitingMax);
/**
 * The client of this request is gone. The call itself is not cancelled, because a client that has
 * closed only its own side still gets the answer.
 */
export const departures = topic<number>("http.departure");
