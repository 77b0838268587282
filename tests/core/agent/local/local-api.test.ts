/** `agent.local`, as the HTTP API and plugins use it. */
import { serviceFields, sidecarPort } from "../../../../core/agent/local/definition.ts";
import { redactDefinition } from "../../../../core/agent/local/shown-definition.ts";
import { redactUrls } from "../../../../core/base/text/redact-url.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { checkDefinition } from "../../../../core/config/definitions/defaults.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { serviceFields as plainRecord } from "../../../support/registration.ts";
import { settle } from "../../../support/virtual-clock.ts";
import { type Agent, agentWithWeb, hour, isSettled, service, startAgent, ttlCheck } from "./fixture.ts";

const sidecar = service("", { port: 0, checks: [ttlCheck("p")] });
const http = checkDefinition({ name: "h", http: "http://user:secret@a/b?secret", interval: 60_000, status: "passing" });

describe("a change of a registration", () => {
  const requests: readonly [string, RegExp, (agent: Agent) => Promise<unknown>][] = [
    ["a new service", /db/, ({ local }) => local.registerService(service("db"))],
    ["a new sidecar", /db-side/, ({ local }) => local.registerService(service("db", { sidecar: service("") }))],
    [
      "a check with its own token",
      /D/,
      ({ local }) => local.registerService(service("db", { checks: [ttlCheck("d", { token: "D" })] })),
    ],
    ["a replaced check", /deregister c/, ({ local }) => local.registerService(service("web"), { replaceExistingChecks: true })],
    ["a removed service", /web /, ({ local }) => local.deregisterService("WEB")],
    ["a removed sidecar", /sidecar/, ({ local }) => local.deregisterService("web")],
    ["a changed check", /./, ({ local }) => local.registerCheck(ttlCheck("C", { serviceId: "web" }))],
    ["a removed check", /./, ({ local }) => local.deregisterCheck("C")],
    [
      "a check's earlier removal",
      /./,
      ({ local }) => Promise.race([local.deregisterCheck("c"), local.awaitRemoval("check", "c")]),
    ],
    ["a TTL update", /./, ({ local }) => local.updateTtl("C", "warning", "")],
    ["a check's run", /./, ({ local }) => local.runCheck("H")],
    ["a service's maintenance", /./, ({ local }) => local.setServiceMaintenance("WEB", true, "")],
    ["the node's maintenance", /./, ({ local }) => local.setNodeMaintenance(true, "")],
    ["a reloaded service", /db/, ({ reload }) => reload({ services: [service("db")] })],
    ["a check that a reload removes", /deregister/, ({ reload }) => reload({ checks: [] })],
  ];
  for (const [name, calls, request] of requests)
    it(`a request is answered only when the catalog has ${name}`, async () => {
      const agent = await agentWithWeb({ sidecar }, { checks: [http] });
      const resume = agent.servers.hold(calls);
      const answer = request(agent);
      await settle().then(() => agent.clock.advance(2000));
      assert.equal(await isSettled(answer), false);
      await resume();
      assert.equal(await isSettled(answer), true);
      await answer.then(agent.stop);
      assert.equal(agent.clock.pending, 0);
    });

  it("a server refuses the service ID consul from the API, but still starts with it in a file", async () => {
    const { local } = await startAgent({ server: true, services: [service("consul")] });
    assert.ok(local.services.has("consul"));
    for (const given of [service("Consul"), service("web", { id: "consul" })])
      await assert.rejects(local.registerService(given), /stands for the server itself/);
    await local.registerService(service("consul", { id: "consul-http" }));
  });

  it("awaitRemoval of a service also waits for the removal of its sidecar", async () => {
    const { local, servers } = await agentWithWeb({ sidecar });
    servers.hold(/sidecar/);
    void local.deregisterService("web");
    assert.equal(await isSettled(local.awaitRemoval("service", "web")), false);
  });

  it("a deregistration that follows a queued reload is applied after it", async () => {
    const { local, reload } = await startAgent();
    await Promise.all([local.deregisterService("db"), reload({ services: [service("db")] }), local.deregisterService("db")]);
    assert.equal(local.services.size, 0);
  });

  it("maintenance is a critical check without output, which keeps its first reason or a default one", async () => {
    const { local } = await startAgent({ services: [service("web")] });
    for (const [reason, notes] of [
      ["", /^Maintenance mode is enabled for this/],
      ["why", /^why$/],
    ] as const) {
      for (const [enable, given] of [
        [false, ""],
        [true, reason],
        [true, "later"],
      ] as const)
        await Promise.all([local.setNodeMaintenance(enable, given), local.setServiceMaintenance("web", enable, given)]);
      assert.equal(local.checks.size, 2);
      for (const { check } of local.checks.values()) {
        assert.deepEqual([check.status, check.output], ["critical", ""]);
        assert.match(check.notes, notes);
      }
    }
  });

  it("a plugin's filter changes a service before it is registered", async () => {
    const { local, hooks, servers } = await startAgent();
    hooks.onFilter("registerService", (definition) => ({ ...definition, id: "filtered" }));
    await local.registerService(service("web"));
    assert.equal(servers.rows, "filtered");
  });

  it("a read-only copy of a cluster refuses registrations", async () => {
    const { local } = await startAgent({ snapshotCopy: true });
    await assert.rejects(local.registerService(service("web")), /read-only copy/);
  });

  it("a registration waits for the removal of a replaced check even if its service is sent first", async () => {
    const { local, servers } = await agentWithWeb({}, { checks: [http] });
    const resume = servers.hold();
    void local.deregisterCheck("h");
    await settle();
    const answer = local.registerService(service("web"), { replaceExistingChecks: true });
    await settle();
    void resume();
    servers.hold(/deregister c/);
    assert.deepEqual([await isSettled(answer), servers.writes[1]], [false, "register web as default"]);
  });

  it("a refused request does not wait for the catalog", async () => {
    const { local, servers } = await agentWithWeb();
    servers.hold();
    void local.updateTtl("c", "warning", "");
    assert.equal(await isSettled(local.deregisterCheck("c", () => assert.fail("denied"))), true);
  });

  it("only proxies and services with a sidecar wait for the central defaults", async () => {
    const { local } = await startAgent({}, { central: { settled: () => new Promise(() => {}) } });
    const definitions = [service("a"), service("b", { sidecar }), service("c", { kind: "mesh-gateway" })];
    assert.deepEqual(await Promise.all(definitions.map((one) => isSettled(local.registerService(one)))), [true, false, false]);
  });

  it("agent.local refuses invalid definitions and statuses as bad requests", async () => {
    const { local } = await agentWithWeb();
    await assert.rejects(local.registerService(service("")), { code: "bad-request" });
    await assert.rejects(local.registerCheck(ttlCheck("")), { code: "bad-request" });
    await assert.rejects(local.updateTtl("c", "fine" as never, ""), { code: "bad-request" });
  });

  for (const key of ["enableScriptChecks", "enableLocalScriptChecks"])
    it(`${key} allows scripts in files, and ${key.includes("Local") ? "not " : ""}from the API`, async () => {
      const script = checkDefinition({ name: "s", args: ["true"], interval: hour });
      const services = [service("a", { checks: [script] }), service("b", { sidecar: { ...sidecar, checks: [script] } })];
      const { local } = await startAgent({ [key]: true, services, checks: [script] });
      for (const { status } of await Promise.allSettled([
        local.registerCheck(script),
        ...services.map((one) => local.registerService(one)),
      ]))
        assert.equal(status, key.includes("Local") ? "rejected" : "fulfilled");
    });

  it("an agent without memory refuses only the registrations that add data", async () => {
    const web = service("web", { checks: [ttlCheck("c")] });
    const { local } = await startAgent({ services: [web] }, { admit: () => assert.fail("full") });
    for (const more of [{ id: "new", checks: [] }, { tags: ["more"] }, { checks: [ttlCheck("c"), ttlCheck("d")] }, { sidecar }])
      await assert.rejects(local.registerService({ ...web, ...more }), /full/);
    await assert.rejects(local.registerCheck(ttlCheck("d")), /full/);
    await local.registerService(web);
    await local.registerCheck(ttlCheck("c", { serviceId: "web" }));
  });

  it("a registration in another spelling updates the service, and its listed checks keep their status", async () => {
    const { local, servers, disk } = await agentWithWeb({ checks: [ttlCheck("c"), ttlCheck("d")] });
    await local.registerService(service("WEB", { checks: [ttlCheck("C")] }), { replaceExistingChecks: true });
    assert.deepEqual([servers.rows, await disk.ids()], ["web c=passing", ["c", "state of c", "web"]]);
    await assert.rejects(local.updateTtl("d", "passing", ""), /does not have associated TTL/);
  });

  it("a service that takes over an ID under ACLs keeps only the checks of its token and of files", async () => {
    const acl = { isEnabled: true } as AgentConfig["acl"];
    const { local, reload } = await agentWithWeb(
      { token: "old", checks: [ttlCheck("c"), ttlCheck("own", { token: "new" })] },
      { acl },
    );
    await reload({ checks: [ttlCheck("file", { serviceId: "web" })] });
    await local.registerService(service("db", { id: "web", token: "new", tags: ["a"] }));
    const checks = [...local.checks].map(([id, { check }]) => `${id} ${check.serviceName} ${check.serviceTags}`);
    assert.deepEqual(checks, ["own db a", "file db a"]);
  });

  it("a check that has moved to another service is not removed with its former one", async () => {
    const { local } = await agentWithWeb({ checks: [ttlCheck("c"), ttlCheck("d")] });
    await local.deregisterCheck("c");
    await local.registerService(service("db", { checks: [ttlCheck("c")] }));
    await local.deregisterService("web");
    assert.deepEqual([...local.checks.keys()], ["c"]);
  });

  it("a service whose name DNS cannot express is registered with a warning", async () => {
    const { log } = await startAgent({ services: [service("Web-1"), service("a_b")] });
    assert.deepEqual(
      log.flatMap((line) => line.match(/(?<=via DNS.*)service=.*/) ?? []),
      ["service=a_b"],
    );
  });

  it("a follower of agent.local is called for each visible change until it unsubscribes", async () => {
    const { local } = await agentWithWeb();
    const seen: number[] = [];
    const { version } = local;
    const unsubscribe = local.follow(() => seen.push(local.version - version));
    for (const output of ["fine", "new"]) await local.updateTtl("c", "passing", output);
    for (const id of ["unknown", "c"]) await local.deregisterCheck(id);
    for (const id of ["unknown", "web"]) await local.deregisterService(id);
    unsubscribe();
    await local.registerService(service("db"));
    assert.deepEqual(seen, [1, 2, 3]);
  });
});

describe("the output of a check", () => {
  const outputAfter = async ({ clock, servers }: Agent, time: number) =>
    clock.advance(time).then(() => servers.info?.checks[0]?.output);

  it("new outputs reach the catalog once in check_update_interval, whatever a full sync finds", async () => {
    const agent = await agentWithWeb();
    for (const [before, after] of [
      ["fine", "a"],
      ["a", "b"],
    ] as const) {
      await agent.local.updateTtl("c", "passing", "skipped");
      agent.sync.syncFull();
      await settle().then(() => agent.clock.advance(5000));
      await agent.local.updateTtl("c", "passing", after);
      assert.deepEqual([await outputAfter(agent, 4999), await outputAfter(agent, 1)], [before, after]);
    }
  });

  for (const [name, act] of Object.entries<(agent: Agent) => Promise<void>>({
    "a new status": ({ local }) => local.updateTtl("c", "warning", ""),
    "a new registration": ({ local }) =>
      local.deregisterCheck("c").then(() => local.registerCheck(ttlCheck("c", { status: "warning" }))),
  }))
    it(`${name} restarts the wait of a check's deferred output`, async () => {
      const agent = await agentWithWeb();
      await agent.local.updateTtl("c", "passing", "deferred");
      await act(agent).then(() => agent.clock.advance(5000));
      await agent.local.updateTtl("c", "warning", "new");
      assert.deepEqual([await outputAfter(agent, 9999), await outputAfter(agent, 1)], ["", "new"]);
    });

  it("a deferred output that a registration has sent is not sent again", async () => {
    const { local, clock, servers } = await agentWithWeb();
    await local.updateTtl("c", "passing", "deferred");
    await local.registerService(service("web", { checks: [ttlCheck("c")] }));
    await clock.advance(20_000);
    assert.deepEqual(servers.writes, ["register web c as default"]);
  });

  it("a check_update_interval of 0 sends a new output before the update is answered", async () => {
    const { local, servers } = await agentWithWeb({}, { checkUpdateInterval: 0 });
    await local.updateTtl("c", "passing", "new");
    assert.equal(servers.info?.checks[0]?.output, "new");
  });

  it("discard_check_output empties the output in the catalog and that of a requested run", async () => {
    const agent = await startAgent({ discardCheckOutput: true, checks: [http] });
    const run = agent.local.runCheck("h");
    assert.deepEqual([await outputAfter(agent, 1000), (await run).output], ["", ""]);
  });
});

describe("the report of a check's runs", () => {
  const none = { target: "", method: "", interval: 0, timeout: 0, ttl: 0, failuresBeforeCritical: 0, hiddenFields: [] };

  it("a requested run reports its whole output, a later report the start, and neither a URL's secrets", async () => {
    const { local, clock, disk } = await startAgent({ checks: [http] });
    const [{ output = "", status, failuresInARow }] = await Promise.all([local.runCheck("h"), clock.advance(1000)]);
    assert.deepEqual([status, failuresInARow, await disk.ids()], ["critical", 1, []]);
    assert.match(output, /^HTTP GET http:\/\/a\/b: 500.*x{600}/);
    assert.match(local.checkRuns("h").output ?? "", /^HTTP GET http:\/\/a\/b: 500[^x]*x{400,512}[^x]/);
  });

  it("a check's report says when it took its status or was registered anew", async () => {
    const { local, clock } = await agentWithWeb();
    const start = clock.wall();
    const sinceAfter = async (act: () => Promise<void>) =>
      clock
        .advance(1)
        .then(act)
        .then(() => local.checkRuns("C").since - start);
    assert.equal(await sinceAfter(() => local.updateTtl("c", "passing", "new")), 0);
    assert.equal(await sinceAfter(() => local.updateTtl("c", "critical", "")), 2);
    await local.deregisterCheck("c");
    assert.equal(await sinceAfter(() => local.registerCheck(ttlCheck("c"))), 3);
  });

  it("an unknown check has no report, and maintenance has one but cannot be run", async () => {
    const { local } = await startAgent();
    const unknown = { code: "not-found", message: /Unknown check ID "x"/ };
    assert.throws(() => local.checkRuns("x"), unknown);
    await assert.rejects(local.runCheck("x"), unknown);
    await local.setNodeMaintenance(true, "");
    assert.deepEqual(local.checkRuns("_node_maintenance").definition, { ...none, type: "maintenance" });
    await assert.rejects(local.runCheck("_node_maintenance"), { code: "bad-request" });
  });

  const repeated = { interval: 5000, timeout: 1000, failuresBeforeCritical: 2 };
  for (const [given, shown] of [
    [
      { http: "https://me:p@ss@a/b@c?d\ne" },
      { type: "http", target: "https://a/b@c", method: "GET", hiddenFields: ["HTTP"], ...repeated },
    ],
    [
      { http: "me:pass@a#b", method: "PUT" },
      { type: "http", target: "a", method: "PUT", hiddenFields: ["HTTP"], ...repeated },
    ],
    [
      { http: "http://a", header: { "X-Key": ["secret"] }, body: "secret", tlsSkipVerify: true },
      { type: "http", target: "http://a", method: "GET", hiddenFields: ["Header", "Body", "TLSSkipVerify"], ...repeated },
    ],
    [{ http: "http://a/b@c" }, { type: "http", target: "http://a/b@c", method: "GET", ...repeated }],
    ...["tcp", "udp", "grpc", "h2ping"].map((type) => [{ [type]: "a:1" }, { type, target: "a:1", ...repeated }]),
    [{ args: ["run", "secret"] }, { type: "script", target: "run", ...repeated }],
    [
      { args: ["run"], dockerContainerId: "box" },
      { type: "docker", target: "box", ...repeated },
    ],
    [{ osService: "sshd" }, { type: "os_service", target: "sshd", ...repeated }],
    [
      { aliasService: "web", aliasNode: "n2" },
      { type: "alias", target: "web" },
    ],
    [{ aliasNode: "n2" }, { type: "alias", target: "n2" }],
    [{ ttl: 7 }, { type: "ttl", ttl: 7 }],
    [{}, { type: "other" }],
  ])
    it(`the report of a check with ${JSON.stringify(given)} shows its target without secrets`, () => {
      assert.deepEqual(redactDefinition("other", checkDefinition({ ...repeated, ...given })), { ...none, ...shown });
    });

  for (const [output, shown] of [
    ['Get "http://me:pass@a/b?key=1": refused', 'Get "http://a/b": refused'],
    ["http://a/b@c?key=1 and tcp://me@b?key=2", "http://a/b@c and tcp://b"],
    ["http://a asks me@b why?", "http://a asks me@b why?"],
  ] as const)
    it(`the output ${output} is reported as ${shown}`, () => assert.equal(redactUrls(output), shown));
});

describe("the defaults of a definition", () => {
  for (const [address, names] of [
    ["192.168.10.20", "lan_ipv4 other wan_ipv4"],
    ["::1", "lan_ipv6 other wan_ipv4 wan_ipv6"],
    ["1.2.3.4.example", "other wan_ipv4"],
    ["a1.2.3.4", "other wan_ipv4"],
  ] as const)
    it(`a service at ${address} has the tagged addresses ${names}`, () => {
      const given = { other: { address: "b", port: 1 }, wan_ipv4: { address: "c", port: 2 } };
      const { taggedAddresses = {} } = serviceFields(service("web", { address, taggedAddresses: given }));
      const expected = names.split(" ").map((name) => [name, given[name as "other"] ?? { address, port: 80 }]);
      assert.deepEqual(Object.entries(taggedAddresses), expected);
    });

  it("a check has its ID as its default name, and an interval and a timeout only if they are set", async () => {
    const { servers } = await startAgent({ checks: [ttlCheck("c", { name: "" }), { ...http, timeout: 1500 }] });
    const shown = servers.info?.checks.map(({ name, interval, timeout }) => [name, interval, timeout]);
    assert.deepEqual(shown, [
      ["c", undefined, undefined],
      ["h", "1m0s", "1.5s"],
    ]);
  });

  const portOf = (earlier: number, servicePort: number, sidecarMin = 5, sidecarMax = 7) =>
    sidecarPort("p", { services: new Map(), earlier: new Map([["p", earlier]]), servicePort }, {
      sidecarMin,
      sidecarMax,
    } as never);

  it("a sidecar keeps its port unless that is outside of the range or taken by its service", () => {
    assert.deepEqual(
      [portOf(5, 80), portOf(7, 80), portOf(4, 80), portOf(8, 5), portOf(6, 6), portOf(0, 80, 1, 1)],
      [5, 7, 5, 6, 5, 1],
    );
  });

  it("a sidecar gets no port if either end of the range is 0", () => {
    assert.throws(() => portOf(5, 80, 0, 7), /auto-assignment disabled/);
    assert.throws(() => portOf(5, 80, 5, 0), /auto-assignment disabled/);
  });

  it("a service's port defaults to its default named port, and an upstream's type to service", () => {
    const ports = [{ name: "http", port: 81, isDefault: true }];
    const query = { DestinationType: "prepared_query" };
    const fields = serviceFields(service("web", { port: 0, ports, socketPath: "/s", proxy: { Upstreams: [{}, query] } }));
    assert.deepEqual([fields.port, fields.ports, fields.socketPath], [81, ports, "/s"]);
    assert.deepEqual(fields.proxy, { Upstreams: [{ DestinationType: "service" }, query] });
  });

  it("a plain service's record has none of the optional fields", () => {
    assert.deepEqual(serviceFields(service("web")), plainRecord("web"));
  });
});
