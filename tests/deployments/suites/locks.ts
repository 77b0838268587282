/**
 * Locks and semaphores of the client and of the command, with the tokens that the guide prescribes.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Client } from "../../../adapters/client/mesh/mesh.ts";
import type { LockOptions } from "../../../adapters/client/types.ts";
import { scriptLine } from "../../support/child-script.ts";
import { assert, type Cleanup, itWithCleanup as it, itExceptOn, noSignals } from "../../support/harness.ts";
import { consulCommand } from "../../support/program.ts";
import { waitFor, waitLimit } from "../../support/wait-limit.ts";
import { type Deployment, type User, uniqueName, untilSuccess } from "../deployment.ts";

const callers = 250;
/** A starved machine does not lose such a lock. */
const lasting = { ttl: 60_000 };

const range = (length: number): number[] => Array.from({ length }, (_, at) => at);
const tryLock = (client: Client, name: string, options?: LockOptions): Promise<string> =>
  client.lock(name, () => "held", { wait: 0, ...options }).catch(({ code }) => code);

/** Resolves when the lock is held. Its work lasts until `release`, or until its signal aborts. */
async function hold(client: Client, name: string, options?: LockOptions) {
  const begun = Promise.withResolvers<number>();
  const finished = Promise.withResolvers<void>();
  const call = client.lock(
    name,
    ({ signal, fence }) => {
      signal.addEventListener("abort", () => finished.resolve());
      begun.resolve(fence);
      return finished.promise;
    },
    { ...lasting, ...options },
  );
  const outcome: Promise<string> = call.then(
    () => "released",
    (error) => {
      begun.reject(error);
      return error.code;
    },
  );

  function release(): Promise<string> {
    finished.resolve();
    return outcome;
  }

  return { fence: await begun.promise, outcome, release };
}

/** Resolves when the job of `consul lock` runs. It lasts until `release`. */
async function holdWithCommand(test: Cleanup, { env }: User, args: readonly string[]) {
  const job = scriptLine('out(process.env.CONSUL_LOCK_FENCE + "\\n"); await input();');
  const [program, words] = consulCommand(["lock", "-pass-stdin", ...args, job]);
  const child = spawn(program, words, { env: { ...process.env, ...env } });
  test.after(() => child.kill("SIGKILL"));
  const ended = once(child, "exit");
  const [line] = await Promise.race([once(child.stdout, "data"), once(child.stderr, "data")]);
  assert.match(`${line}`, /^\d+\n$/);

  function release(): Promise<unknown[]> {
    child.stdin.end();
    return ended;
  }

  return { fence: Number(line), child, ended, release };
}

export function describeLocks({ admin, createUser, node, hasAcls, agent, servers }: Deployment): void {
  const hasClaims = servers !== "consul";
  const sessionRule = `session "${node}" { policy = "write" }`;
  const keyRule = (key: string) => `key "${key}" { policy = "write" }`;
  const treeRule = (name: string) => `key_prefix "${name}/" { policy = "write" }`;
  const lockRules = (name: string) => [sessionRule, keyRule(name), hasClaims ? "" : keyRule(`${name}/.lock`)].join("\n");
  const treeRules = (name: string) => `${sessionRule}\n${treeRule(name)}`;
  const commandRules = (name: string) => `${treeRules(name)}\nagent "${node}" { policy = "read" }`;

  async function createSession(fields: object): Promise<string> {
    const { ID } = await admin.client.request<{ ID: string }>("/v1/session/create", { method: "PUT", body: fields });
    return ID;
  }

  const put = (path: string, body = "") => admin.client.request(`/v1/${path}`, { method: "PUT", body });

  it("client.lock and consul lock exclude each other in both orders, with rising fences", async (test) => {
    const name = uniqueName("job");
    const { client } = await createUser(test, lockRules(name));
    const operator = await createUser(test, commandRules(name));

    const first = await hold(client, name);
    const refused = await operator.consul(["lock", "-timeout=1ms", name, "echo second holder"]);
    assert.deepEqual([refused.code, refused.stdout], [1, ""]);
    assert.match(refused.stderr, /timeout during lock acquisition/);

    const waiting = holdWithCommand(test, operator, [name]);
    await first.release();
    const second = await waiting;
    assert.equal(await tryLock(client, name), "contended");

    const third = hold(client, name);
    assert.deepEqual(await second.release(), [0, null]);
    assert.ok(first.fence < second.fence && second.fence < (await third).fence);
  });

  it("client.lock refuses a name that begins with a slash, which consul lock would drop", async () => {
    await assert.rejects(hold(admin.client, "/job"), { code: "bad-request", message: /begins with a slash/ });
  });

  if (hasAcls && !hasClaims)
    it("client.lock says which key its token lacks if the servers cannot keep consul lock out", async (test) => {
      const name = uniqueName("job");
      const { client } = await createUser(test, `${sessionRule}\n${keyRule(name)}`);
      await assert.rejects(hold(client, name), { code: "permission-denied", message: /\/\.lock", because servers of Consul/ });
    });

  it("client.lock takes over the key of a crashed leader, but not a key with data", async (test) => {
    const name = uniqueName("leader");
    const { client } = await createUser(test, lockRules(name));
    await admin.client.kv.put(name, "data");
    assert.equal(await tryLock(client, name), "bad-request");

    const session = await createSession({ LockDelay: "1ms" });
    assert.equal(await put(`kv/${name}?acquire=${session}`, "10.0.0.7"), true);
    assert.equal(await tryLock(client, name), "contended");
    await put(`session/destroy/${session}`);
    assert.equal(await client.lock(name, () => "held"), "held");
  });

  if (hasClaims)
    it("a holder lists and clears its own tree, and keeps its lock", async (test) => {
      const name = uniqueName("batch");
      const { client } = await createUser(test, `${lockRules(name)}\n${treeRule(name)}`);
      const holder = await hold(client, name);
      await client.kv.put(`${name}/progress`, 1);
      const entries = await client.kv.list(`${name}/`);
      assert.deepEqual(
        entries.map((entry) => entry.json()),
        [1],
      );

      await client.kv.delete(`${name}/`, { recurse: true });
      assert.equal(await tryLock(admin.client, `${name}/.lock`), "contended");
      assert.equal(await holder.release(), "released");
    });

  it("a name is either a lock or a semaphore, whichever comes first", async () => {
    const name = uniqueName("job");
    for (const [first, second] of [
      [1, 2],
      [2, 1],
    ] as const) {
      const holder = await hold(admin.client, name, { limit: first });
      await assert.rejects(hold(admin.client, name, { limit: second }), { code: "bad-request", message: /lock another name/ });
      await holder.release();
    }
  });

  it("a name becomes a lock after a batch under a semaphore, whose shared session leaves the record", async (test) => {
    const name = uniqueName("pool");
    const { client } = await createUser(test, `${lockRules(name)}\n${treeRule(name)}`);
    const holders = await Promise.all(range(17).map(() => hold(client, name, { limit: 17 })));
    for (const { release } of holders) await release();
    assert.ok(await client.kv.get(`${name}/.lock`));

    assert.equal(await tryLock(client, name), "held");
  });

  it("the limit of a semaphore can change once no live holder has the old one", async (test) => {
    const name = uniqueName("pool");
    const { client } = await createUser(test, treeRules(name));
    const flags = "16210313421097356768";
    const session = await createSession({ LockDelay: "1ms", Behavior: "delete" });
    await put(`kv/${name}/${session}?acquire=${session}&flags=${flags}`);
    await put(`kv/${name}/.lock?flags=${flags}`, JSON.stringify({ Limit: 2, Holders: { [session]: true } }));
    await assert.rejects(hold(client, name, { limit: 3 }), { code: "bad-request", message: /has the limit 2, not 3/ });

    await put(`session/destroy/${session}`);
    await hold(client, name, { limit: 3 });
    assert.equal((await client.kv.get(`${name}/.lock`))?.json<{ Limit: number }>().Limit, 3);
  });

  it("client.lock and consul lock share the slots of a semaphore", async (test) => {
    const name = uniqueName("pool");
    const { client } = await createUser(test, treeRules(name));
    const command = await holdWithCommand(test, await createUser(test, commandRules(name)), ["-n=2", name]);
    await hold(client, name, { limit: 2 });
    assert.equal(await tryLock(client, name, { limit: 2 }), "contended");

    assert.deepEqual(await command.release(), [0, null]);
    assert.equal(await tryLock(client, name, { limit: 2 }), "held");
  });

  itExceptOn(noSignals, "consul lock frees its slot at SIGTERM, and ends by that signal", async (test) => {
    const name = uniqueName("pool");
    const { client } = await createUser(test, treeRules(name));
    const command = await holdWithCommand(test, await createUser(test, commandRules(name)), ["-n=2", name]);
    await hold(client, name, { limit: 2 });

    command.child.kill("SIGTERM");
    assert.deepEqual(await command.ended, [null, "SIGTERM"]);
    assert.equal(await tryLock(client, name, { limit: 2 }), "held");
  });

  it(`${callers} calls of one client for a lock, and for a semaphore, run in order and at a linear cost`, async (test) => {
    await Promise.all([1, 4].map((limit) => runBatch(test, limit)));
  });

  async function runBatch(test: Cleanup, limit: number): Promise<void> {
    const name = uniqueName("batch");
    const user = await createUser(test, limit === 1 ? lockRules(name) : treeRules(name));
    let requests = 0;
    const client = user.createClient({
      fetch(url, init) {
        if (!`${url}`.includes("/renew/")) requests++;
        return fetch(url, init);
      },
    });

    const order: number[] = [];
    let working = 0;
    let workingMax = 0;
    async function work(caller: number): Promise<void> {
      order.push(caller);
      workingMax = Math.max(workingMax, ++working);
      await new Promise(setImmediate);
      working--;
    }

    await Promise.all(range(callers).map((caller) => client.lock(name, () => work(caller), { ...lasting, limit })));
    assert.deepEqual([order, user.errors], [range(callers), []]);
    assert.ok(workingMax <= limit, `${workingMax} worked at once`);
    // Other servers need a second key. The holders of a semaphore fail some check-and-sets.
    const requestsMax = limit > 1 ? 12 : hasClaims ? 5 : 6;
    assert.ok(requests <= callers * requestsMax, `${requests / callers} requests for each call`);
  }

  it(`one client holds ${callers} locks with few sessions, and loses only the one whose key is deleted`, async (test) => {
    const name = uniqueName("shards");
    const { client, errors } = await createUser(test, treeRules(name));
    const holders = await Promise.all(range(callers).map((shard) => hold(client, `${name}/${shard}`)));
    const sessions = new Set((await admin.client.kv.list(`${name}/`)).map(({ session }) => session));
    assert.ok(sessions.size <= 18, `${sessions.size} sessions`);

    await admin.client.kv.delete(`${name}/${callers - 1}`);
    assert.equal(await holders.pop()?.outcome, "lock-lost");

    // The session of this lock lives on, so a waiter must recognize the release by the key.
    const next = hold(admin.client, `${name}/${callers - 2}`, { wait: "30s" });
    assert.equal(await holders.pop()?.release(), "released");
    await (await next).release();

    const outcomes = await Promise.all(holders.map(({ release }) => release()));
    assert.deepEqual([new Set(outcomes), errors], [new Set(["released"]), []]);
  });

  if (hasAcls)
    it("a lock is lost with its permission, and free again when the permission returns", async (test) => {
      const name = uniqueName("jobs");
      const user = await createUser(test, treeRules(name));
      // With these, the last lock shares its session, which therefore outlives it.
      const others = await Promise.all(range(20).map((at) => hold(user.client, `${name}/${at}`)));
      const holder = await hold(user.client, `${name}/last`);

      await user.setRules(`${treeRules(name)}\nkey_prefix "${name}/last" { policy = "deny" }`);
      assert.equal(await holder.outcome, "lock-lost");
      const isDenied = (code: string): boolean => code === "permission-denied";
      await waitFor(() => tryLock(user.client, `${name}/last`), isDenied);

      await user.setRules(treeRules(name));
      const again = await untilSuccess(() => hold(user.client, `${name}/last`, { wait: waitLimit }));
      assert.ok(again.fence > holder.fence);
      assert.deepEqual(new Set(await Promise.all(others.map(({ release }) => release()))), new Set(["released"]));
    });

  it("a lock and a semaphore outlast writes, a watch and a restore below the same prefix", async (test) => {
    const name = uniqueName("shop");
    const { client } = await createUser(test, treeRules(name));
    const hasHistory = servers !== "consul" && agent !== "consul";
    if (hasHistory) assert.equal((await admin.consul(["kv", "history", "-enable", `${name}/`])).code, 0);
    await client.kv.put(`${name}/import/progress`, 1);
    const good = await client.kv.get(`${name}/import/progress`);

    const leader = await hold(client, `${name}/leader`, { value: "a" });
    const importer = await hold(client, `${name}/import`, { limit: 2 });
    await client.kv.put(`${name}/limit`, "typo");
    await client.kv.put(`${name}/leader`, "b");
    for await (const entry of client.kv.watch(`${name}/leader`)) if (entry?.text === "b") break;
    if (hasHistory) {
      const restored = await admin.consul(["kv", "restore", "-recurse", `-index=${good?.index}`, `${name}/`]);
      assert.deepEqual([restored.code, await client.kv.get(`${name}/limit`)], [0, undefined], restored.stderr);
    }

    assert.equal(await tryLock(admin.client, `${name}/leader`), "contended");
    assert.equal(await tryLock(admin.client, `${name}/import`, { limit: 2 }), "held");
    assert.deepEqual([await leader.release(), await importer.release()], ["released", "released"]);
    assert.equal((await client.kv.get(`${name}/import/progress`))?.text, "1");
  });
}
