/**
 * The store of a follower: its questions to the leader, its own answers, its repeated attempts, and
 * when it gives up.
 */

import { QueryCache } from "../../../../core/agent/server/blocking-queries.ts";
import { decodeRequest, encodeRequest, type ServerRequest } from "../../../../core/agent/server/peer-requests.ts";
import { RequestAndApplyMetrics } from "../../../../core/agent/server/raft/store-metrics.ts";
import { ServerStore, type ServerStoreOptions } from "../../../../core/agent/server/server-store.ts";
import { utf8 } from "../../../../core/base/bytes.ts";
import { AgentError, type ErrorCode, leadershipLostMessage } from "../../../../core/base/errors/errors.ts";
import { decode, encode } from "../../../../core/formats/codec/cbor.ts";
import type { StoreApi } from "../../../../core/interfaces/api/store.ts";
import { noMetrics } from "../../../../core/ports/telemetry.ts";
import { pieceBytesMax, splitIntoPieces, unsplitBytesMax } from "../../../../core/protocols/raft/pieces.ts";
import { CancelSource } from "../../../../core/scheduling/time/cancel-source.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { Command } from "../../../../core/state/catalog/model/commands.ts";
import { noLag } from "../../../support/current-server.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { sessionFields } from "../../../support/registration.ts";
import { constantRandom, eventLoopClock, settle, VirtualClock } from "../../../support/virtual-clock.ts";

const barrier = { kind: "barrier" } as const;

const currentConfig = () =>
  ({ datacenter: "dc1", rpcHoldTimeout: 7000, http: { kvKeyValidation: true } }) as ReturnType<
    ServerStoreOptions["currentConfig"]
  >;

class Follower {
  readonly clock: VirtualClock;
  readonly catalog = new Catalog();
  leader: string | undefined = "leader";
  applied = 10;
  readonly sent: { readonly to: string; readonly request: ServerRequest }[] = [];
  /** The leader's answers, or the errors of asking, in order. The last one repeats. */
  responses: (unknown | AgentError)[] = [];
  readonly #behind: { readonly index: number; readonly resolve: () => void }[] = [];
  readonly store: ServerStore;
  /** The questions to the store of dc2, which answers each with the question itself. */
  readonly remote: unknown[] = [];
  readonly dc2 = new Proxy({} as StoreApi, {
    get:
      (_, method) =>
      async (...args: readonly unknown[]) => {
        this.remote.push([method, ...args]);
        return `dc2 ${String(method)}`;
      },
  });

  constructor(clock = new VirtualClock()) {
    this.clock = clock;
    const raft = {
      isLeader: () => this.leader === "self",
      leaseValid: () => false,
      isSoleVoter: () => false,
      electionTimeLeft: () => 0,
      positionOfWrite: () => undefined,
      writeEncoded: () => Promise.reject(new AgentError("no-leader", { message: "No cluster leader" })),
      leader: () => this.leader,
      lastContact: () => (this.leader === undefined ? Number.POSITIVE_INFINITY : 12.5),
      whenApplied: (index: number) =>
        new Promise<void>((resolve) => {
          this.#behind.push({ index, resolve });
          this.apply(this.applied);
        }),
    };
    const { catalog } = this;
    const queryCache = new QueryCache({
      catalog,
      clock,
      random: constantRandom(),
      limits: { defaultWait: 300_000, maxWait: 600_000 },
      meta: (index) => this.store.meta(index),
    });
    this.store = new ServerStore({
      budget: { admit: (command: Command) => command },
      isNew: () => false,
      catalog,
      clock,
      queryCache,
      raft: raft as unknown as ServerStoreOptions["raft"],
      lag: { isBehind: false, isOutage: false, lastContact: raft.lastContact },
      sessions: { renew: () => assert.fail("it does not lead") },
      datacenters: {
        store: (datacenter) => {
          if (datacenter !== "dc2") throw new AgentError("no-datacenter", { message: "No path to datacenter" });
          return this.dc2;
        },
      },
      currentConfig,
      requests: {
        send: async (to, request) => {
          this.sent.push({ to, request });
          const response = this.responses.length > 1 ? this.responses.shift() : this.responses[0];
          if (response instanceof AgentError) throw response;
          return response;
        },
      },
      metrics: new RequestAndApplyMetrics(noMetrics),
    });
  }

  /** The questions, except the one with which a server catches up. */
  get writes(): Follower["sent"] {
    return this.sent.filter(({ request }) => request.kind === "write");
  }

  /** Lets time pass in small steps, because each step may lead to the next question. */
  async pass(time: number): Promise<void> {
    await settle();
    for (let passed = 0; passed < time; passed += 50) await this.clock.advance(50);
  }

  apply(index: number): void {
    this.applied = index;
    for (const waiter of this.#behind) if (waiter.index <= index) waiter.resolve();
  }
}

/** Tells whether a promise has settled, without waiting for it. */
function watched<Value>(promise: Promise<Value>): { readonly promise: Promise<Value>; done: boolean } {
  const watch = { promise, done: false };
  const mark = (): void => {
    watch.done = true;
  };
  promise.then(mark, mark);
  return watch;
}

const failure = (code: ErrorCode, message: string): AgentError => new AgentError(code, { message });

describe("a request for another datacenter", () => {
  const where = { datacenter: "dc2", token: "t" };
  const query = { kind: "kvGet", key: "k" } as const;
  const options = { ...where, consistency: "stale" } as const;
  const request = { key: "x", query, options, render: () => ({}) };
  const blocking = { minIndex: 5, wait: 1000 };
  const acts: readonly (readonly [string, readonly unknown[], (store: ServerStore) => Promise<unknown>])[] = [
    ["read", [query, options], (store) => store.read<"kvGet">(query, options)],
    ["readShared", [request, blocking], (store) => store.readShared(request, blocking)],
    ["write", [barrier, where], (store) => store.write(barrier, where)],
    ["renewSession", ["s", where], (store) => store.renewSession("s", where)],
  ];
  for (const [method, args, act] of acts)
    it(`ServerStore.${method} forwards to another datacenter unchanged, even without a local leader`, async () => {
      const follower = new Follower();
      follower.leader = undefined;
      assert.equal(await act(follower.store), `dc2 ${method}`);
      assert.deepEqual([follower.remote, follower.sent], [[[method, ...args]], []]);
    });

  it('ServerStore rejects a read for an unknown datacenter with "No path to datacenter"', async () => {
    const unknown = { datacenter: "dc9", consistency: "default" } as const;
    await assert.rejects(new Follower().store.read<"kvGet">(query, unknown), {
      code: "no-datacenter",
      message: "No path to datacenter",
    });
  });
});

describe("a leader's renewal of a session", () => {
  const session = sessionFields(1);
  const leader = (leaseValid: boolean, readIndex: () => Promise<number>) => {
    const clock = new VirtualClock();
    const renewed: string[] = [];
    const group = {
      isLeader: () => true,
      leader: () => "self",
      leaseValid: () => leaseValid,
      commitIndex: 7,
      appliedIndex: 7,
      whenApplied: async () => {},
      readIndex,
    };
    const store = new ServerStore({
      budget: { admit: (command: Command) => command },
      isNew: () => false,
      clock,
      raft: group as unknown as ServerStoreOptions["raft"],
      catalog: { evaluate: () => ({ result: session }) },
      sessions: { renew: (id: string) => renewed.push(id) > 0 },
      currentConfig,
      metrics: new RequestAndApplyMetrics(noMetrics),
    } as unknown as ServerStoreOptions);
    return { clock, renewed, store };
  };

  it("the leader renews a session without a quorum check while its lease is valid", async () => {
    const { renewed, store } = leader(true, () => Promise.reject(new Error("nobody need be asked")));
    assert.equal(await store.renewSession("s"), session);
    assert.deepEqual(renewed, ["s"]);
  });

  it("a leader without a lease restarts the TTL at once, but confirms a renewal only after a quorum check", async () => {
    let respond: (index: number) => void = () => {};
    const { renewed, store } = leader(false, () => new Promise((resolve) => (respond = resolve)));
    const kept = watched(store.renewSession("s"));
    await settle();
    assert.deepEqual([kept.done, renewed], [false, ["s"]]);
    respond(7);
    assert.equal(await kept.promise, session);
    assert.deepEqual(renewed, ["s", "s"]);
  });

  it("a deposed leader rejects a session renewal", async () => {
    const { clock, store } = leader(false, () => Promise.reject(new AgentError("no-leader", { message: "leadership was lost" })));
    const rejection = assert.rejects(store.renewSession("s"), { code: "no-leader", message: "No cluster leader" });
    await settle();
    for (let passed = 0; passed < 8000; passed += 50) await clock.advance(50);
    await rejection;
  });
});

describe("a write that reaches the leader through another server", () => {
  const op = { op: "acquire", key: "k", value: utf8("v"), flags: 0, session: "s" } as const;

  const leaderWith = (clock: VirtualClock, proposed: unknown[]) =>
    new ServerStore({
      budget: { admit: (command: Command) => command },
      isNew: () => false,
      clock,
      currentConfig,
      catalog: new Catalog(),
      metrics: new RequestAndApplyMetrics(noMetrics),
      raft: {
        isLeader: () => true,
        term: 7,
        writeEncoded: async (_command: Command, data: Uint8Array) => {
          proposed.push(decode(data));
          return { kind: "conditional", isApplied: true };
        },
      } as unknown as ServerStoreOptions["raft"],
    } as unknown as ServerStoreOptions);

  it("the leader stamps a forwarded write with its own time, even if the follower's clock is ahead", async () => {
    const clock = new VirtualClock();
    const proposed: unknown[] = [];
    const store = leaderWith(clock, proposed);
    const ahead = clock.wall() + 3_600_000;
    await store.serve({ kind: "write", command: encode({ kind: "kv", op, now: ahead }) }, "follower");
    await store.serve({ kind: "write", command: encode({ kind: "tombstonesReap", index: 7 }) }, "follower");
    const large = encode({ kind: "kv", op: { ...op, value: new Uint8Array(unsplitBytesMax) }, now: ahead });
    for (const [number, piece] of splitIntoPieces(large).entries())
      await store.serve({ kind: "writePiece", id: 1, number, piece }, "follower");
    assert.deepEqual(proposed.slice(0, 2), [
      { kind: "kv", op, now: clock.wall() },
      { kind: "tombstonesReap", index: 7 },
    ]);
    assert.equal((proposed[2] as { readonly now: number }).now, clock.wall());
  });

  it("the leader refuses a forwarded write for another term, which its sender may have sent again", async () => {
    const proposed: unknown[] = [];
    const store = leaderWith(new VirtualClock(), proposed);
    const command = encode({ kind: "kv", op, now: 0 });
    const serveFor = (term: number) => {
      const request = decodeRequest(encodeRequest({ kind: "write", command, term }));
      return store.serve(request?.kind === "write" ? request : assert.fail(), "follower");
    };

    await assert.rejects(serveFor(5), { code: "no-leader" });
    assert.equal(proposed.length, 0);
    await serveFor(7);
    assert.equal(proposed.length, 1);
  });

  it("the leader refuses a malformed command that a follower has forwarded, whole or in pieces", async () => {
    const proposed: unknown[] = [];
    const store = leaderWith(new VirtualClock(), proposed);
    const command = encode({ kind: "aclDelete", table: "token", id: "a" });
    const [piece = assert.fail()] = splitIntoPieces(command);
    const refusal = { code: "bad-request", message: /command\.table must be one of/ };

    await assert.rejects(store.serve({ kind: "write", command }, "follower"), refusal);
    await assert.rejects(store.serve({ kind: "writePiece", id: 1, number: 0, piece }, "follower"), refusal);
    assert.deepEqual(proposed, []);
  });

  it("the leader returns the result of a forwarded check-and-set, whether it arrives whole or in pieces", async () => {
    const store = leaderWith(new VirtualClock(), []);
    const response = await store.serve({ kind: "write", command: encode({ kind: "kv", op, now: 0 }) }, "follower");
    assert.deepEqual(response, { kind: "conditional", isApplied: true });
    const large = encode({ kind: "kv", op: { ...op, value: new Uint8Array(unsplitBytesMax) }, now: 0 });
    const responses: unknown[] = [];
    for (const [number, piece] of splitIntoPieces(large).entries())
      responses.push(await store.serve({ kind: "writePiece", id: 1, number, piece }, "follower"));
    assert.deepEqual(responses.at(-1), response);
  });
});

describe("a follower's write", () => {
  it("a write that a server has decided on as the leader is not passed on to its successor", async () => {
    const follower = new Follower();
    await assert.rejects(follower.store.writeAsLeader(barrier), { code: "no-leader" });
    assert.deepEqual(follower.writes, []);
  });

  it("a follower forwards a write to the leader and returns its result", async () => {
    const follower = new Follower();
    follower.responses = [{ kind: "conditional", isApplied: true }];
    assert.deepEqual(await follower.store.write(barrier), { kind: "conditional", isApplied: true });
    assert.deepEqual(follower.sent, [{ to: "leader", request: { kind: "write", command: encode(barrier) } }]);
  });

  it('a follower prefixes the leader\'s rejection of a write with "rpc error making call"', async () => {
    const follower = new Follower();
    follower.responses = [{ kind: "rejected", message: "Missing node registration" }];
    assert.deepEqual(await follower.store.write(barrier), {
      kind: "rejected",
      message: "rpc error making call: Missing node registration",
    });
    follower.responses = [failure("too-large", "too much")];
    await assert.rejects(follower.store.write(barrier), { code: "too-large", message: "rpc error making call: too much" });
  });

  for (const [name, error] of [
    ["was never sent", failure("connection-refused", "no connection")],
    ["reached a non-leader", failure("no-leader", "No cluster leader")],
  ] as const)
    it(`a follower retries a forwarded write that ${name}`, async () => {
      const follower = new Follower();
      follower.responses = [error, error, { kind: "done" }];
      const write = watched(follower.store.write(barrier));
      await follower.pass(200);
      assert.ok(write.done);
      assert.equal(follower.sent.length, 3);
    });

  for (const [name, error] of [
    ["whose response was lost", failure("connection-closed", "EOF")],
    ["that timed out", failure("timeout", "late")],
    ["that may be committed by the next leader", failure("leadership-lost", leadershipLostMessage)],
  ] as const)
    it(`a follower does not retry a forwarded write ${name}`, async () => {
      const follower = new Follower();
      follower.responses = [error];
      await assert.rejects(follower.store.write(barrier), { message: `rpc error making call: ${error.message}` });
      assert.equal(follower.sent.length, 1);
    });

  it("a follower holds a write until a leader is elected, for at most rpc_hold_timeout", async () => {
    const follower = new Follower();
    follower.leader = undefined;
    follower.responses = [{ kind: "done" }];
    const waiting = watched(follower.store.write(barrier));
    await follower.pass(6000);
    assert.equal(waiting.done, false);
    follower.leader = "other";
    follower.store.onLeader();
    assert.deepEqual(await waiting.promise, { kind: "done" });
    assert.deepEqual(
      follower.writes.map(({ to }) => to),
      ["other"],
    );

    follower.leader = undefined;
    const late = assert.rejects(follower.store.write(barrier), { code: "no-leader", message: "No cluster leader" });
    await follower.pass(7000);
    await late;
    assert.equal(follower.clock.pending, 0);
  });

  it("a follower fails an undeliverable write after rpc_hold_timeout or on stop", async () => {
    const follower = new Follower();
    follower.responses = [failure("connection-refused", "no connection")];
    const refused = assert.rejects(follower.store.write(barrier), { code: "no-leader" });
    await follower.pass(7100);
    await refused;
    follower.leader = undefined;
    const stopped = assert.rejects(follower.store.write(barrier), { code: "closed" });
    await settle();
    follower.store.stop();
    await stopped;
  });
});

describe("a follower's read", () => {
  const keys = { kind: "kvKeys", prefix: "", separator: "" } as never;

  const nodes = { kind: "nodes" } as never;

  it("a caught-up follower serves stale reads locally and reports its last leader contact", async () => {
    const follower = new Follower();
    follower.responses = [10];
    follower.store.onLeader();
    await settle();
    follower.sent.length = 0;
    const { meta } = await follower.store.read(nodes, { consistency: "stale" });
    assert.deepEqual([meta.knownLeader, meta.lastContact], [true, 12]);
    follower.leader = undefined;
    const alone = await follower.store.read(nodes, { consistency: "stale" });
    assert.deepEqual([alone.meta.knownLeader, alone.meta.lastContact], [false, 9_223_372_036_854]);
    assert.deepEqual(follower.sent, []);
  });

  it("a newly started follower serves no stale read until it has caught up with the leader", async () => {
    const follower = new Follower();
    follower.leader = undefined;
    assert.equal(follower.store.isFresh("stale"), false);
    const refused = watched(follower.store.read(nodes, { consistency: "stale" }));
    await follower.pass(7100);
    await assert.rejects(refused.promise, /No cluster leader/);

    const held = watched(follower.store.read(nodes, { consistency: "stale" }));
    follower.responses = [20];
    follower.leader = "leader";
    follower.store.onLeader();
    await follower.pass(100);
    assert.equal(held.done, false);
    follower.apply(20);
    await settle();
    assert.equal(held.done, true);
    assert.equal(follower.store.isFresh("stale"), true);
  });

  for (const consistency of ["default", "consistent"] as const)
    it(`a follower serves a ${consistency} read only after applying the leader's read index`, async () => {
      const follower = new Follower();
      follower.responses = [12];
      const read = watched(follower.store.read(keys, { consistency }));
      await settle();
      assert.equal(read.done, false);
      follower.apply(12);
      const { meta } = await read.promise;
      assert.deepEqual([meta.knownLeader, meta.lastContact], [true, 0]);
      assert.deepEqual(follower.sent[0]?.request, { kind: "readIndex", consistent: consistency === "consistent" });
    });

  it("a follower batches reads that arrive during a read index request into one new request", async () => {
    const follower = new Follower();
    let respond: (index: number) => void = () => {};
    follower.responses = [new Promise((resolve) => (respond = resolve as never)), 10];
    const first = watched(follower.store.read(keys, { consistency: "default" }));
    await settle();
    const others = Array.from({ length: 50 }, () => watched(follower.store.read(keys, { consistency: "default" })));
    await settle();
    assert.equal(follower.sent.length, 1);
    respond(10);
    await Promise.all([first.promise, ...others.map(({ promise }) => promise)]);
    assert.equal(follower.sent.length, 2);
  });

  it("reads that arrive together share one wait, which begins after the last of them has arrived", async () => {
    const follower = new Follower(eventLoopClock());
    follower.responses = [11, 12];
    const read = () => watched(follower.store.read(keys, { consistency: "consistent" }));
    const first = read();
    const others = Array.from({ length: 50 }, read);
    await follower.pass(100);
    assert.equal(follower.clock.pending, 2, "each wait has one timeout");

    follower.apply(11);
    await follower.pass(100);
    assert.deepEqual([first.done, others.some(({ done }) => done)], [true, false]);
    follower.apply(12);
    await follower.pass(100);
    assert.ok(others.every(({ done }) => done));
  });

  it("a follower retries a read index request after a closed connection", async () => {
    const follower = new Follower();
    follower.responses = [failure("connection-closed", "EOF"), 10];
    const read = watched(follower.store.read(keys, { consistency: "default" }));
    await follower.pass(100);
    assert.ok(read.done);
  });
});

describe("a follower whose leader is deposed", () => {
  const keys = { kind: "kvKeys", prefix: "", separator: "" } as never;
  const never = new Promise(() => {});
  const depose = (follower: Follower, successor: string | undefined): void => {
    follower.leader = successor;
    follower.store.onLeader();
  };

  it("a follower resends pending and queued reads to a new leader immediately", async () => {
    const follower = new Follower();
    follower.responses = [never, 10];
    const reads = Array.from({ length: 3 }, () => watched(follower.store.read(keys, { consistency: "default" })));
    await settle();
    depose(follower, undefined);
    await settle();
    assert.deepEqual(
      reads.map(({ done }) => done),
      [false, false, false],
    );
    depose(follower, "successor");
    await settle();
    assert.ok(reads.every(({ done }) => done));
    assert.deepEqual(follower.sent[0]?.to, "leader");
    assert.ok(follower.sent.slice(1).every(({ to }) => to === "successor"));
    assert.equal(follower.clock.pending, 0);
  });

  it("a follower fails a write pending at a deposed leader 3.5 s after the next is elected", async () => {
    const follower = new Follower();
    follower.responses = [10];
    await follower.store.fresh("default");
    follower.responses = [never, 10];
    const write = watched(follower.store.write(barrier));
    await settle();
    depose(follower, undefined);
    await follower.pass(20_000);
    assert.equal(write.done, false);
    depose(follower, "successor");
    await follower.pass(3400);
    assert.equal(write.done, false);
    const failed = assert.rejects(write.promise, { message: `rpc error making call: ${leadershipLostMessage}` });
    await follower.pass(200);
    await failed;
    assert.equal(follower.writes.length, 1);
    assert.equal(follower.clock.pending, 0);
  });

  it("a follower returns a deposed leader's result for a forwarded write", async () => {
    const follower = new Follower();
    follower.responses = [10];
    await follower.store.fresh("default");
    let respond: (result: unknown) => void = () => {};
    follower.responses = [new Promise((resolve) => (respond = resolve)), 10];
    const write = follower.store.write(barrier);
    await settle();
    depose(follower, "successor");
    respond({ kind: "conditional", isApplied: true });
    assert.deepEqual(await write, { kind: "conditional", isApplied: true });
    await settle();
    assert.equal(follower.clock.pending, 0);
  });

  it("a follower retries a read but not a write when the leader is shutting down", async () => {
    const follower = new Follower();
    const ends = failure("closed", "The agent is shutting down");
    follower.responses = [ends, 10];
    const read = watched(follower.store.read(keys, { consistency: "consistent" }));
    await follower.pass(100);
    assert.ok(read.done);
    follower.responses = [ends];
    await assert.rejects(follower.store.write(barrier), { message: `rpc error making call: ${ends.message}` });
  });
});

describe("a leader whose disk is behind those of its followers", () => {
  const keys = { kind: "kvKeys", prefix: "", separator: "" } as never;
  class Leading {
    applied = 5;
    readonly store: ServerStore;
    #release: () => void = () => {};

    constructor() {
      const follower = new Follower();
      const raft = {
        isLeader: () => true,
        isSoleVoter: () => false,
        leader: () => "self",
        lastContact: () => 0,
        leaseValid: () => true,
        // The other servers have stored the entry. So it is committed, and they may show it.
        commitIndex: 6,
        readIndex: () => assert.fail("the lease makes a round needless"),
        whenApplied: (index: number) =>
          new Promise<void>((resolve) => {
            assert.equal(index, 6);
            this.#release = resolve;
          }),
      };
      Object.defineProperty(raft, "appliedIndex", { get: () => this.applied });
      this.store = new ServerStore({
        budget: { admit: (command: Command) => command },
        isNew: () => false,
        catalog: follower.catalog,
        clock: follower.clock,
        queryCache: {} as ServerStoreOptions["queryCache"],
        raft: raft as unknown as ServerStoreOptions["raft"],
        lag: noLag,
        sessions: { renew: () => assert.fail("not asked") },
        datacenters: { store: () => follower.dc2 },
        currentConfig,
        requests: { send: () => assert.fail("it leads itself") },
        metrics: new RequestAndApplyMetrics(noMetrics),
      });
    }

    apply(): void {
      this.applied = 6;
      this.#release();
    }
  }

  it("the leader serves a default read only after applying all committed entries", async () => {
    const leading = new Leading();
    assert.equal(leading.store.isFresh("default"), false);
    const read = watched(leading.store.read(keys, { consistency: "default" }));
    await settle();
    assert.equal(read.done, false);
    leading.apply();
    await read.promise;
    assert.equal(leading.store.isFresh("default"), true);
  });

  it("the leader returns its commit index, not its applied index, as the read index", async () => {
    assert.equal(await new Leading().store.serve({ kind: "readIndex", consistent: false }, "other"), 6);
  });
});

describe("cancellation of a request that waits for a leader", () => {
  const query = { kind: "kvGet", key: "k" } as const;
  const request = { key: "x", query, options: { consistency: "default" }, render: () => ({}) } as const;
  const acts: readonly (readonly [string, number, (store: ServerStore, cancel: CancelSource) => Promise<unknown>])[] = [
    ["a read", 1000, (store, cancel) => store.read<"kvGet">(query, { consistency: "consistent", cancel })],
    ["a shared read", 1000, (store, cancel) => store.readShared(request, { minIndex: 0, wait: 0, cancel })],
    ["a write", 1000, (store, cancel) => store.write(barrier, { cancel })],
    ["a session renewal", 1000, (store, cancel) => store.renewSession(sessionFields(1).id, { cancel })],
    ["a blocking query", 0, (store, cancel) => store.readShared(request, { minIndex: 5, wait: 1000, cancel })],
  ];
  for (const [what, grace, act] of acts)
    it(`ServerStore without a leader drops ${what} on cancellation, ${grace === 0 ? "at once" : "a second later"}`, async () => {
      const follower = new Follower();
      follower.leader = undefined;
      const client = new CancelSource();
      const pending = watched(act(follower.store, client));
      await follower.pass(2000);
      client.abort("gone");
      if (grace > 0) {
        await follower.pass(grace - 50);
        assert.equal(pending.done, false);
        await follower.pass(50);
      }
      await assert.rejects(pending.promise, /The client disconnected/);
      assert.equal(follower.clock.pending, 0);
    });

  it("ServerStore completes a cancelled read if a leader appears within the grace period", async () => {
    const follower = new Follower();
    follower.leader = undefined;
    follower.responses = [5];
    const client = new CancelSource();
    const read = watched(follower.store.read<"kvGet">(query, { consistency: "default", cancel: client }));
    await follower.pass(1000);
    client.abort("gone");
    await follower.pass(500);
    follower.leader = "leader";
    follower.store.onLeader();
    await read.promise;
    assert.equal(follower.clock.pending, 0);
  });
});

describe("requests between servers", () => {
  it("the leader rejects a forwarded write that is not a command, whole or in chunks", async () => {
    const server = new Follower();
    server.leader = "self";
    for (const command of [utf8("\x1f"), encode({ no: "kind" }), encode(null), encode("kind")]) {
      const piece = splitIntoPieces(command)[0] as Uint8Array;
      await assert.rejects(server.store.serve({ kind: "write", command }, "a"), { code: "bad-request" });
      await assert.rejects(server.store.serve({ kind: "writePiece", id: 1, number: 0, piece }, "a"), { code: "bad-request" });
    }
  });

  it("decodeRequest round-trips server-to-server requests and rejects malformed ones", async () => {
    const attempt = { number: 1, by: "a", servers: [{ id: "a", address: "10.0.0.1:8300", voter: true }] };
    const requests: ServerRequest[] = [
      { kind: "write", command: encode(barrier) },
      { kind: "writePiece", id: 3, number: 0, piece: utf8("part") },
      { kind: "readIndex", consistent: true },
      { kind: "readIndex", consistent: false, isForAcls: true },
      { kind: "renewSession", id: "x" },
      { kind: "claim", servers: ["a", "b"] },
      { kind: "bootstrap", message: { kind: "enroll", attempt } },
    ];
    for (const request of requests) assert.deepEqual(decodeRequest(encodeRequest(request)), request);
    for (const bad of [
      { kind: "write", command: "text" },
      { kind: "writePiece", id: 3, number: -1, piece: utf8("part") },
      { kind: "writePiece", id: 3, number: 0, piece: new Uint8Array(pieceBytesMax + 1) },
      { kind: "readIndex" },
      { kind: "renewSession", id: "x".repeat(129) },
      { kind: "claim" },
      { kind: "claim", servers: [] },
      { kind: "other" },
      null,
      [],
    ])
      assert.equal(decodeRequest(encode(bad)), undefined);
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        decodeRequest(bytes);
      }),
    );
  });
});

describe("a write whose caller has gone", () => {
  for (const leader of ["self", "leader"])
    it(`ServerStore drops a write after a final cancellation if it ${leader === "self" ? "leads" : "follows"}`, async () => {
      const server = new Follower();
      server.leader = leader;
      const cancel = new CancelSource();
      cancel.abort();
      await assert.rejects(server.store.write(barrier, { cancel, isCancelFinal: true }), { code: "cancelled" });
      assert.equal(server.writes.length, 0);
    });

  it("ServerStore forwards the write of a caller that may only have half-closed its connection", async () => {
    const server = new Follower();
    server.responses = [{ kind: "done" }];
    const cancel = new CancelSource();
    cancel.abort();
    assert.deepEqual(await server.store.write(barrier, { cancel }), { kind: "done" });
  });
});

describe("requests that have waited together", () => {
  /** Starts reads that wait for index 11, and take 10 ms each. Returns their callers in order. */
  async function waitingReads(follower: Follower, sources: readonly string[], cancel = new CancelSource()): Promise<string[]> {
    const order: string[] = [];
    follower.responses = [11];
    for (const [number, source] of sources.entries()) {
      const render = (): object => {
        follower.clock.skip(10);
        order.push(source);
        return {};
      };
      const request = {
        key: `${number}`,
        query: { kind: "kvGet", key: "k" },
        options: { consistency: "consistent" },
        render,
      } as const;
      watched(follower.store.readShared(request, { minIndex: 0, wait: 0, cancel, source }));
    }
    await settle();
    return order;
  }

  it("150 reads that pass the read barrier together let timers fire, and another caller's read overtake them", async () => {
    const follower = new Follower(eventLoopClock());
    const order = await waitingReads(follower, [...Array(150).fill("greedy"), "modest"]);
    const beats: number[] = [];
    const beat = (): void => {
      beats.push(order.length);
      follower.clock.after(1, beat);
    };
    beat();

    follower.apply(11);
    await settle();
    await follower.clock.advance(1600);
    const readsBetweenBeats = beats.slice(1).map((count, at) => count - beats[at]!);
    assert.deepEqual([order.length, order.indexOf("modest")], [151, 2]);
    assert.ok(Math.max(...readsBetweenBeats) <= 3, `${readsBetweenBeats}`);
  });

  it("reads that wait for their turn after the read barrier are dropped a second after their caller has gone", async () => {
    const follower = new Follower(eventLoopClock());
    const cancel = new CancelSource();
    const order = await waitingReads(follower, Array(300).fill("gone"), cancel);
    follower.apply(11);
    await settle();
    cancel.abort();
    await follower.clock.advance(4000);
    assert.ok(order.length >= 100 && order.length <= 105, `${order.length} reads`);
  });

  it("writes that have waited for a leader are sent in turns of their callers", async () => {
    const follower = new Follower(eventLoopClock());
    follower.leader = undefined;
    follower.responses = [{ kind: "done" }];
    const order: string[] = [];
    for (const source of ["a", "a", "a", "a", "b"]) void follower.store.write(barrier, { source }).then(() => order.push(source));
    await settle();

    follower.leader = "leader";
    follower.store.onLeader();
    await settle();
    assert.equal(follower.writes.length, 1);
    await follower.clock.advance(0);
    assert.deepEqual(order, ["a", "a", "b", "a", "a"]);
  });
});
