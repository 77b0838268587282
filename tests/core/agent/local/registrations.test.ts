/** Registering services and checks with an agent whose disk is slow. */

import { LocalState } from "../../../../core/agent/local/local.ts";
import type { LocalPersistence } from "../../../../core/agent/local/persisted.ts";
import { Registrations } from "../../../../core/agent/local/registrations.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { serviceDefinition } from "../../../../core/config/definitions/defaults.ts";
import type { ServiceDefinition } from "../../../../core/config/definitions/definitions.ts";
import { createHooks } from "../../../../core/interfaces/plugin/hooks.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { silent } from "../../../support/raft-driver.ts";
import { constantRandom, VirtualClock } from "../../../support/virtual-clock.ts";
import { noCheck, noPluginTypes } from "../checks/script.ts";

const web: ServiceDefinition = {
  kind: "",
  id: "web",
  name: "web",
  tags: [],
  address: "",
  taggedAddresses: undefined,
  meta: undefined,
  port: 80,
  ports: [],
  weights: undefined,
  enableTagOverride: false,
  token: "",
  checks: [{ ...noCheck, id: "", ttl: 10_000 }],
  proxy: undefined,
  connectNative: false,
  sidecar: undefined,
};

/** Lets time pass until all of `acts` are done. Calls `look` after every millisecond. */
async function run(clock: VirtualClock, acts: readonly Promise<unknown>[], look: () => void = () => {}): Promise<void> {
  let done = false;
  const all = Promise.all(acts).finally(() => {
    done = true;
  });
  all.catch(() => {});
  while (!done) {
    await clock.advance(1);
    look();
  }
  await all;
}

function registrationsOver(
  clock: VirtualClock,
  persisted: Partial<LocalPersistence> | undefined,
  config: () => Partial<AgentConfig>,
) {
  const state = new LocalState({ wall: () => 0 });
  const registrations = new Registrations({
    pluginTypes: noPluginTypes,
    state,
    config: () => ({ nodeName: "n1", services: [], checks: [], ...config() }) as AgentConfig,
    hooks: createHooks(() => {}),
    logger: silent,
    clock,
    random: constantRandom(),
    persisted:
      persisted &&
      ({
        damagedCheckFiles: () => [],
        hasDamagedServiceFile: () => false,
        isServiceFileDamaged: () => false,
        ...persisted,
      } as LocalPersistence),
  });
  return { state, registrations };
}

describe("an update of a TTL check", () => {
  it("a TTL update waits for the disk while its new status is not yet durable, but not as a heartbeat", async () => {
    const clock = new VirtualClock();
    const disk: string[] = [];
    const saved = (): Promise<void> => Promise.resolve();
    const saveTtlState: LocalPersistence["saveTtlState"] = (_id, status) =>
      new Promise((resolve) => void clock.after(2, () => resolve(void disk.push(status))));
    const { registrations } = registrationsOver(clock, { saveCheck: saved, saveTtlState }, () => ({}));
    const check = { ...noCheck, id: "app", name: "app", ttl: 10_000 };
    await registrations.registerCheck(check);
    const updateTtl = (id: string, status: "passing", output: string): boolean => {
      registrations.onCheckResult(id, status, output);
      return true;
    };
    registrations.attach({ updateTtl, definitionOf: () => check } as never);
    const update = (): Promise<void> =>
      registrations.updateTtl("app", "passing", "").then(() => assert.equal(disk[0], "passing"));
    await run(clock, [update(), update()]);
    await registrations.updateTtl("app", "passing", "");
  });
});

describe("registrations", () => {
  it("a service re-registered during its deregistration ends up in memory and on disk with its checks", async () => {
    const clock = new VirtualClock();
    const kept = new Set<string>();
    /**
     * The changes of one file happen in order, as in a file store. Some files take longer than
     * others.
     */
    const later = (time: number, act: () => void): Promise<void> =>
      new Promise((resolve) => void clock.after(time, () => resolve(act())));
    const persisted = {
      saveService: (_definition, id) => later(1, () => void kept.add(id)),
      forgetService: (id) => later(5, () => void kept.delete(id)),
      saveCheck: ({ id }) => later(1, () => void kept.add(id)),
      forgetCheck: (id) => later(5, () => void kept.delete(id)),
      forgetTtlState: () => later(5, () => {}),
    } satisfies Partial<LocalPersistence>;
    const { state, registrations } = registrationsOver(clock, persisted, () => ({}));
    await run(clock, [registrations.registerService(web)]);
    await run(clock, [registrations.deregisterService("web"), registrations.registerService(web)]);
    assert.deepEqual([[...state.services.keys()], [...state.checks.keys()]], [["web"], ["service:web"]]);
    assert.deepEqual([...kept].sort(), ["service:web", "web"]);
  });

  it("a registration that cannot be persisted fails and leaves no new service or check", async () => {
    const clock = new VirtualClock();
    let isFull = true;
    const save = (): Promise<void> => (isFull ? Promise.reject(new Error("no space left on device")) : Promise.resolve());
    const forget = (): Promise<void> => Promise.resolve();
    for (const saveService of [save, forget]) {
      const persisted: Partial<LocalPersistence> = { saveService, saveCheck: save, forgetService: forget, forgetCheck: forget };
      const { state, registrations } = registrationsOver(clock, persisted, () => ({}));
      const check = { ...noCheck, id: "alone", name: "alone", ttl: 10_000 };
      isFull = true;
      await assert.rejects(run(clock, [registrations.registerService(web)]), /no space left/);
      await assert.rejects(run(clock, [registrations.registerCheck(check)]), /no space left/);
      assert.deepEqual([...state.services.keys(), ...state.checks.keys()], []);
      isFull = false;
      await run(clock, [registrations.registerService(web)]);
      isFull = true;
      await assert.rejects(run(clock, [registrations.registerService(web)]), /no space left/);
      assert.deepEqual([...state.services.keys()], ["web"], "what was there before stays");
    }
  });

  it("services and check statuses stay present throughout a reload, even a failed one", async () => {
    const clock = new VirtualClock();
    const later = <Value>(value: Value): Promise<Value> => new Promise((resolve) => void clock.after(3, () => resolve(value)));
    const api = { ...web, id: "api", name: "api", checks: [] };
    const persisted: Partial<LocalPersistence> = {
      services: () => later([api]),
      checks: () => later([{ ...noCheck, id: "of-api", name: "of-api", serviceId: "api", ttl: 10_000 }]),
      ttlStates: () => later(new Map()),
      forgetService: () => later(undefined),
      forgetCheck: () => later(undefined),
      saveTtlState: () => later(undefined),
    };
    let services: readonly ServiceDefinition[] = [web];
    const { state, registrations } = registrationsOver(clock, persisted, () => ({ services }));
    await run(clock, [registrations.loadAll()]);
    for (const id of ["service:web", "of-api"]) registrations.onCheckResult(id, "passing", "fine");

    const complete = (): void => {
      assert.deepEqual([...state.services.keys()].sort(), ["api", "web"]);
      assert.deepEqual([...state.checks.values()].map(({ check }) => `${check.checkId} ${check.status}`).sort(), [
        "of-api passing",
        "service:web passing",
      ]);
    };
    await run(clock, [registrations.reloadAll()], complete);
    services = [web, { ...web, name: "" }];
    await assert.rejects(run(clock, [registrations.reloadAll()], complete), /Failed reloading services: .*Service name missing/);
  });

  it("API registrations survive a reload without a data directory, except checks of removed services", async () => {
    let services = [web];
    const { state, registrations } = registrationsOver(new VirtualClock(), undefined, () => ({ services }));
    const ids = () => [...state.services.keys(), ...state.checks.keys()].sort();
    await registrations.loadAll();
    await registrations.registerService({ ...web, id: "api", name: "api" });
    await registrations.registerCheck({ ...noCheck, id: "of-web", name: "of-web", serviceId: "web", ttl: 10_000 });
    await registrations.setNodeMaintenance(true, "");
    await registrations.reloadAll();
    assert.deepEqual(ids(), ["_node_maintenance", "api", "of-web", "service:api", "service:web", "web"]);
    services = [];
    await registrations.reloadAll();
    assert.deepEqual(ids(), ["_node_maintenance", "api", "service:api"]);
  });
});

describe("batched persistence of registrations", () => {
  const named = (id: string): ServiceDefinition => ({ ...web, id, name: id });

  /** Each write takes a millisecond, and is noted with the time at which it began. */
  function overSlowDisk(failing = "") {
    const clock = new VirtualClock();
    const begun: string[] = [];
    const disk = new Set<string>();
    const write = async (verb: "save" | "forget", id: string): Promise<void> => {
      begun.push(`${clock.monotonic()}: ${verb} ${id}`);
      await new Promise<void>((resolve) => clock.after(1, resolve));
      if (verb === "forget") disk.delete(id);
      else if (id === failing) throw new Error("no space left on device");
      else disk.add(id);
    };
    const persisted: Partial<LocalPersistence> = {
      saveService: (_definition, id) => write("save", id),
      forgetService: (id) => write("forget", id),
      saveCheck: ({ id }) => write("save", id),
      forgetCheck: (id) => write("forget", id),
    };
    const byTime = (): string[][] => {
      const times = [...new Set(begun.map((line) => line.split(": ")[0]))];
      return times.map((time) => begun.filter((line) => line.startsWith(`${time}: `)).map((line) => line.split(": ")[1] ?? ""));
    };
    return { clock, byTime, disk, ...registrationsOver(clock, persisted, () => ({})) };
  }

  it("concurrent registrations are persisted as a batch, with checks saved first and deleted last", async () => {
    const { clock, byTime, registrations } = overSlowDisk();
    await run(
      clock,
      ["a", "b"].map((id) => registrations.registerService(named(id))),
    );
    await run(
      clock,
      ["a", "b"].map((id) => registrations.deregisterService(id)),
    );
    assert.deepEqual(byTime(), [
      ["save service:a", "save service:b"],
      ["save a", "save b"],
      ["forget a", "forget b"],
      ["forget service:a", "forget service:b"],
    ]);
  });

  it("a registration followed by its deregistration in one batch leaves no file", async () => {
    const { clock, disk, registrations } = overSlowDisk();
    await run(clock, [registrations.registerService(web), registrations.deregisterService("web")]);
    assert.deepEqual([...disk], []);
  });

  it("a registration whose file cannot be written is rolled back without failing the rest of its batch", async () => {
    const { clock, disk, state, registrations } = overSlowDisk("b");
    await run(clock, [
      registrations.registerService(named("a")),
      assert.rejects(registrations.registerService(named("b")), /no space left/),
    ]);
    assert.deepEqual(
      [[...disk], [...state.services.keys()], [...state.checks.keys()]],
      [["service:a", "a"], ["a"], ["service:a"]],
    );
  });

  it("a maintenance request fails together with the unpersisted registration of its service", async () => {
    const { clock, disk, registrations } = overSlowDisk("b");
    const changes = [registrations.registerService(named("b")), registrations.setServiceMaintenance("b", true, "")];
    await run(
      clock,
      changes.map((change) => assert.rejects(change, /no space left/)),
    );
    assert.deepEqual([...disk], []);
  });

  it("a service's old check stays on disk when its replacement cannot be written", async () => {
    const { clock, disk, registrations } = overSlowDisk("new");
    await run(clock, [registrations.registerService(web)]);
    const replaced = { ...web, checks: web.checks.map((check) => ({ ...check, id: "new" })) };
    await run(clock, [assert.rejects(registrations.registerService(replaced, { replaceExistingChecks: true }), /no space left/)]);
    assert.deepEqual([...disk], ["service:web", "web"]);
  });

  it("each registration of a batch is authorized after the earlier ones, and a denial fails only itself", async () => {
    const { clock, disk, state, registrations } = overSlowDisk();
    const permit = (): void => assert.ok(!state.services.has("web"), "it belongs to another");
    await run(clock, [
      registrations.registerService(web, { permit }),
      assert.rejects(registrations.registerService(web, { permit }), /belongs to another/),
    ]);
    assert.deepEqual([...disk], ["service:web", "web"]);
  });
});

describe("a sidecar", () => {
  const withSidecar = (name: string, port = 0) => serviceDefinition({ name, port: 80, sidecar: serviceDefinition({ port }) });

  /** Starts on `disk`, with the services in `files` and three ports for sidecars. */
  async function start(files: readonly ServiceDefinition[] = [], disk = new Map<string, ServiceDefinition>()) {
    const persisted: Partial<LocalPersistence> = {
      services: async () => [...disk.values()],
      saveService: async (definition, id) => void disk.set(id, definition),
      forgetService: async (id) => void disk.delete(id),
      checks: async () => [],
      ttlStates: async () => new Map(),
      saveCheck: async () => {},
      forgetCheck: async () => {},
    };
    const config = { services: files, ports: { sidecarMin: 1, sidecarMax: 3 } as AgentConfig["ports"] };
    const { registrations } = registrationsOver(new VirtualClock(), persisted, () => config);
    await registrations.loadAll();
    const portsOf = (...names: string[]) =>
      names.map((name) => registrations.services.get(`${name}-sidecar-proxy`)?.service.port);
    return { registrations, portsOf, disk };
  }

  it("a sidecar gets and keeps the lowest free port, and its service is rejected if none is left", async () => {
    const { registrations, portsOf } = await start();
    for (const name of ["a", "b", "c"]) await registrations.registerService(withSidecar(name));
    await assert.rejects(registrations.registerService(withSidecar("d")), /none left in the configured range/);
    assert.equal(registrations.services.has("d"), false);
    await registrations.deregisterService("a");
    for (const name of ["c", "d"]) await registrations.registerService(withSidecar(name));
    assert.deepEqual(portsOf("a", "b", "c", "d"), [undefined, 2, 3, 1]);
  });

  it("a sidecar keeps its port across a restart and is still removed with its service", async () => {
    const first = await start();
    await first.registrations.registerService(withSidecar("a"));
    const { registrations, portsOf, disk } = await start([withSidecar("b"), withSidecar("c", 2)], first.disk);
    assert.deepEqual(portsOf("a", "b", "c"), [1, 3, 2]);
    await registrations.deregisterService("a");
    assert.deepEqual([portsOf("a"), disk.size], [[undefined], 0]);
  });

  it("a sidecar from a config file keeps its port across a reload, even a failed one", async () => {
    const files = [withSidecar("a"), withSidecar("b")];
    const { registrations, portsOf } = await start(files);
    files.splice(0, 1, withSidecar("c"), withSidecar("d"));
    await registrations.reloadAll();
    assert.deepEqual(portsOf("a", "b", "c", "d"), [undefined, 2, 1, 3]);
    files.push(withSidecar("e"));
    await assert.rejects(registrations.reloadAll(), /sidecar for service "e"/);
    await registrations.deregisterService("c");
    assert.deepEqual(portsOf("b", "c", "d"), [2, undefined, 3]);
  });

  it("a sidecar that was re-registered on its own is not removed with its service", async () => {
    const { registrations, portsOf } = await start([withSidecar("a")]);
    await registrations.registerService(serviceDefinition({ name: "a-sidecar-proxy", port: 9 }));
    await registrations.deregisterService("a");
    assert.deepEqual(portsOf("a"), [9]);
  });
});

describe("a service from a config file", () => {
  for (const id of ["db", "DB"])
    it(`a config file service replaces a differently named API service with ID ${id} and drops its checks`, async () => {
      let services: readonly ServiceDefinition[] = [];
      const config = () => ({ services, acl: { isEnabled: true } as AgentConfig["acl"] });
      const { state, registrations } = registrationsOver(new VirtualClock(), undefined, config);
      await registrations.registerService({ ...web, id });
      services = [serviceDefinition({ name: "db" })];
      await registrations.reloadAll();
      assert.deepEqual([[...state.services.keys()], [...state.checks.keys()]], [["db"], []]);
    });

  for (const id of ["web", "db"]) {
    const planted = { ...noCheck, id: "service:db", serviceId: id, ttl: 10_000, status: "passing" } as const;
    const config = () => ({ services: [{ ...web, id: "db", name: "db" }], acl: { isEnabled: true } as AgentConfig["acl"] });

    it(`a config file check inherits no status from an API service with ID ${id} on reload`, async () => {
      const { state, registrations } = registrationsOver(new VirtualClock(), undefined, config);
      await registrations.registerService({ ...web, id, checks: [planted] });
      await registrations.reloadAll();
      assert.equal(state.checks.get(planted.id)?.check.status, "critical");
    });

    it(`a config file check inherits no TTL state from an API service with ID ${id} on restart`, async () => {
      const nothing = async (): Promise<void> => {};
      const persisted: Partial<LocalPersistence> = {
        services: async () => [{ ...web, id }],
        checks: async () => [planted],
        ttlStates: async () => new Map([[planted.id, { status: "passing", output: "", expires: Number.MAX_VALUE }]]),
        forgetService: nothing,
        forgetCheck: nothing,
        saveCheck: nothing,
      };
      const { registrations } = registrationsOver(new VirtualClock(), persisted, config);
      const updated: string[] = [];
      const updateTtl = (checkId: string) => updated.push(checkId);
      const definitionOf = (checkId: string) => (checkId === planted.id ? planted : undefined);
      registrations.attach({ update: nothing, resume: nothing, definitionOf, updateTtl } as never);
      await registrations.loadAll();
      assert.deepEqual(updated, []);
    });
  }

  it("removing a service from the config also removes its API-registered sidecar", async () => {
    let services: readonly ServiceDefinition[] = [];
    const ports = { sidecarMin: 21_000, sidecarMax: 21_255 } as AgentConfig["ports"];
    const { state, registrations } = registrationsOver(new VirtualClock(), undefined, () => ({ services, ports }));
    await registrations.registerService({ ...web, sidecar: serviceDefinition({ name: "" }) });
    for (services of [[web], []]) await registrations.reloadAll();
    assert.deepEqual([...state.services.keys()], []);
  });
});
