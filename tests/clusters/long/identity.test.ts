/** Servers that come back at new addresses, and servers whose logs conflict. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Group, portsFor, read, type Server, until, write } from "../../support/group.ts";
import { assert, describe, itWithCleanup } from "../../support/harness.ts";
import type { Ports } from "../../support/program.ts";
import { withWaitLimit } from "../../support/wait-limit.ts";

interface Configuration {
  readonly Servers: readonly { readonly Address: string; readonly Voter: boolean }[];
}

const addressOf = ({ ports }: Server): string => `127.0.0.1:${ports.server}`;

/** Resolves when the voters are exactly these servers, at their present addresses. */
async function votersAre(servers: readonly Server[]): Promise<void> {
  const wanted = servers.map(addressOf).sort().join();
  await until<Configuration>((servers[0] as Server).ports.http, "/v1/operator/raft/configuration", ({ Servers }) => {
    const voters = Servers.filter(({ Voter }) => Voter).map(({ Address }) => Address);
    return voters.sort().join() === wanted;
  });
}

describe("the identity of servers", () => {
  itWithCleanup("servers that all come back at new addresses recover, and then survive the loss of the leader", async (test) => {
    const group = await Group.start();
    test.after(() => group.stop());
    await write((await group.leader()).ports.http, "before", "the move");
    const ports = await portsFor(3);
    await Promise.all(group.servers.map((server) => group.kill(server)));

    for (const [at, server] of group.servers.entries()) group.servers[at] = { ...server, ports: ports[at] as Ports };
    await Promise.all(group.servers.map((server) => group.begin(server)));
    await votersAre(group.servers);

    await group.kill(await group.leader());
    const { http } = (group.running[0] as Server).ports;
    await write(http, "after", "the move");
    assert.equal((await read(http, "/v1/kv/before?raw")).body, "the move");
  });

  itWithCleanup(
    "a server whose Raft log conflicts with the leader's exits with 1, and rejoins once its data is erased",
    async (test) => {
      const group = await Group.start();
      test.after(() => group.stop());
      const leader = await group.leader();
      const [behind, ahead] = group.others(leader) as [Server, Server];
      await write(behind.ports.http, "common", "to both");
      await group.fresh();
      await group.kill(behind);
      await write(ahead.ports.http, "only", "in the old cluster");
      await group.fresh();
      await Promise.all([leader, ahead].map((server) => group.terminate(server)));

      const id = readFileSync(join(behind.folder, "node-id"), "utf8").trim();
      writeFileSync(join(behind.folder, "raft/peers.json"), JSON.stringify([{ id, address: addressOf(behind) }]));
      await group.restart(behind);
      await group.begin(ahead);
      const { code } = await withWaitLimit(ahead.agent.ended(), () => `the server still runs:\n${ahead.agent.output}`);
      assert.equal(code, 1);
      const message = new RegExp(`The log of the leader ${id} contradicts this server's entry \\d+`);
      assert.match(ahead.agent.output, message);
      assert.match(readFileSync(join(ahead.folder, "raft/conflict"), "utf8"), message);
      await assert.rejects(group.begin(ahead), /ended with code 1 before it ran.*move the file raft\/conflict/s);

      rmSync(ahead.folder, { recursive: true });
      await group.restart(ahead);
      await votersAre([behind, ahead]);
      assert.equal((await read(ahead.ports.http, "/v1/kv/common?raw&stale")).body, "to both");
      assert.equal((await read(ahead.ports.http, "/v1/kv/only?raw&stale")).status, 404);
    },
  );
});
