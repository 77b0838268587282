/** The services and checks that an agent has after a restart or a reload, and their files. */
import { GroupCommit } from "../../../../core/agent/local/group-commit.ts";
import { text, utf8 } from "../../../../core/base/bytes.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";
import {
  type Agent,
  agentWithWeb,
  createDisk,
  hour,
  isSettled,
  loggerInto,
  restart,
  service,
  startAgent,
  ttlCheck,
} from "./fixture.ts";

const withAcls = { acl: { isEnabled: true } as AgentConfig["acl"] };
const script = ttlCheck("s", { ttl: 0, args: ["true"], interval: hour });
const full = () => Promise.reject(new Error("no space"));

/** A full disk can still create empty files, and delete files. */
function refuseContent(disk: Agent["disk"]): void {
  const { put } = disk;
  disk.put = (name, content) => (content.length > 0 ? full() : put(name, content));
}

describe("a restart", () => {
  for (const [status, downtime, expected] of [
    ["passing", hour - 1, ["passing", "said"]],
    ["warning", 0, ["warning", "said"]],
    ["critical", 0, ["critical", "said"]],
    ["passing", hour, ["critical", ""]],
  ] as const)
    it(`a ${status} check with a TTL of an hour is ${expected[0]} after a downtime of ${downtime} ms`, async () => {
      const agent = await agentWithWeb({ checks: [ttlCheck("c", { status: "passing" })] });
      await agent.local.updateTtl("c", status, "said");
      const check = (await restart(agent, {}, downtime)).servers.info?.checks[0];
      assert.deepEqual([check?.status, check?.output], expected);
    });

  it("a heartbeat prolongs the persisted state of a TTL check, and a restart does not", async () => {
    const first = await agentWithWeb();
    first.clock.skip(hour / 2);
    await first.local.updateTtl("c", "passing", "fine");
    const second = await restart(first, {}, hour - 1);
    assert.equal(second.servers.rows, "web c=passing");
    assert.equal((await restart(second, {}, 1)).servers.rows, "web c=critical");
  });

  it("a TTL check has only the rest of its TTL after a restart", async () => {
    const { local, clock } = await restart(await agentWithWeb(), {}, hour - 5000);
    assert.equal(local.checks.get("c")?.check.status, "passing");
    await clock.advance(5000);
    assert.equal(local.checks.get("c")?.check.status, "critical");
  });

  it("an expired TTL check keeps its output when it expires again after a restart", async () => {
    const first = await agentWithWeb();
    await first.clock.advance(hour);
    const output = first.local.checks.get("c")?.check.output;
    assert.match(output ?? "", /^TTL expired/);
    const { local, clock } = await restart(first);
    await clock.advance(hour);
    assert.equal(local.checks.get("c")?.check.output, output);
  });

  for (const [before, after] of [
    ['"ServiceID":"web"', '"ServiceID":"wec"'],
    ['"TTL":3', '"TTL":9'],
  ] as const)
    it(`a service is critical after ${before} has become ${after} in the file of its check`, async () => {
      const agent = await agentWithWeb();
      const [file = ""] = (await agent.disk.list("checks/")).filter((name) => !name.includes("state"));
      await agent.disk.put(file, utf8(text((await agent.disk.get(file))!).replace(before, after)));
      assert.equal((await restart(agent)).servers.rows, "web _damaged_check:web=critical");
    });

  async function sendHeartbeats({ local, clock }: Agent, count: number): Promise<void> {
    for (let sent = 0; sent < count; sent++) {
      clock.skip(10_000);
      await local.updateTtl("c", "passing", "fine");
      await settle();
    }
  }

  it("unchanged heartbeats write the TTL state at most once a minute", async () => {
    const agent = await agentWithWeb();
    let writes = 0;
    agent.disk.before = () => void writes++;
    await sendHeartbeats(agent, 7);
    assert.equal(writes, 1);
    await sendHeartbeats(agent, 7);
    assert.equal(writes, 2);
  });

  for (const heartbeats of [1, 7])
    for (const [downtime, status] of [
      [hour - 1, "passing"],
      [hour, "critical"],
    ] as const)
      it(`a check with a TTL of an hour is ${status} after ${heartbeats} heartbeats and a downtime of ${downtime} ms`, async () => {
        const agent = await agentWithWeb();
        await sendHeartbeats(agent, heartbeats);
        assert.equal((await restart(agent, {}, downtime)).servers.rows, `web c=${status}`);
      });

  for (const [downtime, status] of [
    [hour - 60_000, "passing"],
    [hour, "critical"],
  ] as const)
    it(`a check with a TTL of an hour is ${status} after frequent heartbeats, a crash and ${downtime} ms`, async () => {
      const agent = await agentWithWeb();
      await sendHeartbeats(agent, 10);
      const [file = ""] = await agent.disk.list("checks/state/");
      const atCrash = (await agent.disk.get(file))!;
      await agent.stop();
      await agent.disk.put(file, atCrash);
      assert.equal((await restart(agent, {}, downtime)).servers.rows, `web c=${status}`);
    });

  it("a heartbeat after a check's TTL was shortened also shortens its persisted state", async () => {
    const agent = await agentWithWeb();
    await agent.local.registerCheck(ttlCheck("c", { serviceId: "web", ttl: 30_000 }));
    await sendHeartbeats(agent, 1);
    assert.equal((await restart(agent, {}, 30_000)).servers.rows, "web c=critical");
  });

  it("a check that is removed and registered again in one batch inherits no TTL state", async () => {
    const agent = await agentWithWeb();
    const { local, disk } = agent;
    await Promise.all([local.deregisterCheck("c"), local.registerCheck(ttlCheck("c")), local.updateTtl("c", "warning", "")]);
    assert.deepEqual(await disk.ids(), ["c", "web"]);
    await Promise.all([local.updateTtl("c", "passing", ""), local.deregisterCheck("c")]);
    assert.deepEqual(await disk.ids(), ["web"]);
  });

  it("a restart ignores the TTL state of a check that has left the configuration", async () => {
    const agent = await startAgent({ checks: [ttlCheck("c")] });
    await agent.local.updateTtl("c", "passing", "");
    assert.equal((await restart(agent, { checks: [] })).servers.rows, "");
  });

  it("a restart restores services, checks and maintenance with their tokens, and writes nothing", async () => {
    const first = await startAgent();
    const http = ttlCheck("h", { ttl: 0, http: "http://a", method: "HEAD", interval: hour, timeout: 1500, notes: "n" });
    await first.local.registerService(service("web", { id: "w1", tags: ["a"], token: "W", meta: { a: "b" }, checks: [http] }));
    await first.local.setServiceMaintenance("w1", true, "why", "M");
    await first.local.setNodeMaintenance(true, "", "N");
    const shown = ({ local, disk, servers }: Agent) => [
      JSON.parse(JSON.stringify(Object.fromEntries([...local.services, ...local.checks]))),
      local.checkRuns("h"),
      disk.changes,
      servers.writes.length,
    ];
    const before = shown(first);
    const second = await restart(first);
    assert.deepEqual([shown(second), second.log], [before, []]);
  });

  it("a persisted script check stays critical with the reason while remote scripts are disabled, and keeps its file", async () => {
    const first = await startAgent({ enableScriptChecks: true });
    await first.local.registerCheck(script);
    const second = await restart(first, { enableScriptChecks: false, enableLocalScriptChecks: true });
    assert.deepEqual([second.servers.rows, await second.disk.ids()], ["s=critical", ["s"]]);
    assert.match(second.servers.info?.checks[0]?.output ?? "", /^Scripts are disabled on this agent from remote calls/);
    await assert.rejects(second.local.runCheck("s"), /has nothing to run/);
  });

  for (const repair of ["replaced", "deregistered"])
    it(`a persisted script check that may not run raises check-cannot-run until it is ${repair}`, async () => {
      const first = await startAgent({ enableScriptChecks: true });
      await first.local.registerCheck(script);
      const { local, warnings } = await restart(first, { enableScriptChecks: false });
      assert.deepEqual(warnings.names, ["check-cannot-run s"]);
      await (repair === "replaced" ? local.registerCheck(ttlCheck("s")) : local.deregisterCheck("s"));
      assert.deepEqual(warnings.names, []);
    });

  it("a check in a file whose plugin is missing raises check-cannot-run until a reload removes it", async () => {
    const { local, config, warnings } = await startAgent({
      checks: [{ ...ttlCheck("r"), ttl: 0, interval: 1000, type: "redis" }],
    });
    assert.match(warnings.causes, /^The check "r" is critical: No plugin of this agent provides/);
    Object.assign(config, { checks: [] });
    await local.reloadAll();
    assert.deepEqual(warnings.names, []);
  });

  it("a damaged file of a check raises registration-not-loaded until the check is registered again", async () => {
    const first = await startAgent();
    await first.local.registerCheck(ttlCheck("a"));
    const [name = ""] = await first.disk.list("checks/");
    await first.disk.put(name, utf8("{"));
    const { local, warnings } = await restart(first);
    assert.deepEqual(warnings.names, [`registration-not-loaded ${name}`]);
    await local.registerCheck(ttlCheck("a"));
    assert.deepEqual(warnings.names, []);
  });

  /**
   * Restarts an agent with the services "db" and "web", after the file of web's check was emptied.
   */
  async function restartWithDamagedCheck(checkId: string) {
    const first = await startAgent();
    const web = service("web", { checks: [ttlCheck(checkId)] });
    await first.local.registerService(web);
    await first.local.registerService(service("db"));
    const [file = ""] = await first.disk.list("checks/");
    await first.disk.put(file, utf8(""));
    const agent = await restart(first);
    const checks = (): string[] => [...agent.local.checks.keys()].sort();
    return { agent, web, checks };
  }

  for (const [checkId, services] of [
    ["service:web", ["web"]],
    ["own-id", ["db", "web"]],
  ] as const)
    it(`a damaged file of the check ${checkId} keeps ${services.join(" and ")} critical until it is registered again`, async () => {
      const { agent, web, checks } = await restartWithDamagedCheck(checkId);
      assert.deepEqual(
        checks(),
        services.map((id) => `_damaged_check:${id}`),
      );
      await agent.local.registerService(web);
      assert.deepEqual(checks(), [checkId]);
    });

  it("the catalog never has a service without checks while a damaged check is replaced by a critical one and back", async () => {
    const { agent, web } = await restartWithDamagedCheck("service:web");
    await agent.local.registerService(web);
    const writes = agent.servers.writes.filter((write) => write.includes(":web")).map((write) => write.replace(/ as .*/, ""));
    assert.deepEqual(writes.slice(-4), [
      "register _damaged_check:web",
      "deregister service:web",
      "register web service:web",
      "deregister _damaged_check:web",
    ]);
  });

  it("a service with a damaged check stays critical when its maintenance mode ends", async () => {
    const { agent, checks } = await restartWithDamagedCheck("service:web");
    for (const enable of [true, false]) await agent.local.setServiceMaintenance("web", enable, "upgrade");
    assert.deepEqual(checks(), ["_damaged_check:web"]);
  });

  for (const [change, act] of Object.entries<(agent: Agent) => Promise<void>>({
    "its service is deregistered": ({ local }) => local.deregisterService("web"),
    "its service's checks are replaced": ({ local }) => local.registerService(service("web"), { replaceExistingChecks: true }),
    "the critical check is deregistered": ({ local }) => local.deregisterCheck("_damaged_check:web"),
  }))
    it(`a damaged check file is moved aside, and affects no service at the next start, after ${change}`, async () => {
      const { agent } = await restartWithDamagedCheck("service:web");
      await act(agent);
      assert.deepEqual(agent.warnings.names, []);
      const { local, disk } = await restart(agent);
      assert.deepEqual([...local.checks.keys()], []);
      assert.match((await disk.list("checks/")).join(), /^checks\/\w+\.damaged$/);
    });

  for (const [change, act] of Object.entries<(agent: Agent) => Promise<void>>({
    check: ({ local }) => local.registerCheck(ttlCheck("service:web", { serviceId: "web" })),
    service: ({ local }) =>
      local.registerService(service("web", { checks: [ttlCheck("service:web")] }), { replaceExistingChecks: true }),
  }))
    it(`a service with a damaged check is critical after a restart if the disk refused the ${change}'s new registration`, async () => {
      const { agent } = await restartWithDamagedCheck("service:web");
      refuseContent(agent.disk);
      await assert.rejects(act(agent), /The change is in effect/);
      assert.deepEqual([...agent.local.checks.keys()], ["service:web"]);
      assert.deepEqual([...(await restart(agent)).local.checks.keys()], ["_damaged_check:web"]);
    });

  it("registration-denied lasts while only the agent token reports a check's failure", async () => {
    const { local, servers, warnings, clock } = await agentWithWeb({ token: "deleted" });
    servers.fail(/as deleted/);
    await local.updateTtl("c", "critical", "");
    await clock.advance(hour / 2);
    assert.deepEqual([servers.rows, warnings.names], ["web c=critical", ["registration-denied check c"]]);

    await local.registerService(service("web", { token: "new", checks: [ttlCheck("c")] }));
    await settle();
    assert.deepEqual(warnings.names, []);
  });

  it("a check cannot have the ID that stands in for a damaged one", async () => {
    await assert.rejects((await startAgent()).local.registerCheck(ttlCheck("_damaged_check:web")), /reserved/);
  });

  /** Restarts an agent with the service "web", after the files in these folders were emptied. */
  async function restartWithDamagedFiles(...folders: readonly string[]) {
    const first = await agentWithWeb();
    const [serviceFile = ""] = await first.disk.list("services/");
    const content = (await first.disk.get(serviceFile)) ?? utf8("");
    for (const folder of folders) for (const file of await first.disk.list(folder)) await first.disk.put(file, utf8(""));
    const agent = await restart(first);
    const checksAfterRestart = async () => [...(await restart(agent)).local.checks.keys()];
    return { agent, restoreService: () => agent.disk.put(serviceFile, content), checksAfterRestart };
  }

  it("a service whose damaged file is restored has its checks again", async () => {
    const { restoreService, checksAfterRestart } = await restartWithDamagedFiles("services/");
    await restoreService();
    assert.deepEqual(await checksAfterRestart(), ["c"]);
  });

  it("a service whose damaged file is restored is critical if the file of its check is damaged, too", async () => {
    const { restoreService, checksAfterRestart } = await restartWithDamagedFiles("services/", "checks/");
    await restoreService();
    assert.deepEqual(await checksAfterRestart(), ["_damaged_check:web"]);
  });

  for (const [replaceExistingChecks, expected] of [
    [false, ["c", "new"]],
    [true, ["new"]],
  ] as const)
    it(`a service whose file was damaged has the checks ${expected} after a registration with replaceExistingChecks=${replaceExistingChecks}`, async () => {
      const { agent, checksAfterRestart } = await restartWithDamagedFiles("services/");
      await agent.local.registerService(service("web", { checks: [ttlCheck("new")] }), { replaceExistingChecks });
      assert.deepEqual([...agent.local.checks.keys()].sort(), expected);
      assert.deepEqual((await checksAfterRestart()).sort(), expected);
    });

  it("a service whose file was damaged is still in maintenance mode when it is registered again", async () => {
    const first = await agentWithWeb();
    await first.local.setServiceMaintenance("web", true, "upgrade");
    for (const file of await first.disk.list("services/")) await first.disk.put(file, utf8(""));
    const { local } = await restart(first);
    await local.registerService(service("web"));
    assert.ok(local.checks.has("_service_maintenance:web"));
  });

  it("a service whose file was damaged keeps its checks if the disk refuses its new registration", async () => {
    const { agent } = await restartWithDamagedFiles("services/");
    const [checkFile = ""] = await agent.disk.list("checks/");
    refuseContent(agent.disk);
    await assert.rejects(agent.local.registerService(service("web")), /The change is in effect/);
    assert.deepEqual([...agent.local.checks.keys()], ["c"]);
    assert.ok(await agent.disk.get(checkFile));
  });

  it("a service whose file was damaged takes the new definition of a check that it had before", async () => {
    const { agent } = await restartWithDamagedFiles("services/");
    await agent.local.registerService(service("web", { checks: [ttlCheck("c", { notes: "new" })] }));
    assert.equal(agent.local.checks.get("c")?.check.notes, "new");
  });

  it("a service whose own file and check file were damaged is critical when it is registered without the check", async () => {
    const { agent, checksAfterRestart } = await restartWithDamagedFiles("services/", "checks/");
    await agent.local.registerService(service("web"));
    assert.deepEqual([...agent.local.checks.keys()], ["_damaged_check:web"]);
    assert.deepEqual(await checksAfterRestart(), ["_damaged_check:web"]);
  });

  it("a service whose file was damaged does not get back a check that was deregistered meanwhile", async () => {
    const { agent } = await restartWithDamagedFiles("services/");
    await agent.local.deregisterCheck("c");
    await agent.local.registerService(service("web"));
    assert.deepEqual([...agent.local.checks.keys()], []);
  });

  it("a service whose file was damaged loses its checks when it is deregistered", async () => {
    const { agent, checksAfterRestart } = await restartWithDamagedFiles("services/");
    await agent.local.deregisterService("web");
    await agent.local.registerService(service("web"));
    assert.deepEqual(await checksAfterRestart(), []);
  });

  for (const [change, act] of Object.entries<(agent: Agent) => Promise<void>>({
    deregistered: ({ local }) => local.deregisterService("web"),
    "registered with replaceExistingChecks": ({ local }) =>
      local.registerService(service("web"), { replaceExistingChecks: true }),
  }))
    it(`the damaged check file of a damaged service affects no service at the next start, after it is ${change}`, async () => {
      const { agent, checksAfterRestart } = await restartWithDamagedFiles("services/", "checks/");
      await agent.local.registerService(service("db"));
      await act(agent);
      assert.deepEqual(await checksAfterRestart(), []);
    });

  it("a restart keeps one of two persisted services whose IDs differ only in case", async () => {
    const disk = createDisk();
    for (const [at, Service] of ["web", "WEB"].entries())
      await disk.put(`services/${String(at).repeat(64)}`, utf8(JSON.stringify({ Service: { Service } })));
    assert.deepEqual([(await startAgent({}, { disk })).servers.rows, (await disk.json()).length], ["web", 1]);
  });

  it("the files of services, checks and TTL states have the fields that Consul reads", async () => {
    const { local, disk, clock } = await agentWithWeb({ token: "W", tags: ["a"] });
    await local.setNodeMaintenance(true, "why");
    const files = await disk.json();
    const [{ Service, Checksum: _, ...beside }] = await disk.json("services/");
    assert.deepEqual([Service.ID, beside], ["web", { Token: "W", Source: "remote" }]);
    const fieldsOf = (id: string) => {
      const { Check, ChkType, Token, Source } = files.find((file) => file.Check?.CheckID === id);
      return [Check.Node, Check.ServiceName, Check.ServiceTags ?? [], Check.Type, ChkType, Token, Source];
    };
    assert.deepEqual(fieldsOf("c"), ["n1", "web", ["a"], "ttl", { Name: "c", TTL: hour * 1e6 }, "W", "remote"]);
    assert.deepEqual(fieldsOf("_node_maintenance"), ["n1", "", [], "maintenance", null, "", "local"]);
    const Expires = (clock.wall() + hour) / 1000;
    const [{ Checksum: _ofState, ...state }] = await disk.json("checks/state/");
    assert.deepEqual(state, { CheckID: "c", Output: "fine", Status: "passing", Expires });
  });

  for (const [name, content, reason] of [
    ["checks/", "{}", /has no ID/],
    ["checks/", "[]", /not a JSON object/],
    ["checks/state/", '{"CheckID":"c","Status":"fine"}', /invalid Status/],
    ["checks/copy-", "{}", /unexpected name/],
  ] as const)
    it(`an agent starts despite a file ${name}HASH with ${content}, and logs why it is skipped`, async () => {
      const disk = createDisk();
      await disk.put(name + "0".repeat(32), utf8(content));
      assert.match((await startAgent({}, { disk })).log[0] ?? "", reason);
    });
});

for (const [event, apply] of Object.entries({
  restart,
  reload: (agent: Agent, changed: Partial<AgentConfig>) => agent.reload(changed).then(() => agent),
}))
  describe(`the configuration files at a ${event}`, () => {
    const renamed = { services: [service("db", { id: "web" })] };
    const displaced = "_displaced_check:web:c";
    for (const [name, config, rows, files] of [
      ["another service", { ...withAcls, services: [service("db")] }, "db web c=passing", ["c", "state of c", "web"]],
      ["the same service", { ...withAcls, services: [service("web")] }, "web c=passing", ["c", "state of c"]],
      ["its ID in capitals", { services: [service("WEB")] }, "WEB", []],
      ["its ID with another name", renamed, "web c=passing", ["c", "state of c"]],
      ["its ID with another name, under ACLs", { ...withAcls, ...renamed }, "web", []],
      ["its check", { ...withAcls, checks: [ttlCheck("c", { serviceId: "WEB" })] }, "web c=passing", ["web"]],
      [
        "its check's ID for the node, under ACLs",
        { ...withAcls, checks: [ttlCheck("c")] },
        `web ${displaced}=critical c=critical`,
        [displaced, "web"],
      ],
      ["its check's ID in capitals", { checks: [ttlCheck("C", { serviceId: "web" })] }, "web C=critical", ["web"]],
    ] as const)
      it(`a ${event} leaves "${rows}" if a service came from the API and a file defines ${name}`, async () => {
        const { servers, disk } = await apply(await agentWithWeb(), config);
        assert.deepEqual([servers.rows, await disk.ids()], [rows, files]);
      });

    it(`a ${event} keeps an API check of a file's service, and removes it with that service`, async () => {
      const first = await startAgent({ ...withAcls, services: [service("web")], checks: [ttlCheck("disk")] });
      await first.local.registerCheck(ttlCheck("c", { serviceId: "web" }));
      const second = await apply(first, { checks: [] });
      assert.equal(second.servers.rows, "web c=critical");
      const { servers, disk, local } = await apply(second, { services: [] });
      assert.deepEqual([servers.rows, local.checks.size, await disk.ids()], ["", 0, []]);
    });

    it(`a ${event} deletes the files of a sidecar whose service has left the configuration`, async () => {
      const first = await agentWithWeb({ sidecar: service("", { checks: [ttlCheck("p")] }) });
      const { servers, disk } = await apply(await apply(first, { services: [service("web")] }), { services: [] });
      assert.deepEqual([servers.rows, await disk.ids()], ["", []]);
    });

    const noTtl = ttlCheck("c", { ttl: 0 });
    for (const [part, definition, reason] of [
      ["services", service("a", { checks: [noTtl] }), 'Failed to validate checks for service "a": '],
      ["services", service("b", { sidecar: service("", { checks: [noTtl] }) }), 'Failed to validate checks for service "b": '],
      ["services", service("a", { checks: [script] }), 'Failed to register service "a": Scripts are disabled on this agent;'],
      ["checks", ttlCheck(""), "Failed to register check '': CheckID missing"],
      ["checks", noTtl, "Failed to register check 'c': Check is not valid"],
      ["checks", script, "Failed to register check 's': Scripts are disabled on this agent;"],
      ["checks", ttlCheck("c", { serviceId: "old" }), `Failed to register check 'c': ServiceID "old" does not exist`],
    ] as const)
      it(`a ${event} refuses a file with: ${reason.trim()}`, async () => {
        const agent = await startAgent({ services: [service("old")] });
        const message = new RegExp(`^${event === "reload" ? `Failed reloading ${part}: ` : ""}${reason}`);
        await assert.rejects(apply(agent, { services: [], [part]: [definition] }), { code: "config-invalid", message });
        assert.equal(agent.servers.rows, "old");
      });
  });

describe("a slow or full disk", () => {
  for (const [status, output, waits] of [
    ["passing", "fine", false],
    ["warning", "fine", true],
    ["passing", "new", true],
  ] as const)
    it(`a TTL update from passing and fine to ${status} and ${output} ${waits ? "waits" : "does not wait"} for the disk`, async () => {
      const { local, disk } = await agentWithWeb();
      disk.before = () => new Promise(() => {});
      assert.equal(await isSettled(local.updateTtl("c", status, output)), !waits);
    });

  it("a TTL update that has failed on disk succeeds when it is repeated after recovery", async () => {
    const { local, disk, servers } = await agentWithWeb();
    disk.before = full;
    await assert.rejects(local.updateTtl("c", "warning", ""), /in effect/);
    await assert.rejects(local.registerCheck(ttlCheck("c", { serviceId: "web" })), /in effect/);
    assert.equal(servers.rows, "web c=critical");
    disk.before = () => undefined;
    await local.updateTtl("c", "warning", "");
    assert.equal(local.writeFailure, undefined);
  });

  it("failed writes are retried 32 a second, all at once after recovery, and logged once", async () => {
    const checks = Array.from({ length: 70 }, (_, at) => ttlCheck(`c${at}`));
    const { local, disk, clock, log } = await startAgent({ checks });
    const timers = clock.pending;
    disk.before = full;
    await Promise.allSettled(checks.map(({ id }) => local.updateTtl(id, "passing", "")));
    await clock.advance(2000);
    assert.equal(disk.changes, 70 + 2 * 32);
    disk.before = () => undefined;
    await clock.advance(1000);
    assert.deepEqual([(await disk.ids()).length, clock.pending], [70, timers]);
    assert.deepEqual(
      log.flatMap((line) => line.match(/^.*persist/i) ?? []),
      ["error Failed to persist", "info Persist"],
    );
  });

  it("new registrations are refused while 4,096 changes are unwritten", async () => {
    const commits = new GroupCommit({
      persisted: { forgetCheck: full } as never,
      clock: new VirtualClock(),
      logger: loggerInto([]),
    });
    const failFor = (ids: readonly unknown[]) =>
      assert.rejects(commits.add((files) => ids.map((id) => files.forgetCheck(`${id}`))));
    await failFor([...new Array(4095).keys()]);
    commits.admit();
    await failFor(["last"]);
    assert.throws(() => commits.admit(), { code: "storage-failed", message: "no space. Nothing was registered" });
  });

  it("a refused registration leaves nothing to write, and no file if only its sync has failed", async () => {
    const { local, disk } = await startAgent();
    disk.before = full;
    await assert.rejects(local.registerService(service("web")), /Nothing was registered/);
    assert.equal(local.writeFailure, undefined);
    const { put } = disk;
    Object.assign(disk, { before: () => undefined, put: (name: string, content: Uint8Array) => put(name, content).then(full) });
    await assert.rejects(local.registerCheck(ttlCheck("c")), /Nothing was registered/);
    assert.deepEqual(await disk.ids(), []);
  });

  it("a repeated deregistration does not touch the disk", async () => {
    const { local, disk, log } = await agentWithWeb();
    await local.deregisterService("web");
    disk.before = full;
    await local.deregisterService("web");
    assert.deepEqual(log.slice(1), ["warn Failed to deregister service: Service does not exist service=web"]);
  });

  it("an agent that stops with unwritten changes and a deferred output leaves no timer", async () => {
    const { local, disk, clock, stop } = await agentWithWeb();
    disk.before = full;
    await assert.rejects(local.updateTtl("c", "passing", "new"));
    await stop();
    assert.equal(clock.pending, 0);
  });

  it("at most 32 registrations take effect before the disk has written the first", async () => {
    const { local, disk } = await startAgent();
    disk.before = () => new Promise(() => {});
    for (let at = 0; at < 40; at++) void local.registerService(service(`s${at}`));
    await settle();
    assert.equal(local.services.size, 32);
  });

  it("an agent without unwritten changes sets no timer to retry them", async () => {
    assert.equal((await startAgent()).clock.pending, 1, "only that of the full sync");
  });

  it("a reload that cannot delete the file of a service keeps the files of its checks", async () => {
    const { reload, disk } = await agentWithWeb();
    disk.before = (name) => name.startsWith("services/") && full();
    await reload({ services: [service("WEB")] });
    assert.deepEqual(await disk.ids(), ["c", "state of c", "web"]);
  });

  it("each unwritable check of the node in a batch is refused, and the others are registered", async () => {
    const { local, disk } = await startAgent();
    disk.before = () => disk.changes <= 2 && full();
    const refusals = ["a", "b"].map((id) => assert.rejects(local.registerCheck(ttlCheck(id)), /Nothing was registered/));
    await Promise.all([...refusals, local.registerCheck(ttlCheck("c"))]);
    assert.deepEqual(await disk.ids(), ["c"]);
  });

  it("an unwritable update of a service stays in effect when a new check in its batch is refused", async () => {
    const { local, disk } = await agentWithWeb();
    disk.before = full;
    await Promise.all([
      assert.rejects(local.registerService(service("web", { port: 81 })), /in effect/),
      assert.rejects(local.registerCheck(ttlCheck("new", { serviceId: "web" })), /Nothing was registered/),
    ]);
    assert.deepEqual([local.services.get("web")?.service.port, local.checks.has("new")], [81, false]);
  });
});
