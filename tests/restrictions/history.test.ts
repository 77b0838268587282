/** Who may read the changes of the catalog, and which old values the servers keep. */
import { after, before } from "node:test";
import { managementSecret } from "../support/acl.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { createToken, type Json, MemoryCluster, manage, saveAndRestore, send } from "./memory-cluster.ts";
import { itInSimulation, type SimulatedAgent } from "./simulated-agents.ts";

describe("the changes that a token sees", () => {
  const cluster = new MemoryCluster();
  let server: AgentHandle;

  before(async () => {
    server = await cluster.startServer("server", { acl: { enable_key_list_policy: true } });
    await manage(server, "PUT kv/data/some-key");
    await register({ ID: "1", Service: "some-service" });
    await manage(server, "PUT session/create", { Name: "some-session", Node: "db-1", Checks: [] });
  });
  after(() => cluster.stop());

  const register = (Service: object) => manage(server, "PUT catalog/register", { Node: "db-1", Address: "10.9.0.1", Service });

  async function changesFor(rules: string, query = ""): Promise<string> {
    const { SecretID } = await createToken(server, rules);
    const { status, body } = await send(server, SecretID, `GET changes?${query}`);
    assert.equal(status, 200);
    return JSON.stringify(body);
  }

  const everything = ["key_prefix::list", "node_prefix::read", "service_prefix::read", "session_prefix::read"];
  const without = (rule: string): string => everything.filter((other) => other !== rule).join(" ");

  for (const [rules, expected] of [
    [everything.join(" "), ["some-key", "some-service", "some-session"]],
    [without("key_prefix::list"), ["some-service", "some-session"]],
    [`${without("key_prefix::list")} key_prefix::read`, ["some-service", "some-session"]],
    [without("node_prefix::read"), ["some-key", "some-session"]],
    [without("service_prefix::read"), ["some-key", "some-session"]],
    [without("session_prefix::read"), ["some-key", "some-service"]],
  ] as const)
    it(`with enable_key_list_policy, /v1/changes shows a token with ${rules} only ${expected.join(", ")}`, async () => {
      for (const query of ["", "after=state"]) {
        const names = (await changesFor(rules, query)).match(/some-\w+/g);
        assert.deepEqual([...new Set(names)].sort(), expected, query);
      }
    });

  it("the change of a renamed service shows only the side that the token may read", async () => {
    await register({ ID: "2", Service: "name-before" });
    await register({ ID: "2", Service: "name-after" });
    for (const name of ["name-before", "name-after"]) {
      const names = (await changesFor(`node_prefix::read service:${name}:read`)).match(/name-\w+/g);
      assert.deepEqual([...new Set(names)], [name]);
    }
  });

  it("agent.changes reads with its own token, and not with the agent's default token", async () => {
    await using ownCluster = new MemoryCluster();
    const agent = await ownCluster.startServer("server", {
      acl: { tokens: { initial_management: managementSecret, default: managementSecret } },
    });
    for (const key of ["hidden", "shown"]) await manage(agent, `PUT kv/${key}`);
    const { SecretID } = await createToken(agent, "key:shown:read");

    const changes = agent.api.changes({ kinds: ["key"], token: SecretID });
    const { value } = await changes.next();
    await changes.return?.();
    assert.equal(value.after.key, "shown");
  });

  it("a prefix that is excepted from KV history keeps no old values, also after a restore", async () => {
    await manage(server, "PUT operator/kv-history?prefix=team/");
    await manage(server, "DELETE operator/kv-history?prefix=team/secrets/");
    await saveAndRestore(server);

    const counts: number[] = [];
    for (const key of ["team/a", "team/secrets/a"]) {
      for (const value of ["old", "new"]) await manage(server, `PUT kv/${key}`, value);
      counts.push((await manage(server, `GET kv/${key}?history`)).length);
    }
    assert.deepEqual(counts, [2, 1]);
  });
});

describe("the retention of history", () => {
  async function writeThreeTimes(server: SimulatedAgent, key: string): Promise<void> {
    for (const body of ["1", "2", "3"]) await server.call(`/v1/kv/${key}`, { body });
  }

  itInSimulation("kv_history limits the versions of a key by its longest prefix, also after a reload", async (simulation) => {
    const server = await simulation.startServer();
    await server.call("/v1/operator/kv-history?all", { method: "PUT" });

    const tree = '{ prefix = "app/", max_versions = 3 }';
    const secrets = '{ prefix = "app/secrets/", max_versions = 0 }';
    await server.assertAfterReloads(
      [
        ["", 3],
        ["kv_history { max_versions = 2 }", 2],
        ["kv_history { max_versions = 0 }", 1],
        ["kv_history { max_bytes = 0 }", 1],
        [`kv_history { prefixes = [${tree}] }`, 3],
        [`kv_history { prefixes = [${tree}, ${secrets}] }`, 1],
        [`kv_history { prefixes = [${secrets}, ${tree}] }`, 1],
      ],
      async () => {
        await simulation.pass(100);
        await writeThreeTimes(server, "app/secrets/a");
        return (await server.call<Json[]>("/v1/kv/app/secrets/a?history")).length;
      },
    );
  });

  itInSimulation("changes.max_count and max_bytes limit the changes that are kept, also after a reload", async (simulation) => {
    const server = await simulation.startServer();
    await server.assertAfterReloads(
      [
        ["", 3],
        ["changes { max_count = 0 }", 0],
        ["", 3],
        ["changes { max_bytes = 0 }", 0],
      ],
      async () => {
        await simulation.pass(100);
        await writeThreeTimes(server, "a");
        return (await server.call<Json[]>("/v1/changes?kind=key")).length;
      },
    );
  });
});
