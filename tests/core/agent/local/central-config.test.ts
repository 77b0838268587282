import { createCrypto } from "../../../../adapters/ports/node-api/crypto.ts";
import { CentralConfig } from "../../../../core/agent/local/central-config.ts";
import { serviceFields } from "../../../../core/agent/local/definition.ts";
import { LocalState } from "../../../../core/agent/local/local.ts";
import { createLocalPersistence } from "../../../../core/agent/local/persisted.ts";
import { utf8 } from "../../../../core/base/bytes.ts";
import type { JsonObject } from "../../../../core/base/types/json.ts";
import { serviceDefinition } from "../../../../core/config/definitions/defaults.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { RaisedWarnings } from "../../../support/raised-warnings.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";
import { isSettled, loggerInto, service, startAgent } from "./fixture.ts";

/** An agent with the proxy "p", whose servers speak only at `respond`. */
async function agentOn(disk = new Map<string, Uint8Array>()) {
  const clock = new VirtualClock();
  const state = new LocalState(clock);
  const files = {
    list: async (prefix: string) => [...disk.keys()].filter((name) => name.startsWith(prefix)),
    get: async (name: string) => disk.get(name),
    put: async (name: string, bytes: Uint8Array) => disk.set(name, bytes),
    delete: async (name: string) => disk.delete(name),
  };
  const watches = new Map<(found: object) => void, string>();
  const log = [] as string[];
  const onErrors = [] as ((error: Error) => void)[];
  const logger = loggerInto(log);
  function follow(
    { kind, name }: Record<string, string>,
    { token, consistency }: Record<string, string>,
    onResult: (found: object) => void,
    onError: (error: Error) => void,
  ) {
    assert.deepEqual([kind, consistency], ["serviceConfig", "default"]);
    onErrors.push(onError);
    watches.set(onResult, `${name} as ${token}`);
    return () => watches.delete(onResult);
  }
  const tokens = new Map([["default", "first"]]);
  const persisted = createLocalPersistence({ files, crypto: createCrypto(), clock, logger } as never);
  const warnings = new RaisedWarnings();
  const central = new CentralConfig({ state, clock, logger, warnings, tokens, persisted, cache: { follow } } as never);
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
  await settle();
  assert.equal(watches.size, 0, "nothing is read before the start");
  central.start();
  await settle();
  const config = () => state.services.get("p")?.service.proxy?.["Config"];
  return { central, state, clock, disk, tokens, watches, register, respond, config, files, log, warnings, onErrors };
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
    assert.equal(await isSettled(central.settled()), false);
    await clock.advance(2000);
    assert.equal(await isSettled(central.settled()), true);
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

  for (const event of ["a result", "an error", "the agent's stop"])
    it(`${event} ends a registration's wait for central proxy defaults`, async () => {
      const { central, respond, register, onErrors } = await agentOn();
      await respond({});
      register("db");
      const settled = central.settled();
      assert.equal(await isSettled(settled), false);
      if (event === "a result") await respond({});
      else if (event === "an error") onErrors[1]?.(new Error("denied"));
      else central.stop();
      assert.equal(await isSettled(settled), true);
    });

  it("a stopped agent follows no central proxy defaults", async () => {
    const { central, register, watches } = await agentOn();
    central.stop();
    register("db");
    await settle();
    assert.equal(watches.size, 0);
  });

  it("a repeated error in reading central proxy defaults is logged once until a read succeeds", async () => {
    const { respond, onErrors, log } = await agentOn();
    for (const message of ["a", "a", "b", "", "b"]) await (message ? onErrors[0]?.(new Error(message)) : respond({}));
    assert.equal(log.map((line) => line.at(-1)).join(""), "abb");
  });

  it("central proxy defaults count if they are the first, or their server has a leader or a state", async () => {
    const { respond, config } = await agentOn();
    for (const [a, knownLeader, index] of [
      [1, false, 1],
      [2, true, 1],
      [3, false, 2],
    ] as const) {
      await respond({ a }, { knownLeader, index });
      assert.deepEqual(config(), { own: 1, a });
    }
  });

  it("unchanged central proxy defaults cause no write and no new query, and a failed write is logged", async () => {
    const { respond, state, files, log, onErrors } = await agentOn();
    await respond({ a: 1 });
    const { version } = state;
    files.put = () => Promise.reject(new Error("no space"));
    await respond({ a: 1 });
    assert.deepEqual([state.version, log, onErrors.length], [version, [], 1]);
    await respond({ a: 2 });
    assert.match(log.join(), /^error .*no space/);
  });

  for (const end of ["a read succeeds", "the proxy is removed"])
    it(`a failed read of central defaults raises service-defaults-unavailable until ${end}`, async () => {
      const { respond, state, warnings, onErrors } = await agentOn();
      onErrors[0]?.(new Error("Permission denied"));
      assert.deepEqual(warnings.names, ["service-defaults-unavailable p"]);
      if (end === "a read succeeds") await respond({});
      else state.removeService("p");
      await settle();
      assert.deepEqual(warnings.names, []);
    });

  it("a proxy that becomes a plain service loses its central defaults, and follows them again as a proxy", async () => {
    const { respond, state, config, watches, register } = await agentOn();
    await respond({ a: 1 });
    state.setService(serviceFields(service("web", { id: "p" })), "");
    await settle();
    assert.deepEqual([config(), watches.size], [undefined, 0]);
    register();
    await settle();
    assert.deepEqual([config(), watches.size], [{ own: 1 }, 1]);
  });

  it("only a gateway from a file reads its central defaults with the agent token", async () => {
    const { state, tokens, watches } = await agentOn();
    tokens.set("default", "").set("agent", "agent");
    for (const name of ["file", "api"])
      state.setService(serviceFields(service(name, { kind: "mesh-gateway" })), "", name === "file");
    await settle();
    assert.deepEqual([...watches.values()].slice(1), ["file as agent", "api as "]);
  });

  for (const kind of ["connect-proxy", "mesh-gateway"] as const)
    it(`a ${kind} with central defaults keeps its token, and a reload removes it only if it came from a file`, async () => {
      const proxy = kind === "connect-proxy" ? { DestinationServiceName: "web" } : {};
      const define = (name: string) => service(name, { kind, proxy, token: `${name}-token` });
      const { local, state, clock, servers, reload } = await startAgent({ services: [define("file")] });
      await local.registerService(define("api"));
      const watches = new Set<(found: object) => void>();
      function follow(_query: object, _options: object, onResult: (found: object) => void) {
        watches.add(onResult);
        return () => watches.delete(onResult);
      }
      const central = new CentralConfig({ state, clock, logger: loggerInto([]), tokens: new Map(), cache: { follow } } as never);
      await central.load();
      central.start();
      await settle();
      servers.writes.length = 0;
      for (const onResult of watches) onResult({ result: { ProxyConfig: { a: 1 } }, meta: { knownLeader: true, index: 9 } });
      await clock.advance(10_000);
      assert.deepEqual(
        servers.info?.services.map((each) => each.proxy?.["Config"]),
        [{ a: 1 }, { a: 1 }],
      );
      assert.deepEqual(servers.writes.sort(), ["register api as api-token", "register file as file-token"]);
      await reload({ services: [] });
      assert.equal(servers.rows, "api");
    });

  const Defaults = { ProxyConfig: { a: 1 }, UpstreamConfigs: { db: {} } };
  for (const [name, file, expected, filesLeft] of [
    ["that Consul 1.8 wrote are used", { ServiceID: "p", Defaults }, { own: 1, a: 1 }, 1],
    ["of another destination are ignored", { ServiceID: "p", ServiceName: "db", Defaults }, { own: 1 }, 1],
    ["of a removed proxy are deleted", { ServiceID: "gone", Defaults }, { own: 1 }, 0],
    ["without content are left alone", { ServiceID: "gone", Defaults: 1 }, { own: 1 }, 1],
  ] as const)
    it(`persisted proxy defaults ${name}`, async () => {
      const { config, disk } = await agentOn(new Map([[`services/configs/${"0".repeat(64)}`, utf8(JSON.stringify(file))]]));
      assert.deepEqual([config(), disk.size], [expected, filesLeft]);
    });
});
