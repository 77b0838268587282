/**
 * Containers without a container engine. This system stands in for the base image and its packages.
 * The other steps of the Dockerfile are applied to a copy of it, and the entry point runs there as
 * process 1, with its own network, processes and host name.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { builtExecutable } from "./executable.ts";
import { type Machine, Network } from "./network.ts";
import { type Finished, missingProgram, RunningAgent, root, run, temporaryFolder } from "./program.ts";

export interface ContainerOptions {
  readonly machine: Machine;
  readonly command: readonly string[];
  readonly hostname?: string;
  readonly environment?: Readonly<Record<string, string>>;
  /** Each is "SOURCE:TARGET" or "SOURCE:TARGET:ro". */
  readonly volumes?: readonly string[];
  /** The addresses of other containers, by their names. */
  readonly hosts?: Readonly<Record<string, string>>;
  /** Options of `setpriv`, which stand for `--user` and `--group-add`. */
  readonly privileges?: readonly string[];
}

const dockerfile = readFileSync(join(root, "deploy/docker/Dockerfile"), "utf8");
const instructions = (name: string): string[] =>
  [...dockerfile.matchAll(new RegExp(`^${name} (.*)`, "gm"))].map(([, rest = ""]) => rest);

/** The reason why no container can run here, or false. */
export function missingForContainers(): string | false {
  const reason = Network.missing();
  if (reason !== undefined) console.log(`SKIPPED: ${reason}`);
  return reason ?? (missingProgram("tini", "tini") || missingProgram("busybox", "busybox"));
}

let executable: Promise<string> | undefined;

/** Returns the arguments of `ip` that run the container. */
async function argumentsOf(options: ContainerOptions): Promise<string[]> {
  const { machine, command, hostname = "container", environment = {}, volumes = [], hosts = {}, privileges = [] } = options;
  executable ??= builtExecutable();
  const files = {
    "bin/consul": await executable,
    "docker-entrypoint.sh": join(root, "deploy/docker/docker-entrypoint.sh"),
    "share/proconsul/check-requirements.sh": join(root, "deploy/server/check-requirements.sh"),
  };
  const copies = Object.entries(files).map(([name, path]) => {
    const copy = instructions("COPY").find((line) => line.startsWith(`${name} `));
    return `${path}:${copy?.split(" ")[1]}:ro`;
  });
  const folder = temporaryFolder();
  const write = (name: string, lines: readonly string[]) => writeFileSync(join(folder, name), `${lines.join("\n")}\n`);
  const steps = instructions("RUN").filter((line) => !line.startsWith("apt-get"));
  const mounts = [...copies, ...volumes]
    .map((volume) => volume.split(":"))
    .map(([from, to, mode = "rw"]) => `${mode} ${from} ${to}`);
  write("build", steps);
  write("mounts", mounts);
  write("hosts", ["127.0.0.1 localhost", ...Object.entries(hosts).map(([name, address]) => `${address} ${name}`)]);
  const variables = { PATH: "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", HOME: "/root", ...environment };
  return [
    ...["netns", "exec", machine.namespace, "unshare", "--mount", "--uts", "--pid", "--kill-child"],
    ...["sh", join(root, "tests/support/container.sh"), folder, hostname],
    ...["env", "-i", ...Object.entries(variables).map((pair) => pair.join("="))],
    // A change of the user would cancel --kill-child.
    ...["setpriv", "--pdeathsig=keep", ...privileges],
    ...JSON.parse(instructions("ENTRYPOINT")[0] as string),
    ...command,
  ];
}

/** Runs a container to its end. */
export async function runContainer(options: ContainerOptions): Promise<Finished> {
  return run("ip", await argumentsOf(options));
}

const childOf = (pid: number): number => Number(execFileSync("ps", ["-o", "pid=", "--ppid", String(pid)]));

/** A container whose command is an agent, on Consul's default ports. */
export class Container extends RunningAgent {
  private constructor(child: ChildProcess, address: string) {
    super(child, { http: 8500, dns: 8600, server: 8300, serfLan: 8301, serfWan: 8302 }, address);
  }

  /** Resolves when the agent runs. The container ends with the test. */
  static async run(test: TestContext, options: ContainerOptions): Promise<Container> {
    const child = spawn("ip", await argumentsOf(options), { stdio: ["ignore", "pipe", "pipe"] });
    const container = new Container(child, options.machine.address);
    test.after(() => container.stop());
    const hasEnded = await Promise.race([container.said(/Consul agent running!/), container.ended()]);
    if (hasEnded) throw new Error(`the container ended before its agent ran:\n${container.output}`);
    return container;
  }

  /** Sends the signal to process 1, as `docker kill` does. */
  override signal(signal: NodeJS.Signals): void {
    process.kill(childOf(this.pid), signal);
  }

  /** A line of the agent's status in /proc, such as "Uid", split into words. */
  status(name: string): string[] {
    const status = readFileSync(`/proc/${childOf(childOf(this.pid))}/status`, "utf8");
    return new RegExp(`^${name}:(.*)`, "m").exec(status)?.[1]?.trim().split(/\s+/) ?? [];
  }
}
