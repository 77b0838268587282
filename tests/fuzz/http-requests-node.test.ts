/**
 * Compares our parser of HTTP/1.1 requests with that of `node:http`. If two parsers disagree about
 * where a request ends, a client can smuggle another one past a proxy.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, METHODS, type ServerResponse } from "node:http";
import { assert, describe, it } from "../support/harness.ts";
import { fromLatin1 } from "../support/hostile-messages.ts";
import { type ParsedRequest, parseRequests, socketThatReads } from "../support/http-connection.ts";
import { fc } from "../support/property.ts";

async function parseWithNode(input: string): Promise<readonly ParsedRequest[]> {
  const received: { readonly request: IncomingMessage; readonly body: Buffer[] }[] = [];
  const receive = (request: IncomingMessage, response: ServerResponse): void => {
    const body: Buffer[] = [];
    received.push({ request, body });
    request.on("data", (piece) => body.push(piece)).on("end", () => response.end());
  };
  // Node's server would refuse such a request, but go on with the next one.
  const server = createServer({ requireHostHeader: false }, receive).on("checkExpectation", receive);
  // The default handler would destroy the bodies of earlier requests.
  server.on("clientError", () => {});

  const socket = socketThatReads(fromLatin1(input), input.length);
  server.emit("connection", socket);
  await once(socket, "end");
  socket.destroy();

  return received
    .filter(({ request }) => request.complete)
    .map(({ request: { method = "", url = "", rawHeaders }, body }) => ({
      method,
      // We escape these bytes, which does not change the meaning.
      target: url.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`),
      headers: rawHeaders.flatMap((name, at) => (at % 2 === 0 ? [[name.toLowerCase(), rawHeaders[at + 1] ?? ""] as const] : [])),
      body: Buffer.concat(body).toString("latin1"),
    }));
}

const get = "GET / HTTP/1.1\r\nHost: a\r\n";
const chunked = `${get}Transfer-Encoding: chunked\r\n\r\n`;

const valuesOf = ({ headers }: ParsedRequest, name: string) => headers.flatMap(([other, value]) => (other === name ? value : []));

interface Difference {
  readonly what: string;
  readonly acceptedBy: "HttpConnection" | "node:http";
  /** Absent if the versions of Node disagree. */
  readonly example?: string;
  /** Whether this may be why only one parser has accepted `request`, which is a part of `input`. */
  readonly explains: (request: ParsedRequest, input: string) => boolean;
}

const intended: readonly Difference[] = [
  {
    what: "any token as its method",
    acceptedBy: "HttpConnection",
    example: "get / HTTP/1.1\r\nHost: a\r\n\r\n",
    explains: ({ method }) => !METHODS.includes(method),
  },
  {
    what: "a target with bytes above 127",
    acceptedBy: "HttpConnection",
    example: "GET /\xe9 HTTP/1.1\r\nHost: a\r\n\r\n",
    explains: ({ target }) => /%[89A-F]/.test(target),
  },
  {
    what: "lines that all end with LF alone",
    acceptedBy: "HttpConnection",
    example: "GET / HTTP/1.1\nHost: a\n\n",
    explains: (_, input) => input.includes("Host: a\n\n"),
  },
  {
    what: "a later version of HTTP/1",
    acceptedBy: "HttpConnection",
    example: "GET / HTTP/1.2\r\nHost: a\r\n\r\n",
    explains: (_, input) => /HTTP\/1\.[2-9]/.test(input),
  },
  {
    what: "a tab after the value of Content-Length or Transfer-Encoding",
    acceptedBy: "HttpConnection",
    explains: (_, input) => /(length|encoding): ?\w+\t/i.test(input),
  },
  {
    what: "a chunk extension that has blanks, or parts that are no tokens",
    acceptedBy: "HttpConnection",
    example: `${chunked}0 ;a:b\r\n\r\n`,
    explains: (_, input) => /\n[0-9a-f]+(?=[ \t]*;)(?!(;a(=b|="b;\\" c")?|;c)+\r\n)/.test(input),
  },
  {
    what: "Content-Length, Transfer-Encoding or Connection in a trailer",
    acceptedBy: "HttpConnection",
    example: `${chunked}0\r\nContent-Length: 1\r\n\r\n`,
    explains: (_, input) => /\n0(;.*)?\r\n(x.*\r\n)*(Content-Length|Transfer-Encoding|Connection):/.test(input),
  },
  {
    what: "a missing, repeated or malformed Host",
    acceptedBy: "node:http",
    example: `${get}Host: b\r\n\r\n`,
    explains: (request) => !/^[\w:;,=+-]*$/.test(valuesOf(request, "host").join(" ")) || valuesOf(request, "host").length !== 1,
  },
  {
    what: "a Transfer-Encoding other than one chunked",
    acceptedBy: "node:http",
    example: `${get}Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n`,
    explains: (request) => valuesOf(request, "transfer-encoding").some((value) => value.toLowerCase() !== "chunked"),
  },
  {
    what: "chunks in HTTP/1.0",
    acceptedBy: "node:http",
    example: `${chunked.replace("1.1", "1.0")}0\r\n\r\n`,
    explains: (request, input) => input.includes("HTTP/1.0") && valuesOf(request, "transfer-encoding").length > 0,
  },
  {
    what: "an empty line before it",
    acceptedBy: "node:http",
    example: `\r\n${get}\r\n`,
    explains: ({ method }, input) => new RegExp(`(?<![\\r\\n])(?!(?<=.)\\r\\n\\r\\n\\w)[\\r\\n]+${method} `).test(input),
  },
  {
    what: "several spaces, or a version other than HTTP/1, in its first line",
    acceptedBy: "node:http",
    example: "GET  / HTTP/1.1\r\nHost: a\r\n\r\n",
    explains: ({ method, target }, input) =>
      input
        .split(`${method} `)
        .slice(1)
        .some((rest) => rest.trimStart().startsWith(target) && !/^\S+ HTTP\/1\.\d\r\n/.test(rest)),
  },
];

const token = fc.stringMatching(/^x[-!#$%&'*+.^_`|~0-9A-Za-z]{0,5}$/);
const field = fc
  .tuple(token, fc.constantFrom("", " ", "\t "), fc.constantFrom("", "a", "a b ", "a:\t\xe9", '"'))
  .map(([name, blank, value]) => `${name}:${blank}${value}\r\n`);
const fields = fc.array(field, { maxLength: 2 }).map((lines) => lines.join(""));
const content = fc.constantFrom("a", "\r\n", "0\r\n\r\na", "\0\xff".repeat(9), "GET /smuggled HTTP/1.1\r\nHost: a\r\n\r\na");
const extension = fc.constantFrom("", "", ";a", ";a=b;c", ';a="b;\\" c"');
const chunk = fc
  .tuple(fc.constantFrom("", "0"), content, extension)
  .map(([zero, data, more]) => `${zero}${data.length.toString(16)}${more}\r\n${data}\r\n`);
/** The header that says how long a body is, and the body. */
const framed = fc.oneof(
  fc.constant(["", ""]),
  fc
    .tuple(fc.constantFrom("Content-Length: ", "content-length:0"), content)
    .map(([name, data]) => [`${name}${data.length}\r\n`, data]),
  fc
    .tuple(
      fc.constantFrom("Transfer-Encoding: chunked", "transfer-encoding:Chunked"),
      fc.array(chunk, { maxLength: 2 }),
      extension,
      fields,
    )
    .map(([header, chunks, more, trailer]) => [`${header}\r\n`, `${chunks.join("")}0${more}\r\n${trailer}\r\n`]),
);
const validRequest = fc
  .tuple(
    fc.constantFrom("GET", "PUT", "POST", "DELETE"),
    fc.constantFrom("/", "/v1/kv/a%2Fb?c=d&e", "//a/../b"),
    fields,
    framed,
    fields,
  )
  .map(
    ([method, target, before, [header, body], behind]) =>
      `${method} ${target} HTTP/1.1\r\nHost: a\r\n${before}${header}${behind}\r\n${body}`,
  );
const validRequests = fc.array(validRequest, { minLength: 1, maxLength: 3 }).map((requests) => requests.join(""));

const insertion = fc.constantFrom(
  ...[
    "",
    " ",
    "\t",
    "\r",
    "\n",
    "\r\n",
    "\0",
    "\v",
    "\x7f",
    "\xa0",
    ":",
    ";",
    ",",
    "=",
    '"',
    "\\",
    "+",
    "-",
    "0",
    "1",
    "x",
    "0x",
    "f".repeat(16),
  ],
);
const insertedLine = fc.constantFrom(
  ...["0", "1", "+1", "1, 1", "0x1", "", "1 1", "18446744073709551617"].map((length) => `Content-Length: ${length}\r\n`),
  ...["chunked", "identity", "gzip, chunked", "chunked, chunked", "chunked, gzip", "xchunked", "\vchunked", ""].map(
    (coding) => `Transfer-Encoding: ${coding}\r\n`,
  ),
  ...[
    "Transfer-Encoding : chunked",
    "Transfer_Encoding: chunked",
    " folded",
    "Host: b",
    "Connection: close",
    "Expect: 100-continue",
    "GET /smuggled HTTP/1.1",
  ].map((line) => `${line}\r\n`),
);
const position = fc.noBias(fc.nat());
const changedRequests = fc.oneof(
  fc.tuple(validRequests, position, insertion, fc.nat(1)).map(([text, anywhere, inserted, removed]) => {
    const at = anywhere % text.length;
    return text.slice(0, at) + inserted + text.slice(at + removed);
  }),
  fc.tuple(validRequests, position, insertedLine).map(([text, anywhere, inserted]) => {
    const lines = text.split(/(?<=\r\n)/);
    lines.splice(anywhere % lines.length, 0, inserted);
    return lines.join("");
  }),
);
const pieceBytes = fc.constantFrom(1, 7, 65_536);

describe("HTTP/1.1 requests, compared with node:http", () => {
  it("HttpConnection reads valid pipelined requests as node:http does, however they are cut", () =>
    fc.assert(
      fc.property(validRequests, pieceBytes, async (input, size) => {
        const expected = await parseWithNode(input);
        assert.notEqual(expected.length, 0);
        assert.deepEqual(await parseRequests(fromLatin1(input), size), expected);
      }),
      { numRuns: 300 },
    ));

  it("HttpConnection reads a malformed request as node:http does, or differs only by an intended refusal or acceptance", () =>
    fc.assert(
      fc.property(changedRequests, pieceBytes, async (input, size) => {
        const ours = await parseRequests(fromLatin1(input), size);
        const nodes = await parseWithNode(input);
        const common = Math.min(ours.length, nodes.length);
        assert.deepEqual(ours.slice(0, common), nodes.slice(0, common));
        if (ours.length === nodes.length) return;

        const acceptedBy = ours.length > nodes.length ? "HttpConnection" : "node:http";
        const request = (ours[common] ?? nodes[common]) as ParsedRequest;
        const isIntended = intended.some(
          (difference) => difference.acceptedBy === acceptedBy && difference.explains(request, input),
        );
        assert.ok(isIntended, `Only ${acceptedBy} accepts request ${common + 1} of ${JSON.stringify(input)}`);
      }),
      { numRuns: 5000 },
    ));

  for (const { what, acceptedBy, example } of intended) {
    if (example === undefined) continue;
    it(`only ${acceptedBy} accepts a request with ${what}`, async () => {
      const counts = {
        HttpConnection: (await parseRequests(fromLatin1(example))).length,
        "node:http": (await parseWithNode(example)).length,
      };
      assert.deepEqual(counts, { HttpConnection: 0, "node:http": 0, [acceptedBy]: 1 });
    });
  }
});
