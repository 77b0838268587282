/** The upload of a request, over a connection that the test plays. */
import { once } from "node:events";
import { Readable, Writable } from "node:stream";
import { type Connection, exchange } from "../../../adapters/client/node-http/exchange.ts";
import { toResponse } from "../../../adapters/client/node-http/response.ts";
import { assert, it } from "../../support/harness.ts";
import { settle } from "../../support/virtual-clock.ts";

function start(fields: object, failure?: Error) {
  const lengths: number[] = [];
  const outgoing = new Writable({ autoDestroy: false, write: (piece, _, done) => lengths.push(piece.length) && done(failure) });
  let respond!: (status: number) => void;
  const connection: Pick<Connection, "start"> = {
    start(request, onHead) {
      const cancel = () => void outgoing.destroy();
      respond = (status) =>
        onHead({ request, status, statusText: "", rawHeaders: [], body: Readable.from([]), isComplete: () => true, cancel });
      return { outgoing, cancel };
    },
  };
  const response = exchange(connection as Connection, { headers: {}, ...fields } as never, Infinity).then(toResponse);
  return { lengths, outgoing, response, respond };
}
/** Timers of the same length fire in their order. */
const afterDueTimers = () => settle().then(() => new Promise((resolve) => setTimeout(resolve, 0)));

it("an upload is written in pieces of 64 KiB, and a complete one keeps its connection after any status", async () => {
  for (const expected of [[1], [65_536, 65_536], [65_536, 1]]) {
    const { lengths, outgoing, response, respond } = start({ body: new Uint8Array(expected.reduce((sum, each) => sum + each)) });
    await once(outgoing, "finish");
    respond(500);
    await response.then(afterDueTimers);
    assert.deepEqual([lengths, outgoing.destroyed], [expected, false]);
  }
});

it("an upload continues after an early response only if that reports success, and a cancelled one is never completed", async () => {
  for (const status of [299, 300]) {
    const { outgoing, response, respond } = start({ body: new ReadableStream() });
    respond(status);
    await response.then(afterDueTimers);
    assert.deepEqual(outgoing.destroyed, status === 300);
    outgoing.destroy();
    await settle();
    assert.deepEqual(outgoing.writableEnded, false);
  }
});

it("an upload sends nothing beyond its Content-Length, after an abort or after a failed write", async () => {
  const long = start({ body: Readable.from(["ab", "c"]), headers: { "content-length": "2" } });
  await assert.rejects(long.response, TypeError);
  const aborted = start({ body: new Uint8Array(1), signal: AbortSignal.abort("stop") });
  await assert.rejects(aborted.response, /^stop$/);
  const cause = new Error("broken");
  const pieces = ["a", "b"].values();
  await assert.rejects(start({ body: pieces }, cause).response, { outcome: "reset", cause });
  await afterDueTimers();
  assert.deepEqual([long.lengths, long.outgoing.destroyed, aborted.lengths, [...pieces]], [[2], true, [], ["b"]]);
});
