/**
 * Servers that are paused for a while, as under a debugger or on a starved machine. When they
 * continue, their view of the group is outdated.
 */
import { after, before } from "node:test";
import { randomBelow } from "../../core/ports/random.ts";
import { Group, type Server } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { Load, seededRandom } from "../support/load.ts";
import { waitFor } from "../support/wait-limit.ts";

const rounds = Number(process.env["CLUSTER_ROUNDS"] ?? 3);
const between = 150;
/** Clients with this number and above are the test itself. */
const self = 100;

describe("repeated server pauses under load", () => {
  const random = seededRandom("pauses");
  let group: Group;

  before(async () => {
    group = await Group.start();
  });
  after(() => group.stop());

  it("a paused leader is replaced, and returns no stale reads when it resumes", async () => {
    const load = new Load(group, "leader", random);
    for (let round = 0; round < rounds; round++) {
      await load.acknowledged(between);
      const old = await group.leader();
      const key = load.freshKey();
      const put = (server: Server): Promise<unknown> =>
        waitFor(
          () => load.put(self, server, key),
          (output) => output?.kind === "conditional",
        );
      await put(old);
      group.pause(old);
      await put(await group.leader());
      // Ask while it is paused. When it continues, it reads these requests first, before it
      // hears of the new leader.
      const responses = (["", "consistent", "", "consistent"] as const).map((mode, at) => load.read(self + at, old, key, mode));
      await load.acknowledged(between);
      group.resume(old);
      assert.equal((await Promise.all(responses)).length, 4);
      await group.fresh();
    }
    await load.finish();
  });

  it("a cluster keeps accepting writes while a follower is paused, and the follower catches up", async () => {
    const load = new Load(group, "followers", random);
    for (let round = 0; round < rounds; round++) {
      await load.acknowledged(between);
      const followers = group.others(await group.leader());
      const paused = followers[randomBelow(random, followers.length)] as Server;
      group.pause(paused);
      await load.acknowledged(between);
      group.resume(paused);
      await group.fresh();
    }
    await load.finish();
  });

  it("a leader acknowledges no write while both followers are paused, and writes resume when one is back", async () => {
    const load = new Load(group, "two", random);
    await load.acknowledged(between);
    const leader = await group.leader();
    const [first, second] = group.others(leader) as [Server, Server];
    group.pause(first);
    group.pause(second);
    // The leader cannot know at once that it is alone. It may accept a write, but must not
    // acknowledge it.
    const output = await load.put(self, leader, load.freshKey());
    assert.notEqual(output?.kind, "conditional");
    group.resume(second);
    await load.acknowledged(between);
    group.resume(first);
    await load.finish();
  });
});
