/** The same generated exchanges through `consul.fetch` and through Node's `fetch`. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { after } from "node:test";
import zlib from "node:zlib";
import * as fc from "fast-check";
import { createSite } from "../adapters/fetch/suite.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, it } from "../support/harness.ts";
import { root } from "../support/system.ts";

const digest = (bytes: Uint8Array | string) => createHash("sha256").update(bytes).digest("base64");
const textOf = (size: number) => "ü line\n".repeat(size);

const bodies = {
  none: () => null,
  string: (text) => text,
  number: (text) => text.length,
  view: (text) => Buffer.from(`..${text}`).subarray(2),
  buffer: (text) => new TextEncoder().encode(text).buffer,
  blob: (text) => new Blob([text], { type: "a/b" }),
  parameters: (text) => new URLSearchParams({ text }),
  form(text) {
    const form = new FormData();
    form.append('a"\n', text);
    form.append("file", new Blob([text]), 'é"\n.txt');
    form.append("file", new Blob([], { type: "a/b" }));
    return form;
  },
  stream: (text) => new Blob([text, "."]).stream(),
  readable: (text) => Readable.from([Buffer.from("."), `${text}.`]),
} satisfies Record<string, (text: string) => unknown>;

const encodings = {
  none: ["", (bytes) => bytes],
  gzip: ["gzip", zlib.gzipSync],
  alias: ["X-GZip", zlib.gzipSync],
  deflate: ["deflate", zlib.deflateSync],
  raw: ["deflate", zlib.deflateRawSync],
  brotli: ["br", zlib.brotliCompressSync],
  two: ["gzip, br", (bytes) => zlib.brotliCompressSync(zlib.gzipSync(bytes))],
  unknown: ["gzip, other", zlib.gzipSync],
  withoutTrailer: ["gzip", (bytes) => zlib.gzipSync(bytes).subarray(0, -8)],
  padded: ["gzip", (bytes) => Buffer.concat([zlib.gzipSync(bytes), Buffer.alloc(9)])],
  emptyGzip: ["gzip", () => Buffer.alloc(0)],
  emptyBrotli: ["br", () => Buffer.alloc(0)],
} satisfies Record<string, [string, (bytes: Buffer) => Buffer]>;

const keyOf = <Table extends object>(table: Table) => fc.constantFrom(...(Object.keys(table) as (keyof Table)[]));
const mostly = <const Value>(usual: Value, ...others: Value[]) =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: 3 }, { arbitrary: fc.constantFrom(...others), weight: 1 });

const exchanges = fc.record({
  path: fc.constantFrom("", "/a/../b c?d=é#e", "//a", "?a"),
  request: fc.oneof(
    fc.record({ method: fc.constantFrom("GET", "head"), body: mostly("none", "none", "string") }),
    fc.record({ method: fc.constantFrom("post", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"), body: keyOf(bodies) }),
  ),
  size: mostly(3, 0, 12_000),
  headers: fc.subarray([
    "Authorization: a",
    "cookie: a=é",
    "x-a: 1",
    "X-A:  2 ",
    "x-b:",
    "content-type: c/d",
    "content-language: de",
  ]),
  isRequest: fc.boolean(),
  redirect: mostly(undefined, "follow", "manual", "error"),
  redirects: fc.array(
    fc.record({
      status: fc.constantFrom(300, 301, 302, 303, 307, 308),
      location: fc.constantFrom(
        "/b",
        "../c?d#e",
        "?f",
        "/Ã©",
        "http://HOST/g",
        "//HOST/h",
        "http://OTHER/i",
        "data:,a",
        "http://[",
        null,
      ),
    }),
    { maxLength: 2 },
  ),
  status: mostly(200, 201, 204, 304, 404, 500, 799),
  encoding: keyOf(encodings),
  framing: fc.constantFrom("length", "chunks", "close"),
  end: mostly("complete", "early", "reset", "cut", "abort-before", "abort-waiting", "abort-reading"),
});
type Exchange = typeof exchanges extends fc.Arbitrary<infer Value> ? Value : never;

let running: { exchange: Exchange; seen: unknown[]; controller: AbortController; cut?: () => void };
let respondOtherwise: ((request: IncomingMessage, response: ServerResponse) => void) | undefined;

/** The row "default headers" of the reference, and "framing". */
const defaultHeaders =
  /^(accept|accept-encoding|accept-language|sec-fetch-mode|user-agent|connection|content-length|transfer-encoding)$/;

async function respond(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const state = running;
  const { redirects, end, status, framing, encoding, size } = state.exchange;
  const step = Math.min(state.seen.length, redirects.length);
  const redirect = redirects[step];
  const received = end === "early" && !redirect ? Buffer.alloc(0) : await buffer(request);
  const boundary = /proconsul-\d+|-{4}formdata-undici-\d+/g;
  const headers = Object.entries(request.headers).filter(([name]) => !defaultHeaders.test(name));
  // The row "retries": a repeated request takes the place of the first.
  state.seen[step] = [
    request.method,
    request.url,
    headers.sort().join("\n").replace(boundary, ""),
    digest(`${received}`.replace(boundary, "")),
  ];
  if (redirect) {
    const location = redirect.location?.replace("HOST", request.headers.host!).replace("OTHER", `127.0.0.1:${other.port}`);
    return response.writeHead(redirect.status, location ? { location } : {}).end(Buffer.from("moved"));
  }
  if (end === "reset") return request.socket.destroy();
  if (end === "abort-waiting") return state.controller.abort(new RangeError());
  const [coding, encode] = encodings[encoding];
  const bytes = encode(Buffer.from(textOf(size)));
  const hasBody = request.method !== "HEAD" && status !== 204 && status !== 304;
  if (hasBody && (end === "cut" || end === "abort-reading")) {
    state.cut = end === "cut" ? () => request.socket.destroy() : () => state.controller.abort(new RangeError());
    return response.writeHead(status, framing === "length" ? { "content-length": 9 } : {}).write("part");
  }
  if (coding) response.setHeader("content-encoding", coding);
  if (framing === "length" && hasBody) response.setHeader("content-length", bytes.length);
  if (framing === "close" && end !== "early") response.setHeader("connection", "close").removeHeader("transfer-encoding");
  response.writeHead(status, "As it is", { "set-cookie": ["a=1", "b=2"], "x-twice": ["1", "é"] }).write(bytes.subarray(0, 1));
  return response.end(bytes.subarray(1));
}

const agent = await createAgent();
const site = createSite(agent.url!);
const handle = (request: IncomingMessage, response: ServerResponse) =>
  respondOtherwise ? respondOtherwise(request, response) : void respond(request, response).catch(() => response.destroy());
const web = await site.start("web", "web", {}, handle);
const other = await site.start("other", "other", {}, handle);
const callers = [
  [site.consul.fetch, "http://web"],
  [fetch, `http://127.0.0.1:${web.port}`],
] as const;
after(() => {
  site[Symbol.dispose]();
  return agent.stop();
});

/** The row "errors". */
const kindOf = (error: Error & { code?: string }) => (error.code === "unavailable" ? "TypeError" : error.name);

async function observe([send, origin]: (typeof callers)[number], exchange: Exchange) {
  const { request, size, redirect, path } = exchange;
  const controller = new AbortController();
  const seen: unknown[] = [];
  running = { exchange, seen, controller };
  if (exchange.end === "abort-before") controller.abort(new RangeError());
  const headers = exchange.headers.map((line) => line.split(":") as [string, string]);
  // Node's `fetch` detaches bytes as it sends them, and so fails to send them again.
  const needsBlob = send === fetch && exchange.redirects.length > 0 && /view|buffer/.test(request.body);
  const body = needsBlob ? new Blob([textOf(size)]) : bodies[request.body](textOf(size));
  const { signal } = controller;
  const init = { method: request.method, headers, body, redirect, signal, duplex: "half", baseURL: 1 } as RequestInit;
  const relative = (url: string) => url.replace(new RegExp(`^(http:)?${origin.slice("http:".length)}`), "ORIGIN");
  try {
    const response = await (exchange.isRequest ? send(new Request(origin + path, init), { signal }) : send(origin + path, init));
    const copy = running.cut ? response : response.clone();
    running.cut?.();
    // The rows "framing" and "decoding".
    const kept = [...copy.headers].filter(([name]) => !/^(date|connection|keep-alive|.*-encoding|content-length)$/.test(name));
    return {
      seen,
      fields: [response, copy].map(({ status, statusText, ok, url, redirected }) => [
        status,
        statusText,
        ok,
        relative(url),
        redirected,
      ]),
      headers: kept.map(([name, value]) => [name, relative(value)]),
      // After an abort, `arrayBuffer` of Node does not reject with the signal's reason.
      body: response.body && (await buffer(response.body as never).then(digest, kindOf)),
    };
  } catch (error) {
    return { seen, error: kindOf(error as Error) };
  }
}

it("consul.fetch and Node's fetch show the same to the server and to the caller in generated exchanges", async () => {
  const property = fc.property(exchanges, async (exchange) => {
    const { request, redirects, isRequest } = exchange;
    // The row "streams and redirects".
    if (request.body === "stream" || request.body === "readable")
      fc.pre(!redirects[0] || redirects[0].status === 303 || (!isRequest && redirects[0].status > 303));
    assert.deepEqual(await observe(callers[0], exchange), await observe(callers[1], exchange));
  });
  await fc.assert(property, { numRuns: 600, seed: 1, endOnFailure: true });
});

type Send = (init?: object) => Promise<Response>;
const read = async (response: Promise<Response>) => (await response).text();
const header = (name: string) => async (send: Send) => (await send()).headers.get(name);
const echoHeader =
  (name: string): typeof handle =>
  (request, response) =>
    void response.end(`${request.headers[name]}`);
const sendStatus =
  (status: number, headers = {}, body?: Buffer): typeof handle =>
  (request, response) =>
    void (request.url === "/" ? response.writeHead(status, headers).end(body) : echoHeader("x-consul-token")(request, response));
let arrivals = 0;

/** The server, the call, our result, and that of Node. */
// biome-ignore format: one line for each row of the reference
const differences: Record<string, [typeof handle, (send: Send) => Promise<unknown>, unknown, unknown]> = {
  errors: [({ socket }) => void socket.destroy(), (send) => send(), "ConsulError", "TypeError"],
  retries: [({ socket }, response) => void (arrivals++ % 2 ? response.end("a") : socket.destroy()), (send) => read(send()), "a", "TypeError"],
  "default headers": [echoHeader("accept"), (send) => read(send()), "undefined", "*/*"],
  framing: [sendStatus(200), header("connection"), null, "keep-alive"],
  decoding: [sendStatus(200, { "content-encoding": "gzip" }, zlib.gzipSync("a")), header("content-encoding"), null, "gzip"],
  methods: [sendStatus(200), (send) => read(send({ method: "trace" })), "", "TypeError"],
  statuses: [sendStatus(407), async (send) => (await send()).status, 407, "TypeError"],
  "objects as bodies": [sendStatus(200), (send) => read(send({ method: "POST", body: {} })), "ConsulError", ""],
  "further bodies": [echoHeader("content-length"), (send) => read(send({ method: "POST", body: [Uint8Array.of(100)] })), "1", "3"],
  "options without effect": [echoHeader("pragma"), (send) => read(send({ cache: "no-store" })), "undefined", "no-cache"],
  "streams and redirects": [sendStatus(302, { location: "/a" }), (send) => read(send({ method: "POST", body: bodies.stream(""), duplex: "half" })), "undefined", "TypeError"],
  "other hosts": [sendStatus(302, { location: `//127.0.0.1:${other.port}/a` }), (send) => read(send({ headers: { "x-consul-token": "a" } })), "undefined", "a"],
  responses: [sendStatus(200), async (send) => (await send()).headers.set("a", "b"), undefined, "TypeError"],
};

for (const [name, [server, call, ...expected]] of Object.entries(differences))
  it(`consul.fetch differs from Node's fetch as the reference says under "${name}"`, async () => {
    respondOtherwise = server;
    const results = [];
    for (const [send, origin] of callers) results.push(await call((init) => send(origin, init)).catch((error) => error.name));
    assert.deepEqual(results, expected);
  });

it("the reference lists exactly the tested differences from Node's fetch", () => {
  const reference = readFileSync(`${root}/docs/guides/fetch.md`, "utf8");
  const section = reference.split("### ").find((text) => text.startsWith("Differences from the global"))!;
  assert.deepEqual(
    [...section.matchAll(/^\| (\w[\w ]*) \|/gm)].map(([, name]) => name),
    Object.keys(differences),
  );
});
