/** One server with two replicas, in virtual time. */
import { simThreads } from "../../../../adapters/sim/threads.ts";
import { World } from "../../../../adapters/sim/world.ts";
import { anonymous } from "../../../../core/acl/acl.ts";
import { Agent } from "../../../../core/agent/agent.ts";
import { openReplica, type Replica } from "../../../../core/agent/replicas/replica.ts";
import { Replicas } from "../../../../core/agent/replicas/replicas.ts";
import { toMain } from "../../../../core/agent/replicas/topics.ts";
import type { ReadingAgent } from "../../../../core/api/replicas.ts";
import type { ReadOptions } from "../../../../core/api/store.ts";
import { emptySources, loadConfig } from "../../../../core/config/load.ts";
import type { Thread } from "../../../../core/ports/threads.ts";
import { Link } from "../../../../core/threads/link.ts";
import { CancelSource } from "../../../../core/time/cancel-source.ts";
import { text, utf8 } from "../../../../core/types/bytes.ts";
import { linksTo, tokenOf } from "../../../support/acl-records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { registration, serviceFields } from "../../../support/registration.ts";
import { configHost } from "../../config/host.ts";

const query = { kind: "kvGet", key: "k" } as const;
const withAcls = 'acl { enabled = true default_policy = "deny" down_policy = "allow" tokens { master = "root" } }';

async function start(world: World, hcl: string) {
  const { runtime, address } = world.host("a");
  const fragments = [`server = true bootstrap = true data_dir = "/data" bind_addr = "${address}"`, hcl];
  const readConfig = () => loadConfig({ ...emptySources, fragments }, configHost({}, [address]));
  const opened = new Map<number, Replica>();
  const links = new Map<number, Link>();
  const threads = simThreads(runtime.clock, (channel, slot, own) => {
    const clock = { ...own, monotonic: () => own.monotonic() + slot * 1e6 };
    const link = new Link(channel, clock);
    links.set(slot, link);
    void openReplica({ ...runtime, clock }, link).then((replica) => opened.set(slot, replica));
    return () => link.close();
  });
  const endless = new Set<number>();
  const startThread = (slot: number): Thread => {
    const thread = threads.start(slot);
    return {
      ended: thread.ended,
      send: (message) => thread.send(message),
      onMessage: (receive) => thread.onMessage(receive),
      end: () => (endless.has(slot) ? new Promise(() => {}) : thread.end()),
    };
  };
  const replicas = new Replicas({ ...runtime, threads: { ...threads, start: startThread }, count: 2, ringBytes: 4096 });
  const [storage, config] = [await runtime.openStorage("/data"), await readConfig()];
  const nodeId = "8c72b39d-d713-d485-3b37-b0db8ba53c06";
  const agent = new Agent({ runtime, storage, config, nodeId, plugins: [], sockets: true, readConfig, replicas });
  await agent.start();
  const pass = (time: number) => new Promise<void>((resolve) => world.at(time, resolve));
  await pass(20_000);
  const at = (slot: number): Replica => opened.get(slot) ?? assert.fail("not open");
  return {
    ...{ world, agent, replicas, threads, endless, links, fragments, pass, at },
    put: (value: string, key = "k") =>
      agent.store.write({ kind: "kv", op: { op: "set", key, value: utf8(value), flags: 0 }, now: 0 }, { token: "root" }),
    async get(slot: number, options: Partial<ReadOptions> = {}) {
      const { answer } = await at(slot).agent.store.read<"kvGet">(query, { consistency: "default", ...options });
      return answer && text(answer.value);
    },
    /** Waits for the next value of the key. */
    async next(slot: number) {
      const { store } = at(slot).agent;
      const minIndex = store.readNow(query, "default")?.meta.index ?? assert.fail("not fresh");
      const { rendered } = await store.readShared<"kvGet", { value: string | undefined }>(
        { key: "k", query, options: { consistency: "default" }, render: (found) => ({ value: found && text(found.value) }) },
        { minIndex, wait: 60_000 },
      );
      return rendered.value;
    },
    states: async () => (await replicas.report()).slice(1).map(({ state, starts }) => `${state} ${starts}`),
  };
}

type Rig = Awaited<ReturnType<typeof start>>;

/** Overtakes the first replica while the second one hangs in a load. */
async function strand({ links, threads, put }: Rig): Promise<void> {
  await links.get(2)?.call(toMain.load, undefined);
  threads.pause(2);
  await put("x".repeat(3000));
}

function scene(name: string, hcl: string, act: (rig: Rig) => Promise<void>): void {
  it(name, async () => {
    const world = new World(name);
    const rig = await world.run(start(world, hcl));
    await world.run(act(rig).finally(() => rig.agent.stop()));
  });
}

describe("a replica", () => {
  scene("answers as the main thread does right after a write, without any message", "", async ({ agent, threads, put, at }) => {
    threads.pause(1);
    for (const consistency of ["default", "consistent", "stale"] as const) {
      await put(consistency);
      assert.deepEqual(at(1).agent.store.readNow(query, consistency), await agent.store.read(query, { consistency }));
    }
    assert.deepEqual(at(1).agent.config, agent.config);
  });

  scene("finds a new instance with a query that found none before, as the main thread does", "", async ({ agent, at }) => {
    const web = { kind: "checkedInstances", service: "web", passingOnly: false } as const;
    const counts = () => [agent, at(1).agent].map(({ store }) => store.readNow<"checkedInstances">(web, "stale")?.answer.length);
    assert.deepEqual([...counts(), ...counts()], [0, 0, 0, 0]);
    await agent.store.write(registration("n1", { service: serviceFields("web") }));
    assert.deepEqual(counts(), [1, 1]);
  });

  scene("wakes blocking reads, and ends them with the agent", "", async ({ world, agent, put, next, pass }) => {
    await put("first");
    for (const value of ["a", "b", "c"]) {
      const [waiting, begun] = [next(1), world.now];
      await put(value);
      assert.equal(await waiting, value);
      assert.ok(world.now - begun < 200, "it did not wait for a beat");
    }
    const ended = assert.rejects(next(1), { code: "closed" });
    await pass(1);
    await agent.stop();
    await ended;
  });

  scene("loads again when it is overtaken, and its reads wait for that", "", async ({ replicas, threads, put, get, next }) => {
    await put("old");
    const waiting = next(1);
    threads.pause(1);
    for (const key of ["a", "b", "c"]) await put("x".repeat(300_000), key);
    await put("new");
    threads.resume(1);
    assert.deepEqual(await Promise.all([get(1, { consistency: "stale" }), get(2), waiting]), ["new", "new", "new"]);
    const reports = await replicas.report({ withHash: true });
    assert.equal(new Set(reports.map(({ hash }) => hash ?? assert.fail("no hash"))).size, 1);
    assert.deepEqual([reports[1]?.starts, reports[1]?.loads], [1, 2]);
  });

  scene("gives reads up while another hangs in its load, and loads when that one is ended", "", async (rig) => {
    const { get, pass } = rig;
    await strand(rig);
    await assert.rejects(get(1), { code: "not-here" });
    await pass(10_000);
    assert.equal((await get(1))?.length, 3000);
  });

  scene("does not take its own delay for an outage, in which down_policy decides", withAcls, async (rig) => {
    await strand(rig);
    await assert.rejects(rig.at(1).agent.acl.resolve("guessed"), { code: "not-here" });
  });

  scene("gives a narrowed list the index that another thread has given it", withAcls, async ({ agent, put, at }) => {
    const asRoot = { token: "root" };
    const rules = 'key_prefix "a/" { policy = "read" }';
    const policy = await agent.aclAdmin.perform(
      {
        kind: "put",
        table: "policies",
        record: { id: "", name: "p", description: "", hash: "", rules, datacenters: [] },
        isNew: true,
      },
      asRoot,
    );
    const token = "aaaaaaaa-2222-3333-4444-555555555555";
    const record = tokenOf("", { secret: token, policies: linksTo(policy.id) });
    await agent.aclAdmin.perform({ kind: "put", table: "tokens", record, isNew: true }, asRoot);
    const indexAt = async ({ store }: ReadingAgent) =>
      (await store.read({ kind: "kvList", prefix: "" }, { consistency: "default", token })).meta.index;
    await put("v", "a/stays");
    const first = await indexAt(at(1).agent);
    await put("v", "a/goes");
    await agent.store.write({ kind: "kv", op: { op: "delete", key: "a/goes" }, now: 0 }, asRoot);
    assert.deepEqual([await indexAt(at(2).agent), await indexAt(agent), await indexAt(at(1).agent)], [first, first, first]);
    await put("w", "a/stays");
    const second = await indexAt(agent);
    assert.ok(second > first);
    assert.deepEqual([await indexAt(at(1).agent), await indexAt(at(2).agent)], [second, second]);
  });

  scene("tells the main thread what it denied", withAcls, async ({ agent, get, pass }) => {
    await assert.rejects(get(1), { code: "permission-denied" });
    await pass(10);
    const denied = await agent.aclAdmin.perform({ kind: "denials", accessor: anonymous.accessor }, { token: "root" });
    assert.deepEqual(
      denied.filter(({ resource }) => resource === "key"),
      [{ resource: "key", action: "read", name: "k" }],
    );
  });

  scene("follows the authorities of HTTPS, and keeps the check of callers", "", async ({ agent, at, pass }) => {
    agent.tls.trustAlso(["root"]);
    await pass(10);
    const { caPem, refusal } = at(1).agent.tls.serving("https");
    assert.deepEqual([caPem, typeof refusal], [["root"], "function"]);
  });

  scene("leaves writes, other datacenters and the CA to the main thread", "", async ({ at, get }) => {
    const { store } = at(1).agent;
    await assert.rejects(store.write({ kind: "barrier" }), { code: "not-here" });
    await assert.rejects(store.renewSession("x"), { code: "not-here" });
    await assert.rejects(get(1, { datacenter: "dc2" }), { code: "not-here" });
    await assert.rejects(store.read({ kind: "caRoots" }, { consistency: "stale" }), { code: "not-here" });
  });

  scene("holds each read for a leader as long as the main thread would", "bootstrap = false", async ({ world, get, pass }) => {
    const held = async (): Promise<number> => {
      const begun = world.now;
      await assert.rejects(get(1), { code: "no-leader", message: "No cluster leader" });
      return Math.round((world.now - begun) / 1000);
    };
    const cancel = new CancelSource();
    const outcomes = Promise.all([assert.rejects(get(1, { cancel }), { code: "cancelled" }), held(), pass(3000).then(held)]);
    cancel.abort();
    assert.deepEqual(await outcomes, [undefined, 7, 7]);
  });

  scene("does not serve until it has a new default token", withAcls, async ({ agent, threads, put, get, at, pass }) => {
    const { config } = at(1).agent;
    await put("v");
    await assert.rejects(get(1), { code: "permission-denied" });
    threads.pause(1);
    await agent.tokens.set("default", "root");
    await pass(10);
    assert.deepEqual([at(1).isServing(), at(2).isServing()], [false, true]);
    threads.resume(1);
    await pass(10);
    assert.deepEqual([at(1).isServing(), await get(1)], [true, "v"]);
    assert.equal(at(1).agent.config, config);
  });

  scene(
    "does not serve where only the primary knows the tokens",
    `${withAcls} primary_datacenter = "dc0"`,
    async ({ at, get }) => {
      assert.equal(at(1).isServing(), false);
      await assert.rejects(get(1), { code: "not-here" });
      await assert.rejects(at(1).agent.acl.resolve(""), { code: "not-here" });
    },
  );

  scene("shares a reloaded rpc_rate with all threads", "", async ({ agent, fragments, put, get, at }) => {
    fragments.push("limits { rpc_rate = 0.01 rpc_max_burst = 20 }");
    await agent.reload();
    assert.equal(at(1).agent.config.limits.rpcMaxBurst, 20);
    await get(2);
    await Promise.allSettled(Array.from({ length: 19 }, () => get(1)));
    await assert.rejects(get(2), { code: "rate-limited" });
    await assert.rejects(put("v"), { code: "rate-limited" });
  });

  scene("does not keep the agent from stopping if it cannot be ended", "", async ({ agent, threads, endless, pass }) => {
    threads.pause(1);
    endless.add(1);
    assert.equal(await Promise.race([agent.stop().then(() => "stopped"), pass(5000)]), "stopped");
  });

  scene("is replaced after growing pauses", "", async ({ agent, threads, pass, states }) => {
    for (const [before, delay] of [100, 200, 400].entries()) {
      threads.kill(1);
      await pass(delay - 20);
      assert.deepEqual(await states(), [`down ${before + 1}`, "serving 1"]);
      await pass(60);
      assert.deepEqual(await states(), [`serving ${before + 2}`, "serving 1"]);
    }
    assert.deepEqual(agent.stats()["threads"], { loads: "2", read_threads: "2", reads: "0", serving: "2", starts: "5" });
  });

  scene("is ended after ten silent seconds, and holds up no reload or report", "", async ({ agent, threads, pass, states }) => {
    threads.pause(2);
    await agent.reload();
    assert.deepEqual(await states(), ["serving 1", "serving 1"]);
    await pass(8000);
    assert.deepEqual(await states(), ["serving 1", "serving 2"]);
  });
});
