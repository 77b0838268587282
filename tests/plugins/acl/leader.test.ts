/** The leader's routine for ACLs, in virtual time. */
import { createCrypto } from "../../../adapters/node-api/crypto.ts";
import { Catalog } from "../../../core/catalog/catalog.ts";
import type { Command } from "../../../core/catalog/model/commands.ts";
import type { AclConfig } from "../../../core/config/acl.ts";
import { AclLeaderRoutine } from "../../../plugins/acl/leader/leader.ts";
import { putAuthMethod, putToken } from "../../support/acl-records.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { silent } from "../../support/raft-driver.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

function leaderIn(datacenter: string, initialManagement = "", catalog = new Catalog()) {
  const clock = new VirtualClock();
  const write = async (command: Command) => {
    const result = catalog.apply(catalog.lastIndex + 1, command);
    catalog.watches.flush();
    return result;
  };
  const config = { datacenter, acl: { isEnabled: true, primaryDatacenter: "dc1", initialManagement } as AclConfig };
  const routine = new AclLeaderRoutine({ catalog, clock, config, crypto: createCrypto(), raft: { write }, logger: silent });
  const secrets = () =>
    catalog
      .evaluate<"aclTokens">({ kind: "aclTokens" })
      .result.map(({ secret }) => secret)
      .sort();
  return { catalog, clock, routine, write, secrets };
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
