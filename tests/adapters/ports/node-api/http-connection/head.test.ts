import { readHead } from "../../../../../adapters/ports/node-api/http/connection/grammar.ts";
import { headerIn, type RequestHead } from "../../../../../adapters/ports/node-api/http/connection/head.ts";
import { assert, describe, it } from "../../../../support/harness.ts";
import { fc } from "../../../../support/property.ts";

const read = (text: string) => readHead(Buffer.from(text, "latin1"), 0, 8192);

function accepted(text: string): RequestHead {
  const head = read(text);
  if (head === "incomplete" || "reason" in head) throw new Error(`Not accepted: ${JSON.stringify(text)}`);
  return head;
}

describe("request heads", () => {
  it("readHead parses the method, target, lengths and Connection: close of an HTTP request", () => {
    assert.deepEqual(read("PUT /v1/kv/a?x HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\nConnection: close\r\n\r\nabc"), {
      method: "PUT",
      target: "/v1/kv/a?x",
      lines: "Host: x\r\nContent-Length: 3\r\nConnection: close\r\n",
      lowerCaseLines: "host: x\r\ncontent-length: 3\r\nconnection: close\r\n",
      length: 74,
      contentLength: 3,
      chunked: false,
      close: true,
      expectsContinue: false,
      isOld: false,
    });
  });

  it("readHead rejects ambiguous HTTP requests that could allow request smuggling", () => {
    const odd = [
      "GET  / HTTP/1.1\r\nHost: x",
      "GET / HTTP/1.1\nHost: x",
      "GET / HTTP/1.1\r\nHost : x",
      "GET / HTTP/1.1\r\nHost: x\r\n folded",
      "GET / HTTP/1.1\r\nHost: x\r\nHost: y",
      "GET / HTTP/1.1\r\nAccept: x",
      "GET / HTTP/1.1\r\nHost: x\r\nA: b\rc",
      "GET / HTTP/1.1\r\nHost: x\r\nA: b\nc: d",
      "GET / HTTP/1.1\r\nHost: x\r\nA: \0",
      "GET / HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\ncontent-length: 1",
      "GET / HTTP/1.1\r\nHost: x\r\nContent-Length: +1",
      "GET / HTTP/1.1\r\nHost: x\r\nContent-Length: 1, 1",
      "GET / HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999999999999",
      "GET / HTTP/1.1\r\nHost: x\r\ntransfer-ENCODING: chunked\r\nContent-Length: 1",
      "GET / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked",
      "GET / HTTP/1.1\r\nHost: x\r\nContent-Length: \xa03",
      "GET / HTTP/1.1\r\nHost: x\r\n: empty",
      "\r\nGET / HTTP/1.1\r\nHost: x",
    ];
    for (const head of odd) assert.ok(Object.hasOwn(Object(read(`${head}\r\n\r\n`)), "reason"), JSON.stringify(head));
  });

  it("readHead never throws on random bytes and never consumes more than its input", async () => {
    const tokens = [
      "GET",
      "PUT",
      " ",
      "/",
      " HTTP/1.1",
      "\r\n",
      "\r\n\r\n",
      "\r",
      "\n",
      ":",
      "Host: x",
      "Content-Length: ",
      "7",
      "\0",
      "\xff",
      "a",
    ];
    await fc.assert(
      fc.property(
        fc.oneof(
          fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
          fc.array(fc.constantFrom(...tokens)).map((parts) => Buffer.from(parts.join(""), "latin1")),
        ),
        (bytes) => {
          const head = readHead(bytes, 0, 8192);
          if (head !== "incomplete" && "target" in head) assert.ok(head.length <= bytes.length && head.target.startsWith("/"));
        },
      ),
      { numRuns: 2000 },
    );
  });

  for (const lineEnd of ["\r\n", "\n"])
    it(`headerIn finds the first header by its whole name in lines ending with ${JSON.stringify(lineEnd)}`, () => {
      const request = ["GET / HTTP/1.1", "Host: a", "X-Token-Extra: x-token: 1", "x-TOKEN:\t 2 ", "X-Token: 3", "", ""];
      const head = accepted(request.join(lineEnd));
      assert.equal(headerIn(head, "x-token"), "2");
      for (const name of ["token", "x-taken", "x", "-x-token-extra-of-more-than-thirty"])
        assert.equal(headerIn(head, name), undefined);
    });
});
