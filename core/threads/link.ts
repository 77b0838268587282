/**
 * Calls between two threads. Both ends are equal: each may call, tell and serve.
 *
 *   call ─► outbox ─► one message per turn ─► serve ─► outbox ─► the answer, or the failure
 *
 * Waking a thread costs more than the data, so all notes of a turn travel together, in order. They
 * are cloned only then: copy borrowed bytes before you pass them. A stream is a series of calls by
 * its reader.
 *
 * The other files of this folder need no messages, because they use shared memory: ring.ts (records
 * for many readers), head.ts (the lease), shared-rate-limit.ts and shared-memos.ts.
 */
import { type Clock, runSoon } from "../ports/clock.ts";
import type { Channel } from "../ports/threads.ts";
import { CancelSource } from "../time/cancel-source.ts";
import { type Cancel, clientGone } from "../types/cancel.ts";
import { AgentError, assert, type ErrorCode, messageOf, unreachable } from "../types/errors.ts";

const callsMaxDefault = 16_384;

/** A kind of call, with the types of its question and its answer. */
export interface Topic<Question, Answer = void> {
  readonly name: string;
  /** How many calls of one link may wait for their answers. */
  readonly callsMax: number;
  /** Never set. It only carries the types. */
  readonly types?: (question: Question) => Answer;
}

/** Declares a topic. Its name must be unique in the program. */
export function topic<Question, Answer = void>(name: string, callsMax: number = callsMaxDefault): Topic<Question, Answer> {
  return { name, callsMax };
}

type Note =
  | { readonly kind: "tell"; readonly name: string; readonly value: unknown }
  | { readonly kind: "call"; readonly id: number; readonly name: string; readonly value: unknown }
  | { readonly kind: "cancel"; readonly id: number }
  | Reply;

type Reply =
  | { readonly kind: "answer"; readonly id: number; readonly value: unknown }
  | { readonly kind: "failure"; readonly id: number; readonly code: ErrorCode | undefined; readonly message: string };

type Handler = (question: unknown, cancel: Cancel) => unknown;

interface Call {
  readonly name: string;
  readonly resolve: (answer: never) => void;
  readonly reject: (error: unknown) => void;
  readonly cancel: Cancel | undefined;
  readonly onCancel: () => void;
}

export class Link {
  readonly #channel: Channel;
  readonly #clock: Clock;
  readonly #closed = new CancelSource();
  readonly #handlers = new Map<string, Handler>();
  /** A cancelled call stays until its reply, so that calls cannot pile up at a stuck thread. */
  readonly #calls = new Map<number, Call>();
  readonly #callCounts = new Map<string, number>();
  readonly #served = new Map<number, CancelSource>();
  #outbox: Note[] = [];
  #lastId = 0;

  constructor(channel: Channel, clock: Clock) {
    this.#channel = channel;
    this.#clock = clock;
    channel.onMessage((notes) => {
      for (const note of notes as readonly Note[]) if (!this.#closed.aborted) this.#receive(note);
    });
  }

  /** Aborted by `close`. */
  get closed(): Cancel {
    return this.#closed;
  }

  /**
   * Resolves with the other end's answer. Its `AgentError` keeps code and message, any other error
   * its message. Also rejects with `cancelled`, `closed`, and `rate-limited` beyond `callsMax`.
   */
  call<Question, Answer>({ name, callsMax }: Topic<Question, Answer>, question: Question, cancel?: Cancel): Promise<Answer> {
    if (this.#closed.aborted) return Promise.reject(this.#closed.reason);
    if (cancel?.aborted === true) return Promise.reject(clientGone());
    const count = this.#callCounts.get(name) ?? 0;
    if (count >= callsMax) {
      const message = `${callsMax} requests (${name}) already wait for another thread; try again later`;
      return Promise.reject(new AgentError("rate-limited", { message }));
    }
    this.#callCounts.set(name, count + 1);
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      const onCancel = (): void => {
        this.#post({ kind: "cancel", id });
        reject(clientGone());
      };
      this.#calls.set(id, { name, resolve, reject, cancel, onCancel });
      cancel?.addEventListener("abort", onCancel);
      this.#post({ kind: "call", id, name, value: question });
    });
  }

  /**
   * Sends a message that has no answer, and is dropped if nobody serves its topic. The caller must
   * bound how many it sends, and the handler must not fail.
   */
  tell<Message>({ name }: Topic<Message, void>, message: Message): void {
    this.#post({ kind: "tell", name, value: message });
  }

  /** Answers a topic. `cancel` is aborted when the caller cancels or the link closes. */
  serve<Question, Answer>(
    { name }: Topic<Question, Answer>,
    answer: (question: Question, cancel: Cancel) => Answer | Promise<Answer>,
  ): void {
    assert(!this.#handlers.has(name), `the topic ${name} has one handler`);
    this.#handlers.set(name, answer as Handler);
  }

  /** Sends the outbox, rejects waiting calls with `closed`, and cancels those being served. */
  close(): void {
    if (this.#closed.aborted) return;
    this.#flush();
    const reason = new AgentError("closed", { message: "The other thread has ended" });
    this.#closed.abort(reason);
    for (const id of this.#calls.keys()) this.#finish(id)?.reject(reason);
    for (const served of this.#served.values()) served.abort(reason);
    this.#served.clear();
  }

  #receive(note: Note): void {
    switch (note.kind) {
      case "tell":
        this.#handlers.get(note.name)?.(note.value, this.#closed);
        break;
      case "call":
        void this.#answer(note);
        break;
      case "cancel": {
        const reason = clientGone();
        this.#served.get(note.id)?.abort(reason);
        this.#reply(failure(note.id, reason));
        break;
      }
      case "answer":
        this.#finish(note.id)?.resolve(note.value as never);
        break;
      case "failure":
        this.#finish(note.id)?.reject(note.code === undefined ? new Error(note.message) : new AgentError(note.code, note));
        break;
      default:
        unreachable(note);
    }
  }

  async #answer({ id, name, value }: Note & { readonly kind: "call" }): Promise<void> {
    const cancel = new CancelSource();
    this.#served.set(id, cancel);
    try {
      const handler = this.#handlers.get(name);
      if (handler === undefined) throw new Error(`The other thread does not serve the topic ${name}`);
      const answer = handler(value, cancel);
      // An answer that is ready keeps its place before whatever this thread tells next.
      this.#reply({ kind: "answer", id, value: answer instanceof Promise ? await answer : answer });
    } catch (error) {
      this.#reply(failure(id, error));
    }
  }

  #reply(reply: Reply): void {
    if (this.#served.delete(reply.id)) this.#post(reply);
  }

  #finish(id: number): Call | undefined {
    const call = this.#calls.get(id);
    if (call === undefined) return undefined;
    this.#calls.delete(id);
    this.#callCounts.set(call.name, (this.#callCounts.get(call.name) ?? 1) - 1);
    call.cancel?.removeEventListener("abort", call.onCancel);
    return call;
  }

  #post(note: Note): void {
    if (!this.#closed.aborted && this.#outbox.push(note) === 1) runSoon(this.#clock, () => this.#flush());
  }

  #flush(): void {
    const notes = this.#outbox;
    if (notes.length === 0) return;
    this.#outbox = [];
    try {
      this.#channel.send(notes);
    } catch {
      for (const note of notes) this.#sendAlone(note);
    }
  }

  /** A value that cannot be cloned fails its own call, and no other of the same turn. */
  #sendAlone(note: Note): void {
    try {
      this.#channel.send([note]);
    } catch (error) {
      if (note.kind === "call") this.#finish(note.id)?.reject(error);
      else if (note.kind === "answer") this.#channel.send([failure(note.id, error)]);
      else throw error;
    }
  }
}

function failure(id: number, error: unknown): Reply {
  return { kind: "failure", id, code: error instanceof AgentError ? error.code : undefined, message: messageOf(error) };
}
