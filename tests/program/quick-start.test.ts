/** The program behind `npm start`. targets/fresh-clone starts it through each package manager. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { portsFor } from "../support/group.ts";
import { assert, type Cleanup, describe, itWithCleanup } from "../support/harness.ts";
import { type Ports, portFlags, RunningAgent, root } from "../support/program.ts";
import { runtimeCommand } from "../support/system.ts";

async function quickStart(test: Cleanup, ...flags: string[]): Promise<RunningAgent> {
  const [ports] = (await portsFor(1)) as [Ports];
  const [program, ...args] = runtimeCommand();
  const child = spawn(program, [...args, join(root, "scripts/start.cjs"), ...portFlags(ports), ...flags], { cwd: root });
  const agent = new RunningAgent(child, ports);
  test.after(() => agent.stop());

  await agent.said(/In another terminal.*\n/);
  return agent;
}

describe("npm start", () => {
  itWithCleanup("npm start ends its start-up output with the address of the web UI and a command to try", async (test) => {
    const agent = await quickStart(test);
    const address = `http://127.0.0.1:${agent.ports.http}`;
    agent.signal("SIGINT");
    await agent.ended();

    // On a busy machine, the agent warns that it was paused.
    const lines = agent.output.split("\n").filter((line) => line !== "" && !line.includes("[WARN]"));
    assert.equal(lines.at(-2), `==> Open the web UI: ${address}/ui/`);
    assert.match(lines.at(-1) ?? "", new RegExp(`^==> In another terminal, try: .* consul (-- )?members -http-addr=${address}$`));
  });

  itWithCleanup("npm start leaves gracefully at Ctrl-C, and exits with 0", async (test) => {
    const agent = await quickStart(test, "-log-level=info");
    agent.signal("SIGINT");

    assert.deepEqual(await agent.ended(), { code: 0, signal: null });
    assert.match(agent.output, /Graceful exit completed/);
  });

  itWithCleanup("`consul agent -dev` suggests no command and exits with 1 at Ctrl-C, as in Consul", async (test) => {
    const agent = await RunningAgent.start();
    test.after(() => agent.stop());
    agent.signal("SIGINT");

    assert.deepEqual(await agent.ended(), { code: 1, signal: null });
    assert.doesNotMatch(agent.output, /In another terminal/);
  });
});
