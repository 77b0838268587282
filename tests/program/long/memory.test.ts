/** A server with little memory is filled, through a client agent (docs/guides/sizing.md). */
import { join } from "node:path";
import { assert, describe, it } from "../../support/harness.ts";
import { RunningAgent, temporaryFolder } from "../../support/program.ts";
import { waitFor } from "../../support/wait-limit.ts";

const writesMax = 1000;
const check = (node: number, id: number) => ({ CheckID: `c${id}`, Name: "c", Output: `${node} ${id} ✓`.padEnd(3900, "x") });
const fillers = {
  checks: {
    add: (node: number) =>
      [
        "catalog/register",
        JSON.stringify({
          Node: `n${node}`,
          Address: "10.0.0.1",
          Checks: Array.from({ length: 100 }, (_, id) => check(node, id)),
        }),
      ] as const,
    remove: (node: number) => ["PUT", "/v1/catalog/deregister", JSON.stringify({ Node: `n${node}` })] as const,
  },
  keys: {
    add: (key: number) => [`kv/k${key}`, "x".repeat(400_000)] as const,
    remove: (key: number) => ["DELETE", `/v1/kv/k${key}`, ""] as const,
  },
};

describe("a server whose memory is full", () => {
  for (const [name, { add, remove }] of Object.entries(fillers)) {
    it(`a server with memory full of ${name} returns 507, still restores and restarts, and recovers after deletes`, async () => {
      const folder = temporaryFolder();
      const args = ["-server", "-bootstrap", "-node=s", "-bind=127.0.0.1", `-data-dir=${folder}/data`];
      const start = () => RunningAgent.start({ args, env: { CONSUL_MEMORY_MIB: "200" } });
      let server = await start();
      await server.retryConsul(["kv", "put", "ready"]);
      const client = await RunningAgent.start({
        args: ["-node=c", "-bind=127.0.0.1", `-data-dir=${folder}/client`, `-retry-join=127.0.0.1:${server.ports.serfLan}`],
        ready: /Consul agent running!/,
      });
      await client.retryConsul(["kv", "put", "ready"]);
      const write = (agent: RunningAgent, number: number) => agent.request("PUT", `/v1/${add(number)[0]}`, add(number)[1]);
      let count = 0;
      while (count < writesMax && (await write(server, count)).status === 200) count++;
      assert.ok(count > 20, `only ${count} writes fit`);
      const refused = await write(client, count);
      assert.deepEqual([refused.status, /Insufficient memory on the leader: .* more memory/.test(refused.body)], [507, true]);
      await server.said(/memory is over 85 % full/);
      await client.stop();
      for (const kind of ["service", "check"]) {
        const own = await server.request(
          "PUT",
          `/v1/agent/${kind}/register`,
          `{"Name":"own"${kind === "check" ? ',"TTL":"1m"' : ""}}`,
        );
        assert.deepEqual([own.status, /Insufficient memory on this server/.test(own.body)], [507, true]);
      }

      for (const verb of ["save", "restore"]) {
        const { code, stderr } = await server.consul(["snapshot", verb, join(folder, "full.snap")]);
        assert.equal(code, 0, stderr);
      }
      server.signal("SIGKILL");
      await server.ended();
      server = await start();
      await server.retryConsul(["kv", "delete", "ready"]);
      for (let number = 0; number < count; number++) {
        const [method, path, body] = remove(number);
        assert.equal((await server.request(method, path, body)).status, 200);
      }
      await waitFor(
        () => write(server, 0),
        ({ status }) => status === 200,
      );
      await server.stop();
    });
  }
});
