/** One cluster whose three servers run on Node, Bun and Deno. */
import { readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { Group, type Server } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { Load, seededRandom } from "../support/load.ts";
import { consulPath, temporaryFolder } from "../support/program.ts";

const runtimes = ["node", "bun", "deno"];
/** The number of writes that are acknowledged between two faults. */
const writesBetweenFaults = 100;

/** Returns the path of a command that runs `consul` on this runtime. */
function commandOn(runtime: string): string {
  const command = join(temporaryFolder(), "consul");
  writeFileSync(command, `#!/bin/sh\nCONSUL_RUNTIME=${runtime} exec '${consulPath}' "$@"\n`, { mode: 0o755 });
  return command;
}

describe("a cluster of Node, Bun and Deno", () => {
  const random = seededRandom("runtimes");
  let group: Group;

  before(async () => {
    group = await Group.start({ names: runtimes, commands: runtimes.map(commandOn) });
  });
  after(() => group.stop());

  it("the three servers of the mixed cluster run on Node, Bun and Deno", () => {
    for (const { name, agent } of group.servers)
      assert.match(readlinkSync(`/proc/${agent.pid}/exe`), new RegExp(`/${name}(\\.exe)?$`));
  });

  for (const [at, runtime] of runtimes.entries())
    it(`a cluster of Node, Bun and Deno loses no acknowledged write when its leader on ${runtime} is killed`, async () => {
      const server = group.servers[at] as Server;
      await group.transferLeadershipTo(server);

      const load = new Load(group, runtime, random);
      await load.acknowledged(writesBetweenFaults);
      await group.kill(server);
      await load.acknowledged(writesBetweenFaults);
      await group.restart(server);

      await load.finish();
    });
});
