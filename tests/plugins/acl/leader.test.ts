/** The leader's routine for ACLs, in virtual time. */
import { createCrypto } from "../../../adapters/ports/node-api/crypto.ts";
import type { AclConfig } from "../../../core/config/acl.ts";
import { Catalog } from "../../../core/state/catalog/catalog.ts";
import type { Command } from "../../../core/state/catalog/model/commands.ts";
import { AclLeaderRoutine } from "../../../plugins/acl/leader/leader.ts";
import { putAuthMethod, putToken } from "../../support/acl-records.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { silent } from "../../support/raft-driver.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

function leaderIn(datacenter: string, initialManagement = "", catalog = new Catalog(), isEnabled = true) {
  const clock = new VirtualClock();
  const disk = { isFailing: false, attempts: 0 };
  const replicationCalls: string[] = [];
  const replication = { start: () => void replicationCalls.push("start"), stop: () => void replicationCalls.push("stop") };
  const write = async (command: Command) => {
    disk.attempts++;
    if (disk.isFailing) throw new Error("timeout");
    const result = catalog.apply(catalog.lastIndex + 1, command);
    catalog.watches.flush();
    return result;
  };
  const config = { datacenter, acl: { isEnabled, primaryDatacenter: "dc1", initialManagement } as AclConfig };
  const routine = new AclLeaderRoutine({
    catalog,
    clock,
    config,
    crypto: createCrypto(),
    raft: { write },
    logger: silent,
    replication,
  });
  const secrets = () =>
    catalog
      .evaluate<"aclTokens">({ kind: "aclTokens" })
      .result.map(({ secret }) => secret)
      .sort();
  return { catalog, clock, routine, write, secrets, disk, replicationCalls };
}

describe("a leader with ACLs", () => {
  it("AclLeaderRoutine writes the built-in records once, and a token for each initial management secret", async () => {
    const { catalog, routine, secrets } = leaderIn("dc1", "first");
    await routine.initialize();
    await routine.initialize();
    assert.equal(catalog.lastIndex, 4);
    await leaderIn("dc1", "second", catalog).routine.initialize();
    await leaderIn("dc2", "secondary", catalog).routine.initialize();
    assert.deepEqual(secrets(), ["anonymous", "first", "second"]);
  });

  for (const [datacenter, left] of [
    ["dc1", []],
    ["dc2", ["secret-global"]],
  ] as const)
    it(`AclLeaderRoutine deletes the expired tokens that ${datacenter} owns and leaves no timer`, async () => {
      const { clock, routine, write, secrets } = leaderIn(datacenter);
      routine.start();
      await write(putToken("global", { expires: clock.wall() + 200_000 }));
      await write(putToken("local", { expires: clock.wall() + 90_000, isLocal: true }));
      await clock.advance(89_999);
      assert.equal(secrets().length, 2);
      await clock.advance(1);
      assert.deepEqual(secrets(), ["secret-global"]);
      await clock.advance(110_000);
      assert.deepEqual([secrets(), clock.pending], [left, 0]);
    });

  it("AclLeaderRoutine deletes no expired tokens after it is stopped", async () => {
    const { clock, routine, write, secrets } = leaderIn("dc1");
    await write(putToken("a", { expires: clock.wall() }));
    routine.start();
    routine.stop();
    await write(putToken("b", { expires: clock.wall() }));
    await clock.advance(100_000);
    assert.equal(secrets().length, 2);
  });

  it("the initial management token uses up the ACL bootstrap, and none is created without a secret", async () => {
    for (const [secret, expected] of [
      ["", ["anonymous"]],
      ["root", ["anonymous", "root"]],
    ] as const) {
      const { catalog, routine, secrets } = leaderIn("dc1", secret);
      await routine.initialize();
      const isBootstrapped = catalog.evaluate({ kind: "aclResetIndex" }).result !== 0;
      assert.deepEqual([secrets(), isBootstrapped], [expected, secret !== ""]);
    }
  });

  it("a new leader proposes no built-in record that exists, and fails if it cannot write one", async () => {
    const { routine, disk } = leaderIn("dc1", "root");
    disk.isFailing = true;
    await assert.rejects(routine.initialize(), /timeout/);
    disk.isFailing = false;
    await routine.initialize();
    disk.attempts = 0;
    await routine.initialize();
    assert.equal(disk.attempts, 0);
  });

  it("without ACLs, the leader writes, deletes and replicates no ACL records", async () => {
    const { clock, routine, write, secrets, replicationCalls } = leaderIn("dc1", "root", new Catalog(), false);
    await write(putToken("a", { expires: clock.wall() }));
    await routine.initialize();
    routine.start();
    await clock.advance(100_000);
    assert.deepEqual([secrets(), replicationCalls], [["secret-a"], []]);
  });

  it("a new leader deletes tokens that expired earlier, and retries a failed deletion each second", async () => {
    const { clock, routine, write, secrets, disk } = leaderIn("dc1");
    await write(putToken("a", { expires: clock.wall() - 1 }));
    Object.assign(disk, { isFailing: true, attempts: 0 });
    routine.start();
    await clock.advance(3000);
    assert.equal(disk.attempts, 3);
    disk.isFailing = false;
    await clock.advance(1000);
    assert.deepEqual(secrets(), []);
  });

  it("the leader deletes a token within a minute after a step of the wall clock has expired it", async () => {
    const { clock, routine, write, secrets } = leaderIn("dc1");
    routine.start();
    for (const id of ["a", "b"]) await write(putToken(id, { expires: clock.wall() + 3_600_000 }));
    assert.equal(clock.pending, 1);
    clock.wallOffset = 3_600_000;
    await clock.advance(60_000);
    assert.deepEqual(secrets(), []);
  });

  it("AclLeaderRoutine runs replication and deletes expired tokens in each of its terms", async () => {
    const { clock, routine, write, secrets, replicationCalls } = leaderIn("dc1");
    await write(putToken("a", { expires: clock.wall() }));
    routine.start();
    routine.stop();
    routine.start();
    await clock.advance(1000);
    assert.deepEqual([secrets(), replicationCalls], [[], ["start", "stop", "start"]]);
  });

  it("deleting an auth method in a secondary datacenter keeps its replicated global tokens", async () => {
    const { write, secrets } = leaderIn("dc2");
    await write(putAuthMethod("m"));
    await write(putToken("global", { authMethod: "m" }));
    await write(putToken("local", { authMethod: "m", isLocal: true }));
    await write({ kind: "aclDelete", table: "authMethods", id: "m", sparesGlobal: true });
    assert.deepEqual(secrets(), ["secret-global"]);
  });

  it("the catalog does not store a login's global token if the auth method was deleted first", async () => {
    const { write, secrets } = leaderIn("dc1");
    await write({ ...putToken("late", { authMethod: "deleted" }), index: 0 } as Command);
    await write(putToken("replicated", { authMethod: "elsewhere" }));
    assert.deepEqual(secrets(), ["secret-replicated"]);
  });
});
