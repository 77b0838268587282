/**
 * Three whole servers with two replicas each, and clients that write at any server and read at any
 * thread. Their answers must be linearizable, and in the end all threads of a server must hold the
 * same catalog. replica-faults.ts has the things that go wrong meanwhile.
 */
import assert from "node:assert/strict";
import type { SimHost } from "../../adapters/sim/host.ts";
import { History } from "../../adapters/sim/judges/history.ts";
import { Violation } from "../../adapters/sim/judges/violation.ts";
import { World } from "../../adapters/sim/world.ts";
import type { Consistency, StoreApi } from "../../core/api/store.ts";
import { below, between, type Random } from "../../core/ports/random.ts";
import { text } from "../../core/types/bytes.ts";
import { AgentError } from "../../core/types/errors.ts";
import type { Millis } from "../../core/types/ids.ts";
import { aclConfig, managementSecret } from "../support/acl.ts";
import { eventually, machines, put, sleep } from "./agent-swarm.ts";
import { mainSlot, ReplicaServer, replicaSlots } from "./replica-server.ts";

/** A thread that has died never answers, so its client stops waiting. */
const answerWaitMax: Millis = 500;
const clients = 3;

const settings = {
  bootstrap_expect: 3,
  performance: { raft_multiplier: 1 },
  autopilot: { cleanup_dead_servers: false },
  raft_snapshot_threshold: 20,
  raft_snapshot_interval: "1s",
  raft_trailing_logs: 10,
  acl: { ...aclConfig.acl, tokens: { ...aclConfig.acl.tokens, default: managementSecret } },
};

export class ReplicaSwarm {
  readonly world: World;
  readonly random: Random;
  readonly servers: ReplicaServer[] = [];
  /** The machines that have lost their network. */
  readonly cut = new Set<SimHost>();
  readonly #history = new History();
  /** Orders calls and answers, of which many share one moment of virtual time. */
  #events = 0;
  #replicaAnswers = 0;

  constructor(seed: number) {
    this.world = new World(seed);
    this.random = this.world.random.fork("swarm");
    const { faults } = this.world.network;
    faults.delayMax = 1 + below(this.random, 10);
    faults.cut = (from, to) => [...this.cut].some(({ address }) => address === from || address === to);
  }

  /** Rejects if a rule is broken during or after `fault`. */
  run(fault: (swarm: ReplicaSwarm, leader: ReplicaServer) => Promise<void>): Promise<void> {
    const whole = async (): Promise<void> => {
      await Promise.all(machines(this.world, 3).hosts.map((host) => this.start(host)));
      await this.settle();
      await fault(this, await this.leader());
      assert.equal(this.#history.check(), 0, "every history is short enough to be judged");
      assert.ok(this.#replicaAnswers > 0, "replicas have answered");
      await this.settle();
    };
    return this.world.run(whole(), 600_000);
  }

  async start(host: SimHost): Promise<void> {
    const { hosts } = this.world;
    const joins = hosts.filter((other) => other !== host).map(({ address }) => address);
    this.servers[hosts.indexOf(host)] = await ReplicaServer.start(host, { ...settings, retry_join: joins });
  }

  /** The leader among the servers that have a network. */
  leader(): Promise<ReplicaServer> {
    const leads = ({ host, agent }: ReplicaServer): boolean => host.up && !this.cut.has(host) && agent.cluster.isLeader();
    return eventually(this.world, async () => this.servers.find(leads) ?? assert.fail("nobody leads"));
  }

  /** Waits until all replicas serve at their server's index, and compares their catalogs. */
  async settle(): Promise<void> {
    for (const { agent, replicas } of this.servers) {
      await eventually(this.world, () => put(agent, "settled", agent.nodeId));
      const hashes = await eventually(this.world, async () => {
        await sleep(this.world, 50);
        const all = await replicas.report({ withHash: true });
        const level = all.filter(({ state, index, hash }) => state === "serving" && index === all[0]?.index && hash);
        assert.equal(level.length, 1 + replicaSlots.length, JSON.stringify(all));
        return level.map(({ hash }) => hash);
      });
      if (new Set(hashes).size > 1) throw new Violation("equal catalogs", hashes.join(", "));
    }
  }

  /** Runs the clients during `act`, and for a moment before and after it. */
  async underLoad(act: () => Promise<unknown>): Promise<void> {
    const { random, world } = this;
    let isOver = false;
    const client = async (): Promise<void> => {
      while (!isOver) {
        await sleep(world, between(random, 1, 60));
        const server = this.servers[below(random, this.servers.length)] as ReplicaServer;
        const slot = below(random, 1 + replicaSlots.length);
        const key = `k${below(random, 2)}`;
        const runs = (thread: number): boolean => server.host.up && !server.loop(thread).isPaused;
        if (below(random, 3) === 0 && runs(mainSlot)) await this.write(server, key);
        if (runs(slot)) await this.read(server, slot, key, below(random, 4) === 0 ? "consistent" : "default");
      }
    };
    const trouble = async (): Promise<void> => {
      await sleep(world, between(random, 100, 400));
      await act();
      await sleep(world, 700);
      isOver = true;
    };
    await Promise.all([trouble(), ...Array.from({ length: clients }, client)]);
  }

  /** Writes a new value. Resolves with whether that was acknowledged in time. */
  write({ agent }: ReplicaServer, key: string): Promise<boolean> {
    const value = String(++this.#events);
    const answered = this.#history.called(mainSlot, [key], { kind: "put", value }, this.#events);
    return this.#inTime(put(agent, key, value).then(() => answered({ kind: "took", effect: true }, ++this.#events)));
  }

  /** Resolves with whether the thread itself has answered in time. */
  async read(server: ReplicaServer, slot: number, key: string, consistency: Consistency = "default"): Promise<boolean> {
    const store = server.store(slot);
    if (store === undefined) return false;
    const answered = this.#history.called(slot, [key], { kind: "get" }, ++this.#events);
    return this.#inTime(
      this.valueAt(store, key, consistency).then((value) =>
        answered({ kind: "value", value, holder: undefined }, ++this.#events),
      ),
    );
  }

  /** Reads by one of the store's ways, as HTTP and DNS do: first without waiting. */
  async valueAt(store: StoreApi, key: string, consistency: Consistency, token = managementSecret): Promise<string | undefined> {
    const query = { kind: "kvGet", key } as const;
    const options = { consistency, token };
    type Found = { readonly answer: { readonly value: Uint8Array } | undefined };
    const { answer }: Found =
      below(this.random, 2) === 0
        ? (store.readNow<"kvGet">(query, consistency, token) ?? (await store.read<"kvGet">(query, options)))
        : (
            store.sharedNow<Found>(key, consistency, token) ??
            (await store.readShared<"kvGet", Found>({ key, query, options, render: (entry) => ({ answer: entry }) }))
          ).rendered;
    if (this.servers.every(({ agent }) => agent.store !== store)) this.#replicaAnswers++;
    return answer && text(answer.value);
  }

  #inTime(act: Promise<void>): Promise<boolean> {
    const outcome = act.then(
      () => true,
      (error) => (error instanceof AgentError ? false : Promise.reject(error)),
    );
    return Promise.race([outcome, sleep(this.world, answerWaitMax).then(() => false)]);
  }
}
