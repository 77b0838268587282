/** The steps of docs/guides/moving.md that stop the servers. */
import { spawn } from "node:child_process";
import { assert } from "../support/harness.ts";
import { consulPath, RunningAgent } from "../support/program.ts";

/** Takes the quorum away while `consul migrate save` watches the leader, then stops that too. */
export async function stopAndSave(servers: readonly RunningAgent[], file: string, flags: readonly string[] = []): Promise<void> {
  const address = (await servers[0]?.json("/v1/status/leader")) as string;
  const leader = servers.find((server) => address.startsWith(`${server.address}:`)) as RunningAgent;
  const others = servers.filter((server) => server !== leader);
  const args = ["migrate", "save", `-http-addr=${leader.address}:8500`, ...flags, file];
  const saving = new RunningAgent(spawn(consulPath, args), leader.ports);
  await Promise.race([saving.said(/Stop all other servers now/), saving.ended()]);
  await Promise.all(others.map((server) => server.terminate()));
  assert.equal((await saving.ended()).code, 0, saving.output);
  await leader.terminate();
}
