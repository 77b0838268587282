/** `consul debug` and the profiles behind it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, run, temporaryFolder } from "../support/program.ts";

const gossipKey = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
const oneSecond = ["debug", "-duration=1s", "-interval=1s"];

/** The contents of all files below a folder, by their base names. */
function filesIn(folder: string): Record<string, string> {
  const paths = readdirSync(folder, { recursive: true }).map((name) => join(folder, String(name)));
  return Object.fromEntries(
    paths.filter((path) => statSync(path).isFile()).map((path) => [basename(path), readFileSync(path, "utf8")]),
  );
}

async function unpacked(output: string): Promise<Record<string, string>> {
  const folder = temporaryFolder();
  const { code, stderr } = await run("tar", ["-xzf", `${output}.tar.gz`, "-C", folder]);
  assert.equal(code, 0, stderr);
  return filesIn(join(folder, basename(output)));
}

describe("consul debug", () => {
  let agent: RunningAgent;
  before(async () => {
    agent = await RunningAgent.start({ args: ["-dev", `-encrypt=${gossipKey}`] });
  });
  after(() => agent.stop());

  it("`consul debug` archives state, logs, metrics and profiles, without the gossip key", async () => {
    const output = join(temporaryFolder(), "report");
    const { code, stderr } = await agent.consul([...oneSecond, `-output=${output}`]);
    assert.deepEqual({ code, stderr }, { code: 0, stderr: "" });
    assert.equal(statSync(`${output}.tar.gz`).mode & 0o777, 0o600);
    const files = await unpacked(output);
    const json = (name: string) => JSON.parse(files[name] as string);
    assert.equal(
      Object.keys(files).sort().join(" "),
      "agent.json cluster.json consul.log goroutine.json heap.heapprofile host.json index.json members.json metrics.json profile.cpuprofile raft.json trace.json",
    );
    assert.equal(json("profile.cpuprofile").nodes[0].callFrame.functionName, "(root)");
    const { statistics } = json("heap.heapprofile");
    assert.ok((statistics.used_heap_size ?? statistics.objectCount) > 0);
    assert.ok(json("trace.json").traceEvents[0].args.residentBytes > 0);
    assert.equal(json("raft.json").Servers.length, 1);
    assert.ok(!Object.values(files).join().includes(gossipKey));
    assert.match((await agent.consul([...oneSecond, `-output=${output}`])).stderr, /output file already exists/);
  });

  for (const target of ["members", "cluster"])
    it(`\`consul debug -capture=${target}\` records the members`, async () => {
      const output = join(temporaryFolder(), "debug");
      const { stderr } = await agent.consul(["debug", `-capture=${target}`, "-archive=false", `-output=${output}`]);
      assert.ok(readdirSync(output).includes("members.json"), stderr);
    });

  it("`consul debug` saves what it has captured when interrupted by SIGINT", async () => {
    const output = join(temporaryFolder(), "report");
    const child = spawn(consulPath, [
      "debug",
      "-capture=logs",
      "-duration=1h",
      `-output=${output}`,
      `-http-addr=127.0.0.1:${agent.ports.http}`,
    ]);
    child.stdout.on("data", (said) => String(said).includes("Beginning") && child.kill("SIGINT"));
    assert.deepEqual(await once(child, "close"), [0, null]);
    assert.deepEqual(Object.keys(await unpacked(output)).sort(), ["consul.log", "index.json"]);
  });

  it("/debug/pprof rejects a duration above 300 seconds with 400, and a concurrent trace with 409", async () => {
    assert.equal((await agent.request("GET", "/debug/pprof/profile?seconds=301")).status, 400);
    const both = ["/debug/pprof", "/v1/agent/debug"].map((path) => agent.request("GET", `${path}/trace?seconds=300`));
    assert.equal((await Promise.race(both)).status, 409);
  });

  it("`consul debug` warns and continues without profiles when enable_debug is off", async () => {
    const closed = await RunningAgent.start({ args: ["-dev", "-hcl=enable_debug = false"] });
    const output = join(temporaryFolder(), "report");
    const { code, stderr } = await closed.consul([
      ...oneSecond,
      "-archive=false",
      "-capture=pprof",
      "-capture=metrics",
      `-output=${output}`,
    ]);
    await closed.stop();
    assert.equal(code, 0);
    assert.match(stderr, /^\[WARN\] Unable to capture pprof\. Profiles need enable_debug.*\n$/);
    assert.deepEqual(Object.keys(filesIn(output)).sort(), ["index.json", "metrics.json"]);
  });
});
