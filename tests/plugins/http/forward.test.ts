/** Requests that a replica forwards: their bodies, their streams and their end. */
import type { DirectRequest } from "../../../core/ports/http.ts";
import { CancelSource } from "../../../core/time/cancel-source.ts";
import { emptyBytes, equalBytes } from "../../../core/types/bytes.ts";
import type { Entrance, MainEntrance } from "../../../plugins/http/listener.ts";
import { emptyReply } from "../../../plugins/http/reply.ts";
import { Forwarder } from "../../../plugins/http/threads/forward.ts";
import { answerForwardedRequests } from "../../../plugins/http/threads/forwarded.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { linkPair } from "../../support/links.ts";
import { settle, VirtualClock } from "../../support/virtual-clock.ts";

const from = { host: "192.0.2.1", port: 9 };

function forwardingTo(entrance: Partial<Entrance>) {
  const clock = new VirtualClock();
  const { main, replica } = linkPair(clock);
  answerForwardedRequests(main, clock, () => entrance as MainEntrance);
  return { main, forwarder: new Forwarder(replica) };
}

function put(given: Partial<DirectRequest>, length = 0): DirectRequest {
  return {
    method: "PUT",
    target: "/a//b",
    from,
    header: (name) => (name === "content-length" ? String(length) : undefined),
    headers: () => ["X-Twice", "first", "x-twice", "second"],
    body: async () => emptyBytes,
    cancel: new CancelSource(),
    ...given,
  };
}

describe("a forwarded request", () => {
  it("keeps its target, sender, scheme and headers", async () => {
    const { forwarder } = forwardingTo({
      direct: (request, scheme) => emptyReply(200, [request.target, request.from.host, scheme, request.header("x-twice") ?? ""]),
    });
    assert.deepEqual((await forwarder.direct(put({}), "https"))?.headers, ["/a//b", "192.0.2.1", "https", "first"]);
  });

  it("has a long body read within the limit of its route, and gets a long answer", async () => {
    const long = new Uint8Array(600_001).map((_, at) => at % 251);
    const limits: number[] = [];
    const body = async (bytesMax: number) => {
      limits.push(bytesMax);
      return long;
    };
    const { forwarder } = forwardingTo({ direct: async (request) => ({ ...emptyReply(), body: await request.body(700_000) }) });
    const reply = await forwarder.direct(put({ body }, long.length), "http");
    assert.ok(equalBytes(reply?.body ?? emptyBytes, long));
    assert.deepEqual(limits, [700_000]);
  });

  it("is cancelled when its client closes, and still gets the answer", async () => {
    const { forwarder } = forwardingTo({
      direct: ({ cancel }) => new Promise((resolve) => cancel.addEventListener("abort", () => resolve(emptyReply(204)))),
    });
    const cancel = new CancelSource();
    const reply = forwarder.direct(put({ cancel }), "http");
    await settle();
    cancel.abort();
    assert.equal((await reply)?.status, 204);
  });

  for (const gone of ["client", "reader", "thread"] as const)
    it(`streams only what is read, until the ${gone} is gone`, async () => {
      let pulls = 0;
      let isCancelled = false;
      const endless = new ReadableStream<Uint8Array>({
        pull: (controller) => controller.enqueue(new Uint8Array(64 * 1024).fill(++pulls)),
        cancel() {
          isCancelled = true;
        },
      });
      const { main, forwarder } = forwardingTo({ fetch: () => new Response(endless) });
      const client = new AbortController();
      const response = await forwarder.fetch(new Request("http://agent/stream", { signal: client.signal }), from);
      const reader = (response.body as ReadableStream<Uint8Array>).getReader();
      for (const piece of [1, 2, 3]) assert.equal((await reader.read()).value?.[0], piece);
      await settle();
      assert.ok(pulls <= 5 && !isCancelled, `${pulls} pulls`);
      await { client: () => client.abort(), reader: () => reader.cancel(), thread: () => main.close() }[gone]();
      await settle();
      assert.ok(isCancelled);
    });
});
