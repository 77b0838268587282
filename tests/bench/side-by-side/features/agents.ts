/** The processes of one program: a server, a client agent, and the commands that talk to them. */
import assert from "node:assert/strict";
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { runtimeCommand, temporaryFolder } from "../../../support/system.ts";
import { hasRuntime } from "../bare.ts";
import type { BenchOptions } from "../options.ts";
import { peakMemoryOf, withDescendants } from "../process.ts";
import { Api, ports } from "./api.ts";
import { eventually, stepTimeout } from "./checks.ts";
import { installedCommand } from "./installed.ts";

type Role = "server" | "client";

/** Milliseconds between two looks at the memory of a command. */
const sampleInterval = 4;
const subnetAttemptsMax = 10;

/** Each would change what a program does. Node parses extra CA certificates at every start. */
const unwantedVariable = /^CONSUL_|_proxy$|^NODE_EXTRA_CA_CERTS$/i;
const environment = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !unwantedVariable.test(name))),
  CHECKPOINT_DISABLE: "1",
  DENO_NO_UPDATE_CHECK: "1",
};

export class Agents {
  readonly server: Api;
  readonly client: Api;
  /** The server, with a new TLS connection for each request. */
  readonly https: Api;
  /** In MiB: the highest peak memory of the commands since it was last set to 0. */
  commandPeak = 0;

  readonly #program: readonly [string, ...string[]];
  readonly #directory = temporaryFolder();
  readonly #token = randomUUID();
  readonly #running = new Map<Role, { readonly child: ChildProcess; pids: readonly number[] }>();

  static async create(options: BenchOptions): Promise<Agents> {
    return new Agents(options, await claimSubnet());
  }

  constructor({ command, consul }: BenchOptions, subnet: string) {
    // A runtime starts the npm package's own command. That of the clone does more work first.
    this.#program = hasRuntime ? [...runtimeCommand(), installedCommand] : [command];

    const inDirectory = { cwd: this.#directory, stdio: "ignore" } as const;
    execFileSync(consul, ["tls", "ca", "create"], inDirectory);
    execFileSync(consul, ["tls", "cert", "create", "-server"], inDirectory);

    this.server = new Api({ host: `${subnet}.1`, token: this.#token });
    this.client = this.server.with({ host: `${subnet}.2` });
    this.https = this.server.with({ ca: readFileSync(join(this.#directory, "consul-agent-ca.pem"), "utf8") });

    process.prependOnceListener("exit", () => {
      for (const pid of this.pids) killIfRunning(pid);
    });
  }

  /** Includes child processes, because a launcher may run the agent as its child. */
  get pids(): readonly number[] {
    return [...this.#running.values()].flatMap(({ pids }) => pids);
  }

  /** Writes a file into the working directory of the agents and commands. */
  writeFile(name: string, contents: string): void {
    const path = join(this.#directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, contents);
  }

  /** Resolves when `checkReady` succeeds. */
  startServer(checkReady: () => Promise<unknown>): Promise<void> {
    const config = {
      server: true,
      bootstrap: true,
      performance: { raft_multiplier: 1 },
      ports: { https: ports.https },
      connect: { enabled: true, ca_config: { csr_max_per_second: 10_000 } },
      tls: { https: { cert_file: "dc1-server-consul-0.pem", key_file: "dc1-server-consul-0-key.pem" } },
    };
    return this.#start("server", config, [], checkReady);
  }

  /** The client agent registers the services that the files in `services/` define. */
  startClient(checkReady: () => Promise<unknown>): Promise<void> {
    return this.#start("client", { retry_join: [this.server.host] }, ["-config-dir=services"], checkReady);
  }

  async stop(role: Role): Promise<void> {
    const { child } = this.#running.get(role)!;
    child.kill("SIGTERM");
    await once(child, "close", { signal: AbortSignal.timeout(stepTimeout) });
    this.#running.delete(role);
  }

  /** Runs `consul ARGS`, which must succeed, and returns its output. */
  async run(args: readonly string[], agent: Api = this.server): Promise<string> {
    const [program, ...flags] = this.#program;
    const child = spawn(program, [...flags, ...args], {
      cwd: this.#directory,
      env: { ...environment, CONSUL_HTTP_ADDR: `${agent.host}:${ports.http}`, CONSUL_HTTP_TOKEN: this.#token },
      stdio: ["ignore", "pipe", "pipe"],
      timeout: stepTimeout,
      killSignal: "SIGKILL",
    });
    const sampler = setInterval(() => {
      this.commandPeak = Math.max(this.commandPeak, peakMemoryOf(child.pid!));
    }, sampleInterval);
    try {
      const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
      assert.equal(code, 0, `consul ${args.join(" ")} exited with code ${code}: ${stderr.slice(0, 200)}`);
      return stdout;
    } finally {
      clearInterval(sampler);
    }
  }

  async #start(role: Role, config: object, args: readonly string[], checkReady: () => Promise<unknown>): Promise<void> {
    this.writeFile(`${role}.json`, JSON.stringify({ ...this.#commonConfig(role), ...config }));
    const logPath = join(this.#directory, `${role}.log`);
    const log = openSync(logPath, "a");
    const [program, ...flags] = this.#program;
    const child = spawn(program, [...flags, "agent", `-config-file=${role}.json`, ...args], {
      cwd: this.#directory,
      env: environment,
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    const agent = { child, pids: [child.pid!] };
    this.#running.set(role, agent);

    const hasExited = (): boolean => child.exitCode !== null || child.signalCode !== null;
    try {
      await eventually(async () => hasExited() || checkReady());
    } finally {
      agent.pids = withDescendants(child.pid!);
    }
    if (hasExited()) throw new Error(`the ${role} exited: ${readFileSync(logPath, "utf8").slice(-500)}`);
  }

  #commonConfig(role: Role): object {
    const { host } = this[role];
    const token = this.#token;
    const tokens = {
      agent: token,
      dns: token,
      config_file_service_registration: token,
      ...(role === "server" && { initial_management: token }),
    };
    return {
      node_name: role,
      data_dir: `${role}-data`,
      bind_addr: host,
      client_addr: host,
      disable_update_check: true,
      acl: { enabled: true, default_policy: "deny", tokens },
      limits: { http_max_conns_per_client: 5000 },
      telemetry: { prometheus_retention_time: "10m", disable_hostname: true },
    };
  }
}

function killIfRunning(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
}

/** Finds a loopback subnet for this program alone, and marks it as taken by listening in it. */
async function claimSubnet(): Promise<string> {
  for (let attempt = 0; attempt < subnetAttemptsMax; attempt++) {
    const subnet = `127.57.${randomInt(1, 241)}`;
    const claim = createServer().listen(ports.http, `${subnet}.3`).unref();
    try {
      await once(claim, "listening");
      return subnet;
    } catch {
      // Another measurement has this subnet.
    }
  }
  throw new Error("no loopback subnet is free");
}
