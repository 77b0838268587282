import { createCrypto } from "../../../../adapters/node-api/crypto.ts";
import { CentralConfig } from "../../../../core/agent/local/central-config.ts";
import { serviceFields } from "../../../../core/agent/local/definition.ts";
import { LocalState } from "../../../../core/agent/local/local.ts";
import { createLocalPersistence } from "../../../../core/agent/local/persisted.ts";
import { serviceDefinition } from "../../../../core/config/definitions/defaults.ts";
import type { JsonObject } from "../../../../core/types/json.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

/** An agent with the proxy "p", whose servers speak only at `respond`. */
async function agentOn(disk = new Map<string, Uint8Array>()) {
  const clock = new VirtualClock();
  const state = new LocalState(clock);
  const files = {
    list: async () => [...disk.keys()],
    get: async (name: string) => disk.get(name),
    put: async (name: string, bytes: Uint8Array) => disk.set(name, bytes),
    delete: async (name: string) => disk.delete(name),
  };
  const watches = new Map<(found: object) => void, string>();
  function follow({ name }: { name: string }, { token }: { token: string }, onResult: (found: object) => void) {
    watches.set(onResult, `${name} as ${token}`);
    return () => watches.delete(onResult);
  }
  const tokens = new Map([["default", "first"]]);
  const persisted = createLocalPersistence({ files, crypto: createCrypto(), clock } as never);
  const central = new CentralConfig({ state, clock, tokens, persisted, cache: { follow } } as never);
  function register(DestinationServiceName = "web"): void {
    const proxy = { DestinationServiceName, Config: { own: 1 } };
    state.setService({ ...serviceFields(serviceDefinition({ id: "p", name: "p" })), kind: "connect-proxy", proxy }, "");
  }
  async function respond(ProxyConfig: JsonObject, meta = { knownLeader: true, index: 9 }): Promise<void> {
    for (const onResult of watches.keys()) onResult({ result: { ProxyConfig }, meta });
    await settle();
  }
  await central.load();
  register();
  central.start();
  await settle();
  const config = () => state.services.get("p")?.service.proxy?.["Config"];
  return { central, state, clock, disk, tokens, watches, register, respond, config };
}

describe("the central defaults of a proxy", () => {
  it("central proxy defaults do not override local settings and disappear when deleted", async () => {
    const { respond, config } = await agentOn();
    await respond({ own: 2, a: 1 });
    assert.deepEqual(config(), { own: 1, a: 1 });
    await respond({});
    assert.deepEqual(config(), { own: 1 });
  });

  it("fetching central proxy defaults delays a registration by at most 2s", async () => {
    const { central, clock } = await agentOn();
    const isSettled = () => Promise.race([central.settled().then(() => true), settle().then(() => false)]);
    assert.equal(await isSettled(), false);
    await clock.advance(2000);
    assert.equal(await isSettled(), true);
  });

  it("central proxy defaults survive a reload and a leaderless restart, and are deleted with the proxy", async () => {
    const { respond, config, state, register, disk, watches } = await agentOn();
    await respond({ a: 1 });
    state.removeService("p");
    register();
    await settle();
    assert.deepEqual(config(), { own: 1, a: 1 });
    const restarted = await agentOn(disk);
    await restarted.respond({}, { knownLeader: false, index: 1 });
    assert.deepEqual(restarted.config(), { own: 1, a: 1 });
    state.removeService("p");
    await settle();
    assert.deepEqual([disk.size, watches.size], [0, 0]);
  });

  it("central proxy defaults are refetched when the token or the destination changes", async () => {
    const { central, respond, config, register, tokens, watches } = await agentOn();
    await respond({ a: 1 });
    tokens.set("default", "second");
    central.refresh();
    await settle();
    assert.deepEqual([...watches.values()], ["web as second"]);
    register("db");
    await settle();
    assert.deepEqual([[...watches.values()], config()], [["db as second"], { own: 1 }]);
  });
});
