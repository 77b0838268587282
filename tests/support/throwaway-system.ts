/**
 * A copy of this system with a real systemd, in which a test may be root. It has its own processes,
 * mounts and loopback network. Changes of files go to an overlay in memory, and end with it.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { missingProgram, root, run, temporaryFolder } from "./program.ts";
import { waitFor } from "./wait-limit.ts";

export interface ThrowawaySystem {
  /** Runs lines of bash as root, and returns their trimmed output. Rejects if a command fails. */
  type(lines: string): Promise<string>;
  /** Runs the lines until they succeed. */
  retry(lines: string): Promise<string>;
  end(): Promise<void>;
}

/** The reason why no such system can boot here, or false. */
export function missingForSystem(): string | false {
  return missingNamespaces("booting systemd") || missingProgram("systemd-analyze", "systemd");
}

/** The reason why `act`, such as "booting systemd", cannot have namespaces here, or false. */
export function missingNamespaces(act: string): string | false {
  if (spawnSync("unshare", ["--mount", "--cgroup", "--net", "true"]).status === 0) return false;
  const reason = `${act} in namespaces needs root on Linux`;
  console.log(`SKIPPED: ${reason}`);
  return reason;
}

/** Boots the system. It can read the folder `shared` as /mnt. */
export async function bootSystem(shared: string): Promise<ThrowawaySystem> {
  const supervisor = spawn("sh", [join(root, "tests/support/throwaway-system.sh"), "start", temporaryFolder(), shared]);
  const ended = once(supervisor, "close");
  let complaints = "";
  supervisor.stderr.on("data", (chunk) => {
    complaints += chunk;
  });
  const parent = String(await Promise.race([once(supervisor.stdout, "data"), ended])).trim();
  // Before the mark is there, the process still has the host's files, and nothing may run in it.
  const init = await waitFor(
    async () => (await run("ps", ["-o", "pid=", "--ppid", parent])).stdout.trim(),
    (pid) => existsSync(`/proc/${pid}/root/run/throwaway`),
    () => `without a booted system: ${complaints}`,
  ).catch((error: unknown) => {
    supervisor.stdin.end();
    throw error;
  });
  const environment = ["PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/tmp", "LANG=C.UTF-8"];
  const attempt = (lines: string) =>
    run("nsenter", ["--all", `--target=${init}`, "env", "-i", ...environment, "bash", "--norc", "-ec", lines]);
  const system: ThrowawaySystem = {
    async type(lines) {
      const { code, stdout, stderr } = await attempt(lines);
      if (code === 0) return stdout.trim();
      throw new Error(`${lines}\nended with ${code}: ${stdout}${stderr}${(await attempt("journalctl -n 20")).stdout}`);
    },
    retry: async (lines) =>
      (
        await waitFor(
          () => attempt(lines),
          ({ code }) => code === 0,
        )
      ).stdout.trim(),
    async end() {
      supervisor.stdin.end();
      await ended;
    },
  };
  await system.retry("systemctl is-active multi-user.target");
  return system;
}
