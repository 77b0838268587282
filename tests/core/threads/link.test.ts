import { simThreads } from "../../../adapters/sim/threads.ts";
import { Link, topic } from "../../../core/threads/link.ts";
import { Parcels } from "../../../core/threads/parcels.ts";
import { CancelSource } from "../../../core/time/cancel-source.ts";
import type { Cancel } from "../../../core/types/cancel.ts";
import { AgentError } from "../../../core/types/errors.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { settle, VirtualClock } from "../../support/virtual-clock.ts";

const echo = topic<unknown, unknown>("echo");
const hang = topic<undefined>("hang", 1);
const other = topic<unknown, unknown>("other");

async function linked() {
  const clock = new VirtualClock();
  const inside: Link[] = [];
  const threads = simThreads(clock, (channel) => {
    inside.push(new Link(channel, clock));
    return () => {};
  });
  const thread = threads.start(1);
  const sent: unknown[] = [];
  const send = (message: unknown): void => {
    thread.send(message);
    sent.push(message);
  };
  const near = new Link({ send, onMessage: (receive) => thread.onMessage(receive) }, clock);
  const pass = () => settle().then(() => clock.advance(1));
  await pass();
  const far = inside[0] as Link;
  const hanging: Cancel[] = [];
  far.serve(echo, (value) => value);
  far.serve(hang, (_, cancel) => new Promise(() => hanging.push(cancel)));
  /** The answer of each call, or the code or else the name of its error, or "waits". */
  const outcomes = (...calls: Promise<unknown>[]) => {
    const passed = pass().then(() => "waits");
    const word = (error: Error) => (error instanceof AgentError ? error.code : error.name);
    return Promise.all(calls.map((call) => Promise.race([call, passed]).catch(word))).finally(() => passed);
  };
  return { near, far, threads, sent, hanging, pass, outcomes };
}

describe("a link", () => {
  it("sends the calls and tells of a turn as one message, in order", async () => {
    const { near, far, sent, outcomes } = await linked();
    const heard: unknown[] = [];
    far.serve(other, async (value) => heard.push(value));
    const first = near.call(other, "a");
    near.tell(other, "b");
    assert.deepEqual(await outcomes(first, near.call(other, "c")), [1, 3]);
    assert.deepEqual(heard, ["a", "b", "c"]);
    assert.equal(sent.length, 1);
  });

  it("keeps the code and the message of an error", async () => {
    const { near, far, pass } = await linked();
    far.serve(other, () => Promise.reject(new AgentError("no-leader", { message: "No cluster leader" })));
    await Promise.all([
      assert.rejects(near.call(other, 0), { name: "AgentError", code: "no-leader", message: "No cluster leader" }),
      assert.rejects(near.call(topic("unknown"), 0), /does not serve the topic unknown/),
      pass(),
    ]);
  });

  it("fails only the call whose question or answer cannot be cloned", async () => {
    const { near, far, outcomes } = await linked();
    far.serve(other, () => linked);
    assert.deepEqual(await outcomes(near.call(echo, linked), near.call(echo, 1)), ["DataCloneError", 1]);
    assert.deepEqual(await outcomes(near.call(other, 0), near.call(echo, 2)), ["Error", 2]);
  });

  it("bounds the waiting calls of each topic by itself", async () => {
    const { near, outcomes } = await linked();
    const calls = [near.call(hang, undefined), near.call(hang, undefined), near.call(echo, 1)];
    assert.deepEqual(await outcomes(...calls), ["waits", "rate-limited", 1]);
  });

  it("cancels at both ends, and frees the call's place when the other end has heard of it", async () => {
    const { near, threads, hanging, pass, outcomes } = await linked();
    const cancel = new CancelSource();
    threads.pause(1);
    const call = near.call(hang, undefined, cancel);
    cancel.abort();
    assert.deepEqual(await outcomes(call, near.call(echo, 1, cancel)), ["cancelled", "cancelled"]);
    assert.deepEqual(await outcomes(near.call(hang, undefined)), ["rate-limited"]);
    threads.resume(1);
    await pass();
    assert.equal(hanging[0]?.aborted, true);
    assert.deepEqual(await outcomes(near.call(hang, undefined)), ["waits"]);
  });

  it("rejects its calls and cancels those that it serves when it closes", async () => {
    const { near, far, hanging, pass, outcomes } = await linked();
    const call = near.call(hang, undefined);
    await pass();
    near.close();
    far.close();
    assert.deepEqual(await outcomes(call, near.call(echo, 1)), ["closed", "closed"]);
    assert.deepEqual([near.closed.aborted, hanging[0]?.aborted], [true, true]);
  });
});

describe("parcels of the same long bytes", () => {
  it("share a copy while they are under way together, and are kept until the last is unpacked", async () => {
    const { near, far, outcomes } = await linked();
    const [receiver, sender] = [new Parcels(near), new Parcels(far)];
    const bytes = new Uint8Array(300_000).fill(7);
    const [first, second, late] = [sender.pack(bytes), sender.pack(bytes), sender.pack(bytes)];
    const copies = await outcomes(receiver.unpack(first), receiver.unpack(second));
    assert.equal(new Set(copies).size, 1);
    assert.deepEqual([copies[0], ...(await outcomes(receiver.unpack(late)))], [bytes, bytes]);
    assert.deepEqual(await outcomes(receiver.unpack(late)), ["Error"]);
  });
});
