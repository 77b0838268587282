import { CoalescedReads } from "../../../../core/agent/client/coalesced-reads.ts";
import { CancelSource } from "../../../../core/time/cancel-source.ts";
import type { Cancel } from "../../../../core/types/cancel.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

/** Each call answers with its own number. */
function setUp() {
  const reads = new CoalescedReads<number>(new VirtualClock());
  const calls: { readonly cancel: Cancel | undefined; readonly resolve: (answer: number) => void }[] = [];
  return {
    calls,
    read: (key: string, own?: Cancel) =>
      reads.read(key, own, (cancel) => new Promise((resolve) => calls.push({ cancel, resolve }))).catch(() => "gone"),
    async answerAll() {
      await settle();
      for (const [number, { resolve }] of calls.entries()) resolve(number);
    },
  };
}

describe("CoalescedReads", () => {
  it("CoalescedReads shares an RPC only among equal reads that arrived before it started", async () => {
    const { read, answerAll } = setUp();
    const answers = [read("a"), read("a"), read("b"), read("a")];
    await settle();
    answers.push(read("a"));
    await answerAll();
    assert.deepEqual(await Promise.all(answers), [0, 2, 1, 2, 3]);
  });

  it("CoalescedReads cancels a shared RPC only when all its readers have cancelled", async () => {
    const { read, calls, answerAll } = setUp();
    const [first, second] = [new CancelSource(), new CancelSource()];
    const answers = [read("a"), read("a", first)];
    first.abort();
    answers.push(read("a", second), read("a"));
    second.abort();
    await answerAll();
    assert.deepEqual(await Promise.all(answers), [0, "gone", "gone", 2]);
    assert.deepEqual(
      calls.map(({ cancel }) => cancel?.aborted),
      [undefined, true, false],
    );
  });
});
