/** The limits of ejections and retries in `proconsul/client`, and the events that report them. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { RequestListener } from "node:http";
import { after, before } from "node:test";
import type { AttemptEvent, EjectionEvent } from "../../adapters/client/mesh/mesh.ts";
import { codeOf, createSite, timeoutPattern } from "../adapters/fetch/suite.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { waitFor, waitLimit } from "../support/wait-limit.ts";

const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

function record<Message>(name: string) {
  const messages: Message[] = [];
  const listener = (message: unknown) => messages.push(message as Message);
  subscribe(`proconsul:${name}`, listener);
  return { messages, [Symbol.dispose]: () => void unsubscribe(`proconsul:${name}`, listener) };
}

describe("the balancer of consul.fetch", () => {
  let agent: AgentHandle;
  before(async () => {
    agent = await createAgent({ config: { connect: { enabled: true } } });
  });
  after(() => agent.stop());

  for (const size of [1, 2, 6])
    it(`consul.fetch spreads calls evenly and does not fail over after a common failure of ${size} instances`, async () => {
      using site = createSite(agent.url!);
      const name = `common${size}`;
      let status = 500;
      for (const at of range(size))
        await site.start(name, `${name}-${at}`, {}, (_, response) => response.writeHead(status).end(`${at}`));
      await site.start("standby", "standby");
      await site.configure("service-resolver", name, { Failover: { "*": { Service: "standby" } } });
      await site.count(`http://${name}/`, 10 * size);
      status = 200;
      assert.deepEqual(await site.count(`http://${name}/`, 10 * size), Object.fromEntries(range(size).map((at) => [at, 10])));
    });

  it("consul.fetch ejects at most a tenth of the instances", async () => {
    using site = createSite(agent.url!);
    using ejections = record<EjectionEvent>("ejection");
    for (const at of range(20))
      await site.start("capped", `capped${at}`, {}, (_, response) => response.writeHead(at < 6 ? 500 : 200).end());
    await site.count("http://capped/", 120);
    assert.equal(ejections.messages.length, 2);
  });

  it("consul.fetch ejects a failing instance although a dead one is ejected already", async () => {
    using site = createSite(agent.url!);
    await site.start("mixed", "good");
    await site.start("mixed", "bad", {}, (_, response) => response.writeHead(500).end("bad"));
    (await site.start("mixed", "gone")).kill();
    assert.deepEqual(await site.count("http://mixed/", 30), { good: 25, bad: 5 });
  });

  it("close() does not fail a first consul.fetch that waits for the agent", async () => {
    using site = createSite(agent.url!, { idleTimeout: 1 });
    await site.start("closing", "closing");
    assert.equal((await Promise.all([site.said("http://closing/"), site.consul.close()]))[0], "closing");
  });

  it("consul.fetch delivers every POST while most instances refuse connections", async () => {
    using site = createSite(agent.url!);
    const instances = await Promise.all(range(10).map((at) => site.start("sparse", `sparse${at}`)));
    for (const { kill } of instances.slice(1)) kill();
    const responses = await Promise.all(range(40).map(() => site.said("http://sparse/", { method: "POST", body: "a" })));
    assert.deepEqual(new Set(responses), new Set(["sparse0"]));
  });

  it("consul.fetch keeps concurrent retries within a fifth of the calls, and gives up the rest when retries fail", async () => {
    using site = createSite(agent.url!, { requestTimeout: waitLimit });
    const held: (() => void)[] = [];
    const overloaded: RequestListener = (_, response) => {
      const fail = () => void response.writeHead(503).end();
      if (held.push(fail) > 100) fail();
      else if (held.length === 100) for (const release of held) release();
    };
    for (const at of range(4)) await site.start("storm", `storm${at}`, {}, overloaded);
    await site.configure("service-defaults", "storm", { Protocol: "http" });
    await site.configure("service-router", "storm", { Routes: [{ Destination: { RetryOnStatusCodes: [503] } }] });
    await Promise.all(range(100).map(() => site.said("http://storm/")));
    assert.ok(held.length > 100 && held.length < 200, `${held.length} attempts, of 400 without a budget`);
  });

  it("consul.fetch retries every GET of a crashed instance, although they exceed the retry budget", async () => {
    using site = createSite(agent.url!, { requestTimeout: waitLimit });
    let held = 0;
    const victim = await site.start("crash", "victim", {}, () => ++held === 40 && victim.kill());
    await site.start("survivor", "survivor");
    await site.configure("service-resolver", "crash", { Failover: { "*": { Service: "survivor" } } });
    assert.deepEqual(new Set(await Promise.all(range(40).map(() => site.said("http://crash/")))), new Set(["survivor"]));
  });

  it("consul.fetch gives up after the requestTimeout of the client or of the call, without a retry", async () => {
    using site = createSite(agent.url!, { requestTimeout: "300ms" });
    using retries = record<AttemptEvent>("retry");
    await site.start("silent", "silent", {}, () => {});
    await assert.rejects(site.consul.fetch("http://silent/"), timeoutPattern(300));
    await assert.rejects(site.consul.fetch("http://silent/", { requestTimeout: 200 }), timeoutPattern(200));
    assert.deepEqual(retries.messages, []);
  });

  it("consul.fetch rejects wrong values of known options, and takes a Request in their place", async () => {
    using site = createSite(agent.url!);
    await site.start("echo", "echo", {}, (request, response) => request.pipe(response));
    for (const init of [
      { requestTimeout: "10" },
      { method: "POST", body: { a: 1 } },
      { signal: new AbortController() },
      { redirect: "never" },
      "POST",
    ])
      assert.equal(await codeOf(site.said("http://echo/", init as never)), "bad-request", JSON.stringify(init));
    assert.equal(await site.said("http://echo/", new Request("http://outside/", { method: "POST", body: "passed" })), "passed");
  });

  it("consul.fetch publishes its attempts, retries and ejections on node:diagnostics_channel", async () => {
    using site = createSite(agent.url!);
    using attempts = record<AttemptEvent>("attempt");
    using retries = record<AttemptEvent>("retry");
    using ejections = record<EjectionEvent>("ejection");
    const alive = await site.start("observed", "alive");
    const dead = await site.start("observed", "dead", { Weights: { Passing: 100, Warning: 1 } });
    dead.kill();
    await site.said("http://observed/");
    const failed = { service: "observed", host: `127.0.0.1:${dead.port}`, outcome: "connect-failure" };
    assert.deepEqual(
      attempts.messages.map(({ duration, ...event }) => duration > 0 && event),
      [
        { ...failed, method: "GET", attempt: 1, status: undefined },
        { service: "observed", host: `127.0.0.1:${alive.port}`, outcome: "success", method: "GET", attempt: 2, status: 200 },
      ],
    );
    assert.deepEqual([retries.messages, ejections.messages], [attempts.messages.slice(0, 1), [{ ...failed, duration: 10_000 }]]);
  });

  it("pickEndpoint follows a splitter, and avoids an endpoint that was reported as unreachable", async () => {
    using site = createSite(agent.url!);
    for (const [name, port] of [
      ["blue", 1],
      ["blue", 2],
      ["green", 3],
    ] as const) {
      await site.list(name, `${name}${port}`, port);
      await site.configure("service-defaults", name, { Protocol: "http" });
    }
    await site.configure("service-splitter", "blue", { Splits: [{ Weight: 75 }, { Weight: 25, Service: "green" }] });
    const pickAll = () => Promise.all(range(100).map(() => site.consul.pickEndpoint("blue")));
    const endpoints = await pickAll();
    assert.ok(Math.abs(endpoints.filter(({ service }) => service === "green").length - 25) <= 3);
    endpoints.find(({ port }) => port === 1)!.report("connect-failure");
    assert.deepEqual(new Set((await pickAll()).map(({ port }) => port)), new Set([2, 3]));
    assert.throws(() => endpoints[0]!.report("failed" as never), { code: "bad-request" });
  });

  it("watchEndpoint waits for a first instance, keeps it while others come, and ends with close()", async () => {
    const errors: Error[] = [];
    using site = createSite(agent.url!, { onError: (error) => errors.push(error) });
    const watch = site.consul.watchEndpoint("db");
    const first = watch.next();
    await waitFor(async () => errors.length, Boolean);
    await site.list("db", "db1", 1);
    assert.equal((await first).value?.port, 1);
    const second = watch.next();
    await site.list("db", "db2", 2, { Weights: { Passing: 100, Warning: 1 } });
    await waitFor(
      () => site.consul.pickEndpoint("db"),
      ({ port }) => port === 2,
    );
    await site.list("db", "db2", 3);
    await site.list("db", "db1", 1, { Status: "critical" });
    const { value } = await second;
    assert.equal(value?.port, 3);
    value?.report("connect-failure");
    assert.equal((await watch.next()).value?.port, 3, "the only endpoint is offered again");
    const last = watch.next();
    await site.consul.close();
    assert.equal((await last).done, true);
  });
});
