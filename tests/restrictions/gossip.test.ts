/** Who may become a member, and what members may ask of each other. */
import { assert, describe } from "../support/harness.ts";
import type { Settings } from "./configured-agent.ts";
import { itForEach, itInSimulation, type SimulatedAgent, type Simulation } from "./simulated-agents.ts";

const keyOf = (fill: number): string => new Uint8Array(32).fill(fill).toBase64();
const encrypt = `encrypt = "${keyOf(1)}"`;

/** Lets a new server with `settings` join both pools of `server`. Returns those that admit it. */
async function poolsThatAdmit(simulation: Simulation, server: SimulatedAgent, settings: Settings): Promise<string[]> {
  const name = `joiner-${simulation.agents.length}`;
  const joiner = simulation.add(name, "server = true", []);
  await joiner.restart(settings);

  // A server that is in the LAN pool is invited to the WAN pool, so the WAN pool comes first.
  const pools: string[] = [];
  for (const [pool, port] of [
    ["wan", 8302],
    ["lan", 8301],
  ] as const) {
    await Promise.allSettled([joiner.agent.cluster.join([`${server.host.address}:${port}`], pool)]);
    await simulation.pass(10);
    if (server.agent.cluster.members(pool).some((member) => member.name.startsWith(name))) pools.unshift(pool);
  }
  await joiner.stop();
  return pools;
}

const both = ["lan", "wan"];
const listPools = (pools: readonly string[]): string => pools.join(" and ") || "no pool";

describe("gossip encryption", () => {
  itForEach(
    (pools) => `a server admits an agent without a key to ${listPools(pools)}`,
    [
      [encrypt, []],
      [[encrypt, "disable_keyring_file = true encrypt_verify_outgoing = false"], []],
      [[encrypt, "encrypt_verify_incoming = false"], both],
    ],
    async (simulation, settings) => poolsThatAdmit(simulation, await simulation.startServer(settings, []), ""),
  );

  itInSimulation("an agent with a key gossips in plain text only with encrypt_verify_outgoing = false", async (simulation) => {
    const keyless = await simulation.startServer("", []);
    assert.deepEqual(await poolsThatAdmit(simulation, keyless, [encrypt, "encrypt_verify_incoming = false"]), []);
    assert.deepEqual(await poolsThatAdmit(simulation, keyless, [encrypt, "encrypt_verify_outgoing = false"]), both);
  });

  itForEach(
    (pools) => `a server that restarts without \`encrypt\` admits an agent without a key to ${listPools(pools)}`,
    [
      ["", []],
      ["disable_keyring_file = true", both],
    ],
    async (simulation, settings) => {
      const server = await simulation.startServer([encrypt, settings].flat(), []);
      await server.restart("");
      return poolsThatAdmit(simulation, server, "");
    },
  );

  itInSimulation("a removed gossip key stays refused after a restart, although `encrypt` names it", async (simulation) => {
    const server = await simulation.startServer(encrypt);
    await server.call("/v1/operator/keyring", { method: "POST", body: { Key: keyOf(2) } });
    await server.call("/v1/operator/keyring", { method: "PUT", body: { Key: keyOf(2) } });
    await server.call("/v1/operator/keyring", { method: "DELETE", body: { Key: keyOf(1) } });
    assert.deepEqual(await poolsThatAdmit(simulation, server, encrypt), []);

    await server.restart(encrypt);
    assert.deepEqual(await poolsThatAdmit(simulation, server, encrypt), []);
    assert.deepEqual(await poolsThatAdmit(simulation, server, `encrypt = "${keyOf(2)}"`), both);
  });
});

describe("the allowed networks of gossip", () => {
  itForEach(
    (pools) => `a server admits 10.0.0.2 to ${listPools(pools)}`,
    [
      ['serf_lan_allowed_cidrs = ["10.0.0.1/32"]', ["wan"]],
      ['serf_wan_allowed_cidrs = ["10.0.0.1/32"] serf_lan_allowed_cidrs = ["10.0.0.0/30"]', ["lan"]],
    ],
    async (simulation, settings) => poolsThatAdmit(simulation, await simulation.startServer(settings, []), ""),
  );
});

describe("requests of other agents", () => {
  itForEach(
    (runs) => `an agent ${runs ? "runs" : "ignores"} the command of \`consul exec\``,
    [
      ["", false],
      ["disable_remote_exec = false", true],
    ],
    async (simulation, settings) => {
      const server = await simulation.startServer(settings);
      const { ID: Session } = await server.call<{ ID: string }>("/v1/session/create", { body: {} });
      await server.call(`/v1/kv/_rexec/${Session}/job?acquire=${Session}`, { body: { Command: "uptime" } });
      await server.call("/v1/event/fire/_rexec", { body: { Prefix: "_rexec", Session } });
      await simulation.pass(100);
      return server.commands.length > 0;
    },
  );

  itInSimulation("disable_remote_repair refuses other agents from the start, and follows each reload", async (simulation) => {
    const server = await simulation.startServer();
    const client = await simulation.startClient("disable_remote_repair = true");
    const repair = () => server.status("/v1/agent/on/client-2/maintenance?enable=true", { method: "PUT" });
    assert.equal(await repair(), 403);

    await client.assertAfterReloads(
      [
        ["disable_remote_repair = false", 200],
        ["disable_remote_repair = true", 403],
        ["", 200],
      ],
      repair,
    );
  });
});
