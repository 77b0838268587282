/** The real image under Podman. targets/container has the details of its entry point. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { before, describe, it, type TestContext } from "node:test";
import { enterOwnNetwork } from "../support/own-network.ts";
import { RunningAgent } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { buildImage, type Image, missingForImage, podman, podmanOptions } from "./image.ts";

enterOwnNetwork();

const server = ["agent", "-server", "-bootstrap-expect=1", "-bind=127.0.0.1"];
const name = `proconsul-${randomUUID()}`;
const runOptions = [
  // The "host" is the network namespace of this file.
  ...["--rm", `--name=${name}`, "--network=host"],
  // Podman would leave control groups behind, and ask for higher limits than a machine may allow.
  ...["--cgroups=no-conmon", "--cgroup-parent=.", "--ulimit=nofile=4096", "--ulimit=nproc=4096"],
];
let image: Image;

/** Resolves when the agent leads. The container ends with the test. */
async function runAgent(test: TestContext, options: readonly string[], command: readonly string[] = []): Promise<RunningAgent> {
  const child = spawn("podman", [...podmanOptions, "run", ...runOptions, ...options, image.id, ...command]);
  const agent = new RunningAgent(child, { http: 8500, dns: 8600, server: 8300, serfLan: 8301, serfWan: 8302 });
  test.after(() => podman("rm", "--force", "--ignore", "--volumes", "--time=0", name).then(() => agent.ended()));
  const isReady = Promise.all([agent.said(/Consul agent running!/), agent.said(/New leader elected/)]).then(() => true);
  assert.equal(await Promise.race([isReady, agent.ended()]), true, agent.output);
  return agent;
}

const shell = (script: string): Promise<string> => podman("exec", name, "sh", "-c", script);

describe("the container image", { skip: missingForImage() }, () => {
  before(async () => {
    image = await buildImage();
  });

  it("the image runs a development agent with the web UI when it gets no command", async (test) => {
    const agent = await runAgent(test, []);
    assert.match(await shell("consul members"), /alive +server/);
    assert.equal((await agent.request("GET", "/ui/")).status, 200);
  });

  it("the image runs the agent as the user consul, without capabilities", async (test) => {
    await runAgent(test, []);
    assert.match(await shell("cat /proc/$(pidof consul)/status"), /^Uid:(\t100){4}\nGid:(\t1000){4}$.*^CapEff:\t0+$/ms);
  });

  it("the image configures the agent from CONSUL_LOCAL_CONFIG", async (test) => {
    const agent = await runAgent(test, ['--env=CONSUL_LOCAL_CONFIG={"datacenter": "east"}']);
    assert.deepEqual(await agent.json("/v1/catalog/datacenters"), ["east"]);
  });

  it("a new container finds the keys that a killed one wrote to its volume", async (test) => {
    const options = [`--volume=${name}:/consul/data`, "--hostname=server"];
    test.after(() => podman("volume", "rm", "--force", name));
    const first = await runAgent(test, options, server);
    await shell("consul kv put motto onward");
    await podman("kill", name);
    await first.ended();
    await runAgent(test, options, server);
    assert.equal(await shell("consul kv get motto"), "onward");
  });

  it("a server in the image works with a read-only root file system, no root and no capabilities", async (test) => {
    const options = ["--read-only", "--read-only-tmpfs=false", "--user=100:1000", "--cap-drop=ALL"];
    await runAgent(test, [...options, "--security-opt=no-new-privileges"], server);
    await shell("consul kv put motto onward && consul snapshot save /consul/data/backup.snap");
    await assert.rejects(shell("touch /tmp/file"), /Read-only file system/);
  });

  it("a server in the image limits its data to a third of the container's memory", async (test) => {
    const agent = await runAgent(test, ["--memory=600m"], server);
    const gauge = async () => {
      const { Gauges } = (await agent.json("/v1/agent/metrics")) as { Gauges: { Name: string; Value: number }[] };
      return Gauges.find(({ Name }) => Name.endsWith("memory.limit_bytes"))?.Value;
    };
    assert.equal(await waitFor(gauge, Boolean), 200 * 2 ** 20);
  });

  it("SIGTERM to the container makes the agent leave and end with code 0", async (test) => {
    const agent = await runAgent(test, ['--env=CONSUL_LOCAL_CONFIG={"leave_on_terminate": true}'], server);
    await podman("kill", "--signal=TERM", name);
    assert.equal((await agent.ended()).code, 0, agent.output);
    assert.match(agent.output, /Graceful exit completed/);
  });
});
