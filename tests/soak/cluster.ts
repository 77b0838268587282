/** Two datacenters with TLS, gossip encryption and replicated ACLs. */
import { randomBytes, X509Certificate } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createSecureContext, type SecureContext } from "node:tls";
import { type TestAuthority, testAuthority } from "../support/certificates.ts";
import { builtExecutable } from "../support/executable.ts";
import { claimPortRange } from "../support/port-range.ts";
import { consulPath, RunningAgent, root } from "../support/program.ts";
import { verifyAll } from "../support/tls-files.ts";
import { waitFor } from "../support/wait-limit.ts";
import { httpsPort, managementSecret, withClient } from "./client.ts";

const members = [
  { datacenter: "dc1", role: "server", runtime: "node" },
  { datacenter: "dc1", role: "server", runtime: "bun" },
  { datacenter: "dc1", role: "server", runtime: "deno" },
  { datacenter: "dc2", role: "server", runtime: "node" },
  { datacenter: "dc2", role: "server", runtime: "bun" },
  { datacenter: "dc2", role: "server", runtime: "deno" },
  { datacenter: "dc1", role: "client", runtime: "node" },
  { datacenter: "dc1", role: "client", runtime: "bun" },
  { datacenter: "dc2", role: "client", runtime: "deno" },
] as const;

export const heapPort = 8599;

type Member = (typeof members)[number] & {
  /** Such as "dc1-server-bun", or "dc1-server-2-bun" if all agents run the same executable. */
  readonly name: string;
  readonly address: string;
  /** Has the configuration, the certificates, the log and the subfolder `data`. */
  readonly folder: string;
  readonly authority: TestAuthority;
};

export type Agent = Member & { readonly process: RunningAgent; readonly secureContext: SecureContext };

/**
 * Resolves when every agent can use both datacenters. The agents end with this process.
 *
 * @param executable A released executable for all agents. By default, the agents on Bun run the
 * executable that is built from this clone, and the others run `scripts/consul`.
 */
export async function startCluster(folder: string, executable: string | undefined): Promise<readonly Agent[]> {
  const [{ network }, authority] = await Promise.all([claimPortRange(), testAuthority()]);
  const commands = {
    node: executable ?? consulPath,
    bun: executable ?? (await builtExecutable()),
    deno: executable ?? consulPath,
  };
  const all = members.map((member, at) => {
    const suffix = executable === undefined ? member.runtime : `${at + 1}-bun`;
    const name = `${member.datacenter}-${member.role}-${suffix}`;
    return { ...member, name, address: `${network}.0.${at + 1}`, folder: join(folder, name), authority };
  });
  const encrypt = createGossipKey();
  // The machine's openssl.cnf may prefer a curve that costs twice as much.
  const secureContext = createSecureContext({ ca: authority.ca, ecdhCurve: "X25519:P-256" });
  const agents: Agent[] = [];
  for (const member of all) {
    mkdirSync(member.folder);
    writeFileSync(join(member.folder, "ca.pem"), authority.ca);
    writeFileSync(join(member.folder, "agent.json"), JSON.stringify({ ...configuration(member, all), encrypt }, null, 2));
    await writeCertificate(member);
    const process = await RunningAgent.start({
      command: commands[member.runtime],
      address: member.address,
      cwd: member.folder,
      args: ["-config-file=agent.json"],
      env: { CONSUL_RUNTIME: member.runtime },
      ready: /agent running/,
    });
    process.discardOutput();
    agents.push({ ...member, process, secureContext });
  }
  for (const agent of agents)
    await waitFor(
      () => checkReady(agent).catch(String),
      (error) => error === undefined,
    );
  return agents;
}

export function createGossipKey(): string {
  return randomBytes(32).toString("base64");
}

/** Replaces the agent's certificate and key. Returns the new certificate's fingerprint. */
export async function writeCertificate({ authority, role, datacenter, folder }: Member): Promise<string> {
  const { cert, key } = await authority.issue({ role, datacenter });
  writeFileSync(join(folder, "cert.pem"), cert);
  writeFileSync(join(folder, "key.pem"), key);
  return new X509Certificate(cert).fingerprint256;
}

function configuration({ name, address, datacenter, role }: Member, all: readonly Member[]): object {
  const servers = all.filter((member) => member.role === "server");
  const tokens = { agent: managementSecret, dns: managementSecret, replication: managementSecret };
  const ofServer = {
    server: true,
    bootstrap_expect: 3,
    retry_join_wan: servers.map(({ address }) => address),
    retry_interval_wan: "1s",
    // With the defaults, a run would see too few compactions of the log to judge the disk.
    raft_snapshot_threshold: 2048,
    raft_trailing_logs: 1024,
  };
  return {
    node_name: name,
    datacenter,
    primary_datacenter: "dc1",
    data_dir: "data",
    log_file: "./agent.log",
    ports: { https: httpsPort },
    retry_join: servers.filter((server) => server.datacenter === datacenter).map(({ address }) => address),
    retry_interval: "1s",
    tls: { defaults: { ca_file: "ca.pem", cert_file: "cert.pem", key_file: "key.pem" }, internal_rpc: verifyAll },
    acl: {
      enabled: true,
      default_policy: "deny",
      enable_token_replication: true,
      tokens: datacenter === "dc1" && role === "server" ? { ...tokens, initial_management: managementSecret } : tokens,
    },
    plugins: { [join(root, ".build/soak/heap-plugin.mjs")]: { config: { host: address, port: heapPort } } },
    ...(role === "server" ? ofServer : {}),
  };
}

function checkReady(agent: Agent): Promise<void> {
  return withClient(agent, async ({ admin }) => {
    for (const datacenter of ["dc1", "dc2"]) {
      await admin("PUT", `kv/ready?dc=${datacenter}`, true);
      const { body } = await admin("GET", `operator/autopilot/health?dc=${datacenter}`);
      if (JSON.parse(body).FailureTolerance !== 1) throw new Error(`${datacenter} lacks a voter: ${body}`);
    }
    // A session needs the agent's node and its check in the catalog.
    const session = JSON.parse((await admin("PUT", "session/create")).body);
    await admin("PUT", `session/destroy/${session.ID}`);
  });
}
