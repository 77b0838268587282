/** Programs that write to the same pipe as the command that has started them. */
import { execFileSync } from "node:child_process";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent } from "../support/program.ts";

const nonBlockingFlag = 0o4000;

describe("a pipe that a command shares with its child", { skip: process.platform !== "linux" && "needs /proc" }, () => {
  let agent: RunningAgent;
  before(async () => {
    agent = await RunningAgent.start({ args: ["-dev"] });
    await agent.retryConsul(["lock", "ready", "true"]);
  });
  after(() => agent?.stop());

  for (const [name, argument] of [
    ["lock", "job"],
    ["watch", "-type=nodes"],
  ])
    it(`\`consul ${name}\` leaves its child's output blocking, so a slow reader causes no write error`, () => {
      // The delay lets the command close the sockets with which it has started the child.
      const child = "sleep 0.5; grep flags /proc/self/fdinfo/1; exit 1";
      const command = [consulPath, `${name}`, `-http-addr=${agent.address}:${agent.ports.http}`, `${argument}`, child];
      const printed = execFileSync("/bin/sh", ["-c", '"$@" 2>&1 | cat', "sh", ...command], { encoding: "utf8" });

      const flags = /^flags:\s+(\d+)/.exec(printed)?.[1];
      assert.ok(flags !== undefined, printed);
      assert.equal(Number.parseInt(flags, 8) & nonBlockingFlag, 0);
    });
});
