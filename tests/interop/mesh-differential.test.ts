/**
 * The scripts of tests/cases/differential/mesh, with Connect and central configuration on. Each
 * step goes to the agent n1 of five clusters:
 *
 *   a real server                      is compared with   our server
 *   a real client of a real server     is compared with   a real client of our server
 *                                                         our client of a real server
 *
 * All scripts share these agents, so each removes what it has made. MESH_CASES selects files by a
 * pattern, and MESH_POOLS=off leaves out the clusters with clients.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { consulPath, RunningAgent, root, temporaryFolder } from "../support/program.ts";
import { meshResponseAsOf18, meshSteps } from "./differential/later-mesh.ts";
import { type Party, ResponseDiff } from "./differential/response-diff.ts";
import { Side, secondSync } from "./differential/side.ts";
import { readSteps, type Step } from "./differential/steps.ts";

const found = findPeer("consul");
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);
const real = "path" in found ? found.path : "";

const settings = [
  "-dev",
  "-grpc-port=-1",
  "-hcl=disable_update_check = true enable_central_service_config = true",
  '-hcl=connect { enabled = true ca_config { cluster_id = "11111111-2222-3333-4444-555555555555" } }',
  // On a busy machine, the quick probes of -dev would declare members dead.
  '-hcl=gossip_lan { probe_interval = "10s" probe_timeout = "5s" }',
];
const nodeFlags = ["-node=n1", "-node-id=7d9b1a52-3c44-4f0e-9a7b-0d5a1c2e3f40"];
const running: RunningAgent[] = [];

interface Cluster extends Party {
  readonly side: Side;
}

interface Comparison {
  readonly name: string;
  readonly isPool: boolean;
  readonly theirs: Side;
  readonly ours: Side;
  readonly diff: ResponseDiff;
}

async function start(command: string, args: readonly string[], ready: RegExp): Promise<RunningAgent> {
  const agent = await RunningAgent.start({ command, args: [...settings, ...args], ready });
  running.push(agent);
  return agent;
}

async function alone(command: string): Promise<Cluster> {
  const agent = await start(command, nodeFlags, command === real ? secondSync : /Synced node info/);
  return atRest(agent, command, {});
}

async function pool(commands: { readonly client: string; readonly server: string }): Promise<Cluster> {
  const [server, client] = await Promise.all([
    start(commands.server, ["-node=s1"], /Synced node info/),
    // A real client that joins after its first attempt compares itself with the catalog only once.
    start(
      commands.client,
      [...nodeFlags, "-hcl=server = false", `-data-dir=${temporaryFolder()}`],
      commands.client === real ? /failed to sync remote/ : /running/,
    ),
  ]);
  await client.request("PUT", `/v1/agent/join/127.0.0.1:${server.ports.serfLan}`);
  await Promise.all([client.said(/Synced node info/), server.said(/member joined, marking health alive: member=n1/)]);
  return atRest(client, commands.client, { leader: server.ports.server });
}

async function atRest(agent: RunningAgent, command: string, otherPorts: Party["ports"]): Promise<Cluster> {
  const side = new Side(agent, command, temporaryFolder());
  const catalogIndex = await side.started();
  // Our servers make their root at first need, and the real ones while they start.
  const roots = await agent.request("GET", "/v1/connect/ca/roots");
  const startIndex = Math.max(catalogIndex, Number(roots.headers["x-consul-index"] ?? 0));
  return { side, startIndex, ports: { ...agent.ports, ...otherPorts } };
}

async function compared(name: string, isPool: boolean, clusters: readonly Promise<Cluster>[]): Promise<Comparison> {
  const [theirs, ours] = (await Promise.all(clusters)) as [Cluster, Cluster];
  return { name, isPool, theirs: theirs.side, ours: ours.side, diff: new ResponseDiff(theirs, ours) };
}

function pools(): Promise<Comparison>[] {
  if (process.env["MESH_POOLS"] === "off") return [];
  const original = pool({ client: real, server: real });
  return [
    compared("a real client of our server", true, [original, pool({ client: real, server: consulPath })]),
    compared("our client of a real server", true, [original, pool({ client: consulPath, server: real })]),
  ];
}

function flawOf(step: Step, { isPool, diff }: Comparison, [theirs, ours]: readonly [string, string]): string | undefined {
  // In a pool, a deliberate difference shows only on the side that causes it.
  if (isPool && (step.alone ?? step.differs) !== undefined) return undefined;
  // Our client refuses some requests itself that a real one passes on.
  const asOf18 = meshSteps.test(step.text) ? meshResponseAsOf18 : String;
  const plain = (response: string) => asOf18(isPool ? response.replaceAll("rpc error making call: ", "") : response);
  return diff.flaw(step, plain(theirs), plain(ours));
}

describe("service mesh differential tests against Consul 1.8.7", { skip }, () => {
  let comparisons: readonly Comparison[];
  before(async () => {
    comparisons = await Promise.all([compared("our server", false, [alone(real), alone(consulPath)]), ...pools()]);
  });
  after(() => Promise.all(running.map((agent) => agent.stop())));

  const flawsOf = async (step: Step): Promise<string[]> => {
    const sides = [...new Set(comparisons.flatMap(({ theirs, ours }) => [theirs, ours]))];
    const responses = await Promise.all(sides.map((side) => side.runStep(step)));
    const responseOf = (side: Side) => responses[sides.indexOf(side)] as string;
    return comparisons.flatMap((comparison) => {
      const flaw = flawOf(step, comparison, [responseOf(comparison.theirs), responseOf(comparison.ours)]);
      return flaw === undefined ? [] : [`${comparison.name}, ${flaw}`];
    });
  };

  const cases = join(root, "tests/cases/differential/mesh");
  const files = readdirSync(cases).filter((name) => new RegExp(process.env["MESH_CASES"] ?? "").test(name));
  for (const file of files.sort())
    for (const { title, steps } of readSteps(file, readFileSync(join(cases, file), "utf8")))
      it(`Proconsul matches Consul in mesh/${file.slice(0, -4)}: ${title} (${steps.length} steps)`, async () => {
        const flaws: string[] = [];
        for (const step of steps) flaws.push(...(await flawsOf(step)));
        assert.ok(flaws.length === 0, `\n${flaws.join("\n")}`);
      });
});
