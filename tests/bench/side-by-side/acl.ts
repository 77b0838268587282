/**
 * Measures the cost of ACLs: a server with them against one without. The token has a team's policy,
 * so answers about services are filtered. DNS uses the same token, as the agent's default.
 */
import { managementSecret, tokenWith } from "../../support/acl.ts";
import { type RunningAgent, temporaryFolder } from "../../support/program.ts";
import { alternating } from "./alternating.ts";
import type { Figure } from "./figures.ts";
import { dnsLoad, load, type Requests } from "./load.ts";
import { type BenchOptions, put, startServer } from "./options.ts";
import { registerServices } from "./services.ts";

const rules = `
  key_prefix "bench" { policy = "write" }
  node_prefix "n" { policy = "write" }
  service_prefix "web" { policy = "write" }
  service "few" { policy = "read" }
  service "many" { policy = "read" }`;
const warmUpSeconds = 2;
/** Writes run so many times longer. One snapshot more or less would decide a short run. */
const writesFactor = 3;

export async function* acl(options: BenchOptions): AsyncGenerator<Figure> {
  const tokens = ["master", "agent", "default"].map((kind) => `${kind} = "${managementSecret}"`).join(" ");
  const hcl = `acl { enabled = true default_policy = "deny" tokens { ${tokens} } }`;
  const both = [await startServer(options, temporaryFolder(), hcl), await startServer(options)] as const;
  for (const agent of both) {
    await registerServices(agent);
    await put(agent, "/v1/kv/bench", "hello");
  }
  const [guarded] = both;
  const token = await tokenWith((path, init) => fetch(`http://127.0.0.1:${guarded.ports.http}${path}`, init), rules);
  await put(guarded, "/v1/agent/token/default", JSON.stringify({ Token: token }));

  const http = (send: Requests["send"]) => async (agent: RunningAgent, seconds: number) =>
    (await load({ port: agent.ports.http, send, seconds, ...(agent === guarded && { token }) })).requests;
  const dns = ({ ports }: RunningAgent, seconds: number) => dnsLoad(ports.dns, "few.service.consul A", seconds);
  for (const [name, run, factor = 1] of [
    ["KV get", http("/v1/kv/bench")],
    ["health of 3 instances", http("/v1/health/service/few?passing")],
    ["health of 97 instances", http("/v1/health/service/many?passing")],
    ["DNS: 3 instances, A", dns],
    ["KV put", http("put"), writesFactor],
    ["catalog registration", http("register"), writesFactor],
  ] as const) {
    await alternating(both, factor * warmUpSeconds, run);
    const [on, off] = await alternating(both, factor * options.seconds, run);
    yield { name: `with ACLs: ${name}`, unit: "/s", value: 1000 * on.rate };
    yield { name: `with ACLs: ${name}, loss`, unit: "%", value: 100 * (1 - on.rate / off.rate) };
    // Other programs on the machine disturb this figure less.
    yield { name: `with ACLs: ${name}, loss per CPU time`, unit: "%", value: 100 * (1 - off.processor / on.processor) };
  }
}
