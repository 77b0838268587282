/**
 * The fields of sessions and keys, after they have been through RPC, the log and a snapshot.
 * tests/cases/catalog has their rules in the catalog alone.
 */
import { after, before } from "node:test";
import { managementSecret } from "../support/acl.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { createToken, MemoryCluster, manage, saveAndRestore, send, statusOf } from "./memory-cluster.ts";

describe("sessions and keys that are written at a client agent", () => {
  const cluster = new MemoryCluster();
  let server: AgentHandle;
  let client: AgentHandle;

  const setCheck = (CheckID: string, Status: string) =>
    manage(client, "PUT catalog/register", { Node: "db-1", Address: "10.9.0.1", Check: { CheckID, Name: CheckID, Status } });

  before(async () => {
    server = await cluster.startServer("server", { session_ttl_min: "1s" });
    client = await cluster.startClient("client", server, { session_ttl_min: "1s" });
    await setCheck("serfHealth", "passing");
  });
  after(() => cluster.stop());

  const createSession = async (fields: object = {}): Promise<string> =>
    (await manage(client, "PUT session/create", { Node: "db-1", ...fields })).ID;
  const isAlive = async (id: string) => (await manage(client, `GET session/info/${id}`)).length === 1;
  const acquire = (key: string, session: string) => manage(client, `PUT kv/${key}?acquire=${session}`, "locked");
  const transact = async (KV: object) => (await statusOf(client, managementSecret, "PUT txn", [{ KV }])) === 200;

  it("a restored session expires twice its TTL after the last renewal, and never without a TTL", async () => {
    const ids = [await createSession({ TTL: "2s" }), await createSession({ TTL: "2s" }), await createSession({ TTL: "" })];
    await saveAndRestore(client);

    await cluster.pass(3900);
    await manage(client, `PUT session/renew/${ids[1]}`);
    assert.deepEqual(await Promise.all(ids.map(isAlive)), [true, true, true]);
    await cluster.pass(200);
    assert.deepEqual(await Promise.all(ids.map(isAlive)), [false, true, true]);
    await cluster.pass(3900);
    assert.deepEqual(await Promise.all(ids.map(isAlive)), [false, false, true]);
  });

  it("the keys of a restored session cannot be locked for its LockDelay after it is destroyed, unless that is 0", async () => {
    const keys = ["default", "3s", "0s"].map((delay) => `${crypto.randomUUID()}/${delay}`);
    const ids = [await createSession(), await createSession({ LockDelay: "3s" }), await createSession({ LockDelay: "0s" })];
    for (const [at, key] of keys.entries()) await acquire(key, ids[at] as string);
    await saveAndRestore(client);
    for (const id of ids) await manage(client, `PUT session/destroy/${id}`);

    const Session = await createSession();
    const acquireAll = () => Promise.all(keys.map((key) => acquire(key, Session)));
    await cluster.pass(2900);
    assert.deepEqual(await acquireAll(), [false, false, true]);
    assert.equal(await transact({ Verb: "lock", Key: keys[1], Session }), false);
    await cluster.pass(12_000);
    assert.deepEqual(await acquireAll(), [false, true, true]);
    await cluster.pass(200);
    assert.deepEqual(await acquireAll(), [true, true, true]);
  });

  it("the keys of a restored session are deleted with it only if its Behavior is delete", async () => {
    const sessions = new Map<string, string>();
    for (const Behavior of ["delete", "release", ""]) {
      const key = crypto.randomUUID();
      const id = await createSession({ Behavior });
      await acquire(key, id);
      sessions.set(key, id);
    }
    await saveAndRestore(client);

    const statuses: number[] = [];
    for (const [key, id] of sessions) {
      await manage(client, `PUT session/destroy/${id}`);
      statuses.push(await statusOf(client, managementSecret, `GET kv/${key}`));
    }
    assert.deepEqual(statuses, [404, 200, 200]);
  });

  it("a restored session is invalidated by each check that it names, by serfHealth by default, and by none with an empty list", async () => {
    await setCheck("disk", "passing");
    const lists = [{ Checks: ["disk"] }, { NodeChecks: ["disk"] }, { ServiceChecks: [{ ID: "disk" }] }, {}, { NodeChecks: [] }];
    const ids: string[] = [];
    for (const list of lists) ids.push(await createSession(list));
    await saveAndRestore(client);

    await setCheck("disk", "critical");
    assert.deepEqual(await Promise.all(ids.map(isAlive)), [false, false, false, true, true]);
    await setCheck("serfHealth", "critical");
    assert.deepEqual(await Promise.all(ids.map(isAlive)), [false, false, false, false, true]);
    await setCheck("serfHealth", "passing");
  });

  it("only a session that holds a lock can acquire, release or check it, also in a transaction and after a write", async () => {
    const Key = crypto.randomUUID();
    const holder = await createSession();
    const Session = await createSession();
    await acquire(Key, holder);
    await manage(client, `PUT kv/${Key}`, "overwritten");
    await saveAndRestore(client);

    assert.equal(await acquire(Key, Session), false);
    assert.equal(await manage(client, `PUT kv/${Key}?release=${Session}`), false);
    for (const Verb of ["lock", "unlock", "check-session"]) assert.equal(await transact({ Verb, Key, Session }), false, Verb);
    for (const Verb of ["check-session", "lock", "unlock"])
      assert.equal(await transact({ Verb, Key, Session: holder }), true, Verb);
  });

  it("a session can be created, renewed and destroyed only with session:write on its own node", async () => {
    const id = await createSession({ TTL: "1h" });
    const requests = [
      ["PUT session/create", { Node: "db-1" }],
      [`PUT session/renew/${id}`],
      [`PUT session/destroy/${id}`],
    ] as const;

    const stranger = await createToken(client, "session:client:write session:db-1:read");
    for (const [line, body] of requests) assert.equal(await statusOf(client, stranger.SecretID, line, body), 403, line);
    const owner = await createToken(client, "session:db-1:write");
    for (const [line, body] of requests) assert.equal(await statusOf(client, owner.SecretID, line, body), 200, line);
  });

  it("a check-and-set of a key with 0 or an old index changes nothing, also in a transaction and after a restore", async () => {
    const indexOf = async (): Promise<number> => (await manage(client, "GET kv/counter"))[0].ModifyIndex;
    await manage(client, "PUT kv/counter", "1");
    const old = await indexOf();
    await manage(client, "PUT kv/counter", "2");
    await saveAndRestore(client);

    for (const Index of [0, old]) {
      assert.equal(await manage(client, `PUT kv/counter?cas=${Index}`, "3"), false);
      assert.equal(await manage(client, `DELETE kv/counter?cas=${Index}`), false);
      for (const Verb of ["cas", "delete-cas", "check-index", "check-not-exists"])
        assert.equal(await transact({ Verb, Key: "counter", Index }), false, Verb);
    }
    assert.equal((await send(client, managementSecret, "GET kv/counter?raw")).body, "2");
    assert.equal(await manage(client, `PUT kv/counter?cas=${await indexOf()}`, "3"), true);
  });

  it("a transaction with one operation that its token may not perform has no effect, wherever that operation is", async () => {
    const { SecretID } = await createToken(client, "key_prefix:own/:write key_prefix:other/:read");
    const Session = await createSession();
    const allowed = [{ KV: { Verb: "set", Key: "own/a" } }, { KV: { Verb: "get-or-empty", Key: "other/a" } }];

    for (const Verb of ["set", "cas", "lock", "unlock", "delete", "delete-cas", "delete-tree"]) {
      const denied = { KV: { Verb, Key: "other/a", Session } };
      for (const ops of [
        [denied, ...allowed],
        [...allowed, denied],
      ])
        assert.match(JSON.stringify((await send(client, SecretID, "PUT txn", ops)).body), /Permission denied/, Verb);
    }
    assert.equal(await statusOf(client, SecretID, "GET kv/own/a"), 404);
  });
});
