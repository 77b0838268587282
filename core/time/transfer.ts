/**
 * Bounds the time of an answer that is made while it is read. Until it ends, it holds a frozen
 * state or a connection, and a reader that stalls must not keep those.
 */
import type { Clock } from "../ports/clock.ts";
import { AgentError } from "../types/errors.ts";
import type { Millis } from "../types/ids.ts";

/** The longest time between two pieces, whichever side causes the delay. */
export const transferStallMax: Millis = 60_000;
/** For a reader that takes a piece now and then. */
export const transferTimeMax: Millis = 60 * 60_000;
const checkInterval: Millis = 1000;
const outOfMemory = "The transfer was ended, because the server has no memory for the data that changed meanwhile. Read faster";

export interface Transfer<Piece> {
  /** Can be read once. Throws if it cannot be completed, so it never just ends early. */
  readonly content: AsyncIterable<Piece>;
  /** Must be called if `content` is not read. May be called more than once. */
  release(): void;
}

/**
 * A frozen state keeps the records that are replaced meanwhile. This is called when one is frozen.
 * Its result tells whether the memory can no longer afford that state.
 */
export type WatchMemory = () => () => boolean;

/** The limits count from now. Releases `source` when it has ended, or has exceeded one of them. */
export function withTransferLimits<Piece>(clock: Clock, source: Transfer<Piece>, watchMemory?: WatchMemory): Transfer<Piece> {
  const lacksMemory = watchMemory?.();
  const begun = clock.monotonic();
  let takenAt = begun;
  let ended: AgentError | undefined;
  const end = (reason: AgentError): void => {
    if (ended !== undefined) return;
    ended = reason;
    timer.cancel();
    source.release();
  };
  const check = (): void => {
    const now = clock.monotonic();
    if (now - takenAt >= transferStallMax) end(timedOut(`made no progress for ${transferStallMax / 1000} s`));
    else if (now - begun >= transferTimeMax) end(timedOut(`took more than ${transferTimeMax / 60_000} minutes`));
    else if (lacksMemory?.() === true) end(new AgentError("insufficient-memory", { message: outOfMemory }));
    else timer = clock.after(checkInterval, check);
  };
  let timer = clock.after(checkInterval, check);
  const release = (): void => end(new AgentError("closed", { message: "The transfer has ended" }));
  async function* content(): AsyncGenerator<Piece> {
    const pieces = source.content[Symbol.asyncIterator]();
    try {
      for (;;) {
        // A released state may have changed, so nothing that was read from it is passed on.
        const next = ended === undefined ? await pieces.next() : undefined;
        if (next === undefined || ended !== undefined) throw ended;
        if (next.done === true) return;
        takenAt = clock.monotonic();
        yield next.value;
      }
    } catch (error) {
      throw ended ?? error;
    } finally {
      // This comes first, because `return` waits for a read that only the release may end.
      release();
      await pieces.return?.();
    }
  }
  return { content: content(), release };
}

function timedOut(reason: string): AgentError {
  return new AgentError("timeout", { message: `The transfer ${reason}` });
}
