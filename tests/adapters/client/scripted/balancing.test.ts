/** The choice of an instance: routes, policies, ejections and retries. */
import { assert } from "../../../support/harness.ts";
import { type ChainFields, range, recordEvents, silence, status } from "../fake-agent.ts";
import { createSite } from "./site.ts";
import { durationOf, freeze, itInVirtualTime, now, sleep } from "./virtual-time.ts";

const failover = { Resolver: { Failover: { Targets: ["other"] } } };

const header = (match: object) => ({ Header: [{ Name: "h", ...match }] });
// A request is its path, and then its value of the header "h".
for (const [HTTP, matching, others] of [
  [{ PathExact: "/a" }, ["/a", "/a?b"], ["/A", "/ab"]],
  [{ PathPrefix: "/aB", CaseInsensitive: true }, ["/Abc"], ["/c/ab"]],
  [{ PathRegex: "/A|/b", CaseInsensitive: true }, ["/A", "/b"], ["/a", "/Ab", "/c/b"]],
  [{ Methods: ["PUT"] }, [], ["/"]],
  [{ Methods: ["PUT", "GET"] }, ["/"], []],
  [{ Methods: [] }, ["/"], []],
  [
    {
      QueryParam: [
        { Name: "a", Exact: "1" },
        { Name: "b", Present: true },
      ],
    },
    ["/?a=1&b"],
    ["/?a=1", "/?a=2&b"],
  ],
  [header({ Suffix: "a" }), ["/ ba"], ["/ ab", "/"]],
  [header({ Exact: "a", Invert: true }), ["/ b"], ["/ a", "/"]],
  [header({ Present: true, Invert: true }), ["/"], ["/ a"]],
  [header({ Name: ":unknown", Present: true }), [], ["/"]],
  [
    {
      Header: Object.entries({ ":method": "GET", ":authority": "web", ":path": "/a?b", ":scheme": "http" }).map(
        ([Name, Exact]) => ({ Name, Exact }),
      ),
    },
    ["/a?b"],
    ["/a"],
  ],
] as const)
  itInVirtualTime(`consul.fetch matches a route with ${JSON.stringify(HTTP)} as Envoy does`, async () => {
    const { agent, call } = createSite();
    agent.route({ Routes: [{ Match: { HTTP }, NextNode: "other" }] });
    for (const [service, requests] of Object.entries({ other: matching, web: others }))
      for (const [path, h] of requests.map((request) => request.split(" ")))
        assert.deepEqual((await call(`http://web${path}`, { headers: h ? { h } : {} })).service, service, `${path} ${h}`);
  });

itInVirtualTime("consul.fetch rewrites the matched part of a path, and refuses a dot segment or a bad expression", async () => {
  const { agent, call } = createSite();
  const route = (HTTP: object, PrefixRewrite: string) => ({ Match: { HTTP }, Destination: { PrefixRewrite } });
  agent.route({ Routes: [route({ PathExact: "/a" }, "x"), route({ PathPrefix: "/b" }, "/y/"), route({}, "/z")] });
  for (const [given, sent] of [
    ["/a?q", "/x?q"],
    ["/b.c", "/y/.c"],
    ["/c", "/z/c"],
  ])
    assert.deepEqual((await call(`http://web${given}`)).path, sent);
  for (const path of ["b.", "b%2E./c"]) await assert.rejects(call(`http://web/${path}`), { code: "bad-request" });
  agent.route({ Routes: [route({ PathRegex: "(" }, "")] });
  await sleep(100);
  await assert.rejects(call(), { code: "bad-request", message: /bad expression/ });
});

itInVirtualTime("consul.fetch applies the header changes of a split before those of its route", async () => {
  const site = createSite();
  site.agent.route({
    Splits: [{ Weight: 100, NextNode: "web", Definition: { RequestHeaders: { Add: { a: "split" }, Set: { b: "split" } } } }],
    Routes: [{ Destination: { RequestHeaders: { Add: { b: "route" }, Remove: ["c"] }, ResponseHeaders: { Remove: ["a"] } } }],
  });
  const headers = { a: "1", b: "2", c: "3" };
  site.reply = () => new Response(Uint8Array.of(97), { status: 201, statusText: "Made", headers });
  const response = await site.consul.fetch("http://web/", { headers });
  assert.deepEqual(`${[...new Headers(site.attempts[0]!.init.headers)]}`, "a,1, split,b,split, route");
  assert.deepEqual(
    [`${[...response.headers]}`, response.status, response.statusText, await response.text()],
    ["b,2,c,3", 201, "Made", "a"],
  );
});

itInVirtualTime(
  "consul.fetch spreads even few calls by the weights of a splitter, while watchEndpoint stays with one split",
  async () => {
    const { agent, consul, count } = createSite();
    agent.route({ Splits: [{ NextNode: "missing" }, { Weight: 75, NextNode: "web" }, { Weight: 25, NextNode: "other" }] });
    for (const _ of range(5)) assert.ok(Math.abs((await count(8)).spare! - 2) <= 1);
    const watch = consul.watchEndpoint("web");
    await watch.next();
    assert.deepEqual(await Promise.race([watch.next(), sleep(4000)]), undefined);
  },
);

itInVirtualTime(
  "consul.fetch takes its timeouts, protocol and security from the route, the resolver and the instance",
  async () => {
    const Resolver = { RequestTimeout: "2s", ConnectTimeout: 3e9 };
    const cases: [ChainFields, object, object][] = [
      [{}, {}, {}],
      [{ Resolver, Routes: [] }, {}, { timeout: 2000, connectTimeout: 3000 }],
      [{ Resolver, Routes: [{ Destination: { RequestTimeout: 1e9 } }] }, {}, { timeout: 1000, connectTimeout: 3000 }],
      [{ Protocol: "grpc" }, {}, { isHttp2: true }],
      [{ Protocol: "http2" }, { scheme: "https" }, { isHttp2: true, security: "tls" }],
      [{ Protocol: "http2" }, { protocol: "http" }, {}],
      [{}, { protocol: "http2" }, { isHttp2: true }],
    ];
    for (const [chain, Meta, expected] of cases) {
      const { agent, call } = createSite();
      agent.route(chain);
      agent.list("web", [{ Meta }]);
      const { timeout, connectTimeout, isHttp2, security } = await call();
      assert.deepEqual(
        { timeout, connectTimeout, isHttp2, security },
        { timeout: 15_000, connectTimeout: 5000, isHttp2: false, security: "none", ...expected },
      );
      const own = await call("https://web", { request_timeout: Infinity } as never);
      assert.deepEqual([own.timeout, own.security], [0, "tls"]);
      await assert.rejects(call("http://web", { requestTimeout: "1" }), /options.requestTimeout/);
    }
  },
);

for (const Policy of ["round_robin", "random", "least_request", "ring_hash"])
  itInVirtualTime(`consul.fetch prefers the heavier instance under ${Policy}`, async () => {
    const { agent, call, attempts } = createSite();
    agent.list("web", [{}, { Weights: { Passing: 4 } }]);
    agent.route({
      LoadBalancer: { Policy, ...(Policy === "ring_hash" && { HashPolicies: [{ Field: "query_parameter", FieldValue: "q" }] }) },
    });
    for (const at of range(100)) await call(`http://web/?q=${at}`);
    const order = attempts.map(({ address }) => address[1]).join("");
    assert.match(order, /^(2*1){6,28}2*$/);
    assert.deepEqual(/^(.{5})\1+$/.test(order), Policy === "round_robin");
  });

itInVirtualTime("consul.fetch avoids an instance under least_request for as long as it is busy", async () => {
  const site = createSite(2);
  site.agent.route({ LoadBalancer: { Policy: "least_request" } });
  site.reply = ({ path }) => (path === "/" ? 200 : sleep(10).then(() => 200));
  void site.call("http://web/slow");
  await sleep(1);
  const { address } = site.attempts[0]!;
  assert.deepEqual((await site.count(15))[address], undefined);
  await sleep(10);
  assert.deepEqual(Object.keys(await site.count(10)).length, 2);
});

itInVirtualTime("consul.fetch hashes the values that its policies name, up to a terminal one that is present", async () => {
  const by = (Field: string, FieldValue: string, Terminal = false) => ({ Field, FieldValue, Terminal });
  for (const [isSticky, ...HashPolicies] of [
    ...["header", "cookie", "query_parameter"].flatMap((field) => [
      [true, by(field, field)],
      [false, by(field, "n")],
      [false, by(field, "missing")],
    ]),
    [true, { SourceIP: true }],
    [true, by("header", "header", true), by("header", "n")],
    [false, by("header", "header"), by("header", "n")],
    [true, by("header", "missing", true), by("header", "header")],
  ]) {
    const { agent, call, attempts } = createSite(5);
    agent.route({ LoadBalancer: { Policy: "maglev", HashPolicies } });
    for (const n of "123456")
      await call(`http://web/?n=${n}&query_parameter=a`, {
        headers: { n, header: "a", cookie: `cookies=${n}; cookie=a;n=${n}` },
      });
    assert.deepEqual(new Set(attempts.map(({ address }) => address)).size === 1, isSticky, JSON.stringify(HashPolicies));
  }
});

itInVirtualTime(
  "an ejection after five failures lasts ten seconds longer each time, up to a minute, until a success",
  async (test) => {
    const { consul, count } = createSite(2);
    const durations = recordEvents(test, "ejection", "duration");
    const { address, report } = await consul.pickEndpoint("web");
    for (const outcome of ["error", "reset", "timeout", "cancelled", "error"] as const) report(outcome);
    assert.deepEqual(durations.length, 0);
    for (const seconds of [10, 20, 30, 40, 50, 60, 60]) {
      report("error");
      assert.deepEqual(durations.splice(0), [seconds * 1000]);
      freeze(seconds * 1000 - 1);
      assert.deepEqual((await count(3))[address], undefined);
      freeze(1);
    }
    assert.ok((await count(3))[address]);
    report("error");
    report("connect-failure");
    assert.deepEqual(durations, [10_000]);
    assert.throws(() => report("failed" as never), /outcome must/);
  },
);

itInVirtualTime("the balancer ejects a tenth of the instances, and admits them again when most fail or leave", async (test) => {
  const { agent, consul, count } = createSite(20);
  const hosts = recordEvents(test, "ejection", "host");
  const endpoints = await Promise.all(range(20).map(() => consul.pickEndpoint("web")));
  const fail = (size: number) => endpoints.slice(0, size).map(({ report }) => range(6).map(() => report("error")));
  const countUsed = async () => Object.keys(await count(25)).length;
  fail(10);
  assert.deepEqual([hosts, await countUsed()], [[endpoints[0]!.host, endpoints[1]!.host], 18]);
  fail(11);
  assert.deepEqual(await countUsed(), 20);
  fail(2);
  // Of three instances, one of the two ejected ones must return.
  for (const size of [4, 3]) {
    agent.list(
      "web",
      endpoints.slice(0, size).map(({ address }) => ({ Address: address })),
    );
    await sleep(100);
    assert.deepEqual(await countUsed(), 2);
  }
});

itInVirtualTime(
  "consul.fetch ejects a dead and a failing instance, and later probes the dead one with one call at a time",
  async () => {
    const site = createSite(3);
    site.reply = ({ address }) => (address === "h1" ? sleep(1).then(() => "connect-failure") : address === "h2" ? 500 : 499);
    assert.deepEqual(await site.count(20), { h1: 1, h2: 5, h3: 15 });
    freeze(10_000);
    site.reply = ({ address }) => (address === "h1" ? sleep(100).then(() => 200) : 200);
    site.attempts.length = 0;
    await Promise.all(range(12).map((at) => sleep(at).then(() => site.call())));
    assert.deepEqual(site.attempts.filter(({ address }) => address === "h1").length, 1);
  },
);

for (const [size, method, reply, NumRetries, expected] of [
  ...["GET", "HEAD", "OPTIONS", "PUT", "delete"].map((method) => [2, method, "reset", 0, 4] as const),
  [2, "PATCH", "reset", 0, 1],
  [2, "GET", "timeout", 0, 1],
  [2, "GET", "reset", 99, 11],
  [3, "POST", "connect-failure", 1, 5],
  [20, "POST", "connect-failure", 1, 12],
] as const)
  itInVirtualTime(
    `consul.fetch tries a ${method} ${expected} times after a ${reply} at ${size} instances with NumRetries ${NumRetries}`,
    async (test) => {
      const site = createSite(size);
      const retries = recordEvents(test, "retry", "attempt");
      site.agent.route({ Routes: [{ Destination: { NumRetries } }] });
      site.reply = () => reply;
      const message = { reset: /80 failed/, timeout: /80 got no response/, "connect-failure": /80 could not connect/ }[reply];
      await assert.rejects(site.call("http://web/", { method }), { code: "unavailable", cause: "cause", message });
      assert.deepEqual(retries, range(expected).slice(1));
      assert.deepEqual(new Set(site.attempts.slice(0, size).map(({ address }) => address)).size, Math.min(size, expected));
      assert.deepEqual(now() > 1, expected > size, "only a second attempt at the same instance waits");
    },
  );

itInVirtualTime("consul.fetch shares one timeout among its attempts, and repeats at a reachable instance", async (test) => {
  const site = createSite(5, { requestTimeout: 900 });
  const durations = recordEvents(test, "attempt", "duration");
  site.reply = () => sleep(300).then(() => "reset");
  await site.count(1);
  assert.deepEqual(
    [site.attempts.map(({ timeout }) => timeout), durations],
    [
      [900, 600, 300],
      [300, 300, 300],
    ],
  );
  const mixed = createSite(3);
  mixed.reply = ({ address }) => (address === "h1" ? "reset" : "connect-failure");
  assert.deepEqual(await mixed.count(1), { h1: 4, h2: 1, h3: 1 });
});

itInVirtualTime("consul.fetch retries exactly the statuses of its route, and cancels the bodies that it drops", async () => {
  for (const [Destination, expected] of [
    [{ RetryOn: ["5xx"] }, [500, 501, 502, 504, 505]],
    [{ RetryOn: ["gateway-error"] }, [502, 504]],
    [{ RetryOn: ["retriable-4xx"] }, [409]],
    [{ RetryOnStatusCodes: [499] }, [499]],
  ] as const) {
    const site = createSite(2);
    const cancelled: number[] = [];
    site.agent.route({ Routes: [{ Destination }] });
    for (const status of [409, 499, 500, 501, 502, 504, 505]) {
      const replies = [new Response(new ReadableStream({ cancel: () => void cancelled.push(status) }), { status })];
      site.reply = () => replies.pop() ?? 200;
      await site.call();
    }
    assert.deepEqual(cancelled, expected);
  }
});

/** The first attempt of each call breaks, and each retry takes a second. */
function createBreakingSite(reply: 200 | "timeout") {
  const site = createSite();
  site.agent.route(failover);
  site.reply = ({ service }) => (service === "web" ? sleep(1).then(() => "reset") : sleep(1000).then(() => reply));
  const burst = (size: number, init = {}) => range(size).map(() => site.call("http://web/", init).then(() => "ok", String));
  return { site, burst, retries: () => site.attempts.filter(({ service }) => service === "other").length };
}

itInVirtualTime("consul.fetch runs retries for a fifth of the calls or three, and the other calls wait", async () => {
  const { site, burst, retries } = createBreakingSite(200);
  for (const [size, room] of [
    [25, 4],
    [6, 3],
  ] as const) {
    site.attempts.length = 0;
    const calls = burst(size, { requestTimeout: Infinity });
    await sleep(100);
    assert.deepEqual(retries(), room);
    assert.deepEqual(new Set(await Promise.all(calls)), new Set(["ok"]));
  }
});

itInVirtualTime("a call stops waiting for the retry budget at its signal, at its timeout, and while retries fail", async () => {
  const { site, burst, retries } = createBreakingSite("timeout");
  const stop = new AbortController();
  const calls = burst(5);
  void sleep(100).then(() => stop.abort("stop"));
  await sleep(5);
  assert.deepEqual([await burst(1, { signal: stop.signal })[0], now()], ["stop", 100]);
  assert.ok(Math.abs((await durationOf(burst(1, { requestTimeout: 200 })[0])) - 225) <= 25);
  await Promise.all(calls);
  assert.deepEqual(retries(), 3);
  assert.deepEqual(await durationOf(burst(4)[3]), 1);
  (await site.consul.pickEndpoint("web")).report("success");
  assert.ok((await durationOf(burst(1)[0])) > 900);
});

itInVirtualTime("the retry budget forgets a retry that has vanished when its time is over", async () => {
  const { site, burst, retries } = createBreakingSite(200);
  site.reply = ({ service }) => (service === "web" ? "reset" : silence());
  burst(3, { requestTimeout: 300 });
  await sleep(301);
  burst(1);
  await sleep(1);
  assert.deepEqual(retries(), 4);
});

itInVirtualTime(
  "an aborted consul.fetch rejects with its reason, and only a TimeoutError counts against the instance",
  async (test) => {
    const site = createSite();
    const outcomes = recordEvents(test, "attempt", "outcome");
    await assert.rejects(site.call("http://web/", { signal: AbortSignal.abort("early") }), /early/);
    assert.deepEqual(site.agent.take(), []);
    for (const reason of [{ name: "TimeoutError" }, { name: "AbortError" }]) {
      const stop = new AbortController();
      site.reply = () =>
        sleep(1)
          .then(() => stop.abort(reason))
          .then(() => "reset");
      await assert.rejects(site.call("http://web/", { signal: stop.signal }), reason);
    }
    site.reply = () => Promise.reject(new RangeError());
    await assert.rejects(site.call("http://web/", { signal: new AbortController().signal }), RangeError);
    assert.deepEqual(outcomes, ["timeout", "cancelled", "cancelled"]);
    const stop = new AbortController();
    site.agent.intercept = silence;
    void sleep(5).then(() => stop.abort("stop"));
    assert.deepEqual(await durationOf(assert.rejects(site.consul.pickEndpoint("other", { signal: stop.signal }), /stop/)), 5);
  },
);

itInVirtualTime("consul.fetch fails over past a peer or a failure, but not past a refusal of its first target", async () => {
  for (const [Target, statuses, expected] of [
    [{ Peer: "p" }, {}, "other"],
    [{}, { web: 500 }, "other"],
    [{}, { web: 403 }, "permission-denied"],
    [{}, { web: 500, other: 403 }, "unavailable"],
  ] as const) {
    const { agent, call } = createSite();
    agent.route({ ...failover, Target });
    agent.intercept = ({ line }) =>
      Object.entries(statuses)
        .map(([name, code]) => line.endsWith(`service/${name}`) && status(code))
        .find(Boolean);
    assert.deepEqual(
      await call().then(
        ({ service }) => service,
        ({ code }) => code,
      ),
      expected,
    );
  }
});

itInVirtualTime("consul.fetch hashes two values apart from their concatenation", async () => {
  const { agent, call, attempts } = createSite(5);
  const HashPolicies = ["a", "b"].map((FieldValue) => ({ Field: "query_parameter", FieldValue }));
  agent.route({ LoadBalancer: { Policy: "maglev", HashPolicies } });
  for (const at of range(6)) await call(`http://web/?a=${"1".repeat(at)}&b=${"1".repeat(6 - at)}`);
  assert.ok(new Set(attempts.map(({ address }) => address)).size > 1);
});
