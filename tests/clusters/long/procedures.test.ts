/**
 * The procedures that remedies link to, on an open cluster and under DNS and HTTP traffic. The
 * settings and commands come from the listings of the guides.
 */
import { appendFileSync, copyFileSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { lookUp } from "../../support/dns.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { Page } from "../../support/listings.ts";
import { claimPortRange } from "../../support/port-range.ts";
import { consulPath, missingProgram, RunningAgent, run, temporaryFolder } from "../../support/program.ts";
import { waitFor } from "../../support/wait-limit.ts";

const guide = new Page("docs/guides/secure-running-cluster.md");
const { network } = await claimPortRange();

/** Limits the CPU time that the traffic takes. Nothing depends on its length. */
const trafficPause = 100;
/** What went wrong with the traffic. */
const failures: string[] = [];
/** True while a server is stopping, which breaks the connections of the writes that it handles. */
let isServerStopping = false;
const brokenConnection = /^rpc error making call: .*(?:EOF|connection reset|broken pipe)/;
const tokens = { management: "", application: "" };

/** One machine: its agent, its files, and an application that uses the agent. */
class Machine {
  readonly name: string;
  readonly address: string;
  /** The agent's working directory. */
  readonly folder = temporaryFolder();
  /** Stands for /etc/consul.d. */
  readonly configDir = temporaryFolder();
  flags: readonly string[] = [];
  agent!: RunningAgent;
  /** How many times the application has sent all its requests. */
  requestRounds = 0;
  #traffic: Promise<void> | undefined;
  #sendsTraffic = false;

  constructor(name: string, host: number) {
    this.name = name;
    this.address = `${network}.0.${host}`;
  }

  get isServer(): boolean {
    return this.flags.includes("-server");
  }

  async start(): Promise<void> {
    const args = [...this.flags, `-node=${this.name}`, `-config-dir=${this.configDir}`, "-http-port=8500", "-dns-port=8600"];
    this.agent = await RunningAgent.start({ address: this.address, args, cwd: this.folder, ready: /agent running/ });
  }

  save(name: string, listing: string): void {
    writeFileSync(join(this.configDir, name), listing.replaceAll("/etc/consul.d", this.configDir));
  }

  /** Runs shell commands, which must succeed, and returns their output. */
  async type(commands: string, cwd = this.folder): Promise<string> {
    const script = `set -eo pipefail; consul() { "${consulPath}" "$@"; }\n${commands}`;
    const env = { CONSUL_HTTP_ADDR: `${this.address}:8500`, CONSUL_HTTP_TOKEN: tokens.management };
    const { code, stdout, stderr } = await run("bash", ["-c", script], { cwd, env });
    assert.equal(code, 0, `${commands}\n${stdout}${stderr}`);
    return stdout.trim();
  }

  request(method: string, path: string, token = tokens.management) {
    return this.agent.request(method, `/v1/${path}`, undefined, { "X-Consul-Token": token });
  }

  /** Repeats a read until its status is 200 and its body matches. */
  async waitForBody(path: string, pattern = /^/): Promise<string> {
    const response = await waitFor(
      () => this.request("GET", path),
      ({ status, body }) => status === 200 && pattern.test(body),
      ({ body }) => `${this.name} ${path}: ${body}\n${this.agent.output.slice(-4000)}`,
    );
    return response.body;
  }

  async reload(): Promise<void> {
    const { status, body } = await this.request("PUT", "agent/reload");
    assert.equal(status, 200, body);
  }

  startTraffic(): void {
    this.#sendsTraffic = true;
    this.#traffic = this.#sendTraffic();
  }

  async stopTraffic(): Promise<void> {
    this.#sendsTraffic = false;
    await this.#traffic;
  }

  async #sendTraffic(): Promise<void> {
    while (this.#sendsTraffic) {
      await this.#sendRequests().catch((error: Error) =>
        failures.push(`${new Date().toISOString()} ${this.name}: ${error.message}`),
      );
      this.requestRounds++;
      await pause(trafficPause);
    }
  }

  async #sendRequests(): Promise<void> {
    const addresses = await lookUp(this.agent, "web.service.consul");
    assert.ok(typeof addresses !== "string" && addresses.length > 0, `DNS returned ${JSON.stringify(addresses)}`);

    const health = await this.request("GET", "health/service/web?passing", tokens.application);
    assert.ok(health.status === 200 && JSON.parse(health.body).length > 0, `the read returned ${health.body}`);

    const write = () => this.request("PUT", `kv/shop/${this.name}`, tokens.application);
    const beganDuringStop = isServerStopping;
    const first = await write();
    // As in Consul, an agent does not repeat a write whose outcome is unknown. The guide says so.
    const wasInterrupted = (beganDuringStop || isServerStopping) && brokenConnection.test(first.body);
    const { status, body } = wasInterrupted ? await write() : first;
    assert.equal(status, 200, `the write returned ${body}`);
  }
}

const s1 = new Machine("s1", 1);
const s2 = new Machine("s2", 2);
const s3 = new Machine("s3", 3);
const client = new Machine("c1", 4);
const newcomer = new Machine("c2", 5);
const stray = new Machine("stray", 6);
const servers = [s1, s2, s3];
const machines = [...servers, client];
/** The machines with an instance of the service "web". */
const webMachines = [s2, client];

async function startOpenCluster(): Promise<void> {
  const joins = servers.map(({ address }) => `-retry-join=${address}`);
  const flags = ["-server", "-bootstrap-expect=3", "-ui", "-data-dir=data", ...joins];
  for (const server of servers) server.flags = [...flags, "-retry-interval=1s"];
  await Promise.all(servers.map((server) => server.start()));
  await Promise.all(servers.map((server) => server.waitForBody("status/ready")));
  await startWithJoinCode(client);

  for (const machine of webMachines) {
    const service = { name: "web", port: 8500, check: { tcp: `${machine.address}:8500`, interval: "1s" } };
    writeFileSync(join(machine.folder, "web.json"), JSON.stringify({ service }));
    await machine.type("consul services register web.json");
    await waitUntilServing(machine);
  }
  for (const machine of machines) await machine.waitForBody("health/service/web?passing&stale", /"c1"/);
  for (const machine of machines) machine.startTraffic();
}

async function startWithJoinCode(machine: Machine): Promise<void> {
  machine.flags = [`-join-code=${await s1.type("consul invite")}`, "-data-dir=data"];
  await machine.start();
  await machine.waitForBody("status/ready");
}

/** Waits for what `consul probe` and `consul doctor web` check. */
async function waitUntilServing(machine: Machine): Promise<void> {
  await machine.waitForBody("status/ready");
  if (!webMachines.includes(machine)) return;
  await machine.waitForBody("agent/health/service/name/web");
  await machine.waitForBody("health/service/web?passing", new RegExp(`"${machine.name}"`));
}

/** Follows "Restart agents" in docs/guides/operating.md. */
async function restart(machine: Machine, whileStopped = () => {}): Promise<void> {
  if (machine.isServer) {
    await machine.waitForBody("operator/autopilot/health", /"FailureTolerance":\s*1/);
    const leader = await machine.waitForBody("status/leader");
    if (leader.includes(`${machine.address}:`)) await machine.type("consul operator raft transfer-leader");
  }

  await machine.stopTraffic();
  isServerStopping = machine.isServer;
  await machine.agent.terminate();
  whileStopped();
  await machine.start();
  isServerStopping = false;
  await waitUntilServing(machine);
  machine.startTraffic();
}

/** Saves a file on each machine, and applies it there. */
async function rollOut(name: string, listing: string, apply: (machine: Machine) => Promise<void>): Promise<void> {
  for (const machine of machines) {
    machine.save(name, listing);
    await apply(machine);
    await assertNoOutage();
  }
}

/** Waits until each application has sent further requests, and checks that none has failed. */
async function assertNoOutage(): Promise<void> {
  for (const [machine, rounds] of machines.map((each) => [each, each.requestRounds] as const))
    await waitFor(
      async () => machine.requestRounds,
      (now) => now >= rounds + 2,
    );
  const logs = machines.map(({ name, agent }) => `${name}:\n${agent.output.slice(-3000)}`);
  const recent = failures.splice(0);
  assert.ok(recent.length === 0, [...recent.slice(0, 10), ...logs].join("\n"));
}

/** Creates a CA, and a certificate for each machine. Returns the functions that install them. */
async function createCertificates() {
  const workstation = temporaryFolder();
  await s1.type(guide.take("tls ca create"), workstation);
  const command = guide.take("tls cert create");
  for (const { isServer } of machines) await s1.type(isServer ? command : command.replace("-server", "-client"), workstation);

  function install(machine: Machine): void {
    const name = machine.isServer ? `dc1-server-consul-${servers.indexOf(machine)}` : "dc1-client-consul-0";
    copyFileSync(join(workstation, `${name}.pem`), join(machine.configDir, "agent.pem"));
    copyFileSync(join(workstation, `${name}-key.pem`), join(machine.configDir, "agent-key.pem"));
  }
  return { ca: readFileSync(join(workstation, "consul-agent-ca.pem"), "utf8"), install };
}

function moveDataAside({ folder }: Machine): void {
  renameSync(join(folder, "data"), join(folder, "data.old"));
}

const reload = (machine: Machine) => machine.reload();

describe("the procedures for a running cluster", { skip: missingProgram("jq", "jq") }, () => {
  before(startOpenCluster);
  after(async () => {
    await Promise.all(machines.map((machine) => machine.stopTraffic()));
    await Promise.all([...machines, newcomer, stray].map(({ agent }) => agent?.stop()));
  });

  it("two clusters that have met are separated as docs/guides/recovery.md says, and the kept one loses nothing", async () => {
    // A client agent may use either cluster until they are separated.
    await client.stopTraffic();
    const joining = ["-server", "-data-dir=data", `-retry-join=${s1.address}`];
    stray.flags = ["-server", "-data-dir=data", "-bootstrap-expect=1"];
    await stray.start();
    await stray.type(`consul join ${s1.address}`);
    await stray.waitForBody("agent/warnings", /server-of-other-cluster.*critical/s);

    for (const machine of [s1, stray]) await machine.type("consul snapshot save backup.snap");
    await stray.agent.terminate();
    moveDataAside(stray);
    stray.flags = joining;
    await stray.start();
    await stray.waitForBody("kv/shop/s1?stale");

    await stray.type("consul leave");
    await client.waitForBody("health/service/web?passing", /"c1"/);
    client.startTraffic();
    await assertNoOutage();
  });

  it("the guide's three rounds encrypt the gossip of an open cluster without an outage", async () => {
    const key = await s1.type(guide.take("consul keygen"));
    for (const round of [1, 2, 3]) await rollOut("gossip.hcl", guide.take(`round ${round}`).replace("KEY", key), restart);

    assert.match(await s1.type("consul keyring -list"), /WAN.*\[3\/3\].*LAN.*\[4\/4\]/s);
  });

  it("the guide's three rounds enable TLS in a running cluster without an outage", async () => {
    const { ca, install } = await createCertificates();
    for (const machine of machines) {
      machine.save("ca.pem", ca);
      install(machine);
    }
    for (const name of ["tls-1.hcl", "tls-2.hcl", "tls-3.hcl"]) await rollOut(name, guide.take(name), reload);
  });

  it("the guide's steps take a running cluster to ACLs that deny by default without an outage", async () => {
    const allowing = guide.take("# acl.hcl");
    await rollOut("acl.hcl", allowing, restart);

    tokens.management = await s1.type(`${guide.take("acl bootstrap")}\necho $CONSUL_HTTP_TOKEN`);
    for (const machine of machines) await machine.type(guide.take("set-agent-token").replace("NODE", machine.name));
    for (const machine of webMachines) await machine.type(guide.take("services register"));
    tokens.application = await s1.type(guide.take("acl policy create"));

    for (const server of servers) server.save("join-codes.hcl", guide.take("join-codes.hcl"));
    await rollOut("acl.hcl", allowing.replace('"allow"', '"deny"'), restart);

    assert.equal((await client.request("PUT", "kv/shop/anonymous", "")).status, 403);
    guide.assertAllTaken();
  });

  it("`consul doctor` finds no fault with the gossip, TLS and ACLs of a cluster that was secured while running", async () => {
    for (const machine of [s1, client]) {
      const { Findings } = JSON.parse(await machine.type("consul doctor -format=json || true"));
      const faults = Findings.filter(({ Check }: { Check: string }) => /gossip|tls|acl|token|denied/.test(Check));
      assert.deepEqual(faults, []);
    }
  });

  it("the guide's commands rotate the gossip key of a running cluster without an outage", async () => {
    const key = await s1.type(new Page("docs/guides/rotation.md").take("keyring -rotate"));
    await assertNoOutage();
    assert.deepEqual(JSON.parse(readFileSync(join(s3.folder, "data/serf/remote.keyring"), "utf8")), [key]);

    const findings = () => s1.type("consul doctor || true");
    // The client has a join code, whose key is exempt.
    await waitFor(findings, (text) => /At s2, s3: The setting `encrypt` is not/.test(text));
    for (const machine of machines) {
      machine.save("gossip.hcl", guide.take("round 3").replace("KEY", key));
      await machine.reload();
    }
    await waitFor(findings, (text) => !/encrypt-outdated|have changed: .*\bencrypt\b/.test(text));
  });

  it("the three steps of docs/guides/rotation.md replace the CA of a running cluster without an outage", async () => {
    const { ca, install } = await createCertificates();
    const steps = [
      (machine: Machine) => appendFileSync(join(machine.configDir, "ca.pem"), ca),
      install,
      (machine: Machine) => machine.save("ca.pem", ca),
    ];
    for (const step of steps)
      for (const machine of machines) {
        step(machine);
        await machine.reload();
        await assertNoOutage();
      }
  });

  it("a server that is reset as docs/guides/recovery.md says becomes a voter again without an outage", async () => {
    await s1.type("consul snapshot save backup.snap");
    await restart(s3, () => moveDataAside(s3));
    await assertNoOutage();
  });

  it("a new client agent joins a cluster that was secured while running with only a join code", async () => {
    await startWithJoinCode(newcomer);
    await s1.waitForBody("catalog/node/c2", /"c2"/);
  });
});
