/** Registrations in the real file store, on a simulated disk that fails and loses power. */

import { resolve } from "node:path";
import { createCrypto } from "../../../../adapters/ports/node-api/crypto.ts";
import { NodeFileStore } from "../../../../adapters/ports/node-api/storage/files.ts";
import { createRandom, seedOf } from "../../../../adapters/ports/portable/crypto/random.ts";
import { ChecksDriver, type ChecksDriverOptions } from "../../../../core/agent/checks/driver.ts";
import { LocalState } from "../../../../core/agent/local/local.ts";
import { createLocalPersistence } from "../../../../core/agent/local/persisted.ts";
import { Registrations } from "../../../../core/agent/local/registrations.ts";
import { hasErrorCode } from "../../../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { checkDefinition, serviceDefinition } from "../../../../core/config/definitions/defaults.ts";
import { sidecarName } from "../../../../core/config/definitions/sidecar.ts";
import { unknownIdError } from "../../../../core/interfaces/api/local.ts";
import { createHooks } from "../../../../core/interfaces/plugin/hooks.ts";
import { type Random, randomBelow } from "../../../../core/ports/random.ts";
import { noMetrics } from "../../../../core/ports/telemetry.ts";
import { serviceMaintenanceId } from "../../../../core/state/catalog/model/check-ids.ts";
import { confirmDeregistration } from "../../../../plugins/http/local-access.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { silent } from "../../../support/raft-driver.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { SimulatedFileSystem } from "../../../support/simulated-file-system.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";
import { noPluginTypes } from "../checks/script.ts";

const root = resolve("/data");
const crypto = createCrypto();
const seeds = repetitions(60);
const services = ["web", "api"];
/** A TTL check of the configuration. */
const beat = checkDefinition({ id: "beat", name: "beat", ttl: 10_000 });
const config = { nodeName: "n1", services: [], checks: [beat] } as unknown as AgentConfig;

/** By the ID of a service or check: its port, notes or output. Undefined if it has none. */
type Versions = Readonly<Record<string, string | undefined>>;

interface Request {
  readonly name: string;
  readonly sets: Versions;
  /** False if it has changed nothing. */
  readonly done: Promise<unknown>;
}

/** Deregisters as the HTTP API does with ACLs. The caller takes "not found" for a success. */
function deregisterKnown(local: Registrations, kind: "service" | "check", id: string): Promise<void> {
  const permit = (): void => {
    if (!(kind === "service" ? local.services : local.checks).has(id)) throw unknownIdError(kind, id);
  };
  const deregister = () => (kind === "service" ? local.deregisterService(id, permit) : local.deregisterCheck(id, permit));
  return confirmDeregistration({ local, config }, { kind, id }, deregister).catch((error: unknown) => {
    if (!hasErrorCode(error, "not-found")) throw error;
  });
}

function randomRequest(registrations: Registrations, random: Random, version: number): Request {
  const id = services[randomBelow(random, services.length)] as string;
  const notes = String(version);
  const extra = `${id} extra`;
  const maintenance = serviceMaintenanceId(id);
  const sidecar = sidecarName(id);
  const noChecks = { [`${id} 0`]: undefined, [`${id} 1`]: undefined, [extra]: undefined, [maintenance]: undefined };
  const check = (checkId: string) => checkDefinition({ id: checkId, name: checkId, notes, ttl: 10_000 });
  const request = (name: string, sets: Versions, done: Promise<unknown>) => ({ name: `${version}: ${name} ${id}`, sets, done });
  const isOn = randomBelow(random, 2) === 0;
  switch (randomBelow(random, 9)) {
    case 0:
    case 1: {
      const own = `${id} ${randomBelow(random, 2)}`;
      const proxy = isOn ? { sidecar: serviceDefinition({ port: version }) } : {};
      const definition = serviceDefinition({ id, name: id, port: version, checks: [check(own)], ...proxy });
      const sets = { ...noChecks, [id]: notes, [own]: notes, ...(isOn && { [sidecar]: notes }) };
      return request("register", sets, registrations.registerService(definition, { replaceExistingChecks: true }));
    }
    case 2:
    case 3:
      return request(
        "deregister",
        { ...noChecks, [id]: undefined, [sidecar]: undefined },
        isOn ? registrations.deregisterService(id) : deregisterKnown(registrations, "service", id),
      );
    case 4:
      return isOn
        ? request("add a check to", { [extra]: notes }, registrations.registerCheck({ ...check(extra), serviceId: id }))
        : request("remove a check of", { [extra]: undefined }, deregisterKnown(registrations, "check", extra));
    case 5:
    case 6: {
      // Few different states, so that some updates repeat one whose write has failed.
      const status = isOn ? "passing" : "warning";
      return request(`${status} for`, { beat: `${status} ${id}` }, registrations.updateTtl("beat", status, `${status} ${id}`));
    }
    default:
      return request(
        `maintenance ${isOn} of`,
        { [maintenance]: isOn ? "on" : undefined },
        registrations.setServiceMaintenance(id, isOn, "on"),
      );
  }
}

async function finished<Result>(disk: SimulatedFileSystem, work: Promise<Result>): Promise<Result> {
  do await settle();
  while (disk.step());
  return work;
}

async function start(disk: SimulatedFileSystem, random: Random) {
  const clock = new VirtualClock();
  const state = new LocalState({ wall: () => 0 });
  const files = new NodeFileStore(root, [], disk.calls);
  const persisted = createLocalPersistence({ files, crypto, clock, logger: silent });
  const registrations = new Registrations({
    pluginTypes: noPluginTypes,
    state,
    config: () => config,
    hooks: createHooks(() => {}),
    logger: silent,
    clock,
    random,
    persisted,
  });
  const onResult: ChecksDriverOptions["onResult"] = (...result) => registrations.onCheckResult(...result);
  const ports = {
    clock,
    random,
    logger: silent,
    metrics: noMetrics,
    localState: state,
    nodeName: "n1",
    outputMaxSize: () => 100,
  };
  const runner = new ChecksDriver({ ...ports, pluginTypes: noPluginTypes, onResult } as unknown as ChecksDriverOptions);
  // Only TTL checks run here, so the checks of sidecars need no network.
  const add = runner.add.bind(runner);
  registrations.attach(Object.assign(runner, { add: (check: typeof beat) => void (check.ttl > 0 && add(check)) }));
  disk.failurePercent = 0;
  await finished(disk, files.sweep());
  await finished(disk, registrations.loadAll());
  const found: Versions = Object.fromEntries([
    ...Array.from(state.services, ([id, { service }]) => [id, String(service.port)]),
    // The checks of sidecars have no notes.
    ...[...state.checks].flatMap(([id, { check }]) => (check.notes === "" ? [] : [[id, check.notes]])),
    ...[state.checks.get("beat")?.check.output].flatMap((output) => (output ? [["beat", output]] : [])),
  ]);
  return { registrations, persisted, found, clock };
}

/** Makes overlapping requests, and stops at any step. Returns them with their outcomes so far. */
async function serve(registrations: Registrations, disk: SimulatedFileSystem, random: Random, firstVersion: number) {
  const history: (Request & { isAcknowledged: boolean })[] = [];
  for (let rounds = 1 + randomBelow(random, 8); rounds > 0; rounds--) {
    for (let count = 1 + randomBelow(random, 3); count > 0; count--) {
      const request = { ...randomRequest(registrations, random, firstVersion + history.length), isAcknowledged: false };
      history.push(request);
      request.done.then(
        (result) => Object.assign(request, { isAcknowledged: result !== false }),
        () => {},
      );
    }
    await settle();
    for (let steps = randomBelow(random, 2) === 0 ? randomBelow(random, 40) : 1000; steps > 0 && disk.step(); steps--)
      await settle();
  }
  return history;
}

/** A request that was not acknowledged may have taken effect or not. */
async function checkRestarts(seed: number, failurePercent: number): Promise<void> {
  const random = createRandom(seedOf(seed));
  const disk = new SimulatedFileSystem(random, root);
  let agent = await start(disk, random);
  for (let boot = 1; boot <= 6; boot++) {
    const before = agent.found;
    disk.failurePercent = failurePercent;
    const history = await serve(agent.registrations, disk, random, 100 * boot);
    if (randomBelow(random, 3) === 0) disk.kill();
    else disk.powerFailure();
    agent = await start(disk, random);
    const { found } = agent;
    const requests = history.map(({ name, isAcknowledged }) => (isAcknowledged ? name : `(${name})`));
    const details = `seed ${seed}: ${JSON.stringify({ before, requests, found })}`;
    for (const id of Object.keys(Object.assign({}, before, ...history.map(({ sets }) => sets)))) {
      let allowed = [before[id]];
      for (const { sets, isAcknowledged } of history) if (id in sets) allowed = [...(isAcknowledged ? [] : allowed), sets[id]];
      assert.ok(allowed.includes(found[id]), `${id} is wrong, ${details}`);
    }
    for (const id of services)
      if (id in found) assert.ok(`${id} 0` in found || `${id} 1` in found, `${id} lacks its check, ${details}`);
      else assert.ok(!(sidecarName(id) in found), `${id} has left its sidecar, ${details}`);
  }
}

function registerWeb(registrations: Registrations, checkId: string): Promise<void> {
  const checks = [checkDefinition({ id: checkId, name: checkId, ttl: 10_000 })];
  return registrations.registerService(serviceDefinition({ name: "web", checks }), { replaceExistingChecks: true });
}

type Act = (agent: Awaited<ReturnType<typeof start>>) => Promise<unknown>;

/** Starts with the service "web" and its check "old". Interrupts `act` once after each step. */
async function atEveryStep(
  prepare: Act,
  act: Act,
  interrupt: (disk: SimulatedFileSystem, random: Random) => Promise<void>,
): Promise<void> {
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const random = createRandom(seedOf(steps));
    const disk = new SimulatedFileSystem(random, root);
    const agent = await start(disk, random);
    await finished(disk, registerWeb(agent.registrations, "old"));
    await finished(disk, prepare(agent));
    void act(agent);
    await settle();
    for (let step = 0; step < steps && !isDone; step++) {
      isDone = !disk.step();
      await settle();
    }
    await interrupt(disk, random);
  }
}

describe("an agent that loses power or is killed at any moment", () => {
  it("acknowledged registrations survive power loss or a kill, and no service loses its checks", async () => {
    for (let seed = 0; seed < seeds; seed++) await checkRestarts(seed, 0);
  });

  it("acknowledged registrations survive power loss or a kill when writes and fsyncs also fail", async () => {
    for (let seed = 0; seed < seeds; seed++) await checkRestarts(seed, 6);
  });

  it("power loss during a check's deregistration leaves no orphaned TTL state", () =>
    atEveryStep(
      ({ persisted }) => persisted.saveTtlState("old", "passing", "", 10_000),
      ({ registrations }) => registrations.deregisterCheck("old"),
      async (disk, random) => {
        disk.powerFailure();
        const { registrations, persisted } = await start(disk, random);
        assert.ok(registrations.checks.has("old") || (await finished(disk, persisted.ttlStates())).size === 0);
      },
    ));

  it("a check that one write batch replaces and re-adds survives power loss at any step", () =>
    atEveryStep(
      async () => {},
      ({ registrations }) => Promise.all(["new", "old"].map((id) => registerWeb(registrations, id))),
      async (disk, random) => {
        disk.powerFailure();
        assert.ok((await start(disk, random)).registrations.checks.has("old"));
      },
    ));

  it("registrations that an agent loads after a kill survive a later power loss", () =>
    atEveryStep(
      async () => {},
      ({ registrations }) => registrations.registerService(serviceDefinition({ name: "api" })),
      async (disk, random) => {
        disk.kill();
        const { found } = await start(disk, random);
        disk.powerFailure();
        assert.deepEqual((await start(disk, random)).found, found);
      },
    ));
});

describe("a request that is repeated after the disk has failed", () => {
  it("a maintenance request retried after a disk failure is acknowledged only once it is durable", async () => {
    const random = createRandom(seedOf(0));
    const disk = new SimulatedFileSystem(random, root);
    const { registrations } = await start(disk, random);
    const enable = (): Promise<void> => registrations.setNodeMaintenance(true, "on");
    disk.failurePercent = 100;
    for (const _ of ["first", "repeated"]) await finished(disk, assert.rejects(enable(), { code: "storage-failed" }));
    disk.failurePercent = 0;
    await finished(disk, enable());
    disk.powerFailure();
    assert.deepEqual((await start(disk, random)).found, { _node_maintenance: "on" });
  });
});

/** Has the service "web" with the passing check "old", and a disk that fails from now on. */
async function withBrokenDisk() {
  const random = createRandom(seedOf(0));
  const disk = new SimulatedFileSystem(random, root);
  const agent = await start(disk, random);
  await finished(disk, registerWeb(agent.registrations, "old"));
  await finished(disk, agent.registrations.updateTtl("old", "passing", ""));
  disk.failurePercent = 100;
  const fails = (request: Promise<unknown>, message: RegExp) =>
    finished(disk, assert.rejects(request, { code: "storage-failed", message }));
  const restarted = async (): Promise<Registrations> => {
    disk.powerFailure();
    return (await start(disk, random)).registrations;
  };
  return { ...agent, disk, fails, restarted };
}

describe("an agent whose disk fails", () => {
  const inEffect = /The change is in effect, but a restart may undo it/;

  it("a TTL update on a failing disk takes effect, returns an error and is persisted after recovery", async () => {
    const { registrations, disk, clock, fails, restarted } = await withBrokenDisk();
    for (const _ of ["first", "repeated"]) await fails(registrations.updateTtl("old", "warning", "slow"), inEffect);
    assert.equal(registrations.checks.get("old")?.check.status, "warning");
    assert.match(registrations.writeFailure ?? "", /Cannot write/);
    disk.failurePercent = 0;
    await finished(disk, clock.advance(1000));
    await finished(disk, settle());
    assert.equal(registrations.writeFailure, undefined);
    assert.equal((await restarted()).checks.get("old")?.check.status, "warning");
  });

  it("a repeated deregistration on a failing disk returns storage-failed, and stop deletes the file", async () => {
    const { registrations, disk, fails, restarted } = await withBrokenDisk();
    for (const _ of ["first", "repeated"]) await fails(deregisterKnown(registrations, "service", "web"), inEffect);
    await fails(deregisterKnown(registrations, "check", "old"), inEffect);
    disk.failurePercent = 0;
    await finished(disk, registrations.stop());
    assert.equal((await restarted()).services.size, 0);
  });

  it("a deregistration that failed on disk stays pending after 300 other failed changes", async () => {
    const { registrations, disk, fails, restarted } = await withBrokenDisk();
    await fails(registrations.deregisterService("web"), inEffect);
    const others = Array.from({ length: 300 }, () => registrations.setNodeMaintenance(true, "").catch(() => {}));
    await finished(disk, Promise.all(others));
    await fails(registrations.deregisterService("web"), inEffect);
    disk.failurePercent = 0;
    await finished(disk, registrations.deregisterService("web"));
    assert.equal((await restarted()).services.size, 0);
  });

  it("a new service registration on a failing disk is rolled back and fails every request for it", async () => {
    const { registrations, fails } = await withBrokenDisk();
    const register = () => fails(registrations.registerService(serviceDefinition({ name: "api" })), /Nothing was registered/);
    await Promise.all([register(), register()]);
    assert.deepEqual([...registrations.services.keys()], ["web"]);
  });

  it("a deregistration succeeds on a failing disk when there is no file to delete", async () => {
    const { registrations, disk } = await withBrokenDisk();
    await finished(disk, Promise.all([registrations.deregisterCheck("beat"), registrations.deregisterService("unknown")]));
  });
});
