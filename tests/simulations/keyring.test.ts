/**
 * The operator rotates the keys of three whole agents twice, while machines lose their power, and
 * disks lose data that was not durable. As the manual says, the operator repeats each step until
 * all members have carried it out. No agent may be left with a key that the others do not know.
 */
import { Agent } from "../../core/agent/agent.ts";
import { loadOrCreateNodeId } from "../../core/agent/identity.ts";
import { network } from "../../core/agent/network.ts";
import { createServer } from "../../core/agent/server/server.ts";
import { text } from "../../core/base/bytes.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import { emptySources, loadConfig } from "../../core/config/load.ts";
import type { KeyringRequest } from "../../core/interfaces/api/keyring.ts";
import { randomBelow, randomBetween } from "../../core/ports/random.ts";
import { configHost } from "../core/config/host.ts";
import type { SimHost } from "../simulator/host.ts";
import { World } from "../simulator/world.ts";
import { assert, describe, it } from "../support/harness.ts";

const seeds = Number(process.env["AGENT_SEEDS"] ?? 8);
/** The time limit for one step, with crashes during the step. */
const attemptsMax = 60;
const key = (fill: number): string => new Uint8Array(32).fill(fill).toBase64();

const sleep = (world: World, duration: Millis): Promise<void> => new Promise((resolve) => world.at(duration, () => resolve()));

async function start(host: SimHost, join: readonly string[]): Promise<Agent> {
  const { runtime } = host;
  const settings = {
    node_name: host.name,
    // There is one server. The clients take part in every change, too.
    server: host.name === "s1",
    ...(host.name === "s1" ? { bootstrap: true } : {}),
    data_dir: "/data",
    bind_addr: host.address,
    retry_join: join.filter((address) => address !== host.address),
    retry_interval: "2s",
    encrypt: key(1),
    ports: { serf_wan: -1 },
  };
  const config = await loadConfig({ ...emptySources, fragments: [JSON.stringify(settings)] }, configHost({}, [host.address]));
  const storage = await runtime.openStorage(config.dataDir);
  const nodeId = await loadOrCreateNodeId(config, storage.files, runtime.crypto, runtime.logger);
  const agent = new Agent({ runtime, storage, config, nodeId, plugins: [], createServer, network });
  await agent.start();
  return agent;
}

/** The number of repeated steps. */
async function rotate(seed: number): Promise<number> {
  const world = new World(seed);
  const random = world.random.fork("keyring");
  const hosts = ["s1", "c1", "c2"].map((name) => world.host(name));
  const addresses = hosts.map(({ address }) => address);
  world.network.faults.delayMax = 1 + randomBelow(random, 20);
  for (const host of hosts) host.disk.faults.latencyMax = 1 + randomBelow(random, 300);
  const agents: (Agent | undefined)[] = [];
  let repeated = 0;
  let done = false;

  const injectFaults = async (): Promise<void> => {
    while (!done) {
      await sleep(world, randomBetween(random, 200, 4000));
      const at = randomBelow(random, hosts.length);
      const host = hosts[at] as SimHost;
      agents[at] = undefined;
      host.crash(randomBelow(random, 2) === 0 ? "power" : "process");
      await sleep(world, randomBetween(random, 100, 3000));
      host.restart();
      agents[at] = await start(host, addresses);
    }
  };

  const step = async (operation: KeyringRequest["operation"], of: string): Promise<void> => {
    for (let attempt = 1; attempt <= attemptsMax; attempt++) {
      const request = { operation, key: of, relayFactor: 0, localOnly: false };
      // A server without power never answers, so the operator tries again.
      const lost = sleep(world, 15_000).then(() => undefined);
      const pending = agents[0]?.keyring?.run(request).catch(() => undefined);
      const [result] = (await Promise.race([pending, lost])) ?? [];
      if (result !== undefined && result.error === "" && result.nodes === hosts.length) return;
      repeated++;
      await sleep(world, randomBetween(random, 500, 3000));
    }
    throw new Error(`seed ${seed}: ${operation} does not succeed`);
  };

  await world.run(
    (async () => {
      agents.push(...(await Promise.all(hosts.map((host) => start(host, addresses)))));
      const troubled = injectFaults();
      for (const [old, fresh] of [
        [1, 2],
        [2, 3],
      ] as const) {
        await step("install", key(fresh));
        await step("use", key(fresh));
        await step("remove", key(old));
      }
      done = true;
      await troubled;
      await step("list", "");
      for (const [at, host] of hosts.entries()) {
        const members = agents[at]?.cluster.members("lan") ?? [];
        assert.deepEqual(members.map(({ name, status }) => `${name} ${status}`).sort(), ["c1 alive", "c2 alive", "s1 alive"]);
        host.crash("power");
        host.restart();
        const content = await (await host.runtime.openStorage("/data")).files.get("serf/local.keyring");
        assert.deepEqual(content === undefined ? undefined : JSON.parse(text(content)), [key(3)], `${host.name} of seed ${seed}`);
      }
    })(),
  );
  return repeated;
}

describe("the keys of three simulated agents", () => {
  it("gossip key rotation completes on all three agents despite crashes and power failures", async () => {
    let repeated = 0;
    for (let seed = 1; seed <= seeds; seed++) repeated += await rotate(seed);
    assert.ok(repeated >= seeds, `${repeated} steps were repeated in ${seeds} seeds`);
  });
});
