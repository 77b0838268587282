/**
 * The command `consul` as a user types it, on the runtime that CONSUL_RUNTIME names. Each agent
 * gets its own folder, and its own ports on 127.0.0.1. Everything that is started here ends with
 * the test.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { copyFileSync } from "node:fs";
import http from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { freePorts } from "./free-ports.ts";
import { type Finished, missingProgram, root, run, runtimeCommand, temporaryFolder } from "./system.ts";
import { waitFor, withWaitLimit } from "./wait-limit.ts";

export * from "./system.ts";
export { freePorts };

const runtime = process.env["CONSUL_RUNTIME"] ?? "node";

/** The clone's command or, with CONSUL_AS_EXECUTABLE=1, the runtime's single executable. */
export const consulPath = process.env["CONSUL_AS_EXECUTABLE"]
  ? copiedAlone(execFileSync(join(root, "scripts/executable"), [runtime], { encoding: "utf8" }).trim())
  : join(root, "scripts/consul");

/** The words that run `consul ARGS` on any system: `run(...consulCommand(args))`. */
export function consulCommand(args: readonly string[], path = consulPath): [program: string, args: string[]] {
  if (process.platform !== "win32" || path !== join(root, "scripts/consul")) return [path, [...args]];
  const [program, ...flags] = runtimeCommand();
  return [program, [...flags, `${path}.cjs`, ...args]];
}

/** Inside the clone, an executable could find libraries that a user's machine lacks. */
function copiedAlone(executable: string): string {
  const copy = join(temporaryFolder(), "consul");
  copyFileSync(executable, copy);
  return copy;
}

/**
 * For tests that use `dig`. Where it is missing, they are skipped with a reason or, with CI=true,
 * fail.
 */
export const needsDig: { readonly skip: string | false } = {
  // A getter, so that a file without such tests neither reports nor needs `dig`.
  get skip() {
    return missingProgram("dig", "bind9-dnsutils");
  },
};

/** An agent that is paused answers when it continues, so `dig` must wait. */
export const digTimeouts: readonly string[] = ["+time=60", "+tries=2"];

export interface Ports {
  readonly http: number;
  readonly dns: number;
  readonly server: number;
  readonly serfLan: number;
  readonly serfWan: number;
}

export interface Response {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
}

export interface StartOptions {
  /** Default: ["-dev"]. */
  readonly args?: readonly string[];
  readonly command?: string;
  readonly env?: Record<string, string>;
  readonly cwd?: string;
  readonly ports?: Ports;
  /**
   * A loopback address for this agent alone. It then uses Consul's default ports there, like an
   * agent on its own machine. By default it uses free ports of 127.0.0.1.
   */
  readonly address?: string;
  /**
   * The line that it logs when it is ready. By default, the line about a new leader: all members
   * are then in the leader's catalog.
   */
  readonly ready?: RegExp;
}

/** Processes to kill at the end, so that none outlives the tests. */
const startedHere = new Set<ChildProcess>();
function killChildren(): void {
  for (const child of startedHere) child.kill("SIGKILL");
}
process.once("exit", killChildren);
// The runner sends these signals to a file that takes too long. Without these handlers there would
// be no "exit" event.
for (const signal of ["SIGTERM", "SIGINT"] as const) process.once(signal, () => process.exit(1));

/**
 * A failed test may leave servers and clients running. The process ends this many milliseconds
 * after the last test, because it would otherwise continue until the runner gives up.
 */
const lingerMax = 30_000;
const reportTimeout = 5000;
if (process.env["TEST_TIER"] !== undefined) after(() => void setTimeout(exitWithOpenResources, lingerMax).unref());

function exitWithOpenResources(): void {
  console.error(`After the last test, these resources are still open: ${process.getActiveResourcesInfo().join(", ")}`);
  process.exitCode = 1;
  killChildren();
  // Node's reporter prints the errors of failed tests at this event, which `exit` does not cause.
  process.emit("beforeExit", 1);
  setTimeout(() => process.exit(1), reportTimeout).unref();
}

/** Consul's default ports. */
const consulPorts: Ports = { http: 8500, dns: 8600, server: 8300, serfLan: 8301, serfWan: 8302 };

export function portFlags(ports: Ports): string[] {
  return [
    `-http-port=${ports.http}`,
    `-dns-port=${ports.dns}`,
    `-server-port=${ports.server}`,
    `-serf-lan-port=${ports.serfLan}`,
    `-serf-wan-port=${ports.serfWan}`,
  ];
}

/** A process has either exited with a code or been killed by a signal. The other field is null. */
interface ExitStatus {
  readonly code: number | null;
  readonly signal: string | null;
}

export class RunningAgent {
  readonly ports: Ports;
  readonly address: string;
  readonly #child: ChildProcess;
  readonly #exit: Promise<ExitStatus>;
  #output = "";
  #watchers: { readonly pattern: RegExp; readonly from: number; readonly resolve: () => void }[] = [];

  constructor(child: ChildProcess, ports: Ports, address = "127.0.0.1") {
    this.ports = ports;
    this.address = address;
    this.#child = child;
    const take = (chunk: Buffer): void => {
      this.#output += chunk.toString();
      this.#watchers = this.#watchers.filter((watcher) => {
        if (!watcher.pattern.test(this.#output.slice(watcher.from))) return true;
        watcher.resolve();
        return false;
      });
    };
    child.stdout?.on("data", take);
    child.stderr?.on("data", take);
    this.#exit = new Promise((resolve) => child.once("close", (code, signal) => resolve({ code, signal })));
  }

  /** Starts an agent. Resolves when it runs and is ready. */
  static async start(options: StartOptions = {}): Promise<RunningAgent> {
    const { address } = options;
    const [http, dns, server, serfLan, serfWan] = (await freePorts(5)) as [number, number, number, number, number];
    const ports = address === undefined ? (options.ports ?? { http, dns, server, serfLan, serfWan }) : consulPorts;
    const flags = address === undefined ? portFlags(ports) : [`-bind=${address}`, `-client=${address}`];
    // Since Consul 1.14, every server also listens on this port, by default 8503.
    const isRecentConsul = options.command !== undefined && options.command === process.env["RECENT_CONSUL"];
    if (isRecentConsul || process.env["TEST_GRPC_TLS_PORT"]) flags.push(`-hcl=ports { grpc_tls = ${(await freePorts(1))[0]} }`);
    const child = spawn(...consulCommand(["agent", ...(options.args ?? ["-dev"]), ...flags], options.command), {
      cwd: options.cwd ?? tmpdir(),
      // A real Consul would otherwise ask HashiCorp for updates.
      env: { ...process.env, CHECKPOINT_DISABLE: "1", ...options.env },
      stdio: ["ignore", "pipe", "pipe"],
    });
    const agent = new RunningAgent(child, ports, address);
    startedHere.add(child);
    child.once("close", () => startedHere.delete(child));
    const started = Promise.race([
      agent.said(/Consul agent running!/).then(() => agent.said(options.ready ?? /New leader elected/)),
      agent.#exit.then(({ code }) => {
        throw new Error(`the agent ended with code ${code} before it ran:\n${agent.output}`);
      }),
    ]);
    await withWaitLimit(started, () => `the agent did not become ready:\n${agent.output}`).catch((error: unknown) => {
      child.kill("SIGKILL");
      throw error;
    });
    return agent;
  }

  get output(): string {
    return this.#output;
  }

  /** Keeps no further output, for an agent that logs more than fits into memory. */
  discardOutput(): void {
    this.#child.stdout?.removeAllListeners("data").resume();
  }

  get pid(): number {
    return this.#child.pid as number;
  }

  /** Resolves when the output matches, from position `from` on. */
  said(pattern: RegExp, from = 0): Promise<void> {
    if (pattern.test(this.#output.slice(from))) return Promise.resolve();
    return new Promise((resolve) => this.#watchers.push({ pattern, from, resolve }));
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  ended(): Promise<ExitStatus> {
    return this.#exit;
  }

  /** Sends SIGTERM, and resolves with the agent's exit status. Fails if that takes too long. */
  terminate(): Promise<ExitStatus> {
    this.signal("SIGTERM");
    return withWaitLimit(this.#exit, () => `the agent did not exit after SIGTERM:\n${this.#output}`);
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#exit;
  }

  consul(args: readonly string[], stdin?: string): Promise<Finished> {
    return run(...consulCommand(args), {
      ...(stdin === undefined ? {} : { stdin }),
      env: { CONSUL_HTTP_ADDR: `${this.address}:${this.ports.http}` },
    });
  }

  /** Like {@link consul}, but repeated until it succeeds, because an election can fail it. */
  retryConsul(args: readonly string[]): Promise<Finished> {
    return waitFor(
      () => this.consul(args),
      ({ code }) => code === 0,
      ({ stdout, stderr }) => `${args.join(" ")}: ${stdout}${stderr}\n${this.#output.slice(-4000)}`,
    );
  }

  request(method: string, path: string, body?: string, headers: Record<string, string> = {}): Promise<Response> {
    return request(this.ports.http, method, path, body, headers, this.address);
  }

  async json(path: string): Promise<unknown> {
    const { status, body } = await this.request("GET", path);
    if (status !== 200) throw new Error(`${path}: ${status} ${body}`);
    return JSON.parse(body);
  }

  async dig(...args: readonly string[]): Promise<string> {
    return (await run("dig", [`@${this.address}`, "-p", String(this.ports.dns), ...digTimeouts, ...args])).stdout;
  }
}

export function request(
  port: number,
  method: string,
  path: string,
  body?: string,
  headers: Record<string, string> = {},
  host = "127.0.0.1",
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const sent = http.request(
      {
        host,
        port,
        method,
        path,
        headers: { ...headers, ...(body === undefined ? {} : { "content-length": Buffer.byteLength(body) }) },
        agent: false,
      },
      (response) => {
        let text = "";
        response.on("data", (chunk) => (text += chunk));
        response.on("end", () => resolve({ status: response.statusCode as number, headers: response.headers, body: text }));
        response.on("error", reject);
      },
    );
    sent.on("error", reject);
    sent.end(body);
  });
}
