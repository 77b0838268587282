/** Both kinds of join codes, as a person types them. */
import { spawn } from "node:child_process";
import { statSync } from "node:fs";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, run, temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";

const cluster = ["-datacenter=east", "-encrypt=pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="];
const newMachine = () => ({ HOME: temporaryFolder(), XDG_STATE_HOME: "" });
const seesTwoNodes = (agent: RunningAgent) => until<unknown[]>(agent, "/v1/catalog/nodes?dc=east", (nodes) => nodes.length === 2);
const ready = /running/;

describe("consul agent -join-code", () => {
  it("`consul agent -join-code` joins with a code from `consul invite`, and rejoins after it is revoked", async () => {
    const server = await RunningAgent.start({ args: ["-dev", ...cluster] });
    const { stdout, stderr } = await server.consul(["invite"]);
    assert.match(stderr, /admits 1 agent within 1h0m0s.*\nWarning: other machines cannot reach the server at 127.0.0.1.*\n$/);
    const code = stdout.trim();
    const id = /ID (\w+)/.exec(stderr)?.[1];
    const line = { args: [`-join-code=${code}`], env: newMachine(), ready };
    const client = await RunningAgent.start(line);
    await seesTwoNodes(client);
    assert.equal(statSync(`${line.env.HOME}/.local/state/consul/${id}/join-codes/${id}.json`).mode & 0o777, 0o600);

    const thief = await run(consulPath, ["agent"], { env: { ...newMachine(), CONSUL_JOIN_CODE: code } });
    assert.deepEqual([thief.code, thief.stderr], [1, "==> The join code is used up. `consul invite` makes a new one\n"]);
    assert.match((await server.consul(["invite", "-list"])).stdout, new RegExp(`${id} +used-up +\\w+ +1/1 `));
    assert.equal((await server.consul(["invite", `-revoke=${id}`])).code, 0);

    await client.stop();
    const again = await RunningAgent.start({ ...line, ports: client.ports });
    await seesTwoNodes(again);
    assert.equal((await again.request("PUT", "/v1/agent/reload")).status, 200);
    const shown = server.output + client.output + (await again.request("GET", "/v1/agent/self")).body;
    assert.ok(!shown.includes(code));
    await Promise.all([server.stop(), again.stop()]);
  });

  it("`consul agent -join-code` bootstraps a cluster with a code from `consul rendezvous invite`", async () => {
    const data = `-data-dir=${temporaryFolder()}`;
    const host = spawn(consulPath, ["rendezvous", data, "-bind=127.0.0.1", "-port=0"]);
    try {
      await new Promise((resolve) => host.stdout.on("data", resolve));
      const invite = (...args: string[]) => run(consulPath, ["rendezvous", "invite", data, ...args]);
      const code = `-join-code=${(await invite("-uses=2", ...cluster, "me/shop")).stdout.trim()}`;
      const server = await RunningAgent.start({ args: [code, "-node=a", "-server", "-bootstrap"], env: newMachine() });
      const client = await RunningAgent.start({ args: [code, "-node=b"], env: newMachine(), ready });
      await seesTwoNodes(client);
      assert.match(client.output, /Gossip: true/);
      assert.match((await invite("-list")).stdout, /me\/shop +used-up +\w+ +2\/2 +a,b/);
      await Promise.all([server.stop(), client.stop()]);

      const { stderr } = await invite("-url=meet.example.com", "me/shop");
      assert.match(stderr, /=CODE\nWarning: without a gossip key, anyone/);
      assert.equal((await invite(`-revoke=${/ID (\w+)/.exec(stderr)?.[1]}`)).code, 0);
    } finally {
      host.kill("SIGKILL");
    }
  });
});
