/** What `consul lock` and the JavaScript client's `lock` both guarantee, alone and together. */
import type { LockOptions } from "../../../adapters/client/types.ts";
import { text, utf8 } from "../../../core/base/bytes.ts";
import type { KvOp } from "../../../core/state/catalog/model/commands.ts";
import { keysOf, passSeconds, quiet } from "../../plugins/cli/lock-fixture.ts";
import type { AgentUnderTest } from "../../plugins/http/agent-under-test.ts";
import { assert, describe, itWithCleanup } from "../../support/harness.ts";
import { sessionFields } from "../../support/registration.ts";
import { type Contender, client, command, connect, contendWith, createAgent, type LockUser } from "./lock-users.ts";

const lockFlags = 0x2ddccbc058a50c18n;
const users: Record<string, LockUser> = { "consul lock": command, "client.lock": client };
const kinds = { lock: 1, semaphore: 2 };

const applyKv = (agent: AgentUnderTest, op: KvOp) => agent.apply({ kind: "kv", op, now: 0 });
const pairOf = (agent: AgentUnderTest, key: string) => agent.catalog.evaluate<"kvGet">({ kind: "kvGet", key }).result;
const sessionsOf = (agent: AgentUnderTest) => agent.catalog.evaluate<"sessions">({ kind: "sessions" }).result;
const deleteKeys = (agent: AgentUnderTest) => applyKv(agent, { op: "deleteTree", prefix: "a" });
const statesOf = (...contenders: readonly Contender[]) => contenders.map((each) => each.state()).join();

function it(name: string, body: (agent: AgentUnderTest) => Promise<void>): void {
  itWithCleanup(name, async (test) => body(await createAgent(test)));
}

async function start(user: LockUser, agent: AgentUnderTest, limit: number, name = "a"): Promise<Contender> {
  const contender = user(agent, name, limit);
  await quiet();
  return contender;
}

/** Takes the lock or all slots. Resolves with the first holder, and the ID of its session. */
async function occupy(user: LockUser, agent: AgentUnderTest, limit: number) {
  const holder = await start(user, agent, limit);
  const session = sessionsOf(agent)[0]?.id ?? assert.fail(holder.error());
  for (let slot = 1; slot < limit; slot++) await start(user, agent, limit);
  assert.equal(holder.state(), "working");
  return { holder, session };
}

describe("a name that changes between a lock and a semaphore", () => {
  for (const [name, user] of Object.entries(users))
    for (const [before, after] of [
      [1, 2],
      [2, 1],
    ] as const)
      it(`${name} changes the limit from ${before} to ${after} after the lock-delay of a dead holder`, async (agent) => {
        await start(command, agent, before);
        const session = sessionsOf(agent)[0]?.id ?? assert.fail("no session");
        assert.equal((await start(user, agent, after)).state(), "failed");

        agent.apply({ kind: "sessionDestroy", id: session, now: 0 });
        const next = await start(user, agent, after);
        await passSeconds(agent, 3);
        assert.equal(next.state(), "waiting", next.error());

        agent.apply({ kind: "lockDelaysEnd", delays: agent.catalog.lockDelays.all() });
        await passSeconds(agent, 3);
        assert.equal(next.state(), "working");
      });
});

for (const [kind, limit] of Object.entries(kinds)) {
  for (const [holderName, holding] of Object.entries(users))
    for (const [waiterName, waiting] of Object.entries(users))
      describe(`a ${kind} that ${holderName} holds, and ${waiterName} waits for`, () => {
        const subject = `${waiterName} gets a ${kind} of ${holderName}`;

        it(`${subject} only after its release, with a higher fencing token`, async (agent) => {
          const { holder } = await occupy(holding, agent, limit);
          const waiter = await start(waiting, agent, limit);
          await passSeconds(agent, 20);
          assert.equal(statesOf(holder, waiter), "working,waiting");

          await holder.finish();
          await passSeconds(agent, 1);
          assert.equal(statesOf(holder, waiter), "succeeded,working");
          assert.ok(waiter.fence() > holder.fence());
        });

        it(`${subject} whose session was destroyed only after the lock-delay`, async (agent) => {
          const { holder, session } = await occupy(holding, agent, limit);
          agent.apply({ kind: "sessionDestroy", id: session, now: 0 });
          const waiter = await start(waiting, agent, limit);
          await passSeconds(agent, 3);
          assert.equal(statesOf(holder, waiter), "stopping,waiting");

          agent.apply({ kind: "lockDelaysEnd", delays: agent.catalog.lockDelays.all() });
          await passSeconds(agent, 1);
          assert.equal(waiter.state(), "working");
        });

        it(`${subject} whose keys were deleted only after the holder's work has stopped`, async (agent) => {
          const { holder } = await occupy(holding, agent, limit);
          const waiter = await start(waiting, agent, limit);
          await passSeconds(agent, 1);
          deleteKeys(agent);
          await passSeconds(agent, 3);
          assert.equal(statesOf(holder, waiter), "stopping,waiting");

          await holder.finish();
          await passSeconds(agent, 2);
          assert.equal(statesOf(holder, waiter), "failed,working");
          assert.ok(waiter.fence() > holder.fence());
        });
      });

  for (const [name, user] of Object.entries(users))
    describe(`${name} with a ${kind}`, () => {
      it(`${name} leaves no session, timer or key below the name after it has released a ${kind}`, async (agent) => {
        const holder = user(agent, "a", limit);
        // The agent would keep a timer of its own for blocking queries.
        holder.network.drops = /index=/;
        await passSeconds(agent, 5);
        await holder.finish();
        const keysBelow = (await keysOf(agent)).filter((key) => key !== "a");
        assert.deepEqual([holder.state(), sessionsOf(agent), keysBelow, agent.clock.pending], ["succeeded", [], [], 0]);
      });

      it(`${name} stops its work 12 s after the last renewal of its ${kind}`, async (agent) => {
        const holder = await start(user, agent, limit);
        holder.network.drops = /renew/;
        await passSeconds(agent, 11);
        assert.equal(holder.state(), "working");
        await passSeconds(agent, 1);
        assert.equal(holder.state(), "stopping");
      });

      it(`${name} keeps a ${kind} if renewals hang until two seconds before its lease ends`, async (agent) => {
        const holder = await start(user, agent, limit);
        holder.network.drops = /renew/;
        await passSeconds(agent, 10);
        delete holder.network.drops;
        await passSeconds(agent, 5);
        assert.equal(holder.state(), "working");
      });

      it(`${name} sees within 9 s that its ${kind} was deleted, although its blocking queries hang`, async (agent) => {
        const holder = user(agent, "a", limit);
        holder.network.drops = /index=/;
        await passSeconds(agent, 1);
        deleteKeys(agent);
        await passSeconds(agent, 9);
        assert.equal(holder.state(), "stopping");
      });

      it(`${name} gets a released ${kind} within 9 s, although its blocking queries hang`, async (agent) => {
        const { holder } = await occupy(user, agent, limit);
        const waiter = user(agent, "a", limit);
        waiter.network.drops = /index=/;
        await passSeconds(agent, 1);
        await holder.finish();
        await passSeconds(agent, 9);
        assert.equal(waiter.state(), "working");
      });

      it(`${name} keeps a ${kind} while new reads get 429, and sees at once that it was deleted`, async (agent) => {
        const holder = await start(user, agent, limit);
        await passSeconds(agent, 1);
        holder.network.before = (request) => request.startsWith("GET") && 429;
        await passSeconds(agent, 40);
        assert.equal(holder.state(), "working");
        deleteKeys(agent);
        await quiet();
        assert.equal(holder.state(), "stopping");
      });

      it(`${name} repeats the release of a ${kind} that has failed, so that no lock-delay begins`, async (agent) => {
        const { holder } = await occupy(user, agent, limit);
        holder.network.before = () => 500;
        await holder.finish();
        delete holder.network.before;
        await passSeconds(agent, 1);
        const next = await start(user, agent, limit);
        assert.equal(statesOf(holder, next), "succeeded,working");
      });

      it(`${name} gets a ${kind} whichever of its requests gets a 429`, async (agent) => {
        for (let rejected = 1; rejected <= 8; rejected++) {
          const contender = user(agent, "a", limit);
          let requests = 0;
          contender.network.before = () => ++requests === rejected && 429;
          await passSeconds(agent, 1);
          assert.equal(contender.state(), "working", `request ${rejected}`);
          delete contender.network.before;
          await contender.finish();
        }
      });

      it(`${name} gets a ${kind} although a busy agent leaves its first request unanswered`, async (agent) => {
        const contender = user(agent, "a", limit);
        contender.network.drops = /create/;
        await passSeconds(agent, 1);
        delete contender.network.drops;
        await passSeconds(agent, 15);
        assert.equal(contender.state(), "working");
      });

      it(`${name} goes on waiting for a ${kind} with a new session after its own was destroyed`, async (agent) => {
        const { holder } = await occupy(user, agent, limit);
        const waiter = await start(user, agent, limit);
        const { id } = sessionsOf(agent).reduce((last, each) => (each.createIndex > last.createIndex ? each : last));
        agent.apply({ kind: "sessionDestroy", id, now: 0 });
        await passSeconds(agent, 4);
        await holder.finish();
        await passSeconds(agent, 1);
        assert.equal(waiter.state(), "working");
      });

      it(`${name} refuses a ${kind} whose key holds data, and leaves the data`, async (agent) => {
        const key = user === client && limit === 1 ? "a" : "a/.lock";
        applyKv(agent, { op: "set", key, value: utf8("data"), flags: 0 });
        const contender = await start(user, agent, limit);
        assert.deepEqual([contender.state(), text(pairOf(agent, key)!.value)], ["failed", "data"]);
      });

      it(`${name} refuses a ${kind} while others use the name with another limit`, async (agent) => {
        await start(command, agent, 3);
        const contender = await start(user, agent, limit);
        assert.equal(contender.state(), "failed");
      });
    });
}

describe("the keys NAME and NAME/.lock", () => {
  /** Acquires a key with a new session, as a program that knows only that key. */
  function acquire(agent: AgentUnderTest, key: string, kind: "lease" | "session with a check"): string | undefined {
    const checks = kind === "lease" ? [] : ["serfHealth"];
    const fields = { node: "node-a", ttl: "15s", lockDelay: 15_000, nodeChecks: checks };
    const session = sessionFields(agent.catalog.lastIndex, fields);
    agent.apply({ kind: "sessionCreate", session, now: 0 });
    applyKv(agent, { op: "acquire", key, session: session.id, value: utf8(""), flags: lockFlags });
    return pairOf(agent, key)?.session === session.id ? session.id : undefined;
  }

  for (const name of ["a", "a/"])
    for (const [format, kind, areOneLock] of [
      [3, "lease", true],
      [3, "session with a check", false],
      [2, "lease", false],
    ] as const)
      for (const order of ["before", "after"])
        it(`in format ${format}, a ${kind} that comes for ${name} ${order} another for a/.lock ${areOneLock ? "excludes" : "ignores"} it`, async (agent) => {
          agent.servers.format = format;
          const steps = [() => acquire(agent, name, kind), () => acquire(agent, "a/.lock", "session with a check")];
          const holders = (order === "before" ? steps : steps.reverse()).map((step) => step() !== undefined);
          assert.deepEqual(holders, [true, !areOneLock]);
        });

  it("client.lock takes over a key that its crashed holder has written like any other", async (agent) => {
    const id = acquire(agent, "a", "lease") ?? "";
    applyKv(agent, { op: "set", key: "a", value: utf8("10.0.0.7"), flags: 0 });
    agent.apply({ kind: "sessionDestroy", id, now: 0 });
    agent.apply({ kind: "lockDelaysEnd", delays: agent.catalog.lockDelays.all() });
    assert.equal((await start(client, agent, 1)).state(), "working");
  });

  it("client.lock waits for a holder of a/.lock with blocking queries, and not with writes", async (agent) => {
    await start(command, agent, 1);
    const waiter = await start(client, agent, 1);
    const { lastIndex } = agent.catalog;
    await passSeconds(agent, 10);
    assert.deepEqual([waiter.state(), agent.catalog.lastIndex], ["waiting", lastIndex]);
  });
});

describe("the two keys of client.lock with servers of an earlier release", () => {
  function it(name: string, body: (agent: AgentUnderTest) => Promise<void>): void {
    itWithCleanup(name, async (test) => {
      const agent = await createAgent(test);
      agent.servers.format = 2;
      await body(agent);
    });
  }

  /** Acquires a key as a program that knows only that key. Returns whether it got it. */
  function acquireAlone(agent: AgentUnderTest, key: string): boolean {
    const session = sessionFields(1, { node: "node-a" });
    if (!sessionsOf(agent).some(({ id }) => id === session.id)) agent.apply({ kind: "sessionCreate", session, now: 0 });
    applyKv(agent, { op: "acquire", key, session: session.id, value: utf8(""), flags: lockFlags });
    return pairOf(agent, key)?.session === session.id;
  }

  for (const [key, other] of [
    ["a", "a/.lock"],
    ["a/.lock", "a"],
  ] as const) {
    it(`client.lock keeps out a program that locks only ${key}`, async (agent) => {
      await start(client, agent, 1);
      assert.equal(acquireAlone(agent, key), false);
    });

    it(`client.lock waits for a program that holds only ${key}, and meanwhile leaves it ${other}`, async (agent) => {
      acquireAlone(agent, key);
      const waiter = await start(client, agent, 1);
      await passSeconds(agent, 5);
      assert.deepEqual([waiter.state(), acquireAlone(agent, other)], ["waiting", true]);

      for (const each of [key, other]) applyKv(agent, { op: "delete", key: each });
      await passSeconds(agent, 1);
      assert.equal(waiter.state(), "working");
    });

    it(`client.lock stops its work within 4 s after ${key} alone was deleted, and frees ${other}`, async (agent) => {
      const holder = await start(client, agent, 1);
      applyKv(agent, { op: "delete", key });
      await passSeconds(agent, 4);
      assert.equal(holder.state(), "stopping");
      await holder.finish();
      assert.deepEqual([acquireAlone(agent, other), agent.catalog.lockDelays.all()], [true, []]);
    });
  }

  it("client.lock takes only the key of consul lock if its name ends in /.lock", async (agent) => {
    await start(client, agent, 1, "a/.lock");
    const waiter = await start(command, agent, 1);
    assert.deepEqual([await keysOf(agent), waiter.state()], [["a/.lock"], "waiting"]);
  });

  it("client.lock does not delete the key of consul lock if another holds it by now", async (agent) => {
    const holder = await start(client, agent, 1);
    deleteKeys(agent);
    const next = await start(command, agent, 1);
    await holder.finish();
    assert.equal(statesOf(holder, next), "failed,working");
  });

  it("client.lock keeps one request open while it holds a lock", async (agent) => {
    const holder = client(agent, "a", 1);
    holder.network.drops = /index=/;
    await passSeconds(agent, 10);
    assert.deepEqual([holder.state(), holder.network.hanging], ["working", 1]);
  });
});

describe("the many locks of one client", () => {
  const names = Array.from({ length: 40 }, (_, at) => `a${at}`);

  for (const [kind, limit] of Object.entries(kinds))
    it(`a client waits for 40 ${kind}s of another with 8 blocking queries, and gets all within 4 s of their release`, async (agent) => {
      const occupants = Array.from({ length: limit }, () => connect(agent));
      const holders = occupants.map((each) => names.map((name) => contendWith(each, name, limit)));
      await passSeconds(agent, 2);
      const standby = connect(agent);
      let blockingQueries = 0;
      standby.network.before = (request) => void (request.includes("index=") && blockingQueries++);
      const waiters = names.map((name) => contendWith(standby, name, limit));
      await passSeconds(agent, 2);
      assert.deepEqual([new Set(waiters.map((each) => each.state())), blockingQueries], [new Set(["waiting"]), 8]);

      // The last lock keeps the shared session alive.
      await Promise.all(holders[0]!.slice(0, -1).map((each) => each.finish()));
      await passSeconds(agent, 4);
      assert.equal(statesOf(...waiters), `${"working,".repeat(39)}waiting`);
    });

  it("a call that waits inside its client rejects as contended after its own wait", async (agent) => {
    await start(command, agent, 2);
    await start(command, agent, 2);
    const shared = connect(agent);
    const calls = [{}, { wait: 0 }, { wait: "2s" }].map((options) => contendWith(shared, "a", 2, options as LockOptions));
    await passSeconds(agent, 1);
    assert.equal(statesOf(...calls), "waiting,failed,waiting");
    await passSeconds(agent, 2);
    assert.equal(statesOf(...calls), "waiting,failed,failed");
  });
});

describe("the options and messages of client.lock", () => {
  for (const [kind, limit] of Object.entries(kinds))
    it(`client.lock rejects as lock-lost if its ${kind} was deleted during work that ended before any query`, async (agent) => {
      const holder = await start(client, agent, limit);
      deleteKeys(agent);
      await holder.finish();
      assert.match(holder.error(), /^lock-lost/);
    });

  it("client.lock with a limit stores its value in the key of its session", async (agent) => {
    client(agent, "a", 2, { value: "host-1" });
    await quiet();
    assert.equal(text(pairOf(agent, `a/${sessionsOf(agent)[0]?.id}`)!.value), "host-1");
  });

  it("client.lock with a limit and no wait rejects as contended, and leaves no key of its own", async (agent) => {
    await occupy(command, agent, 2);
    const keys = await keysOf(agent);
    const contender = client(agent, "a", 2, { wait: 0 });
    await passSeconds(agent, 1);
    assert.deepEqual([contender.error(), await keysOf(agent)], ['contended: The lock "a" is taken', keys]);
  });

  for (const name of ["a", "a/.lock"])
    it(`client.lock of ${name} without a limit names the option if the key is a semaphore's`, async (agent) => {
      await start(command, agent, 2);
      const contender = await start(client, agent, 1, name);
      assert.match(contender.error(), /^bad-request: .*he key "a\/.lock" belongs to a semaphore\. .*limit/);
    });

  for (const name of ["a//b", "a/./b", "a/b//"])
    for (const [otherName, other] of Object.entries(users))
      it(`client.lock of ${name}, which Consul's command spells a/b, takes turns with ${otherName} of a/b`, async (agent) => {
        const first = await start(other, agent, 1, "a/b");
        const hurried = client(agent, name, 1, { wait: 0 });
        const second = await start(client, agent, 1, name);
        await passSeconds(agent, 2);
        assert.equal(statesOf(first, second), "working,waiting");
        assert.match(hurried.error(), /^contended/);

        await first.finish();
        await passSeconds(agent, 2);
        const third = await start(other, agent, 1, "a/b");
        await passSeconds(agent, 2);
        assert.equal(statesOf(second, third), "working,waiting");
      });

  it("client.lock advises no second /.lock for a key that holds data", async (agent) => {
    applyKv(agent, { op: "set", key: "a/.lock", value: utf8("data"), flags: 0 });
    const contender = await start(client, agent, 1, "a/.lock");
    assert.equal(
      contender.error(),
      'bad-request: The key "a/.lock" holds data that a lock would erase. Lock another name, or delete the key',
    );
  });
});
