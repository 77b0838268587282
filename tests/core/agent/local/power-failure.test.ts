/** Registrations in the real file store, on a simulated disk that fails and loses power. */
import { resolve } from "node:path";
import { createCrypto } from "../../../../adapters/node-api/crypto.ts";
import { NodeFileStore } from "../../../../adapters/node-api/files.ts";
import { createRandom, seedOf } from "../../../../adapters/shared/random.ts";
import { LocalState } from "../../../../core/agent/local/local.ts";
import { createPersisted } from "../../../../core/agent/local/persisted.ts";
import { Registrations } from "../../../../core/agent/local/registrations.ts";
import { serviceMaintenanceId } from "../../../../core/catalog/model/check-ids.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { checkDefinition, serviceDefinition } from "../../../../core/definitions/defaults.ts";
import { sidecarName } from "../../../../core/definitions/sidecar.ts";
import { createHooks } from "../../../../core/plugin/hooks.ts";
import { below, type Random } from "../../../../core/ports/random.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { silent } from "../../../support/raft-driver.ts";
import { SimulatedFileSystem } from "../../../support/simulated-file-system.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

const root = resolve("/data");
const crypto = createCrypto();
const seeds = 60;
const services = ["web", "api"];

/** By the ID of a service or check: its port or its notes. Undefined if it is not registered. */
type Versions = Readonly<Record<string, string | undefined>>;

interface Request {
  readonly name: string;
  readonly sets: Versions;
  /** False if it has changed nothing. */
  readonly done: Promise<unknown>;
}

function randomRequest(registrations: Registrations, random: Random, version: number): Request {
  const id = services[below(random, services.length)] as string;
  const [notes, extra, maintenance, sidecar] = [String(version), `${id} extra`, serviceMaintenanceId(id), sidecarName(id)];
  const noChecks = { [`${id} 0`]: undefined, [`${id} 1`]: undefined, [extra]: undefined, [maintenance]: undefined };
  const check = (checkId: string) => checkDefinition({ id: checkId, name: checkId, notes, ttl: 10_000 });
  const request = (name: string, sets: Versions, done: Promise<unknown>) => ({ name: `${version}: ${name} ${id}`, sets, done });
  const isOn = below(random, 2) === 0;
  switch (below(random, 7)) {
    case 0:
    case 1: {
      const own = `${id} ${below(random, 2)}`;
      const proxy = isOn ? { sidecar: serviceDefinition({ port: version }) } : {};
      const definition = serviceDefinition({ id, name: id, port: version, checks: [check(own)], ...proxy });
      const sets = { ...noChecks, [id]: notes, [own]: notes, ...(isOn && { [sidecar]: notes }) };
      return request("register", sets, registrations.registerService(definition, { replaceExistingChecks: true }));
    }
    case 2:
    case 3:
      return request("deregister", { ...noChecks, [id]: undefined, [sidecar]: undefined }, registrations.deregisterService(id));
    case 4:
      return isOn
        ? request("add a check to", { [extra]: notes }, registrations.registerCheck({ ...check(extra), serviceId: id }))
        : request("remove a check of", { [extra]: undefined }, registrations.deregisterCheck(extra));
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
  const [clock, state, files] = [new VirtualClock(), new LocalState({ wall: () => 0 }), new NodeFileStore(root, [], disk.calls)];
  const persisted = createPersisted({ files, crypto, clock, logger: silent });
  const registrations = new Registrations({
    state,
    config: () => ({ nodeName: "n1", services: [], checks: [] }) as unknown as AgentConfig,
    hooks: createHooks(() => {}),
    logger: silent,
    clock,
    random,
    persisted,
  });
  disk.failurePercent = 0;
  await finished(disk, files.sweep());
  await finished(disk, registrations.loadAll());
  const found: Versions = Object.fromEntries([
    ...Array.from(state.services, ([id, { service }]) => [id, String(service.port)]),
    // The checks of sidecars have no notes.
    ...[...state.checks].flatMap(([id, { check }]) => (check.notes === "" ? [] : [[id, check.notes]])),
  ]);
  return { registrations, persisted, found };
}

/** Makes overlapping requests, and stops at any step. Returns them with their outcomes so far. */
async function serve(registrations: Registrations, disk: SimulatedFileSystem, random: Random, firstVersion: number) {
  const history: (Request & { isAcknowledged: boolean })[] = [];
  for (let rounds = 1 + below(random, 8); rounds > 0; rounds--) {
    for (let count = 1 + below(random, 3); count > 0; count--) {
      const request = { ...randomRequest(registrations, random, firstVersion + history.length), isAcknowledged: false };
      history.push(request);
      request.done.then(
        (result) => Object.assign(request, { isAcknowledged: result !== false }),
        () => {},
      );
    }
    await settle();
    for (let steps = below(random, 2) === 0 ? below(random, 40) : 1000; steps > 0 && disk.step(); steps--) await settle();
  }
  return history;
}

/** A request that was not acknowledged may have taken effect or not. */
async function checkRestarts(seed: number, failurePercent: number): Promise<void> {
  const random = createRandom(seedOf(seed));
  const disk = new SimulatedFileSystem(random, root);
  let agent = await start(disk, random);
  for (let life = 1; life <= 6; life++) {
    const before = agent.found;
    disk.failurePercent = failurePercent;
    const history = await serve(agent.registrations, disk, random, 100 * life);
    if (below(random, 3) === 0) disk.kill();
    else disk.powerFailure();
    agent = await start(disk, random);
    const { found } = agent;
    const requests = history.map(({ name, isAcknowledged }) => (isAcknowledged ? name : `(${name})`));
    const story = `seed ${seed}: ${JSON.stringify({ before, requests, found })}`;
    for (const id of Object.keys(Object.assign({}, before, ...history.map(({ sets }) => sets)))) {
      let allowed = [before[id]];
      for (const { sets, isAcknowledged } of history) if (id in sets) allowed = [...(isAcknowledged ? [] : allowed), sets[id]];
      assert.ok(allowed.includes(found[id]), `${id} is wrong, ${story}`);
    }
    for (const id of services)
      if (id in found) assert.ok(`${id} 0` in found || `${id} 1` in found, `${id} lacks its check, ${story}`);
      else assert.ok(!(sidecarName(id) in found), `${id} has left its sidecar, ${story}`);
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
  it("keeps what it has acknowledged, and no service without its checks", async () => {
    for (let seed = 0; seed < seeds; seed++) await checkRestarts(seed, 0);
  });

  it("does so also if writes and syncs have failed", async () => {
    for (let seed = 0; seed < seeds; seed++) await checkRestarts(seed, 6);
  });

  it("keeps no TTL state without its check, which a later check with that ID would inherit", () =>
    atEveryStep(
      ({ persisted }) => persisted.saveTtlState("old", "passing", "", 10_000),
      ({ registrations }) => registrations.deregisterCheck("old"),
      async (disk, random) => {
        disk.powerFailure();
        const { registrations, persisted } = await start(disk, random);
        assert.ok(registrations.checks.has("old") || (await finished(disk, persisted.ttlStates())).size === 0);
      },
    ));

  it("keeps a check that one group has replaced and brought back", () =>
    atEveryStep(
      async () => {},
      ({ registrations }) => Promise.all(["new", "old"].map((id) => registerWeb(registrations, id))),
      async (disk, random) => {
        disk.powerFailure();
        assert.ok((await start(disk, random)).registrations.checks.has("old"));
      },
    ));

  it("keeps what it has found after it was killed, because later requests build on that", () =>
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
  it("is acknowledged only when the change is on the disk, although the memory has it already", async () => {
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
