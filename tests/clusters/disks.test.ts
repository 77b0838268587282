/** Disks of a group under load that are copied, restored elsewhere, left behind, or full. */
import { statSync } from "node:fs";
import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { after, before } from "node:test";
import { lookUp } from "../support/dns.ts";
import { FullDisk } from "../support/full-disk.ts";
import { Group, type Server, waitForResponse } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { Load, seededRandom } from "../support/load.ts";
import { consulPath, RunningAgent, request, run } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const between = 150;
const random = seededRandom("disks");

describe("a server's data directory", () => {
  let group: Group;

  before(async () => {
    group = await Group.start();
  });
  after(() => group.stop());

  it("a follower rejoins from an older copy of its data directory, restored at another path", async () => {
    const load = new Load(group, "copy", random);
    await load.acknowledged(between);
    const follower = await group.follower();
    await group.terminate(follower);
    const copy = join(group.root, "copy");
    await cp(follower.folder, copy, { recursive: true });
    await load.acknowledged(between);
    await group.restart(follower);
    await load.acknowledged(between);
    await group.kill(follower);
    await load.acknowledged(between);
    await rm(follower.folder, { recursive: true });
    follower.folder = join(group.root, "elsewhere");
    await cp(copy, follower.folder, { recursive: true });
    await group.restart(follower);
    await load.finish();
  });
});

/** Resolves when the leader's log no longer has the entries that a killed server has missed. */
async function compactMissedEntries(group: Group, load: Load): Promise<void> {
  // The first snapshot may have begun before the kill. The second one covers missed entries.
  for (let snapshot = 0; snapshot < 2; snapshot++) {
    const said = group.running.map(({ agent }) => agent.output.length);
    await load.acknowledged(between);
    await Promise.all(group.running.map((server, at) => group.said(/snapshot complete up to/, [server], said[at])));
  }

  // The leader may still have these entries, because it keeps them for one election timeout after
  // it last heard from the killed server. The running follower has deleted them, so it must lead.
  const leader = await group.leader();
  await group.transferLeadershipTo(group.running.find((server) => server !== leader) as Server);
}

describe("a server's log", () => {
  let group: Group;

  before(async () => {
    group = await Group.start({ hcl: 'raft_snapshot_threshold = 200 raft_trailing_logs = 50 raft_snapshot_interval = "1s"' });
  });
  after(() => group.stop());

  it("a follower that is behind the compacted Raft log catches up by installing a snapshot", async () => {
    const load = new Load(group, "behind", random);
    await load.acknowledged(between);
    const follower = await group.follower();
    await group.kill(follower);
    await compactMissedEntries(group, load);
    await group.restart(follower);
    await group.said(/Installed remote snapshot/, [follower]);
    await load.finish();
  });
});

const cannotWrite = /this server cannot write to its disk/;
const writesAgain = /this server can write to its disk again/;
const database = JSON.stringify({ Node: "db", Address: "10.1.2.3", Service: { Service: "db" } });

/** A large entry of the log that the leader never refuses, because it deletes. */
const largeDeletion = JSON.stringify([{ KV: { Verb: "delete", Key: "x".repeat(200_000) } }]);

/** Uses up the space that the log of `full` has reserved, and all that it frees, until it fails. */
async function exhaust(through: RunningAgent, full: RunningAgent, disk: FullDisk, from: number): Promise<void> {
  while (!cannotWrite.test(full.output.slice(from))) {
    await disk.fill(full.pid);
    await request(through.ports.http, "PUT", "/v1/txn", largeDeletion);
  }
}

/** The leader refuses new keys until the servers have reported that they have room again. */
const untilWritten = (agent: RunningAgent, key: string) =>
  waitFor(
    () => request(agent.ports.http, "PUT", `/v1/kv/${key}`, "x"),
    ({ body }) => body.trim() === "true",
  );

describe("servers with small disks", () => {
  let group: Group;
  const disks: FullDisk[] = [];
  const value = "x".repeat(500_000);
  const doctor = async ({ ports }: Server) => (await run(consulPath, ["doctor", `-http-addr=127.0.0.1:${ports.http}`])).stdout;

  before(async () => {
    for (let server = 0; server < 3; server++) disks.push(await FullDisk.make(24));
    group = await Group.start({ folders: disks.map(({ folder }) => join(folder, "data")) });
  });
  after(async () => {
    await group.stop();
    for (const disk of disks) disk.remove();
  });

  it("the leader refuses a restore by its uncompressed size, and takes one that fits", async (test) => {
    if (!disks.every(({ isMounted }) => isMounted)) return test.skip("needs a tmpfs");
    const source = await RunningAgent.start();
    test.after(() => source.stop());
    const file = join(group.root, "backup.snap");
    const restore = async (keys: number) => {
      await source.request("DELETE", "/v1/kv/restored?recurse");
      for (let key = 0; key < keys; key++) await source.request("PUT", `/v1/kv/restored/${key}`, value);
      await run(consulPath, ["snapshot", "save", `-http-addr=127.0.0.1:${source.ports.http}`, file]);
      return run(consulPath, ["snapshot", "restore", `-http-addr=127.0.0.1:${(await group.follower()).ports.http}`, file]);
    };
    assert.match((await restore(60)).stderr, /507.*Insufficient disk space on the servers: .* needs 7\d MiB more to restore/);
    assert.equal((await restore(8)).code, 0);
    const { agent } = await group.leader();
    assert.equal((await agent.request("GET", "/v1/kv/restored/7?raw")).body, value);
    await agent.request("DELETE", "/v1/kv/restored?recurse");
  });

  it("the leader refuses growth before a disk fills, `consul doctor` says so, and a deletion ends it", async (test) => {
    if (!disks.every(({ isMounted }) => isMounted)) return test.skip("needs a tmpfs");
    const follower = await group.follower();
    const grow = (key: number) => follower.agent.request("PUT", `/v1/kv/grown/${key}`, value);
    await waitFor(
      () => doctor(follower),
      (report) => !report.includes("(disk-"),
    );
    for (let key = 0; key < 9; key++) assert.equal((await grow(key)).status, 200);
    const refused = await grow(9);
    assert.deepEqual(
      [refused.status, /Insufficient disk space on the servers: .* needs 1 MiB more/.test(refused.body)],
      [507, true],
    );
    for (let count = 0; count < 80; count++) assert.equal((await grow(0)).status, 200);
    await waitFor(
      () => doctor(follower),
      (report) => /WARNING \(disk-low\): .*\n +Cause.*has [\d.]+ MiB of free disk space, and needs [\d.]+ MiB/.test(report),
    );
    const state = await follower.agent.request("GET", "/v1/operator/autopilot/state");
    assert.equal(state.body.split(/"TotalBytes":\s*25165824/).length, 4);
    assert.equal((await follower.agent.request("DELETE", "/v1/kv/grown?recurse")).status, 200);
    assert.equal((await grow(9)).status, 200);
    for (const { agent } of group.servers) assert.doesNotMatch(agent.output, /no space left/);
  });

  it("`consul doctor` reports a disk that another program has filled, before a write fails", async (test) => {
    if (!disks.every(({ isMounted }) => isMounted)) return test.skip("needs a tmpfs");
    const [first] = group.servers as [Server];
    await waitFor(
      () => (disks[0] as FullDisk).fill(0).then(() => doctor(first)),
      (report) => report.includes("CRITICAL (disk-full): "),
    );
  });
});

describe("a server whose disk is full", () => {
  let group: Group;
  const disks: FullDisk[] = [];
  const diskOf = (server: Server) => disks[group.servers.indexOf(server)] as FullDisk;

  before(async () => {
    for (let server = 0; server < 3; server++) disks.push(await FullDisk.make());
    group = await Group.start({
      hcl: 'raft_snapshot_threshold = 50 raft_trailing_logs = 20 raft_snapshot_interval = "1s"',
      folders: disks.map(({ folder }) => join(folder, "data")),
      commands: disks.map(({ command }) => command),
    });
  });
  after(async () => {
    await group.stop();
    for (const disk of disks) disk.remove();
  });

  /** If the leader still took another disk for full, a majority would lack room for the load. */
  async function untilAllReportRoom(): Promise<void> {
    const hasRoom = ({ Disk }: { Disk?: Record<"FreeBytes" | "NeededBytes", number> }) =>
      Disk === undefined || Disk.FreeBytes >= Disk.NeededBytes;
    await waitForResponse(
      (await group.leader()).ports.http,
      "/v1/operator/autopilot/health",
      ({ status, body }) => status === 200 && JSON.parse(body).Servers.every(hasRoom),
    );
  }

  for (const role of ["follower", "leader"] as const)
    it(`a ${role} with a full disk reports the error, serves fresh reads, and recovers without a restart`, async () => {
      await untilAllReportRoom();
      const load = new Load(group, role, random);
      await load.acknowledged(between);
      const full = role === "leader" ? await group.leader() : await group.follower();
      const [other] = group.others(full) as [Server];
      const from = full.agent.output.length;
      await exhaust(other.agent, full.agent, diskOf(full), from);
      assert.match(full.agent.output.slice(from), diskOf(full).failure);
      // These are more entries than it keeps in memory, so it needs a snapshot to go on.
      await load.acknowledged(2 * between);
      assert.notEqual(await group.leader(), full);
      assert.equal((await request(full.ports.http, "PUT", `/v1/kv/through/${role}`, "new")).body.trim(), "true");
      assert.equal((await request(full.ports.http, "GET", `/v1/kv/through/${role}?raw`)).body, "new");
      assert.equal((await request(full.ports.http, "GET", "/v1/status/ready")).body, "the server cannot write to its disk\n");
      await waitForResponse(full.ports.http, "/v1/agent/metrics", ({ body }) => /raft\.cannot_write",\s*"Value":\s*1/.test(body));
      await waitForResponse(
        other.ports.http,
        "/v1/operator/autopilot/health",
        ({ status, body }) => status === 429 && diskOf(full).failure.test(body),
      );
      const { stdout } = await run(consulPath, ["doctor", `-http-addr=127.0.0.1:${other.ports.http}`]);
      assert.match(stdout, new RegExp(`3 of 3 voters are alive.*Unhealthy: ${full.name}`));
      await diskOf(full).clear(full.agent.pid);
      await group.said(writesAgain, [full], from);
      assert.equal(full.agent.output.slice(from).split(cannotWrite).length, 2, "it says so once");
      await group.kill(full);
      await group.restart(full);
      await load.finish();
    });

  it("a lagging server with a full disk installs a snapshot in memory, and saves it once there is space", async (test) => {
    if (!disks.every(({ isMounted }) => isMounted)) return test.skip("needs a tmpfs");
    await untilAllReportRoom();
    const load = new Load(group, "unsaved", random);
    const full = await group.follower();
    await group.kill(full);
    await compactMissedEntries(group, load);
    await diskOf(full).fill(0);
    await group.restart(full);
    await group.said(/cannot write to its disk.*Installed remote snapshot/s, [full]);
    await diskOf(full).clear(0);
    await group.said(writesAgain, [full]);
    await group.kill(full);
    await group.restart(full);
    await load.finish();
  });

  it("servers whose disks are all full answer DNS, even after a restart, and start no elections", async (test) => {
    if (!disks.every(({ isMounted }) => isMounted)) return test.skip("needs a tmpfs");
    const [first] = group.servers as [Server];
    assert.equal((await request(first.ports.http, "PUT", "/v1/catalog/register", database)).status, 200);
    await group.fresh();
    // A new server creates the file with its commit index after a second, and needs space for it.
    for (const { folder } of group.servers)
      await waitFor(
        async () => statSync(join(folder, "raft/wal/durable"), { throwIfNoEntry: false })?.size ?? 0,
        (size) => size > 0,
      );

    const from = group.servers.map(({ agent }) => agent.output.length);
    const failed = () => group.servers.filter(({ agent }, at) => cannotWrite.test(agent.output.slice(from[at])));
    while (failed().length < 2) {
      for (const disk of disks) await disk.fill(0);
      await request(first.ports.http, "PUT", "/v1/txn", largeDeletion);
    }
    const resolveEverywhere = async () => {
      for (const { agent } of group.servers) assert.deepEqual(await lookUp(agent, "db.service.consul"), ["10.1.2.3"]);
    };
    await resolveEverywhere();
    for (const server of group.servers) await group.terminate(server);
    for (const disk of disks) await disk.fill(0);
    await Promise.all(group.servers.map((server) => group.begin(server)));
    await resolveEverywhere();
    const stale = await request(first.ports.http, "GET", "/v1/catalog/service/db?stale");
    assert.deepEqual([stale.status, stale.headers["x-consul-knownleader"]], [200, "false"]);
    const refused = await request(first.ports.http, "PUT", "/v1/kv/refused", "x");
    assert.match(refused.body, /^No cluster leader, and this server cannot write to its disk: .*no space left on device/);
    await waitForResponse(
      first.ports.http,
      "/v1/operator/autopilot/health",
      ({ body }) => body.split("WriteFailure").length === 4,
    );
    for (const { ports, agent } of group.servers) {
      const doctor = await waitFor(
        () => run(consulPath, ["doctor", `-http-addr=127.0.0.1:${ports.http}`]),
        ({ stdout }) => /CRITICAL \(server-cannot-write\): .*\n +Cause.*no space left/.test(stdout),
      );
      assert.doesNotMatch(doctor.stdout, /peers\.json/);
      assert.doesNotMatch(agent.output, /entering candidate state/);
    }
    for (const disk of disks) await disk.clear(0);
    await untilWritten(first.agent, "accepted");
    await group.fresh();
    assert.equal((await group.sameEverywhere()).has("refused"), false);
  });
});

describe("a single server", () => {
  for (const [exhaustion, words] of [
    ["space", /no space left on device/],
    ["inodes", /no space left on device/],
    ["read-only", /read-only file system/],
  ] as const)
    it(`a single server starts on an unwritable disk, answers DNS, rejects writes, and recovers: ${exhaustion}`, async (test) => {
      const disk = await FullDisk.make();
      test.after(() => disk.remove());
      if (!disk.isMounted) return test.skip("needs a tmpfs");
      const { folder } = disk;
      const args = [
        "-server",
        "-bootstrap",
        "-bind=127.0.0.1",
        `-data-dir=${folder}/data`,
        `-log-file=${folder}/`,
        `-pid-file=${folder}/pid`,
      ];
      args.push("-node-id=11111111-2222-3333-4444-555555555555", "-encrypt=pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=");
      const start = async () => {
        const agent = await RunningAgent.start({ args, ready: /Consul agent running!/ });
        test.after(() => agent.stop());
        return agent;
      };
      const before = await start();
      assert.equal((await request(before.ports.http, "PUT", "/v1/catalog/register", database)).status, 200);
      await before.terminate();
      await disk.fill(0, exhaustion);
      const agent = await start();
      assert.deepEqual(await lookUp(agent, "db.service.consul"), ["10.1.2.3"]);
      assert.match((await request(agent.ports.http, "PUT", "/v1/kv/a", "x")).body, words);
      await disk.clear(0);
      await agent.said(writesAgain);
      await untilWritten(agent, "a");
      // It has the lock by now, which a full disk does not hide.
      await disk.fill(0);
      const second = await run(consulPath, ["agent", ...args]);
      assert.match(second.stdout + second.stderr, /The data directory is in use/);
      await exhaust(agent, agent, disk, agent.output.length);
      await agent.terminate();
      assert.match(agent.output, /Exit code/);
    });
});

describe("a client agent", () => {
  for (const exhaustion of ["space", "inodes", "read-only"] as const)
    it(`a client agent starts on an unwritable disk, syncs checks, rejects new services, and recovers: ${exhaustion}`, async (test) => {
      const disk = await FullDisk.make();
      test.after(() => disk.remove());
      if (!disk.isMounted) return test.skip("needs a tmpfs");
      const server = await RunningAgent.start();
      test.after(() => server.stop());
      const args = ["-node=client", "-bind=127.0.0.1", `-data-dir=${disk.folder}`, `-join=127.0.0.1:${server.ports.serfLan}`];
      const start = async () => {
        const agent = await RunningAgent.start({ args, ready: /Consul agent running!/ });
        test.after(() => agent.stop());
        return agent;
      };
      const register = (agent: RunningAgent, Name: string) =>
        agent.request("PUT", "/v1/agent/service/register", JSON.stringify({ Name, Address: "10.1.2.3", Check: { TTL: "1h" } }));
      const first = await start();
      assert.equal((await register(first, "db")).status, 200);
      await first.terminate();
      await disk.fill(0, exhaustion);

      const client = await start();
      assert.equal((await register(client, "web")).status, 500);
      assert.match((await client.request("PUT", "/v1/agent/check/pass/service:db")).body, /in effect/);
      await waitForResponse(server.ports.http, "/v1/health/service/db?passing", ({ body }) => body.includes("10.1.2.3"));
      assert.deepEqual(await lookUp(client, "db.service.consul"), ["10.1.2.3"]);
      await disk.clear(0);
      const { status, body } = await register(client, "web");
      assert.equal(status, 200, body);
    });
});
