/** URLs and redirects of `consul.fetch`, and its use of the runtime's `fetch`. */
import { createClient } from "../../../../adapters/client/fetch/fetch.ts";
import { assert } from "../../../support/harness.ts";
import { createSite } from "./site.ts";
import { durationOf, itInVirtualTime, now, pendingTimers, replace, sleep } from "./virtual-time.ts";

const redirect = (location: string, status = 307, body: BodyInit | null = null) =>
  new Response(body, { status, headers: { location } });

itInVirtualTime("consul.fetch reads the URL of a service as leniently as fetch, and refuses ports and credentials", async () => {
  const { consul, agent } = createSite();
  agent.list("é é", [{}]);
  for (const [given, expected] of [
    [" \tHTTP:web ", "http://web/"],
    ["https:\\\\web:443\\a?b#c", "https://web/a?b"],
    ["http://é é?a", "http://%C3%A9%20%C3%A9/?a"],
  ]) {
    const { url, type, redirected } = (await consul.fetch(given!)).clone();
    assert.deepEqual([url, type, redirected], [expected, "basic", false]);
  }
  for (const url of ["xhttp://web", "http://web:1", "http://web@a", "http://web:a@service", "http://%"])
    await assert.rejects(consul.fetch(url), { code: "bad-request" });
});

itInVirtualTime("consul.fetch puts the service into a Location that names its instance, and keeps any other", async () => {
  for (const [Meta, Port, locations] of [
    [
      {},
      80,
      {
        "//WEB/a": "http://web/a",
        "//H1/a": "http://web/a",
        "http://web:8080?a": "",
        "http://web:80?a": "http://web?a",
        "HTTPS://web:443/a": "https://web/a",
        "https://h1:80/": "",
        "http://h1:81/": "",
        "/a//h1/": "",
        "http://name/": "",
        "http://chosen/": "",
      },
    ],
    [
      { scheme: "https" },
      443,
      { "https://h1/a": "https://web/a", "https://name/": "https://web/", "http://h1:443/": "http://web/", "http://h1/": "" },
    ],
  ] as const) {
    const site = createSite(1, { tls: { servername: "name" } });
    site.agent.list("web", [{ Meta, Port }]);
    for (const [location, rewritten] of Object.entries(locations))
      for (const [status, mode] of [
        [307, "manual"],
        [201, "follow"],
        [201, "error"],
      ] as const) {
        site.reply = () => redirect(location, status);
        const { headers } = await site.consul.fetch("http://web/", { redirect: mode, headers: { host: "chosen" } });
        assert.deepEqual(headers.get("location"), rewritten || location);
      }
  }
});

itInVirtualTime(
  "consul.fetch follows a redirect within the service, to another instance, or without credentials to a host",
  async (test) => {
    const site = createSite();
    site.agent.list("web", [{ Weights: { Passing: 100 } }, {}, { Port: 443 }]);
    const headers = {
      a: "1",
      authorization: "1",
      cookie: "1",
      host: "chosen",
      "proxy-authorization": "1",
      "x-consul-token": "1",
    };
    const describe = (target: string, init: RequestInit) => new Response(`${target} ${[...new Headers(init.headers)].length}`);
    replace(test, globalThis, {
      fetch: async (url: string, init: RequestInit) => (url.endsWith("again") ? redirect("last") : describe(url, init)),
    });
    const follow = async (location: string, scheme = "http") => {
      const replies = [redirect(location)];
      site.reply = ({ security, address, path, init }) => replies.pop() ?? describe(`${security} ${address}${path}`, init);
      const response = await site.consul.fetch(`${scheme}://web/a/b?c`, { headers });
      assert.deepEqual(response.redirected, true);
      return response.text();
    };
    for (const [location, expected, scheme] of [
      ["d?e", "none h1/a/d?e 6"],
      ["#f", "none h1/a/b?c 6"],
      ["/\xc3\xa9", "none h1/%C3%A9 6"],
      ["/\xe9", "none h1/%C3%A9 6"],
      ["http://chosen/d", "none h1/d 6"],
      ["https://web/d", "tls h1/d 6"],
      ["http://h2/d", "none h2/d 6"],
      ["http://h2/d", "tls h2/d 6", "https"],
      ["https://h3/d", "tls h3/d 6", "https"],
      ["https://h3/d", "https://h3/d 1"],
      ["http://h2:81/again", "http://h2:81/last 1"],
    ])
      assert.deepEqual(await follow(location!, scheme), expected);
    for (const location of ["file:///a", "xhttp://a", "http://u@a", "http://:p@a"])
      await assert.rejects(follow(location), /must lead to/);
    replace(test, globalThis, { fetch: () => Promise.reject("broken") });
    await assert.rejects(follow("http://a"), { code: "unavailable", cause: "broken", message: /\(broken\)/ });
    replace(test, globalThis, { fetch: untilAborted });
    assert.deepEqual(await durationOf(assert.rejects(follow("http://a"), /\(timeout\)/)), 15_000);
  },
);

itInVirtualTime("consul.fetch turns a redirected request into a GET without its body where the standard does", async () => {
  const site = createSite();
  const headers = ["encoding", "language", "length", "location", "type"].map((name): [string, string] => [
    `content-${name}`,
    "1",
  ]);
  for (const status of [301, 302, 303, 307, 308])
    for (const method of ["GET", "HEAD", "POST", "PUT"]) {
      site.reply = ({ path }) => (path === "/" ? redirect("/a", status) : 200);
      const body = method.startsWith("P") ? "a" : null;
      const { init, path } = await site.call("http://web/", { method, headers, body });
      const isChanged = /30[123]POST|303PUT/.test(status + method);
      assert.deepEqual(
        [path, init.method, init.body ?? null, [...new Headers(init.headers)].length],
        isChanged ? ["/a", "GET", null, 0] : ["/a", method, body, 5],
      );
    }
  await assert.rejects(site.call("http://web/", { method: "PUT", body: new ReadableStream() }), /sent only once/);
});

itInVirtualTime(
  "consul.fetch follows at most 20 redirects, cancels their bodies, and leaves mutual TLS only for HTTPS",
  async (test) => {
    const site = createSite(1, { as: "me" });
    site.agent.list("web", [{}], "connect");
    let cancelled = 0;
    site.reply = () => redirect("/", 302, new ReadableStream({ cancel: () => void cancelled++ }));
    await assert.rejects(site.call(), /more than 20/);
    await assert.rejects(site.call("http://web/", { redirect: "error" }), /answered 302/);
    assert.deepEqual(cancelled, 22);
    site.reply = () => 302;
    assert.deepEqual((await site.consul.fetch("http://web/")).status, 302);
    await assert.rejects(site.call("http://web/", { redirect: "error" }), /answered 302/);
    site.reply = ({ path }) => redirect(path.slice(1));
    assert.deepEqual(
      (await site.consul.fetch("http://web/https://h1:80/", { redirect: "manual" })).headers.get("location"),
      "http://web/",
    );
    await assert.rejects(site.call("http://web/http://a"), /without TLS/);
    const stop = new AbortController();
    replace(test, globalThis, { fetch: () => Promise.reject(stop.abort("stop")) });
    await assert.rejects(site.call("http://web/https://a", { signal: stop.signal }), /^stop$/);
  },
);

function untilAborted(_: string, { signal }: RequestInit): Promise<never> {
  return new Promise((_, reject) => signal!.addEventListener("abort", reject));
}

itInVirtualTime(
  "the portable consul.fetch passes its options to the runtime's fetch, and leaves redirects only to a browser",
  async (test) => {
    const { agent } = createSite();
    const consul = createClient(agent.options);
    const sent: object[] = [];
    let fields = {};
    replace(test, globalThis, {
      async fetch(url: string, { signal: _, ...init }: RequestInit) {
        sent.push({ url, ...init });
        return Object.defineProperties(new Response(), fields);
      },
    });
    const options = {
      cache: "reload",
      keepalive: true,
      mode: "cors",
      priority: "low",
      referrer: "",
      referrerPolicy: "origin",
      credentials: "omit",
    } as const;
    await consul.fetch("http://web/a", { ...options, unknown: 1 } as never);
    replace(test, globalThis, { indexedDB: {} });
    await consul.fetch("https://web/a");
    const common = { method: "GET", duplex: "half" };
    assert.deepEqual(sent, [
      { ...common, ...options, url: "http://h1:80/a", redirect: "manual" },
      { ...common, url: "https://h1:80/a", redirect: "follow" },
    ]);
    for (fields of [{ redirected: { value: true } }, { status: { value: 0 } }])
      assert.deepEqual((await consul.fetch("http://web/")).url, "");
    await consul.close();
    assert.deepEqual(pendingTimers(), 0);
    assert.throws(() => createClient({ as: "me" }), { code: "not-supported" });
    assert.throws(() => createClient({ tls: {} }), /"tls" needs/);
  },
);

itInVirtualTime("the portable consul.fetch tells a timeout, an abort and a broken connection apart", async (test) => {
  const { fetch } = createClient(createSite().agent.options);
  const stop = new AbortController();
  const { signal } = stop;
  replace(test, globalThis, { fetch: untilAborted });
  assert.deepEqual(await durationOf(assert.rejects(fetch("http://web/", { signal, requestTimeout: 300 }), /no response/)), 300);
  void sleep(1000).then(() => stop.abort("stop"));
  await Promise.all(
    [Infinity, "1000h"].map((requestTimeout) => assert.rejects(fetch("http://web/", { signal, requestTimeout }), /^stop$/)),
  );
  replace(test, globalThis, { fetch: (_: string, { body }: RequestInit) => Promise.reject(Object(body).getReader?.()) });
  for (const body of ["a", new ReadableStream()])
    await assert.rejects(fetch("http://web/", { method: "POST", body }), /failed, but/);
});

itInVirtualTime("consul.fetch streams the body of a Request that exceeds 1 MiB or takes longer than 100 ms", async () => {
  for (const [length, pause, sentAfter] of [
    [600_000, 0, 0],
    [1, 40, 100],
  ] as const) {
    let pieces = 0;
    const pull = (queue: ReadableStreamDefaultController) =>
      sleep(pause).then(() => (++pieces > 4 ? queue.close() : queue.enqueue(new Uint8Array(length).fill(pieces))));
    const { init } = await createSite().call("http://web/", {
      url: "",
      clone() {},
      method: "PUT",
      body: new ReadableStream({ pull }),
    } as never);
    assert.deepEqual(now(), sentAfter);
    const received: number[] = [];
    for await (const piece of init.body as ReadableStream) received.push(piece[0]);
    assert.deepEqual(received, [1, 2, 3, 4]);
  }
});
