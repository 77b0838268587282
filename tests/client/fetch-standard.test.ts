/** `consul.fetch` as the Fetch standard defines it, where a comparison with `fetch` cannot tell. */

import { createHash } from "node:crypto";
import { createReadStream, existsSync } from "node:fs";
import type { RequestListener } from "node:http";
import { Readable } from "node:stream";
import { after, before } from "node:test";
import { fileURLToPath } from "node:url";
import { deflateRawSync, gzipSync } from "node:zlib";
// Under the bare name, Bun has a module of its own, without dispatchers.
import undici from "undici/index.js";
import { createClient as createPortableClient } from "../../adapters/client/fetch/fetch.ts";
import { rewriteLocation } from "../../adapters/client/fetch/redirect.ts";
import { serviceUrlOf } from "../../adapters/client/fetch/service-url.ts";
import { createSite } from "../adapters/fetch/suite.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { serveAs, upstreamOf } from "../support/mesh-client.ts";
import { waitLimit } from "../support/wait-limit.ts";

const headers = { authorization: "a", cookie: "b", "x-consul-token": "c" };

/** Redirects to the query, or else answers with the credentials that have arrived. */
const redirecting: RequestListener = (request, response) => {
  const location = request.url!.split("?")[1]?.replace("HOST", request.headers.host!);
  if (location !== undefined) response.writeHead(307, { location: location === "loop" ? request.url : location }).end();
  else
    response.end(
      Object.keys(headers)
        .map((name) => request.headers[name])
        .join(""),
    );
};
const echo: RequestListener = (request, response) =>
  request.on("error", () => {}).pipe(response.writeHead(200, { "content-type": `${request.headers["content-type"]}` }));

describe("consul.fetch and the Fetch standard", () => {
  let agent: AgentHandle;
  before(async () => {
    agent = await createAgent({ config: { connect: { enabled: true } } });
  });
  after(() => agent.stop());

  it("consul.fetch calls names that are no hosts of a URL, and follows their redirects", async () => {
    using site = createSite(agent.url!);
    for (const [at, name] of ["web-1.2", "123", "0x1", "Mixed_Case", "a b", "a/b:c@d", "支付", "xn--a"].entries()) {
      const { port } = await site.start(name, `named${at}`, {}, redirecting);
      const origin = `http://${encodeURIComponent(name)}`;
      for (const location of ["/a", "http://HOST/a"]) {
        const response = (await site.consul.fetch(`${origin}/?${location}`, { headers })).clone();
        assert.deepEqual([response.url, response.redirected, await response.text()], [`${origin}/a`, true, "abc"]);
      }
      assert.equal((await site.consul.pickEndpoint(name)).port, port);
    }
  });

  it("both senders of consul.fetch keep credentials within the service, and refuse unsafe redirects", async () => {
    using site = createSite(agent.url!);
    using portable = createPortableClient({ address: agent.url!, timeout: waitLimit, requestTimeout: Infinity });
    const ports = [];
    for (const id of ["in1", "in2", "out1"]) ports.push((await site.start(id.slice(0, -1), id, {}, redirecting)).port);
    const [first, second, outside] = ports.map((port) => `http://127.0.0.1:${port}/`);
    for (const { fetch } of [site.consul, portable]) {
      const follow = async (to?: string) => (await fetch(`http://in/?${to}`, { headers, requestTimeout: "1000h" })).text();
      for (const to of ["//HOST/", "http://IN:80/", first, first, second, second]) assert.equal(await follow(to), "abc", to);
      assert.equal(await follow(outside), "");
      for (const to of ["loop", "file:///etc/passwd", "http://HOST@localhost/"]) await assert.rejects(follow(to), TypeError);
      await assert.rejects(fetch("http://in/?/", { redirect: "error" }), TypeError);
      assert.equal((await fetch("http://in/?http://HOST/a", { redirect: "manual" })).headers.get("location"), "http://in/a");
    }
  });

  it("consul.fetch keeps mutual TLS for a redirect within the service, and shows no other service its certificate", async () => {
    const options = { consul: { address: agent.url!, timeout: waitLimit, shutdownDelay: 0 }, address: "127.0.0.1" };
    const respond: Parameters<typeof serveAs>[1] = ({ url }, { peer }) =>
      url.includes("?") ? Response.redirect(url.split("?")[1]!) : new Response(peer.service);
    await using _front = await serveAs("front", respond, options);
    await using bank = await serveAs("bank", respond, options);
    using site = createSite(agent.url!, { as: "web" });
    await site.reaches("http://bank/", "web");
    await site.reaches("https://front/?http://front/", "web");
    assert.equal(await site.said("http://front/?http://front:8080/"), "web");
    await assert.rejects(site.said(`http://front/?https://127.0.0.1:${bank.port}/`), /redirect to the host/);
    await assert.rejects(site.said(`http://front/?http://127.0.0.1:${bank.port}/`), /redirects a call with mutual TLS/);
  });

  it("consul.fetch follows a redirect to the instance that it names", async () => {
    using site = createSite(agent.url!);
    const leader = await site.start("elected", "leader");
    await site.start("elected", "follower", { Weights: { Passing: 1000, Warning: 1 } }, redirecting);
    const counts = await site.count(`http://elected/?http://127.0.0.1:${leader.port}/`, 10);
    assert.ok(Object.keys(counts).every((text) => text.startsWith("leader")) && counts.leader, JSON.stringify(counts));
  });

  it("consul.fetch with mutual TLS verifies integrity, and refuses a redirect if it is told to", async () => {
    const consul = { address: agent.url!, timeout: waitLimit, shutdownDelay: 0 };
    const respond = ({ url }: Request) => (url.endsWith("/old") ? Response.redirect("http://moved/") : new Response("a"));
    await using _server = await serveAs("moved", respond, { consul, address: "127.0.0.1" });
    await using upstream = upstreamOf("moved", { consul, as: "web" });
    const integrity = `sha256-${createHash("sha256").update("a").digest("base64")}`;
    assert.equal(await (await upstream.fetch("/", { integrity, redirect: "error" })).text(), "a");
    assert.equal((await upstream.fetch("/old", { redirect: "manual" })).status, 302);
    await assert.rejects(upstream.fetch("/", { integrity: "sha256-a" }), /TypeError.*does not match/);
    await assert.rejects(upstream.fetch("/old", { redirect: "error" }), /TypeError.*answered 302/);
  });

  it("a redirect to HTTPS by an instance with TLS keeps its scheme when it is rewritten", () => {
    const picked = { service: "web", security: "tls", endpoint: { host: "10.0.0.1:8443", port: 8443 } };
    assert.equal(rewriteLocation("https://10.0.0.1:8443/a", serviceUrlOf("http://web/"), picked as never), "https://web/a");
  });

  it("a redirect to another port of the service's name leaves a service without mutual TLS", () => {
    for (const security of ["none", "tls"]) {
      const picked = { service: "web", security, endpoint: { host: "10.0.0.1:81", port: 81 } };
      const rewrite = (port: number) => rewriteLocation(`http://web:${port}/`, serviceUrlOf("http://web/"), picked as never);
      assert.deepEqual([80, 81, 82].map(rewrite), ["http://web/", "http://web/", "http://web:82/"]);
    }
  });

  it("a dispatcher follows a redirect that is built from Host, with its credentials", async () => {
    using site = createSite(agent.url!);
    await site.start("slash", "slash", {}, redirecting);
    const dispatcher = site.consul.dispatcher(new undici.Agent());
    const response = await undici.fetch("http://slash/?http://HOST/a/", { dispatcher, headers });
    assert.deepEqual([response.url, await response.text()], ["http://slash/a/", "abc"]);
    await dispatcher.destroy();
  });

  it("both senders of consul.fetch take the Request and the FormData of undici and of the runtime", async () => {
    using site = createSite(agent.url!);
    using portable = createPortableClient({ address: agent.url!, timeout: waitLimit });
    await site.start("forms", "forms", {}, echo);
    for (const { fetch } of [site.consul, portable])
      for (const { FormData, Request } of [globalThis, undici as never]) {
        const init = { method: "POST", body: new FormData() };
        init.body.set("a", new File(["b"], "c"));
        for (const response of [await fetch("http://forms/", init), await fetch(new Request("http://forms/", init))])
          assert.equal(await ((await response.formData()).get("a") as File).text(), "b");
      }
  });

  it("consul.fetch sends the file of a form while it reads it", async () => {
    using site = createSite(agent.url!);
    let arrive!: () => void;
    const arrived = new Promise<void>((resolve) => (arrive = resolve));
    await site.start("files", "files", {}, (request, response) => request.on("data", arrive).on("end", () => response.end("ok")));
    async function* stream() {
      yield "a";
      await arrived;
      yield "b";
    }
    const body = Object.assign([["file", { size: 2, stream }]], { [Symbol.toStringTag]: "FormData" });
    assert.equal(await site.said("http://files/", { method: "POST", body: body as never }), "ok");
  });

  it("consul.fetch copies its bytes at once, refuses a used body, and verifies integrity", async () => {
    using site = createSite(agent.url!);
    await site.start("echo", "echo", {}, echo);
    const post = (body: BodyInit, integrity = "") => site.said("http://echo/", { method: "POST", body, integrity });
    const integrity = `sha256-a sha384-${createHash("sha384").update("a").digest("base64")}`;
    const bytes = Buffer.from("a");
    const sending = post(bytes, integrity);
    bytes.fill(0);
    assert.equal(await sending, "a");
    const stream = new Blob(["b"]).stream();
    await assert.rejects(post(stream, integrity), /does not match/);
    await assert.rejects(post(stream), /already been read/);
  });

  it("consul.fetch decodes leniently into a byte stream, but reports corrupt data and a broken connection", async () => {
    using site = createSite(agent.url!);
    const cut = gzipSync("a").subarray(0, -8);
    const bodies: Record<string, Buffer | string> = {
      "/br": "",
      "/deflate": deflateRawSync("a"),
      "/gzip": cut,
      "/x-gzip": "corrupt",
    };
    await site.start("coded", "coded", {}, ({ url, method, socket }, response) => {
      response.writeHead(200, { "content-encoding": url!.slice(1) });
      if (method === "GET") response.end(bodies[url!]);
      else response.write(cut, () => socket.end());
    });
    for (const path of ["deflate", "gzip"]) assert.equal(await site.said(`http://coded/${path}`), "a");
    const reader = (await site.consul.fetch("http://coded/br")).body!.getReader({ mode: "byob" });
    assert.equal((await reader.read(new Uint8Array(1))).done, true);
    await assert.rejects(site.said("http://coded/x-gzip"), { code: "Z_DATA_ERROR" });
    await assert.rejects(site.said("http://coded/gzip", { method: "POST" }), { code: "unavailable" });
  });

  it("consul.fetch follows the redirects of a name that is written without percent-encoding", async () => {
    using site = createSite(agent.url!);
    for (const [at, name] of ["中文", "space "].entries()) {
      await site.start(name, `raw${at}`, {}, redirecting);
      for (const to of ["/a", "http://HOST/a"]) assert.equal(await site.said(`http://${name}/?${to}`, { headers }), "abc");
    }
  });

  it("consul.fetch rejects if a stream of Node fails before it is read", async () => {
    using site = createSite(agent.url!);
    await site.start("early", "early", {}, echo);
    await assert.rejects(site.said("http://early/", { method: "POST", body: createReadStream("missing") as never }), /ENOENT/);
  });

  it("consul.fetch rejects with the caller's stack if the stream of a body yields a number", async () => {
    using site = createSite(agent.url!);
    await site.start("stack", "stack", {}, echo);
    async function uploadNumber(): Promise<void> {
      const body = new ReadableStream({ pull: (controller) => controller.enqueue(5) });
      await site.consul.fetch("http://stack/", { method: "POST", body, duplex: "half" } as RequestInit);
    }

    await assert.rejects(uploadNumber(), { name: "TypeError", message: /must yield bytes/, stack: /uploadNumber/ });
  });

  it("consul.fetch sends the bytes of generators, arrays, views, and streams without an iterator", async () => {
    using site = createSite(agent.url!);
    await site.start("bytes", "bytes", {}, echo);
    const post = (body: unknown) => site.said("http://bytes/", { method: "POST", body: body as never });
    const { buffer } = new TextEncoder().encode("abcd");
    const views = [new Uint16Array(buffer, 0, 1), new DataView(buffer, 2)];
    async function* generate() {
      yield* views;
    }
    for (const body of [views, generate, generate()]) assert.equal(await post(body), "abcd");
    await assert.rejects(post(Readable.from([[1000]])), /must yield bytes/);
    const stream = Readable.from(["ab", "cd"]);
    const body = Object.fromEntries(
      (["on", "pipe", "pause", "resume"] as const).map((name) => [name, stream[name].bind(stream)]),
    );
    assert.equal(await site.said("http://bytes/", { url: "", clone() {}, method: "POST", body } as never), "abcd");
  });

  it("consul.fetch sends files with their whole content, and with the name that their form gives them", async () => {
    using site = createSite(agent.url!);
    await site.start("names", "names", {}, echo);
    const post = (body: unknown) => site.said("http://names/", { method: "POST", body: body as never });
    const bun = Reflect.get(globalThis, "Bun");
    const form = new FormData();
    form.append("a", bun?.file(fileURLToPath(import.meta.url)).slice(0, 1) ?? new File(["a"], "private"), "public");
    assert.match(await post(form), /filename="public"/);
    assert.match(await post({ getAll() {}, [Symbol.iterator]: () => [["untagged", "a"]].values() }), /name="untagged"/);
    if (!bun || !existsSync("/proc/version")) return;
    // The kernel generates this file, and reports its size as 0.
    assert.match(await post(bun.file("/proc/version")), /Linux/);
    // Before 1.5, Bun's own encoder sends it as an empty file.
    if (process.versions["bun"]?.startsWith("1.4.")) return;
    form.set("a", bun.file("/proc/version"));
    assert.match(await post(form), /Linux/);
  });

  it("consul.fetch joins cookies with a semicolon, and returns all of many headers", async () => {
    using site = createSite(agent.url!);
    await site.start("many", "many", {}, (request, response) =>
      response.writeHead(200, { a: Array(1500).fill("a"), last: request.headers.cookie }).end("a"),
    );
    const response = await site.consul.fetch("http://many/", {
      headers: [
        ["cookie", "a=1"],
        ["Cookie", "b=2"],
      ],
    });
    assert.equal(response.headers.get("last"), "a=1; b=2");
  });

  it("a short response of consul.fetch has a BYOB reader if one of the runtime's fetch has", async () => {
    using site = createSite(agent.url!);
    const { port } = await site.start("short", "short", {}, (_, response) => response.end("a"));
    const read = async ({ body }: Response) => `${(await body!.getReader({ mode: "byob" }).read(new Uint8Array(1))).value}`;
    const expected = await read(await fetch(`http://127.0.0.1:${port}/`)).catch(() => undefined);
    if (expected) assert.equal(await read(await site.consul.fetch("http://short/")), expected);
  });
});
