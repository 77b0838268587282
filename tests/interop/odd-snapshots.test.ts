/** Odd values that Proconsul accepts are in a snapshot that it and the real Consul both restore. */
import { generateKeyPairSync } from "node:crypto";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { ownPortRange } from "../support/port-range.ts";
import { consulPath, RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { findPeer } from "./peers.ts";

const found = findPeer("consul");
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);

const network = `${(await ownPortRange()).network}.13`;
const settings = 'acl { enabled = true  default_policy = "allow"  tokens { master = "root"  default = "root" } }';
const publicKey = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({ type: "spki", format: "pem" });
const onNode = (fields: object) => ({ Node: "odd", Address: "10.0.0.1", ...fields });
const transparent = { DestinationServiceName: "db", Mode: "transparent" };

const writes: readonly (readonly [path: string, body: object | string])[] = [
  ["config", { Kind: "proxy-defaults", Name: "global", Config: { a: null, b: [1, null], c: { d: null } } }],
  ["acl/auth-method", { Name: "m", Type: "jwt", Config: { JWTValidationPubKeys: [publicKey], BoundAudiences: null } }],
  ["connect/ca/configuration", { Provider: "consul", Config: { LeafCertTTL: "72h", RotationPeriod: "2160h", a: null } }],
  ["catalog/register", onNode({ Service: { Service: "p", Kind: "connect-proxy", Port: 1, Proxy: transparent } })],
  ["catalog/register", '{"Node":"odd","Address":"10.0.0.1","Service":{"Service":"high","Port":9223372036854775807}}'],
  // JavaScript has another lower case for the last letter than Go.
  ["catalog/register", onNode({ Node: "greek", Service: { Service: "ΑΣ" }, Check: { Name: "c", ServiceID: "ασ" } })],
  ["operator/autopilot/configuration", '{"LastContactThreshold":1e30}'],
];
const exact = ["config/proxy-defaults/global", "acl/auth-method/m", "connect/ca/configuration", "catalog/node/odd"];

describe("a snapshot with odd values", { skip }, () => {
  const file = join(temporaryFolder(), "odd.snap");
  let ours: RunningAgent;
  let real: RunningAgent;

  async function start(command: string, at: number): Promise<RunningAgent> {
    const args = ["-dev", `-hcl=${settings}`];
    const agent = await RunningAgent.start({ command, address: `${network}.${at}`, args, ready: /agent running/ });
    await waitFor(
      // Consul 1.8 may close the connection as long as it has no such configuration.
      () => agent.request("GET", "/v1/connect/ca/configuration").catch(() => ({ status: 0, body: "" })),
      ({ status, body }) => status === 200 && body.includes("LeafCertTTL"),
    );
    return agent;
  }
  async function snapshot(agent: RunningAgent, verb: string): Promise<void> {
    const { code, stderr } = await agent.consul(["snapshot", verb, file]);
    assert.equal(code, 0, stderr);
  }

  before(async () => {
    [ours, real] = await Promise.all([start(consulPath, 1), start("path" in found ? found.path : "", 2)]);
    for (const [path, body] of writes) {
      const response = await ours.request("PUT", `/v1/${path}`, typeof body === "string" ? body : JSON.stringify(body));
      assert.equal(response.status, 200, `${path}: ${response.body}`);
    }
    await snapshot(ours, "save");
  });
  after(() => Promise.all([ours?.stop(), real?.stop()]));

  it("a snapshot with nulls and extreme values is restored unchanged by Proconsul", async () => {
    const state = () => Promise.all(exact.map((path) => ours.json(`/v1/${path}`)));
    const saved = await state();
    await snapshot(ours, "restore");
    assert.deepEqual(await state(), saved);
  });

  it("a Proconsul snapshot with nulls and extreme values is restored by Consul, without the nulls", async () => {
    await snapshot(real, "restore");
    const { Config } = (await real.json("/v1/config/proxy-defaults/global")) as { Config: object };
    assert.deepEqual(Config, { b: [1], c: {} });
    assert.equal(((await real.json("/v1/health/node/greek")) as unknown[]).length, 1);
  });
});
