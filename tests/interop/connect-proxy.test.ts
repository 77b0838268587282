/**
 * Our proxy, `consul.fetch` and `consul.serve` in one chain with Consul's proxy, under either
 * agent.
 */
import { createClient } from "../../adapters/client/mesh/mesh.ts";
import { assert, describe, it } from "../support/harness.ts";
import { startMesh } from "../support/mesh.ts";
import { serveAs, upstreamOf } from "../support/mesh-client.ts";
import { consulPath, freePorts, RunningAgent } from "../support/program.ts";
import { waitLimit } from "../support/wait-limit.ts";
import { eventually, findPeer, startPeer } from "./peers.ts";

const found = findPeer("consul");
const real = "path" in found ? found.path : "";

/** fetch ═► Consul's proxy "a" ═► our proxy "b" ═► Consul's proxy "c" ═► serve */
async function callThroughAll(address: string): Promise<void> {
  const consul = { address, timeout: waitLimit };
  await using _end = await serveAs("end", (_request, { peer }) => Response.json(peer), { consul, address: "127.0.0.1" });
  const ports = await freePorts(6);
  const hop = (program: string, name: string, next: string) => {
    const [outer, inner] = ports.splice(0, 2).map((port) => `127.0.0.1:${port}`);
    const flags = `-service ${name} -listen ${outer} -service-addr ${inner} -upstream ${next}:${inner} -register`;
    return startPeer(program, ["connect", "proxy", `-http-addr=${address}`, ...flags.split(" ")]);
  };
  const proxies = [hop(real, "a", "b"), hop(consulPath, "b", "c"), hop(real, "c", "end")];
  const logs = () => proxies.map((proxy) => proxy.output()).join("\n");
  try {
    await using first = upstreamOf("a", { as: "start", consul });
    await eventually("the chain answers", async () => (await first.fetch("/")).ok, logs);
    assert.deepEqual(await (await first.fetch("/")).json(), { service: "c", datacenter: "dc1" });

    const body = { SourceName: "a", DestinationName: "b", SourceType: "consul", Action: "deny" };
    await createClient(consul).request("/v1/connect/intentions", { method: "POST", body });
    const isDenied = async () => {
      await using anew = upstreamOf("a", { as: "start", consul });
      return await anew.fetch("/").then(
        () => false,
        () => logs().includes("authz call denied: service=b"),
      );
    };
    await eventually("our proxy denies", isDenied, logs);
  } finally {
    await Promise.all(proxies.map((proxy) => proxy.stop()));
  }
}

describe("mutual TLS with Consul's proxy", { skip: "missing" in found && found.missing }, () => {
  it("Connect mutual TLS works to and from Consul's proxy, with a Proconsul agent", async () => {
    await using agent = (await startMesh()).agent;
    await callThroughAll(agent.url!);
  });

  it("Connect mutual TLS works to and from Consul's proxy, with a Consul agent", async () => {
    const args = ["-dev", "-hcl=ports { grpc = -1 }", "-hcl=disable_update_check = true"];
    const agent = await RunningAgent.start({ command: real, args, ready: /member joined, marking health alive/ });
    await callThroughAll(`127.0.0.1:${agent.ports.http}`).finally(() => agent.stop());
  });
});
