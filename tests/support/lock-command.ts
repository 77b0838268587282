/** Runs `consul lock` with children that report whether their predecessor still runs. */
import { spawn } from "node:child_process";
import { assert } from "./harness.ts";
import { consulPath, type RunningAgent } from "./program.ts";
import { waitFor } from "./wait-limit.ts";

/** A child whose work is done by a further process, which ignores SIGTERM. */
export const stubborn = `sh -c 'trap "" TERM; echo "pid $$ fence $CONSUL_LOCK_FENCE."; exec sleep 300' && echo finished`;

/** A child that prints "alone" unless the process `pid` still runs. */
export const successorOf = (pid: number): string =>
  `grep -qs '^State:.[^ZX]' /proc/${pid}/status && echo together || echo alone $CONSUL_LOCK_FENCE`;

export function startLock(agent: RunningAgent, args: readonly string[], program = consulPath) {
  const child = spawn(program, ["lock", `-http-addr=${agent.address}:${agent.ports.http}`, ...args], {
    env: { ...process.env, SHELL: "/bin/sh" },
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk));
  const printed = async (pattern: RegExp) =>
    pattern.exec(
      await waitFor(
        async () => output,
        (all) => pattern.test(all),
      ),
    ) ?? [];
  return {
    child,
    printed,
    /** Resolves when every process that shares the command's output has ended. */
    closed: new Promise<{ code: number | null; output: string }>((resolve) =>
      child.on("close", (code) => resolve({ code, output })),
    ),
    async working() {
      const [, pid, fence] = await printed(/pid (\d+) fence (\d*)\./);
      return { pid: Number(pid), fence: Number(fence) };
    },
    [Symbol.dispose]: () => void child.kill("SIGKILL"),
  };
}

export async function destroySession(agent: RunningAgent, name: string): Promise<void> {
  const sessions = (await agent.json("/v1/session/list")) as readonly { ID: string; Name: string }[];
  const session = sessions.find(({ Name }) => Name === name);
  assert.equal((await agent.request("PUT", `/v1/session/destroy/${session?.ID}`)).status, 200);
}
