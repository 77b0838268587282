/** Heartbeats, predecessors and the removal of a registration. */
import type { RegistrationOptions } from "../../../../adapters/client/basic.ts";
import { createClientParts } from "../../../../adapters/client/create.ts";
import { processTag } from "../../../../adapters/client/definition.ts";
import { platform as systemPlatform } from "../../../../adapters/client/mesh/platform.ts";
import type { Platform } from "../../../../adapters/client/platform.ts";
import { singleton } from "../../../../adapters/client/singleton.ts";
import { assert } from "../../../support/harness.ts";
import { FakeAgent, silence, status } from "../fake-agent.ts";
import { durationOf, itInVirtualTime, now, pendingTimers, sleep } from "./virtual-time.ts";

/** In the network "here", a living process has the loopback port 1, and this one gets 9. */
function start(address = ["a"], network = "here") {
  const agent = new FakeAgent();
  const held = new Set<unknown>();
  const hold = (key: unknown) => held.add(key) && { port: Number(key), close: () => void held.delete(key) };
  const platform: Platform = {
    ...systemPlatform,
    moduleUrl: "client.mjs",
    networkId: () => network,
    requireLocalAgent: async () => {},
    bindLoopbackPort: async (port) => (port === 1 || held.has(port) ? undefined : hold(port || 9)),
    lockInstanceId: async (id) => hold(id),
  };
  const consul = createClientParts({ ...agent.options, address }, { platform }).client;
  return {
    agent,
    consul,
    held,
    bodies: (pattern: RegExp) => agent.take(pattern).map(({ init }) => JSON.parse(`${init.body}`)),
    writes: () => agent.take(/^PUT/).map(({ host, line }) => `${host} ${line.split("/")[2]}`),
    show(id: string, Notes: string, { Output = "", checks = {}, ...service }: Record<string, unknown> = {}) {
      agent.set("agent/checks", { node: { Notes: "" }, [`service:${id}`]: { ServiceID: id, Notes, Output }, ...Object(checks) });
      agent.set("agent/services", { [id]: { Service: "web", Address: "", Port: 80, ...service } });
    },
  };
}
const dead = "proconsul(old,10,22,here)";
const alive = "proconsul(old,10,1,here)";
const remote = "proconsul(old,10,22,there)";
const replacing = "a register?replace-existing-checks=true";

itInVirtualTime("register() sends its checks with Go's durations, and takes the TTL check without an ID as its own", async () => {
  const { consul, bodies } = start();
  const http = { http: "https://a", interval: "1s", timeout: "2s", status: "passing" as const };
  const checks = [http, { id: "manual", ttl: "1m", status: "critical" as const }, { ttl: "3s", notes: "mine", name: "own" }];
  const { id } = await consul.register({ name: "web", port: 80, ttl: "9s", checks });
  const [
    {
      check: { notes, ...check },
      ...service
    },
    ...others
  ] = bodies(/PUT/);
  assert.match(`${id} ${notes}`, /^web-80-(\w{1,6}) mine proconsul\(\1,\d+,9,here\)$/);
  assert.deepEqual(check, {
    checkId: `service:${id}`,
    name: "own",
    status: "passing",
    ttl: "3000ms",
    deregisterCriticalServiceAfter: "60000ms",
  });
  const sent = [
    { ...http, interval: "1000ms", timeout: "2000ms" },
    { checkId: "manual", ttl: "60000ms", status: "critical" },
  ];
  assert.deepEqual([service, others], [{ id, name: "web", port: 80, weights: { passing: 1, warning: 1 }, checks: sent }, []]);
  await consul.register({ name: "db", deregisterCriticalServiceAfter: Infinity });
  const [{ check: plain }] = bodies(/PUT/);
  assert.deepEqual([plain.deregisterCriticalServiceAfter, plain.notes[0]], [undefined, "p"]);
  await assert.rejects(consul.register({ name: "web", check: { ...http, http: "xhttp://a" } }), /a URL/);
  await assert.rejects(consul.register({} as never), /options.name/);
});

itInVirtualTime("register() reports the result of its check three times per TTL, and nothing after deregister()", async () => {
  const { consul, bodies, writes, held } = start();
  const results = [
    () => true,
    () => "warning",
    () => "critical",
    () => status(503),
    () => 0,
    () => Promise.reject("down"),
    () => sleep(900),
  ];
  const { deregister } = await consul.register({ name: "web", ttl: "3s", check: () => results.shift()!() });
  await sleep(6500);
  assert.deepEqual(bodies(/update/), [
    { Status: "warning" },
    { Status: "critical" },
    ...["503", "0", "down"].map((Output) => ({ Status: "critical", Output })),
  ]);
  await deregister();
  await sleep(5000);
  assert.deepEqual([writes(), held.size, await durationOf(consul.close())], [["a deregister"], 0, 0]);
  let calls = 0;
  await (await consul.register({ name: "web", check: () => ++calls })).deregister();
  assert.deepEqual([calls, pendingTimers()], [1, 0]);
});

for (const [subject, isRemoved, id, notes, service, own] of [
  ["a dead process with its port", true, "x", dead, { Service: "db" }],
  ["a dead process with its name and a default ID", true, "x-old", `note ${dead}`, { Service: "WEB", Port: 81 }],
  ["a dead process whose loopback port it has got", true, "x", "proconsul(old,1,9,here)"],
  ["a dead process with another port and a chosen ID", false, "x", dead, { Port: 81 }],
  ["a dead process of another service, both without a port", false, "x-old", dead, { Service: "db", Port: undefined }, {}],
  ["a living process", false, "x-old", alive],
  ["a process without a loopback port", false, "x-old", "proconsul(old,1,,here)"],
  ["another program", false, "x-old", `${dead} quoted`],
  ["another network with its name, address and port", true, "x", remote],
  [
    "an unknown network with its name, address and port",
    true,
    "x",
    "proconsul(old,1,22,)",
    { Address: "h" },
    { address: "h", port: 80 },
  ],
  ["another network with another address", false, "x-old", remote, { Address: "h" }],
  ["another network with another name", false, "x-old", remote, { Service: "db" }],
  ["another network without a port", false, "x-old", remote, { Port: undefined }, {}],
] as const)
  itInVirtualTime(`register() ${isRemoved ? "removes" : "keeps"} the instance of ${subject}`, async () => {
    const { agent, consul, show, writes, held } = start();
    show(id, notes, service);
    await consul.register({ name: "web", ...(own ?? { port: 80 }) });
    assert.deepEqual(
      [writes(), [...held], agent.errors],
      [["a register", ...(isRemoved ? ["a deregister", "a update"] : [])], [9], []],
    );
  });

itInVirtualTime("register() stops an earlier registration of its process only if that has the same ID", async () => {
  const cases: [Partial<RegistrationOptions>, Partial<RegistrationOptions>, boolean][] = [
    [{}, {}, true],
    [{ port: 80 }, { port: 80 }, true],
    [{ port: 80 }, { port: 81 }, false],
    [{ id: "x" }, { id: "X", port: 81 }, true],
    [{ id: "x" }, {}, false],
    [{}, { id: "x" }, false],
  ];
  for (const [first, second, isStopped] of cases) {
    const { consul, show, bodies } = start();
    let checks = 0;
    const { id } = await consul.register({ name: "web", ...first, check: () => ++checks });
    show(id, bodies(/register/)[0].check.notes, { Port: first.port });
    await consul.register({ name: "web", ...second });
    await sleep(5001);
    assert.deepEqual(checks === 1, isStopped, JSON.stringify([first, second]));
    await consul.close();
  }
});

itInVirtualTime(
  "register() replaces an equal instance with another ID only after a hot reload of the same module",
  async (test) => {
    const registrations = singleton("registrations", new Map());
    test.after(() => registrations.delete(alive));
    for (const [moduleUrl, port, expected] of [
      ["client.mjs", 80, 1],
      ["client.mjs", 81, 0],
      ["client.cjs", 80, 0],
      [undefined, 80, 0],
    ] as const) {
      const { consul, show } = start();
      let stops = 0;
      registrations.set(alive, { platform: moduleUrl && { moduleUrl }, stop: () => stops++ });
      show("x", alive);
      await consul.register({ name: "web", port });
      assert.deepEqual(stops, expected);
    }
  },
);

itInVirtualTime(
  "register() with an address removes predecessors of its network at other agents, and waits a second for those",
  async () => {
    for (const [notes, own, network, removals] of [
      [dead, { address: "h" }, "here", ["b"]],
      [remote, { address: "h" }, "here", []],
      [dead, {}, "here", []],
      ["proconsul(old,1,22,)", { address: "h" }, "", []],
    ] as const) {
      const { agent, consul, show } = start(["a", "b", "c"], network);
      show("x", notes, { Address: "h" });
      agent.intercept = ({ host }) => (host === "c" ? silence() : host === "b" && sleep(0));
      assert.deepEqual(
        await durationOf(consul.register({ name: "web", id: "x", port: 80, ...own })),
        "address" in own ? 1000 : 0,
      );
      assert.deepEqual([agent.take(/deregister/).map(({ host }) => host), agent.errors], [removals, []]);
    }
  },
);

itInVirtualTime(
  "register() with a chosen ID resets the checks of its predecessor under a lock, but never ends maintenance",
  async () => {
    for (const checks of [{}, { "_service_maintenance:X": { Notes: "" } }]) {
      const { agent, consul, show, held, bodies } = start();
      show("x", dead, { checks });
      agent.intercept = ({ line }) => /register|service:x/.test(line) && !held.has("x") && status(400);
      const manual = [
        { id: "m", ttl: "1h" },
        { id: "n", ttl: "1h", status: "warning" as const },
        { id: "t", tcp: "a:1", interval: "1s" },
      ];
      const { deregister } = await consul.register({ name: "web", id: "x", port: 80, checks: manual });
      assert.deepEqual(
        agent.requests.filter(({ line }) => line.includes("replace-existing")).length,
        Object.keys(checks).length ? 0 : 2,
      );
      assert.deepEqual(
        bodies(/update/).map(({ Status }) => Status),
        ["passing", "critical", "warning"],
      );
      agent.set("agent/checks", {});
      await deregister();
      assert.deepEqual([agent.takeLines(/PUT/), held.size, agent.errors], [["PUT agent/service/deregister/x"], 0, []]);
    }
  },
);

itInVirtualTime("a registration leaves its chosen ID to a living successor, and takes it back from a dead one", async () => {
  const { agent, consul, show, writes, bodies } = start();
  const { deregister } = await consul.register({ name: "web", id: "x" });
  const { notes } = bodies(/register/)[0].check;
  for (const [change, expected] of [
    [() => show("x", notes), ["a update"]],
    [() => show("x", remote), []],
    [() => show("x", "by hand"), []],
    [() => show("x", remote, { Output: "TTL expired (last output)" }), [replacing, "a update"]],
    [() => show("x", dead), [replacing, "a update"]],
    [() => agent.set("agent/checks", {}), ["a register", "a update"]],
    [() => show("X", alive), []],
  ] as const) {
    change();
    await sleep(5001);
    assert.deepEqual(writes(), expected, `${change}`);
  }
  await deregister();
  assert.deepEqual([writes(), agent.errors], [[], []]);
});

itInVirtualTime("a registration with an address moves to the next agent, and tries to remove its old copy", async () => {
  const { agent, consul, writes, show } = start(["a", "b"]);
  await consul.register({ name: "web", address: "h" });
  agent.intercept = ({ host, init }) => host === "a" && init.method === "PUT" && status(500);
  await sleep(10_001);
  assert.deepEqual(
    [writes(), agent.errors.length],
    [["a register", "a update", "a register", "b register", "a deregister", "b update"], 1],
  );
  await consul.close();
  await consul.register({ name: "web", address: "h", id: "x" });
  show("x", dead);
  agent.take();
  agent.intercept = ({ host, init }) => host === "b" && init.method === "PUT" && status(500);
  await sleep(5001);
  assert.deepEqual(writes().slice(1), ["a register", "a update"]);
});

itInVirtualTime(
  "register() works behind a slow proxy that refuses reads, but fails without a trace if the agent does",
  async () => {
    const { agent, consul, writes, held } = start();
    agent.intercept = ({ init }) => init.method === "GET" && status(500);
    await assert.rejects(consul.register({ name: "web" }), { agentStatus: 500 });
    assert.deepEqual([writes(), held.size, await durationOf(consul.close())], [[], 0, 0]);
    agent.intercept = ({ init }) => init.method === "GET" && sleep(2000).then(() => status(403));
    const { deregister } = await consul.register({ name: "web", id: "x" });
    assert.deepEqual([writes(), agent.errors.length], [["a register", "a update"], 1]);
    agent.intercept = ({ init }) => init.method === "PUT" && status(404);
    await deregister();
  },
);

for (const [removedAt, closedAt, errors] of [
  [700, 1700, /^$/],
  [60_000, 5000, /^unavailable .*"deregister" exceeded shutdownTimeout$/],
] as const)
  itInVirtualTime(`close() takes ${closedAt} ms if the catalog drops the instance after ${removedAt} ms`, async () => {
    const { agent, consul } = start();
    const { id } = await consul.register({ name: "web" });
    const others = [
      { ServiceID: id, Notes: remote },
      { ServiceID: "x", Notes: processTag },
    ];
    agent.set("health/checks/web", [...others, { ServiceID: id, Notes: processTag }]);
    void sleep(removedAt).then(() => agent.set("health/checks/web", others));
    const closing = durationOf(consul.close());
    await assert.rejects(consul.register({ name: "late" }), { code: "closed" });
    assert.deepEqual(
      [await closing, now(), agent.blocked.size, await durationOf(consul.close())],
      [closedAt, closedAt + 100, 0, 0],
    );
    assert.match(agent.errors.map((error) => `${Object(error).code} ${error}`).join(), errors);
  });

itInVirtualTime("close() during the first check of register() keeps the instance from being registered", async () => {
  const { agent, consul, writes } = start();
  await Promise.all([
    assert.rejects(consul.register({ name: "web", check: () => sleep(10) }), { code: "closed" }),
    consul.close(),
  ]);
  assert.deepEqual([writes(), agent.errors], [[], []]);
});
