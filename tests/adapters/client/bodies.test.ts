/** The arguments, bodies and responses of `consul.fetch`, without a network. */
import { createHash } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { PassThrough, Readable } from "node:stream";
import zlib from "node:zlib";
import { isReplayable, withNativeBody } from "../../../adapters/client/fetch/body.ts";
import { toRequestInit } from "../../../adapters/client/fetch/request-init.ts";
import { verifyIntegrity, withHeaders } from "../../../adapters/client/fetch/response.ts";
import { encodeRequest } from "../../../adapters/client/node-http/request.ts";
import { toResponse } from "../../../adapters/client/node-http/response.ts";
import { assert, it, itWithCleanup } from "../../support/harness.ts";
import { settle } from "../../support/virtual-clock.ts";
import { range } from "./fake-agent.ts";
import { replace } from "./scripted/virtual-time.ts";

const url = "http://web/";
const post = (body: unknown, fields = {}) => toRequestInit(url, { method: "POST", body: body as never, ...fields });
/** The members by which a `Request` of any package is recognized. */
const asRequest = { url, clone() {} };
const textOf = (init: RequestInit) => new Response(withNativeBody(init).body).text();
const bytes = (text: string) => new TextEncoder().encode(text);

it("consul.fetch sends each kind of body as it was at the call, and can repeat all but streams", async () => {
  const view = bytes("a=1");
  const query = new URLSearchParams("a=1");
  const parts = [bytes("a"), bytes("a").buffer, new Blob(["a"])].map((part) => [part, "=1"]);
  const texts = [{}, { getAll() {}, *[Symbol.iterator]() {} }, { size: 1 }, { stream() {} }].map((fields) => ({
    ...fields,
    toString: () => "a=1",
  }));
  const repeatable = [view, view.buffer, query, ...parts, ...texts, { size: 3, stream: () => ["a=1"] }].map((body) => post(body));
  view.fill(0);
  query.delete("a");
  for (const init of await Promise.all(repeatable))
    assert.deepEqual([isReplayable(init.body), await textOf(init)], [true, "a=1"]);
  async function* generate() {
    yield* ["a", bytes("=").buffer, bytes("01").subarray(1)];
  }
  for (const body of [
    generate,
    { [Symbol.asyncIterator]: generate, pipe() {} },
    { getReader: () => new Blob(["a=1"]).stream().getReader() },
  ]) {
    const init = await post(body);
    assert.deepEqual([isReplayable(init.body), await textOf(init)], [false, "a=1"]);
  }
  assert.deepEqual(
    [await textOf(await post([1, 2])), await textOf(await post(["a", "b"]))],
    ["1,2", "Bun" in globalThis ? "ab" : "a,b"],
  );
  assert.ok((await post(query)).body instanceof URLSearchParams);
});

it("consul.fetch refuses a used body, a plain object, a body for GET or HEAD, and wrong options", async () => {
  for (const body of [{ locked: true }, { readableDidRead: true }]) await assert.rejects(post(body), /already been read/);
  await assert.rejects(post("a", { ...asRequest, bodyUsed: true }), /already been read/);
  for (const body of [new Map(), { getAll() {} }]) await assert.rejects(post(body), { code: "bad-request" });
  for (const method of ["get", "HEAD"]) {
    await assert.rejects(post("", { method }), /cannot have a body/);
    assert.deepEqual((await post("a", { ...asRequest, method: method.toUpperCase() })).body, null);
  }
  for (const method of ["FORGET", "HEADER"]) await post("", { method });
  for (const signal of [{ aborted: false }, new EventTarget()]) await assert.rejects(post("", { signal }), /options.signal/);
  await assert.rejects(post("", { redirect: "never" }), /options.redirect/);
  await assert.rejects(toRequestInit(url, "POST" as never), /options must/);
});

it("consul.fetch lets its options override a Request, and listens once to the signal of a polyfill", async () => {
  const request = { ...asRequest, method: "PUT", body: "a", redirect: "manual", integrity: "i", mode: "navigate" };
  const expected = { method: "PUT", body: "a", redirect: "manual", integrity: "i", duplex: "half" };
  assert.deepEqual(await toRequestInit(request as never, { body: null }), expected);
  assert.deepEqual(await toRequestInit(request as never, { body: "", method: "post" }), {
    ...expected,
    body: "",
    method: "POST",
  });
  assert.deepEqual((await toRequestInit(request as never, { ...request, body: null } as never)).body, null);
  for (const fields of [{ url }, { clone() {} }]) assert.deepEqual((await post("", { ...fields, mode: "cors" })).mode, "cors");
  assert.deepEqual(await textOf(await post(undefined, { ...asRequest, arrayBuffer: async () => bytes("a").buffer })), "a");
  const headers = { Cookie: "a", cookie: "b", "x-cookie": "c", cookies: "d" };
  for (const given of [headers, new Headers({ cookie: "a; b" })])
    assert.deepEqual(new Headers((await post("", { headers: given })).headers).get("cookie"), "a; b");
  const listeners: (() => void)[] = [];
  const signal = {
    aborted: false,
    addEventListener: (_: string, act: () => void) => listeners.push(act),
    removeEventListener() {},
  };
  const inits = [await post("", { signal }), await post("", { signal })];
  listeners[0]!();
  assert.deepEqual(
    inits.map((init) => init.signal?.aborted),
    [true, true],
  );
});

it("consul.fetch encodes a form as HTML does, and gives the runtime's fetch its type and length", async () => {
  const file = { size: 1, stream: () => ["x"] };
  const entries = [
    ['a"\n', "b\rc\r\n"],
    ["d", file],
    ["e", { ...file, name: "f\n", type: "a/b" }],
  ];
  const init = await post(Object.assign(entries, { [Symbol.toStringTag]: "FormData" }));
  const headersOf = (given: RequestInit) => Object.fromEntries(new Headers(withNativeBody(given).headers));
  const [, boundary] = /^multipart\/form-data; boundary=([\w-]{16,70})$/.exec(headersOf(init)["content-type"]!)!;
  const parts = [
    '"a%22%0D%0A"\r\n\r\nb\r\nc\r\n',
    '"d"; filename="blob"\r\nContent-Type: application/octet-stream\r\n\r\nx',
    '"e"; filename="f%0A"\r\nContent-Type: a/b\r\n\r\nx',
  ];
  const text = `${parts.map((part) => `--${boundary}\r\nContent-Disposition: form-data; name=${part}\r\n`).join("")}--${boundary}--\r\n`;
  assert.deepEqual(await textOf(init), text);
  assert.deepEqual(headersOf({ ...init, headers: { "content-type": "own" } }), {
    "content-type": "own",
    "content-length": `${text.length}`,
  });
  assert.deepEqual(headersOf(await post(file)), { "content-length": "1" });
  for (const body of [new FormData(), new Blob(["a"])]) assert.ok(isReplayable(withNativeBody(await post(body)).body));
});

it("consul.fetch reads an iterator only on demand, and ends it when the upload is cancelled", async () => {
  const calls: string[] = [];
  for (const fields of [{}, { return: () => calls.push("return") }]) {
    const { body } = await post({ [Symbol.asyncIterator]: () => ({ next: () => calls.push("next"), ...fields }) });
    await settle();
    await (body as ReadableStream).cancel();
  }
  assert.deepEqual(calls, ["return"]);
});

it("consul.fetch pauses, fails and destroys a stream of Node that has no iterator", async () => {
  const open = (next: (source: EventEmitter) => unknown) => {
    const calls = new Set<string>();
    const source = Object.assign(new EventEmitter(), {
      pipe() {},
      pause: () => calls.add("pause"),
      destroy: () => calls.add("destroy"),
      resume: (): void => queueMicrotask(() => next(source)),
    });
    return { source, calls, init: post(source, asRequest) };
  };
  const pieces = [1, bytes("a")];
  assert.deepEqual(await textOf(await open((source) => source.emit(pieces.length ? "data" : "end", pieces.shift())).init), "1a");
  await assert.rejects(open((source) => source.emit("error", new RangeError())).init.then(textOf), RangeError);
  const { source, calls, init } = open((source) => source.emit("data", new Uint8Array(600_000)));
  await ((await init).body as ReadableStream).cancel();
  for (const event of ["data", "end"]) source.emit(event, "late");
  assert.deepEqual([...calls], ["pause", "destroy"]);
});

it("consul.fetch accepts a response if one digest of the strongest algorithm matches, in either alphabet", async () => {
  const digest = (name: string, alphabet: "base64" | "base64url" = "base64") =>
    `${name}-${createHash(name).update("a").digest(alphabet)}`;
  for (const integrity of ["md5-a xsha256-a", digest("sha256", "base64url"), `sha256-a sha512-a ${digest("sha512")}`])
    await verifyIntegrity(new Response("a"), integrity);
  await assert.rejects(verifyIntegrity(new Response("a"), `${digest("sha256")} sha384-a`), TypeError);
});

it("a request over a socket drops the headers of another hop, keeps its Content-Type, and refuses a wrong method", async () => {
  const encode = (init: RequestInit) => encodeRequest({ authority: "h" } as never, "/", init);
  const dropped =
    "a b keep-alive proxy-connection transfer-encoding upgrade expect http2-settings proxy-authorization trailer content-length";
  const headers = { ...Object.fromEntries(dropped.split(" ").map((name) => [name, "1"])), connection: "A, b", te: "trailers" };
  assert.deepEqual((await encode({ headers })).headers, { host: "h", "user-agent": "proconsul", te: "trailers" });
  for (const body of ["", new Blob([], { type: "a/b" }), new URLSearchParams()])
    assert.deepEqual((await encode({ body, headers: { "content-type": "own" } })).headers["content-type"], "own");
  assert.deepEqual((await encode({ body: new Blob([]) })).headers["content-type"], undefined);
  for (const method of ["connect", "A B", ""]) await assert.rejects(encode({ method }), TypeError);
});

function receive(body: Readable, fields: object = {}) {
  const head = {
    request: { route: {} },
    status: 200,
    statusText: "",
    rawHeaders: [],
    body,
    isComplete: () => true,
    cancel: () => body.destroy(),
    ...fields,
  };
  return Promise.resolve().then(() => toResponse(head as never));
}

it("a response is decoded through up to five known codings, unless it is a range", async () => {
  const gzip = (times: number) => range(times).reduce((data) => zlib.gzipSync(data), Buffer.from("a"));
  for (const [codings, data, isDecoded, status = 200] of [
    [["deflate", "X-GZIP , br"], zlib.brotliCompressSync(zlib.gzipSync(zlib.deflateSync("a"))), true],
    [["br"], zlib.brotliCompressSync("a").subarray(0, -1), true],
    [["zstd"], zlib.zstdCompressSync?.("a") ?? gzip(0), "zstdCompressSync" in zlib],
    [Array(5).fill("gzip"), gzip(5), true],
    [Array(6).fill("gzip"), gzip(6), false],
    [["gzip, other"], gzip(1), false],
    [["gzip"], gzip(1), false, 206],
  ] as const) {
    const rawHeaders = [
      ...codings.flatMap((coding) => ["Content-Encoding", coding]),
      "Content-Length",
      "1",
      "Keep-Alive",
      "1",
      "A",
      "1",
    ];
    const response = await receive(Readable.from([data.subarray(0, 1), data.subarray(1)]), { rawHeaders, status });
    assert.deepEqual(
      [Buffer.from(await response.arrayBuffer()), [...response.headers.keys()]],
      isDecoded ? [gzip(0), ["a"]] : [data, ["a", "content-encoding", "content-length"]],
    );
  }
});

it("a response frees its connection if it has no body, a short unread one, a corrupt one or a wrong status", async () => {
  for (const fields of [{ status: 205 }, { request: { method: "HEAD" } }, { isComplete: () => false }]) {
    const body = Readable.from(range(3).map(() => Buffer.alloc(20_000)));
    const [response] = await Promise.all([receive(body, fields), once(body, "end")]);
    assert.deepEqual(response.body !== null, "isComplete" in fields);
  }
  const corrupt = new PassThrough();
  const upgraded = new PassThrough();
  corrupt.write("corrupt");
  await Promise.all([
    assert.rejects((await receive(corrupt, { rawHeaders: ["content-encoding", "gzip"] })).text()),
    once(corrupt, "close"),
  ]);
  await assert.rejects(receive(upgraded, { status: 101, isComplete: () => false }), { outcome: "reset" });
  assert.deepEqual(upgraded.destroyed, true);
  for (const status of [204, 999]) assert.deepEqual(withHeaders({ body: "", status } as never, new Headers()).status, status);
});

it("a response whose body has arrived still fails if it is aborted or closed before that is read", async () => {
  const read = async (body: Readable, fields = {}) => (await receive(body, fields)).text();
  for (const rawHeaders of [[], ["content-encoding", "gzip"]])
    await assert.rejects(read(Readable.from([]), { rawHeaders, abortReason: new RangeError() }), RangeError);
  const closing: Readable = new Readable({ read: () => closing.destroy() });
  for (const _ of range(2)) await assert.rejects(read(closing), { code: "unavailable" });
  await assert.rejects(read(Readable.from([]), { isComplete: () => false }), { code: "unavailable" });
});

itWithCleanup(
  "consul.fetch copies its headers at the call, and joins cookies rightly where Headers uses a comma",
  async (test) => {
    const { Headers: Native } = globalThis;
    function withCommas(given: HeadersInit): Headers {
      return new Native([...new Native(given)].map(([name, value]): [string, string] => [name, value.replace("; ", ", ")]));
    }
    const headers = { Cookie: "a", cookie: "b" };
    replace(test, globalThis, { Headers: withCommas });
    const inits = [headers, Object.entries(headers)].map((headers) => post("[object text]", { headers }));
    replace(test, globalThis, { Headers: Native });
    headers.cookie = "changed";
    for (const init of await Promise.all(inits))
      assert.deepEqual([new Native(init.headers).get("cookie"), init.body], ["a; b", "[object text]"]);
  },
);
