/**
 * `consul probe` and its two routes. tests/simulations/readiness.test.ts has the states of a
 * cluster.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { portsFor } from "../support/group.ts";
import { assert, describe, itWithCleanup } from "../support/harness.ts";
import { consulPath, freePorts, type Ports, RunningAgent, run, temporaryFolder } from "../support/program.ts";

const deny = '-hcl=acl { enabled = true default_policy = "deny" }';

async function probe(port: number, ...flags: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(consulPath, ["probe", `-http-addr=127.0.0.1:${port}`, ...flags]);
  return `${code} ${stdout}${stderr}`.trim();
}

describe("consul probe", () => {
  itWithCleanup("consul probe finds a server without a leader live but not ready, whatever the token", async (test) => {
    const args = ["-server", "-bootstrap-expect=3", "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`, deny];
    const agent = await RunningAgent.start({ args, ready: /Consul agent running!/ });
    test.after(() => agent.stop());
    const { status, body } = await agent.request("GET", "/v1/status/ready");
    assert.deepEqual([status, body], [503, "no leader is known\n"]);
    assert.equal(await probe(agent.ports.http, "-live", "-token=unknown"), "0 The agent is live");
    assert.equal(await probe(agent.ports.http, "-wait=1s"), "1 The agent is not ready: no leader is known");
  });

  itWithCleanup("consul probe -wait waits for an agent that does not listen yet", async (test) => {
    const [ports] = (await portsFor(1)) as [Ports];
    const waiting = probe(ports.http, "-wait=3m");
    assert.match(await probe(ports.http), /^1 The agent is not ready: .*connection refused/);
    const agent = await RunningAgent.start({ args: ["-dev", deny], ports, ready: /Consul agent running!/ });
    test.after(() => agent.stop());
    assert.equal(await waiting, "0 The agent is ready");
  });

  itWithCleanup("consul probe fails for a process that hangs, and for another program's status 200", async (test) => {
    const [port] = (await freePorts(1)) as [number];
    const server = createServer(({ url }, response) => url?.endsWith("ready") && response.end("Welcome"));
    await once(server.listen(port, "127.0.0.1"), "listening");
    test.after(() => server.close());
    assert.equal(await probe(port, "-live"), "1 The agent is not live: timed out after 5 s");
    assert.match(await probe(port), /^1 The agent is not ready: .*Welcome/);
  });
});
