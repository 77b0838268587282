/**
 * Breaks agents of a cluster with TLS and ACLs in many ways. Each time, the first finding of
 * `consul doctor` at that agent must name the cause and the remedy, and end with the repair.
 *
 * No case needs root. In place of a firewall, an agent advertises the address of a relay that
 * passes on only some ports. In place of a wrong clock, a certificate starts in the future.
 */
import { createSocket } from "node:dgram";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { certificates } from "../../adapters/ports/portable/crypto/certificates.ts";
import * as networkWarnings from "../../core/base/warnings/network.ts";
import { type AgentCertificateFields, issueAgentCertificate } from "../../plugins/cli/certificate-files.ts";
import { testAuthority } from "../support/certificates.ts";
import { assert, it } from "../support/harness.ts";
import { consulCommand, type RunningAgent, run } from "../support/program.ts";
import { secureCluster } from "../support/secure-cluster.ts";
import { waitFor } from "../support/wait-limit.ts";

const day = 86_400_000;
const recoveryToken = "recovery-token-of-this-test";
const running = /Consul agent running!/;
const codes = Object.values(networkWarnings)
  .flat()
  .map(({ code }) => code);

type Cluster = Awaited<ReturnType<typeof secureCluster>>;
type Settings = Readonly<Record<string, unknown>>;
type Repair = () => unknown;

interface ListedWarning {
  readonly Code: string;
  readonly Severity: string;
  readonly Cause: string;
}

/** An agent with its own address and folder. By default it is a correct client of the cluster. */
class Machine {
  static #count = 0;
  readonly #test: TestContext;
  readonly #cluster: Cluster;
  readonly #host = 10 + 2 * Machine.#count++;
  readonly name = `m${this.#host}`;
  readonly folder: string;
  readonly address: string;
  /** Nothing listens here until {@link relay} is called. */
  readonly relayAddress: string;
  agent!: RunningAgent;
  token = "";

  private constructor(test: TestContext, cluster: Cluster) {
    this.#test = test;
    this.#cluster = cluster;
    this.folder = join(cluster.folder, this.name);
    this.address = cluster.addressOf(this.#host);
    this.relayAddress = cluster.addressOf(this.#host + 1);
  }

  static async prepare(test: TestContext, cluster: Cluster): Promise<Machine> {
    const machine = new Machine(test, cluster);
    mkdirSync(machine.folder);
    machine.trustClusterCa();
    await machine.issueCertificate();
    machine.token = await cluster.createToken({ NodeIdentities: [{ NodeName: machine.name, Datacenter: "dc1" }] });
    test.after(() => machine.agent?.stop());
    return machine;
  }

  /** Starts the agent. If it is running, it is replaced by one with an empty data directory. */
  async start({ tokens = { agent: this.token }, ...settings }: Settings = {}): Promise<void> {
    await this.agent?.stop();
    rmSync(join(this.folder, "data"), { recursive: true, force: true });
    const config = {
      node_name: this.name,
      node_id: `00000000-0000-0000-0000-${String(this.#host).padStart(12, "0")}`,
      retry_join: [this.#cluster.addressOf(1)],
      encrypt: /encrypt = "(.*)"/.exec(this.#read("client/tls.hcl"))?.[1],
      verify_outgoing: true,
      verify_server_hostname: true,
      ca_file: "ca.pem",
      cert_file: "cert.pem",
      key_file: "key.pem",
      acl: { enabled: true, default_policy: "deny", tokens: { agent_recovery: recoveryToken, ...(tokens as object) } },
      ...settings,
    };
    this.write("config.json", JSON.stringify(config));
    this.agent = await this.#cluster.start(this.#host, this.folder, ["-config-file=config.json"], running);
  }

  /** Starts a client of a second cluster, whose only server is broken, and returns that server. */
  async startWithOwnServer(prepare: (server: Machine) => Promise<Settings | void>): Promise<Machine> {
    const { management } = this.#cluster;
    const server = await Machine.prepare(this.#test, this.#cluster);
    await server.issueCertificate({ role: "server" });
    const tokens = { initial_management: management, agent: management };
    await server.start({ server: true, bootstrap: true, retry_join: [], tokens, ...(await prepare(server)) });
    await this.start({ retry_join: [server.address], tokens: { agent: management } });
    return server;
  }

  write(file: string, content: string): void {
    writeFileSync(join(this.folder, file), content);
  }

  trustClusterCa(): void {
    this.write("ca.pem", this.#read("consul-agent-ca.pem"));
  }

  async issueCertificate(fields: Partial<AgentCertificateFields> = {}): Promise<void> {
    const authority = { cert: this.#read("consul-agent-ca.pem"), key: this.#read("consul-agent-ca-key.pem") };
    const usual = { datacenter: "dc1", domain: "consul", notBefore: Date.now() - 2 * day, notAfter: Date.now() + 365 * day };
    const { cert, key } = await issueAgentCertificate(certificates, authority, { role: "client", ...usual, ...fields });
    this.write("cert.pem", cert);
    this.write("key.pem", key);
  }

  /** Passes a port of {@link relayAddress} on to the agent. */
  relay(protocol: "tcp" | "udp", port: number): void {
    if (protocol === "udp") {
      const socket = createSocket("udp4", (packet) => socket.send(packet, port, this.address));
      socket.bind(port, this.relayAddress).unref();
      return;
    }
    const listener = createServer({ allowHalfOpen: true }, (caller) => {
      const callee = connect({ host: this.address, port, allowHalfOpen: true });
      caller.on("error", () => callee.destroy()).pipe(callee);
      callee.on("error", () => caller.destroy()).pipe(caller);
    });
    listener.listen(port, this.relayAddress).unref();
  }

  async setAgentToken(): Promise<void> {
    const body = JSON.stringify({ Token: this.token });
    const { status } = await this.agent.request("PUT", "/v1/agent/token/agent", body, { "X-Consul-Token": recoveryToken });
    assert.equal(status, 200);
  }

  async waitForWarnings(holds: (warnings: readonly ListedWarning[]) => boolean): Promise<readonly ListedWarning[]> {
    const read = async (): Promise<readonly ListedWarning[]> => {
      // The log says when the list has changed, but not when a severity has.
      await delay(500);
      const { body } = await this.agent.request("GET", "/v1/agent/warnings", undefined, { "X-Consul-Token": recoveryToken });
      return (JSON.parse(body) as ListedWarning[]).filter(({ Code }) => codes.includes(Code));
    };
    return waitFor(read, holds, (warnings) => `${JSON.stringify(warnings)}\n${this.agent.output.slice(-3000)}`);
  }

  async doctor(
    ...flags: string[]
  ): Promise<readonly { readonly Check: string; readonly Problem: string; readonly Fix: string }[]> {
    const env = { CONSUL_HTTP_ADDR: `${this.address}:8500`, CONSUL_HTTP_TOKEN: this.#cluster.management };
    const { stdout, stderr } = await run(...consulCommand(["doctor", "-format=json", ...flags]), { env });
    assert.notEqual(stdout, "", stderr);
    return JSON.parse(stdout).Findings;
  }

  #read(file: string): string {
    return readFileSync(join(this.#cluster.folder, file), "utf8");
  }
}

interface Misconfiguration {
  readonly mistake: string;
  readonly code: string;
  /** Default: "critical". */
  readonly severity?: "warning";
  /** The details of the warning. `doctor` gets them only if the agent can check its token. */
  readonly cause: RegExp;
  readonly remedy: RegExp;
  /** Starts the broken agent. Without a repair, it is started again with correct settings. */
  readonly start: (machine: Machine, cluster: Cluster) => Promise<Repair | void>;
}

const withoutCertificate = { cert_file: undefined, key_file: undefined };
const autoEncrypt = { ...withoutCertificate, auto_encrypt: { tls: true } };
const twoTimes = /\d\dZ.* \d{4}-\S+Z/;

/** The finding for a server's certificate that is not valid now, as far as the runtime tells. */
function outsideValidity(code: string, remedy: RegExp): Pick<Misconfiguration, "code" | "cause" | "remedy"> {
  const runtime = process.env["CONSUL_RUNTIME"];
  // Deno gives the error of an unknown CA, and Bun does not show the refused certificate.
  if (runtime === "deno") return { code: "tls-unknown-ca", cause: /unknown authority/, remedy: /ca_file/ };
  return { code, cause: runtime === "bun" ? /current time \S+Z/ : twoTimes, remedy };
}

const misconfigurations: readonly Misconfiguration[] = [
  {
    mistake: "an advertise address that nobody can reach",
    code: "gossip-unreachable",
    cause: /advertises 127\.\S+:8301/,
    remedy: /advertise_addr/,
    async start(machine) {
      await machine.start({ advertise_addr: machine.relayAddress });
      return () => {
        machine.relay("tcp", 8301);
        machine.relay("udp", 8301);
      };
    },
  },
  {
    mistake: "a blocked UDP port",
    code: "udp-blocked",
    severity: "warning",
    cause: /only over TCP/,
    remedy: /Allow UDP/,
    async start(machine) {
      machine.relay("tcp", 8301);
      await machine.start({ advertise_addr: machine.relayAddress });
      return () => machine.relay("udp", 8301);
    },
  },
  {
    mistake: "a blocked server port",
    code: "servers-unreachable",
    cause: /:8300: .*connection refused/,
    remedy: /firewall.*8300/,
    async start(machine) {
      const server = await machine.startWithOwnServer(async (own) => {
        own.relay("tcp", 8301);
        own.relay("udp", 8301);
        return { advertise_addr: own.relayAddress };
      });
      return () => server.relay("tcp", 8300);
    },
  },
  {
    mistake: "a wrong gossip key",
    code: "gossip-key-mismatch",
    cause: /No installed keys/,
    remedy: /encrypt/,
    start: (machine) => machine.start({ encrypt: "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=" }),
  },
  {
    mistake: "a wrong datacenter",
    code: "wrong-datacenter",
    cause: /datacenter 'dc1'/,
    remedy: /Correct `datacenter`/,
    start: (machine) => machine.start({ datacenter: "dc2" }),
  },
  {
    mistake: "a join address that does not answer",
    code: "join-failing",
    cause: /connection refused/,
    remedy: /retry_join/,
    start: (machine) => machine.start({ retry_join: [machine.relayAddress] }),
  },
  {
    mistake: "an auto-join provider that fails",
    code: "discovery-failing",
    cause: /servers\.txt/,
    remedy: /provider's settings/,
    async start(machine, cluster) {
      await machine.start({ retry_join: ["provider=file path=servers.txt"] });
      return () => machine.write("servers.txt", cluster.addressOf(1));
    },
  },
  {
    mistake: "the name of another node",
    code: "node-name-conflict",
    cause: /already has the name "s2"/,
    remedy: /node_name/,
    start: (machine) => machine.start({ node_name: "s2" }),
  },
  {
    mistake: "the ID of another node",
    code: "node-id-conflict",
    cause: /Member 's3' has conflicting node ID/,
    remedy: /move its data directory aside/,
    async start(machine, { folder }) {
      await machine.start({ node_name: "copy", node_id: readFileSync(join(folder, "s3/data/node-id"), "utf8").trim() });
    },
  },
  {
    mistake: "no agent token",
    code: "agent-token-missing",
    severity: "warning",
    cause: /anonymous token lacks permission 'node:write'/,
    remedy: /set-agent-token/,
    async start(machine) {
      await machine.start({ tokens: {} });
      return () => machine.setAgentToken();
    },
  },
  {
    mistake: "an unknown agent token",
    code: "agent-token-invalid",
    cause: /ACL not found/,
    remedy: /set-agent-token/,
    async start(machine) {
      await machine.start({ tokens: { agent: "a-deleted-token" } });
      return () => machine.setAgentToken();
    },
  },
  {
    mistake: "the agent token of another node",
    code: "agent-token-insufficient",
    severity: "warning",
    cause: /AccessorID .* lacks permission 'node:write'/,
    remedy: /-node-identity/,
    async start(machine, cluster) {
      const agent = await cluster.createToken({ NodeIdentities: [{ NodeName: "other", Datacenter: "dc1" }] });
      await machine.start({ tokens: { agent } });
      return () => machine.setAgentToken();
    },
  },
  {
    mistake: "a service without a token",
    code: "registration-denied",
    cause: /service "web": .*'service:write'/,
    remedy: /-service-identity/,
    async start(machine, cluster) {
      await machine.start({ services: [{ name: "web" }] });
      const token = await cluster.createToken({ ServiceIdentities: [{ ServiceName: "web" }] });
      return () => machine.agent.request("PUT", "/v1/agent/service/register", '{"Name":"web"}', { "X-Consul-Token": token });
    },
  },
  {
    mistake: "an outdated CA",
    code: "tls-unknown-ca",
    cause: /signed by unknown authority/,
    remedy: /ca_file/,
    async start(machine) {
      machine.write("ca.pem", (await testAuthority()).ca);
      await machine.start();
      return () => machine.trustClusterCa();
    },
  },
  {
    mistake: "auto_encrypt and an outdated CA",
    code: "tls-unknown-ca",
    cause: /auto_encrypt .*signed by unknown authority/,
    remedy: /ca_file/,
    async start(machine) {
      machine.write("ca.pem", (await testAuthority()).ca);
      await machine.start(autoEncrypt);
      return () => machine.trustClusterCa();
    },
  },
  {
    mistake: "auto_encrypt and no agent token",
    code: "auto-encrypt-denied",
    cause: /Permission denied/,
    remedy: /acl\.tokens\.agent/,
    start: (machine) => machine.start({ ...autoEncrypt, tokens: {} }),
  },
  {
    mistake: "auto_encrypt and a server that does not allow it",
    code: "auto-encrypt-failing",
    cause: /AllowTLS must be enabled/,
    remedy: /auto_encrypt\.allow_tls/,
    async start(machine, { management }) {
      const server = await machine.startWithOwnServer(async () => ({ connect: { enabled: true } }));
      const settings = { retry_join: [server.address], tokens: { agent: management } };
      await machine.start({ ...settings, ...autoEncrypt });
      return () => machine.start(settings);
    },
  },
  {
    mistake: "an HTTPS port and no certificate",
    code: "https-certificate-missing",
    severity: "warning",
    cause: /cert_file and key_file are not set/,
    remedy: /turn off ports\.https/,
    async start(machine, { management }) {
      const plain = { verify_outgoing: false, verify_server_hostname: false };
      const server = await machine.startWithOwnServer(async () => plain);
      const https = { ...plain, ports: { https: 8501 }, addresses: { https: machine.address } };
      const settings = { ...https, retry_join: [server.address], tokens: { agent: management } };
      await machine.start({ ...settings, ...withoutCertificate });
      return () => machine.start(settings);
    },
  },
  {
    mistake: "no TLS",
    code: "tls-mismatch",
    cause: /closed the connection without a response/,
    remedy: /verify_outgoing/,
    start: (machine) => machine.start({ verify_outgoing: false, verify_server_hostname: false }),
  },
  {
    mistake: "a server without TLS",
    code: "tls-mismatch",
    cause: /tls: handshake failed/,
    remedy: /same TLS settings/,
    async start(machine, { management }) {
      const server = await machine.startWithOwnServer(async () => withoutCertificate);
      const plain = { verify_outgoing: false, verify_server_hostname: false };
      return () => machine.start({ ...plain, retry_join: [server.address], tokens: { agent: management } });
    },
  },
  {
    mistake: "a certificate from another CA",
    code: "certificate-refused",
    cause: /no connection to the server s1/,
    remedy: /cert_file/,
    async start(machine) {
      const { cert, key } = await (await testAuthority()).issue({ role: "client" });
      machine.write("cert.pem", cert);
      machine.write("key.pem", key);
      await machine.start();
      return () => machine.issueCertificate();
    },
  },
  {
    mistake: "an expired certificate",
    code: "certificate-expired",
    cause: twoTimes,
    remedy: /Replace the file/,
    async start(machine) {
      await machine.issueCertificate({ notAfter: Date.now() - day });
      await machine.start();
      return () => machine.issueCertificate();
    },
  },
  {
    mistake: "a key file that was replaced by garbage",
    code: "certificate-files-unusable",
    severity: "warning",
    cause: /Failed to load cert\/key pair/,
    remedy: /key_file/,
    async start(machine) {
      await machine.start();
      machine.write("key.pem", "garbage");
      return () => machine.issueCertificate();
    },
  },
  ...(
    [
      [
        "a clock behind the server's certificate",
        { notBefore: Date.now() + day },
        outsideValidity("certificate-not-yet-valid", /NTP/),
      ],
      [
        "a server whose certificate has expired",
        { notAfter: Date.now() - day },
        outsideValidity("server-certificate-expired", /that server/),
      ],
      [
        "a server with a certificate for dc2",
        { datacenter: "dc2" },
        { code: "tls-wrong-name", cause: /server\.dc1\.consul/, remedy: /-server -dc/ },
      ],
    ] as const
  ).map(([mistake, fields, finding]) => ({
    mistake,
    ...finding,
    async start(machine: Machine) {
      const server = await machine.startWithOwnServer((own) => own.issueCertificate({ role: "server", ...fields }));
      return () => server.issueCertificate({ role: "server" });
    },
  })),
  {
    mistake: "the role of a server and a client's certificate",
    code: "certificate-refused",
    cause: /no connection to the server s\d/,
    remedy: /-server/,
    async start(machine) {
      await machine.start({ server: true, read_replica: true });
      return () => machine.issueCertificate({ role: "server" });
    },
  },
];

async function examine(test: TestContext, cluster: Cluster, { code, severity, cause, remedy, start }: Misconfiguration) {
  const machine = await Machine.prepare(test, cluster);
  const repair = (await start(machine, cluster)) ?? (() => machine.start());

  const [warning] = await machine.waitForWarnings(
    ([first]) => first?.Code === code && first.Severity === (severity ?? "critical"),
  );
  assert.match(warning?.Cause ?? "", cause);
  // A busy machine can cause this warning at any agent, and an older warning is listed first.
  const findings = await machine.doctor("-skip=process-paused");
  assert.equal(findings[0]?.Check, code, JSON.stringify(findings));
  assert.match(findings[0]?.Fix ?? "", remedy);
  for (const secret of [machine.token, cluster.management]) assert.ok(!JSON.stringify([findings, warning]).includes(secret));

  const broken = machine.agent;
  await repair();
  await cluster.manage("PUT", `/v1/kv/${machine.name}`, "repaired", machine.agent);
  // Without a restart, the failed syncs can still turn into a warning until one succeeds.
  if (machine.agent === broken) await broken.said(/Synced node info/);
  await machine.waitForWarnings((warnings) => warnings.length === 0);
  // Other agents of this cluster are still misconfigured.
  const remaining = await machine.doctor("-skip=agents");
  assert.deepEqual(
    remaining.filter(({ Check }) => codes.includes(Check)),
    [],
  );

  // A failed member would be a finding at all other agents.
  await machine.agent.request("PUT", "/v1/agent/leave", undefined, { "X-Consul-Token": cluster.management });
}

/** The lines with which an agent has logged the appearance of a warning about the network. */
function warningsIn({ output }: RunningAgent): readonly string[] {
  return output.split("\n").filter((line) => codes.some((code) => line.includes(` code=${code} `)));
}

it("consul doctor names each misconfiguration of an agent in a secure cluster", { concurrency: 9 }, async (test) => {
  const cluster = await secureCluster(test, 3);
  const runCase = (each: Misconfiguration) =>
    test.test(`the first finding at an agent with ${each.mistake} is ${each.code}, until the repair`, (subtest) =>
      examine(subtest, cluster, each),
    );

  // A member that has not yet heard of the original accepts the clone of a name, and its probes
  // clear the clone's warning. So no other agent joins during that case.
  const isClone = ({ code }: Misconfiguration) => code === "node-name-conflict";
  await Promise.all(misconfigurations.filter(isClone).map(runCase));
  await Promise.all(misconfigurations.filter((each) => !isClone(each)).map(runCase));

  const critical = cluster.servers.flatMap(warningsIn).filter((line) => line.includes("[ERROR]"));
  assert.deepEqual(critical, [], "the mistakes of other agents cause no critical warning at the servers");
});

it("no agent of a secure cluster lists a warning during its start and a rolling restart", async (test) => {
  const cluster = await secureCluster(test, 3);
  const client = await Machine.prepare(test, cluster);
  await client.start(autoEncrypt);
  const agents = [...cluster.servers, client.agent];

  for (const [at, server] of cluster.servers.entries()) {
    await server.terminate();
    const again = await cluster.start(at + 1, join(cluster.folder, `s${at + 1}`), ["-config-dir=."], running);
    agents.push(again);
    await waitFor(
      () => again.request("GET", "/v1/status/ready"),
      ({ status }) => status === 200,
    );
    await cluster.manage("PUT", "/v1/kv/restarted", String(at), client.agent);
  }
  assert.deepEqual(agents.flatMap(warningsIn), []);
});
