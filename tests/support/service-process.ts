/** Programs that register themselves at an agent. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { TestContext } from "node:test";
import { createBasicClient } from "../../adapters/client/basic.ts";
import { assert } from "./harness.ts";
import { waitFor, waitLimit } from "./wait-limit.ts";

/** The program and its children end with the test. */
export function startService(test: TestContext, [command, ...args]: readonly string[], cwd: string, env: object) {
  const detached = process.platform !== "win32";
  const child = spawn(command!, args, { cwd, detached, env: { ...process.env, NO_COLOR: "1", ...env } });
  let output = "";
  let isClosed = false;
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk));
  const closed = once(child, "close").finally(() => (isClosed = true));
  async function crash(): Promise<void> {
    if (!isClosed) process.kill(detached ? -child.pid! : child.pid!, "SIGKILL");
    await closed;
  }
  test.after(crash);
  return {
    child,
    closed,
    crash,
    output: () => output,
    async said(text: string): Promise<void> {
      await waitFor(
        async () => output,
        (all) => isClosed || all.includes(text),
      );
      assert.ok(output.includes(text), output);
    },
  };
}

/** The sorted statuses of all checks that the catalog has for a service. */
export async function statusesOf(address: string, name: string, token?: string): Promise<string[]> {
  const checks = await createBasicClient({ address, token, timeout: waitLimit }).request<{ Status: string }[]>(
    `/v1/health/checks/${name}`,
  );
  return checks.map(({ Status }) => Status).sort();
}
