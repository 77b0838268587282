import { fc } from "../../../support/property.ts";
import { headerIn, readPlainHead } from "../../../../adapters/node-api/http-connection/head.ts";
import { HeadReader } from "../../../../adapters/node-api/http-connection/head-reader.ts";
import { assert, describe, it } from "../../../support/harness.ts";

const read = (text: string): ReturnType<typeof readPlainHead> => readPlainHead(Buffer.from(text, "latin1"));

describe("plain request heads", () => {
  it("a plain head gives method, target, length of head and body, and whether to close", () => {
    assert.deepEqual(read("PUT /v1/kv/a?x HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\nConnection: close\r\n\r\nabc"), {
      method: "PUT",
      target: "/v1/kv/a?x",
      lines: "Host: x\r\nContent-Length: 3\r\nConnection: close\r\n",
      nameBits: (1 << 12) | (1 << 25) | (1 << 29),
      searches: [],
      length: 74,
      contentLength: 3,
      chunked: false,
      close: true,
      expectsContinue: false,
      isOld: false,
    });
  });

  it("whatever two parsers could read differently is not plain", () => {
    const odd = [
      "GET / HTTP/1.0\r\nHost: x",
      "GET  / HTTP/1.1\r\nHost: x",
      "get / HTTP/1.1\r\nHost: x",
      "GET http://x/ HTTP/1.1\r\nHost: x",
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
      "GET / HTTP/1.1\r\nHost: x\r\ntransfer-ENCODING: chunked",
      "GET / HTTP/1.1\r\nHost: x\r\nExpect: 100-continue",
      "GET / HTTP/1.1\r\nHost: x\r\nContent-Length: \xa03",
      "GET / HTTP/1.1\r\nHost: x\r\nConnection: close, x",
      "GET / HTTP/1.1\r\nHost: x\r\n: empty",
      "\r\nGET / HTTP/1.1\r\nHost: x",
      "OPTIONS * HTTP/1.1\r\nHost: x",
    ];
    for (const head of odd) assert.equal(read(`${head}\r\n\r\n`), undefined, JSON.stringify(head));
  });

  it("any bytes are answered, never thrown at, and the length never exceeds them", () => {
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
    fc.assert(
      fc.property(
        fc.oneof(
          fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
          fc.array(fc.constantFrom(...tokens)).map((parts) => Buffer.from(parts.join(""), "latin1")),
        ),
        (bytes) => {
          const head = readPlainHead(bytes);
          if (head !== undefined) assert.ok(head.length <= bytes.length && head.target.startsWith("/"));
        },
      ),
      { numRuns: 2000 },
    );
  });

  it("a head is read in the same way, whatever came before it on the connection", () => {
    const request = fc.tuple(
      fc.constantFrom("GET /a", "GET /b", "PUT /a", "GET /longer", "get /a", "GET /a\r"),
      fc.constantFrom(" HTTP/1.1\r\n", " HTTP/1.1\r\n", " HTTP/1.0\r\n", " HTTP/1.1\n"),
      fc.constantFrom("Host: x\r\nToken: 1\r\n", "Host: x\r\nToken: 2\r\n", "Host: x\r\n"),
      fc.constantFrom("\r\n", "\r\nmore", "\r", "Content-Length: 1\r\n\r\nx", "Transfer-Encoding: chunked\r\n\r\n"),
    );
    fc.assert(
      fc.property(fc.array(request, { minLength: 200 }), (requests) => {
        const reader = new HeadReader();
        for (const text of requests.map((parts) => parts.join(""))) assert.deepEqual(reader.read(Buffer.from(text)), read(text));
      }),
      { numRuns: 30 },
    );
  });

  it("a header is found by its whole name, the first of several", () => {
    const request = "GET / HTTP/1.1\r\nHost: a\r\nX-Token-Extra: 1\r\nx-TOKEN:\t 2 \r\nX-Token: 3\r\n\r\n";
    const head = readPlainHead(Buffer.from(request));
    if (head === undefined) throw new Error("this request is plain");
    assert.equal(headerIn(head, "x-token"), "2");
    for (const name of ["token", "x-taken", "x", "-x-token-extra-of-more-than-thirty"])
      assert.equal(headerIn(head, name), undefined);
  });

  it("a header with a long name is found too", () => {
    const name = "x-forwarded-for-the-sake-of-a-long-name";
    const head = readPlainHead(Buffer.from(`GET / HTTP/1.1\r\nHost: a\r\n${name.toUpperCase()}: 1\r\n\r\n`));
    if (head === undefined) throw new Error("this request is plain");
    assert.equal(headerIn(head, name), "1");
    assert.equal(headerIn(head, `${name}s`), undefined);
  });
});
