/** A whole server with two replicas on a simulated machine. Each thread can stand still alone. */
import { gunzipSync, gzipSync } from "node:zlib";
import type { SimHost } from "../../adapters/sim/host.ts";
import { simThreads } from "../../adapters/sim/threads.ts";
import type { Agent } from "../../core/agent/agent.ts";
import { openReplica } from "../../core/agent/replicas/replica.ts";
import { Replicas } from "../../core/agent/replicas/replicas.ts";
import type { StoreApi } from "../../core/api/store.ts";
import type { Clock } from "../../core/ports/clock.ts";
import type { Channel, Thread } from "../../core/ports/threads.ts";
import { Link } from "../../core/threads/link.ts";
import { type Bytes, concat } from "../../core/types/bytes.ts";
import type { Millis } from "../../core/types/ids.ts";
import { startAgent } from "./agent-swarm.ts";

export const ringBytes = 8192;
export const replicaSlots = [1, 2] as const;
export const mainSlot = 0;
/** Where the monotonic clocks begin, by slot: one replica is behind main, the other ahead. */
const origins: readonly Millis[] = [0, -3_600_000, 7_200_000];

/** The runtime's streaming gzip takes real time, while virtual time would race ahead. */
const atOnce = (convert: (whole: Bytes) => Bytes) =>
  async function* (content: AsyncIterable<Bytes>): AsyncGenerator<Bytes> {
    const pieces: Bytes[] = [];
    for await (const piece of content) pieces.push(piece);
    yield new Uint8Array(convert(concat(pieces)));
  };

/** The timers and messages of one thread. They wait while it stands still. */
class EventLoop {
  #held: (() => void)[] | undefined;

  get isPaused(): boolean {
    return this.#held !== undefined;
  }

  run(act: () => void): void {
    if (this.#held === undefined) act();
    else this.#held.push(act);
  }

  pause(): void {
    this.#held ??= [];
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const act of held) act();
  }

  hear(channel: Channel): Channel {
    return {
      send: (message) => channel.send(message),
      onMessage: (receive) => channel.onMessage((message) => this.run(() => receive(message))),
    };
  }
}

export class ReplicaServer {
  readonly host: SimHost;
  readonly replicas: Replicas;
  readonly threads: ReturnType<typeof simThreads>;
  /** Added to the machine's clocks, in all threads. */
  readonly steps = { monotonic: 0, wall: 0 };
  readonly #loops = origins.map(() => new EventLoop());
  readonly #opened = new Map<number, Awaited<ReturnType<typeof openReplica>>>();
  #agent: Agent | undefined;

  private constructor(host: SimHost) {
    this.host = host;
    this.threads = simThreads(host.runtime.clock, (channel, slot) => this.#runReplica(channel, slot));
    const start = (slot: number): Thread => {
      const thread = this.threads.start(slot);
      return { ...this.loop(mainSlot).hear(thread), ended: thread.ended, end: () => thread.end() };
    };
    const threads = { ...this.threads, start };
    this.replicas = new Replicas({ ...this.#runtime(mainSlot), threads, count: replicaSlots.length, ringBytes });
  }

  static async start(host: SimHost, settings: object): Promise<ReplicaServer> {
    const server = new ReplicaServer(host);
    server.#agent = await startAgent(host, settings, { runtime: server.#runtime(mainSlot), replicas: server.replicas });
    return server;
  }

  get agent(): Agent {
    return this.#agent as Agent;
  }

  loop(slot: number): EventLoop {
    return this.#loops[slot] as EventLoop;
  }

  /** The store of a thread. Undefined if the thread would pass a request on to main. */
  store(slot: number): StoreApi | undefined {
    if (slot === mainSlot) return this.agent.store;
    const replica = this.#opened.get(slot);
    return replica?.isServing() ? replica.agent.store : undefined;
  }

  #runReplica(channel: Channel, slot: number): () => void {
    const loop = new EventLoop();
    this.#loops[slot] = loop;
    const runtime = this.#runtime(slot);
    void openReplica(runtime, new Link(loop.hear(channel), runtime.clock)).then((replica) => this.#opened.set(slot, replica));
    return () => {
      loop.pause();
      this.#loops[slot] = new EventLoop();
      this.#opened.delete(slot);
    };
  }

  #runtime(slot: number) {
    const { runtime } = this.host;
    const loop = this.loop(slot);
    const clock: Clock = {
      monotonic: () => runtime.clock.monotonic() + (origins[slot] as Millis) + this.steps.monotonic,
      wall: () => runtime.clock.wall() + this.steps.wall,
      after: (delay, fire) => {
        let isCancelled = false;
        const timer = runtime.clock.after(delay, () => loop.run(() => isCancelled || fire()));
        return {
          cancel() {
            isCancelled = true;
            timer.cancel();
          },
        };
      },
    };
    return { ...runtime, clock, compression: { gzip: atOnce(gzipSync), gunzip: atOnce(gunzipSync) } };
  }
}
