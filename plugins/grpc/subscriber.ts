/** Sends one client the events of a feed, as fast as it reads them. */
import { type Bytes, CancelSource, concat, type LogIndex, type SharedTurns, unlessCancelled } from "../../core/plugin/mod.ts";
import type { Change, Feed, Update } from "./feed.ts";
import { type Call, code, framed, type Status } from "./grpc.ts";
import { event } from "./messages.ts";
import { encodeMessage } from "./protobuf.ts";

/** A client may be behind by so many bytes, besides the next update. All subscribers share them. */
export const backlogBytesMax = 8 * 1024 * 1024;
/** Consul's agents refuse a message of more than 8 MiB, and the default of gRPC is 4 MiB. */
const batchBytesMax = 2 * 1024 * 1024;
/** The events of a snapshot are written together, up to this size. */
const writeBytes = 16_384;

/** With this code, unlike "aborted", a client keeps its instances while it asks again. */
const tooSlow: Status = { code: code.resourceExhausted, message: "The subscription was closed, because it was read too slowly" };
const cancelled: Status = { code: code.unknown, message: "context canceled" };

interface SubscriberOptions {
  readonly turns: SharedTurns;
  readonly sees: (change: Change) => boolean;
}

export class Subscriber {
  readonly #call: Call;
  readonly #feed: Feed;
  readonly #options: SubscriberOptions;
  /** Aborted with the status, or with an error. */
  readonly #ended = new CancelSource();
  /** The last update that the client has, or is being sent. */
  #position: Update;
  #wake: (() => void) | undefined;

  constructor(call: Call, feed: Feed, options: SubscriberOptions) {
    this.#call = call;
    this.#feed = feed;
    this.#options = options;
    this.#position = feed.latest;
  }

  /** Resolves with the status that ends the call, or rejects with the error of the feed. */
  async run(hasState: boolean): Promise<Status> {
    const feed = this.#feed;
    feed.subscribers.add(this.#notify);
    this.#call.cancel.addEventListener("abort", () => this.end(cancelled));
    if (this.#call.cancel.aborted) this.end(cancelled);
    try {
      while (this.#position.index === 0) await this.#advance();
      if (hasState) await this.#send(framed(encodeMessage(event, { NewSnapshotToFollow: true })));
      await this.#sendSnapshot();
      for (;;) await this.#sendNext();
    } catch (reason) {
      if (reason instanceof Error) throw reason;
      return reason as Status;
    } finally {
      feed.subscribers.delete(this.#notify);
      if (feed.subscribers.size === 0) feed.ended.abort(cancelled);
    }
  }

  end(reason: unknown): void {
    this.#ended.abort(reason);
    this.#wake?.();
  }

  readonly #notify = (): void => {
    const { ended, latest } = this.#feed;
    if (ended.aborted) this.end(ended.reason);
    else if (latest.offset - (this.#position.next ?? latest).offset > backlogBytesMax) this.end(tooSlow);
    else this.#wake?.();
  };

  /**
   * Goes through the instances while they change, so a slow client holds no copy of them. The
   * updates of that time follow before the end, at which the client applies everything at once.
   */
  async #sendSnapshot(): Promise<void> {
    const { turns, sees } = this.#options;
    let [frames, bytes]: [Bytes[], number] = [[], 0];
    for (const instance of this.#feed.instances.values()) {
      if (sees(instance)) {
        frames.push(framed(eventOf(this.#position.index, instance)));
        bytes += instance.payload.length;
      }
      if (bytes < writeBytes && !turns.over) continue;
      await this.#send(concat(frames));
      [frames, bytes] = [[], 0];
    }
    const { latest } = this.#feed;
    await this.#send(concat(frames));
    while (this.#position !== latest) await this.#sendNext();
    await this.#send(framed(encodeMessage(event, { Index: latest.index, EndOfSnapshot: true })));
  }

  async #sendNext(): Promise<void> {
    const before = this.#position.index;
    const update = await this.#advance();
    const seen = update.changes.filter(this.#options.sees);
    const seesAll = seen.length === update.changes.length;
    if (seesAll) update.frames ??= [...framesOf(seen, before, update.index)];
    for (const frame of (seesAll && update.frames) || framesOf(seen, before, update.index)) await this.#send(frame);
  }

  /** Waits for the next update. Throws the reason for which the subscription has ended. */
  async #advance(): Promise<Update> {
    const { turns } = this.#options;
    while (this.#position.next === undefined && !this.#ended.aborted)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    if (turns.over) await turns.next();
    if (this.#ended.aborted) throw this.#ended.reason;
    this.#position = this.#position.next as Update;
    return this.#position;
  }

  async #send(frames: Bytes): Promise<void> {
    const { turns } = this.#options;
    if (this.#ended.aborted) throw this.#ended.reason;
    if (frames.length > 0) await unlessCancelled(this.#call.send(frames), this.#ended);
    if (turns.over) await turns.next();
  }
}

function eventOf(index: LogIndex, { payload }: Change): Bytes {
  return encodeMessage(event, { Index: index, ServiceHealth: payload });
}

/**
 * One event, or a batch, which the client applies at once. If that would be too large, only its
 * last part has the new index. So the client wakes its readers when it has all parts.
 */
function* framesOf(changes: readonly Change[], before: LogIndex, index: LogIndex): Generator<Bytes> {
  for (let from = 0, to = 0; from < changes.length; from = to) {
    for (let bytes = 0; to < changes.length && bytes < batchBytesMax; ) bytes += (changes[to++] as Change).payload.length;
    const Index = to === changes.length ? index : before;
    const events = changes.slice(from, to).map((change) => eventOf(Index, change));
    yield framed(events.length === 1 ? (events[0] as Bytes) : encodeMessage(event, { Index, EventBatch: events }));
  }
}
