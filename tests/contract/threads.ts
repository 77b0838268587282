import type { Channel, Thread, Threads } from "../../core/ports/threads.ts";
import { assert, describe } from "../support/harness.ts";
import { claim, type Subject } from "./subject.ts";

/** Collects the next messages of a thread. */
function received(channel: Channel, count: number): Promise<unknown[]> {
  const messages: unknown[] = [];
  return new Promise((resolve) => channel.onMessage((message) => messages.push(message) === count && resolve(messages)));
}

/** The threads must run `echo` of thread-program.ts. */
export function threadsContract(subject: Subject, threads: Threads): void {
  const withThread = (sentence: string, body: (thread: Thread) => Promise<void>): void =>
    claim(subject, sentence, () => {
      const thread = threads.start(1);
      return body(thread).finally(() => thread.end());
    });

  describe(`Threads: ${subject.name}`, () => {
    withThread("messages arrive as clones and in order, also those sent before the thread runs", async (thread) => {
      const bytes = Uint8Array.of(1, 2);
      const others = [new Map([["a", Infinity]]), ...Array.from({ length: 200 }, (_, at) => at)];
      for (const message of [bytes, ...others]) thread.send(message);
      bytes.fill(0);
      assert.throws(() => thread.send({ received }));
      assert.deepEqual(await received(thread, others.length + 1), [Uint8Array.of(1, 2), ...others]);
    });

    withThread("memory is shared", async (thread) => {
      const memory = threads.memory(8);
      thread.send(memory);
      await received(thread, 1);
      assert.deepEqual([...new Int32Array(memory)], [1, 0]);
    });

    withThread("a thread that throws ends with the reason, and later messages are dropped", async (thread) => {
      thread.send("throw");
      assert.match(await thread.ended, /as ordered/);
      thread.send("late");
    });

    withThread("a thread can be ended before it runs", async (thread) => {
      await thread.end();
      assert.equal(await thread.ended, "it was ended");
    });
  });
}
