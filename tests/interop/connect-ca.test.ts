/** One trust domain over a datacenter of ours and a real one. OpenSSL judges the certificates. */
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, missingProgram, RunningAgent, run, temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { findPeer } from "./peers.ts";

const peer = findPeer("consul");
const realPath = "path" in peer ? peer.path : "";
const skip = "missing" in peer ? peer.missing : missingProgram("openssl", "openssl");

interface Roots {
  readonly ActiveRootID: string;
  readonly Roots: readonly { readonly ID: string; readonly RootCert: string }[];
}

function start(command: string, ...flags: readonly string[]): Promise<RunningAgent> {
  const args = ["-dev", "-grpc-port=-1", '-hcl=primary_datacenter = "dc1"', ...flags];
  return RunningAgent.start({ command, args, ready: /Synced node info/ });
}

function fileOf(content: string): string {
  const path = join(temporaryFolder(), "file");
  writeFileSync(path, content);
  return path;
}

/** Waits until the agent has so many roots, and returns the one that signs. */
async function activeRoot(agent: RunningAgent, count: number): Promise<string> {
  const { Roots, ActiveRootID } = await until<Roots>(agent, "/v1/agent/connect/ca/roots", (body) => body.Roots.length === count);
  return Roots.find(({ ID }) => ID === ActiveRootID)!.RootCert;
}

/** Asks for a leaf, and verifies it against each root alone. */
async function verifyLeaf(agent: RunningAgent, service: string, roots: readonly string[]): Promise<void> {
  const leaf = fileOf((await until<{ CertPEM: string }>(agent, `/v1/agent/connect/ca/leaf/${service}`, () => true)).CertPEM);
  for (const root of roots) {
    const { code, stderr } = await run("openssl", [
      "verify",
      "-x509_strict",
      "-purpose",
      "sslclient",
      "-trusted",
      fileOf(root),
      "-untrusted",
      leaf,
      leaf,
    ]);
    assert.equal(code, 0, stderr);
  }
}

describe("the certificate authority", { skip, concurrency: true }, () => {
  for (const [title, primaryPath, secondaryPath] of [
    [
      "a Consul secondary follows a Proconsul primary's Connect CA rotation, and its CA migrates by snapshot",
      consulPath,
      realPath,
    ],
    [
      "a Proconsul secondary follows a Consul primary's Connect CA rotation, and that CA migrates by snapshot",
      realPath,
      consulPath,
    ],
  ] as const)
    it(title, async () => {
      const primary = await start(primaryPath);
      const secondary = await start(secondaryPath, "-datacenter=dc2", `-join-wan=127.0.0.1:${primary.ports.serfWan}`);
      const heir = await start(consulPath, `-datacenter=${primaryPath === realPath ? "dc1" : "dc2"}`);
      try {
        const first = await activeRoot(primary, 1);
        assert.equal(await activeRoot(secondary, 1), first);
        for (const agent of [primary, secondary]) await verifyLeaf(agent, "before", [first]);

        const PrivateKey = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({
          type: "pkcs8",
          format: "pem",
        });
        const file = fileOf(JSON.stringify({ Provider: "consul", Config: { PrivateKey } }));
        const rotated = await secondary.consul(["connect", "ca", "set-config", "-datacenter=dc1", `-config-file=${file}`]);
        assert.equal(rotated.stdout, "Configuration updated!\n", rotated.stderr);
        const second = await activeRoot(primary, 2);
        assert.equal(await activeRoot(secondary, 2), second);
        for (const agent of [primary, secondary]) await verifyLeaf(agent, "after", [first, second]);

        const real = primaryPath === realPath ? primary : secondary;
        const archive = join(temporaryFolder(), "real.snap");
        await real.retryConsul(["snapshot", "save", archive]);
        assert.equal((await heir.consul(["snapshot", "restore", archive])).stderr, "");
        for (const path of ["/v1/connect/ca/roots", "/v1/connect/ca/configuration"])
          assert.deepEqual(await heir.json(path), await real.json(path));
        await verifyLeaf(heir, "moved", [first, second]);
      } finally {
        await Promise.all([primary.stop(), secondary.stop(), heir.stop()]);
      }
    });
});
