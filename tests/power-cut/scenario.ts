/**
 * Cuts the power of a cluster at each of several moments. After each cut, all agents must start
 * with their node IDs, and have every acknowledged write. See docs/internals/testing.md.
 */
import { randomBytes } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { type Random, randomBelow } from "../../core/ports/random.ts";
import { waitFor } from "../support/wait-limit.ts";
import { Cluster, type FileEvent, type Layout, type Machine, managementToken, send } from "./cluster.ts";
import { aclTokens, agentTokens, keys, services, type Versions, Writer } from "./workloads.ts";

const nodeIdCreated: FileEvent = { folder: ".", name: /^node-id/, kind: "created" };
const logChanged: FileEvent = { folder: "raft/wal", name: /./, kind: "changed" };
const segmentBegun: FileEvent = { folder: "raft/wal", name: /\.wal\.tmp$/, kind: "created" };
const segmentRemoved: FileEvent = { folder: "raft/wal", name: /\.wal$/, kind: "removed" };
const snapshotBegun: FileEvent = { folder: "raft/snapshots", name: /\.snap\.tmp$/, kind: "created" };
const snapshotRenamed: FileEvent = { folder: "raft/snapshots", name: /\.snap$/, kind: "created" };

/** Under load, each writer has at least this many new acknowledged writes before a cut. */
const writesMin = 3;
/** These keys make a snapshot larger than a segment of the WAL, even if it is compressed. */
const largeKeys = { count: 16, randomBytes: 300_000 };

/** Rejects at the first cut after which something is lost. Returns the number of writes. */
export async function runPowerCuts(layout: Layout, random: Random): Promise<number> {
  const cluster = await Cluster.create(layout);
  try {
    return await new Scenario(cluster, random).run();
  } finally {
    await cluster.kill();
  }
}

class Scenario {
  readonly #cluster: Cluster;
  readonly #random: Random;
  /** The writers of data in Raft, which a restore replaces. */
  readonly #replicated: readonly Writer[];
  readonly #services: readonly Writer[];
  readonly #agentTokens: readonly Writer[];
  readonly #writers: readonly Writer[];

  constructor(cluster: Cluster, random: Random) {
    const { machines } = cluster;
    const replicated = machines.flatMap((machine) => [
      keys(machine, `${machine.name}/a`),
      keys(machine, `${machine.name}/b`),
      aclTokens(machine),
    ]);
    this.#cluster = cluster;
    this.#random = random;
    this.#replicated = replicated.map((collection) => new Writer(collection, random));
    this.#services = machines.map((machine) => new Writer(services(machine), random));
    this.#agentTokens = machines.map((machine) => new Writer(agentTokens(machine), random));
    this.#writers = [...this.#replicated, ...this.#services, ...this.#agentTokens];
  }

  async run(): Promise<number> {
    const cuts: Record<string, () => Promise<void>> = {
      "during the first start": () => this.#cutDuringStart(nodeIdCreated),
      "under load": () => this.#cutUnderLoad(),
      "after a registration": () => this.#cutAfterOneWrite(this.#services),
      "after a change of an agent token": () => this.#cutAfterOneWrite(this.#agentTokens),
      "while a snapshot is written": () => this.#cutUnderLoad(snapshotBegun),
      "when a snapshot is renamed": () => this.#cutUnderLoad(snapshotRenamed),
      "while the log is compacted": () => this.#cutUnderLoad(segmentRemoved),
      "while a segment is created, and again during the start": async () => {
        await this.#cutUnderLoad(segmentBegun);
        await this.#cutDuringStart(logChanged);
      },
    };
    for (const [moment, cut] of Object.entries(cuts)) {
      await cut();
      await this.#recover(moment);
    }
    await this.#cutRestores();
    return this.#writers.reduce((sum, { acknowledgedCount }) => sum + acknowledgedCount, 0);
  }

  /** Starts all agents, and checks their data. `prepare` may adjust what is expected. */
  async #recover(moment: string, prepare?: () => Promise<void>): Promise<void> {
    try {
      this.#cluster.powerOn();
      await this.#cluster.ready();
      await prepare?.();
      await Promise.all(this.#writers.map((writer) => writer.check()));
    } catch (cause) {
      throw new Error(`After a power cut ${moment}: ${(cause as Error).message}`, { cause });
    }
  }

  async #cutDuringStart(event: FileEvent): Promise<void> {
    this.#cluster.powerOn();
    await this.#cluster.fileEvent(this.#anyServer(), event);
    await this.#cluster.cutPower();
  }

  async #cutUnderLoad(event?: FileEvent): Promise<void> {
    let isLoading = true;
    const load = this.#writers.map(async (writer) => {
      while (isLoading) await writer.write();
    });
    try {
      const writes = writesMin + randomBelow(this.#random, 10);
      await Promise.all(this.#writers.map((writer) => whenAcknowledged(writer, writes)));
      if (event !== undefined) await this.#cluster.fileEvent(this.#anyServer(), event);
    } finally {
      isLoading = false;
    }
    await this.#cluster.cutPower();
    await Promise.all(load);
  }

  /** Under load, the sync of another file would commit the journal, and hide a missing sync. */
  async #cutAfterOneWrite(writers: readonly Writer[]): Promise<void> {
    await Promise.all(writers.map(writeOnce));
    await this.#cluster.cutPower();
  }

  /** An interrupted restore takes effect as a whole or not at all. An acknowledged one is kept. */
  async #cutRestores(): Promise<void> {
    const server = this.#anyServer();
    const { archive, saved } = await this.#saveSnapshot(server);
    const restore = () => requestSnapshot(server, { method: "PUT", body: archive });
    const expectSnapshot = () => {
      for (const [at, writer] of this.#replicated.entries()) writer.expect(saved[at] as Versions);
    };

    await Promise.all(this.#replicated.map(writeOnce));
    const isAcknowledged = restore().then(
      ({ ok }) => ok,
      () => false,
    );
    await this.#cluster.fileEvent(server, segmentBegun);
    await this.#cluster.cutPower();
    await this.#recover("during a restore", async () => {
      if ((await isAcknowledged) || isDeepStrictEqual(await this.#readReplicated(), saved)) expectSnapshot();
    });

    await Promise.all(this.#replicated.map(writeOnce));
    await waitFor(restore, ({ ok }) => ok, describeResponse);
    await this.#cluster.cutPower();
    expectSnapshot();
    await this.#recover("after a restore");
  }

  async #saveSnapshot(server: Machine): Promise<{ readonly archive: ArrayBuffer; readonly saved: readonly Versions[] }> {
    for (let at = 0; at < largeKeys.count; at++) {
      const value = randomBytes(largeKeys.randomBytes).toString("base64");
      await waitFor(
        () => send(server, "PUT", `/v1/kv/large/${at}`, value),
        ({ status }) => status === 200,
      );
    }
    const response = await waitFor(
      () => requestSnapshot(server, { method: "GET" }),
      ({ ok }) => ok,
      describeResponse,
    );
    return { archive: await response.arrayBuffer(), saved: await this.#readReplicated() };
  }

  #readReplicated(): Promise<readonly Versions[]> {
    return Promise.all(this.#replicated.map((writer) => writer.read()));
  }

  #anyServer(): Machine {
    const { servers } = this.#cluster;
    return servers[randomBelow(this.#random, servers.length)] as Machine;
  }
}

async function whenAcknowledged(writer: Writer, writes: number): Promise<void> {
  const goal = writer.acknowledgedCount + writes;
  await waitFor(
    async () => writer.acknowledgedCount,
    (count) => count >= goal,
    (count) => `at ${count} of ${goal} acknowledged writes to the ${writer.title}`,
  );
}

/** Resolves when one more write is acknowledged. */
async function writeOnce(writer: Writer): Promise<void> {
  await waitFor(
    () => writer.write(),
    (isAcknowledged) => isAcknowledged,
    () => `without an acknowledged write to the ${writer.title}`,
  );
}

function requestSnapshot({ ports }: Machine, init: RequestInit): Promise<Response> {
  return fetch(`http://127.0.0.1:${ports.http}/v1/snapshot`, { ...init, headers: { "X-Consul-Token": managementToken } });
}

function describeResponse({ url, status }: Response): string {
  return `${url}: ${status}`;
}
