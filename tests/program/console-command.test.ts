/** `consul console` against a server that tells what has reached it. */
import { once } from "node:events";
import { createServer, get } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { after, before } from "node:test";
import { type ConsoleCommand, startConsole } from "../support/console-command.ts";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, freePorts, request, run } from "../support/program.ts";

describe("consul console", () => {
  const agent = createServer(async (incoming, response) => {
    const { method, url, headers } = incoming;
    if (url === "/v1/blocks") return;
    if (url === "/v1/breaks") return void response.destroy();
    response.writeHead(200, { "x-consul-index": "7", "access-control-allow-origin": "*" });
    response.end([method, url, headers["x-consul-token"], headers.cookie, await text(incoming)].join("|"));
  });
  const agentPort = () => (agent.address() as AddressInfo).port;
  let command: ConsoleCommand;
  const send = (method: string, path: string, headers: Record<string, string> = {}, body?: string) =>
    request(Number(command.url.port), method, command.url.pathname.replace("/ui/", path), body, headers);

  before(async () => {
    await once(agent.listen(0, "127.0.0.1"), "listening");
    command = await startConsole(agentPort(), "-token=lent");
  });
  after(() => command.stop().finally(() => agent.close()));

  it("`consul console` serves the web UI with a Content-Security-Policy", async () => {
    const { body, headers } = await send("GET", "/ui/dc1/kv/");
    assert.match(body, /<base href="(\.\/)?\.\.\/\.\.\/"/);
    assert.match(String(headers["content-security-policy"]), /frame-ancestors 'none'/);
    assert.equal((await send("GET", "/")).headers["location"], "ui/");
  });

  it("`consul console` proxies API requests with its token and without cookies, and sandboxes the response", async () => {
    const { body, headers } = await send("PUT", "/v1/kv/a%2Fb?cas=0", { origin: command.url.origin, cookie: "a=b" }, "值");
    assert.equal(body, "PUT|/v1/kv/a%2Fb?cas=0|lent||值");
    assert.deepEqual([headers["x-consul-index"], headers["access-control-allow-origin"]], ["7", undefined]);
    assert.match(String(headers["content-security-policy"]), /^sandbox/);
  });

  it("`consul console` prefers the request's X-Consul-Token to its own -token", async () =>
    assert.equal((await send("GET", "/v1/a", { "x-consul-token": "own" })).body, "GET|/v1/a|own||"));

  for (const [name, value] of [
    ["host", "localhost.example.com"],
    ["origin", "http://127.0.0.1:1"],
    ["origin", "null"],
    ["sec-fetch-site", "same-site"],
  ] as const)
    it(`consul console returns 403 for a request with the header ${name}: ${value}`, async () =>
      assert.equal((await send("GET", "/v1/a", { [name]: value })).status, 403));

  it("`consul console` returns 404 without its secret path prefix, and for paths outside /v1", async () => {
    assert.equal((await request(Number(command.url.port), "GET", "/v1/a")).status, 404);
    for (const path of ["/debug/pprof", "/v1/../debug", "/v1/%2E%2e/debug", "/v1/kv/a\\b"])
      assert.equal((await send("GET", path)).status, 404, path);
  });

  it("`consul console` cancels a blocking query when the browser disconnects", async () => {
    const browser = get(new URL("../v1/blocks", command.url)).on("error", () => {});
    const [, response] = await once(agent, "request");
    browser.destroy();
    await once(response, "close");
  });

  /** Resolves when the head of an endless answer has come through. */
  async function openEvents() {
    const headers = { accept: "text/event-stream", "last-event-id": "4" };
    const browser = get(new URL("../v1/blocks", command.url), { headers }).on("error", () => {});
    const [incoming, result] = await once(agent, "request");
    result.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders();
    const [events] = await once(browser, "response");
    return { incoming, result, events };
  }

  it("`consul console` forwards server-sent events unbuffered until the browser disconnects", async () => {
    const { incoming, result, events } = await openEvents();
    assert.deepEqual([incoming.headers.accept, incoming.headers["last-event-id"]], ["text/event-stream", "4"]);
    assert.equal(events.headers["content-type"], "text/event-stream");
    for (const event of ["id: 5\n\n", "id: 6\n\n"]) {
      result.write(event);
      assert.equal(String(await once(events, "data")), event);
    }
    events.destroy();
    await once(result, "close");
  });

  it("`consul console` aborts a streamed response when the agent aborts it", async () => {
    const { result, events } = await openEvents();
    result.destroy();
    await assert.rejects(text(events), /aborted/);
  });

  it("`consul console` returns 502 when the agent closes the connection without a response", async () =>
    assert.equal((await send("GET", "/v1/breaks")).status, 502));

  it("`consul console` exits with 1 for a port in use, an invalid port or an unreachable agent", async () => {
    for (const [flag, reason] of [
      [`-port=${command.url.port}`, /Choose another port with -port/],
      ["-port=70000", /between 0 and 65535/],
      [`-http-addr=127.0.0.1:${await freePorts(1)}`, /connection refused/],
    ] as const) {
      const { code, stderr } = await run(consulPath, ["console", `-http-addr=127.0.0.1:${agentPort()}`, flag]);
      assert.match(stderr, reason);
      assert.equal(code, 1);
    }
  });
});
