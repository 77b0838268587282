/** Consul 1.8.7 and this program take turns on one data directory of a client agent. */
import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { consulPath, RunningAgent, temporaryFolder } from "../support/program.ts";
import { withoutChangesSince18 } from "../support/since-1.8.ts";

const found = findPeer("consul");
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);
const consul = "path" in found ? found.path : "";

async function put(agent: RunningAgent, path: string, body?: object): Promise<void> {
  const response = await agent.request("PUT", `/v1/agent/${path}`, body && JSON.stringify(body));
  assert.equal(response.status, 200, response.body);
}

async function register(agent: RunningAgent, name: string): Promise<void> {
  const Checks = [{ TTL: "1h" }, { HTTP: "http://127.0.0.1:1/", Header: { A: ["1"] }, Interval: "1h" }];
  const Connect = { SidecarService: { Proxy: { Config: { n: 1.5 }, Upstreams: [{ DestinationName: "db", LocalBindPort: 9 }] } } };
  await put(agent, "service/register", {
    Name: name,
    Port: 80,
    Address: "127.0.0.1",
    Tags: ["grün"],
    Meta: { a: "b" },
    Checks,
    Connect,
  });
  await put(agent, `check/warn/service:${name}:1?note=low`);
  await put(agent, `service/maintenance/${name}?enable=true&reason=repair`);
}

/** Of a check that probes, only the definition counts. */
async function stateOf(agent: RunningAgent) {
  const get = async (path: string) => JSON.parse(withoutChangesSince18((await agent.request("GET", `/v1/agent/${path}`)).body));
  const checks = Object.values<Record<string, string>>(await get("checks")).map(({ Status, Output, Interval: _, ...check }) => ({
    ...check,
    ...(check["Type"] === "ttl" && { Status, Output }),
  }));
  return { services: await get("services"), checks };
}

describe("a client's data directory", { skip }, () => {
  it("Consul and Proconsul alternate on one client data directory, keeping registrations and removals", async (test) => {
    const args = ["-node=c", `-data-dir=${temporaryFolder()}`, "-hcl=enable_central_service_config = false"];
    let state: Awaited<ReturnType<typeof stateOf>> = { services: {}, checks: [] };
    for (const [command, added, removed] of [
      [consul, ["a", "b"], []],
      [consulPath, ["c", "d"], ["a"]],
      [consul, [], ["c"]],
      [consulPath, [], []],
    ] as const) {
      const agent = await RunningAgent.start({ command, args, ready: /Consul agent running/ });
      test.after(() => agent.stop());
      assert.deepEqual(await stateOf(agent), state);
      for (const name of added) await register(agent, name);
      for (const name of removed) await put(agent, `service/deregister/${name}`);
      await put(agent, `maintenance?enable=${command === consulPath}`);
      state = await stateOf(agent);
      await agent.stop();
    }
    assert.deepEqual(Object.keys(state.services), ["b", "b-sidecar-proxy", "d", "d-sidecar-proxy"]);
  });
});
