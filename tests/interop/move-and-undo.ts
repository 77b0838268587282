/** Two of three servers move in each direction, give up, and move again. The third follows. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { ownPortRange } from "../support/port-range.ts";
import { consulPath, RunningAgent, run, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { stopAndSave } from "./moving.ts";

const network = `${(await ownPortRange()).network}.13`;
const folder = temporaryFolder();
const file = join(folder, "moving.snap");
const agents = new Map<number, RunningAgent>();
const agent = (at: number) => agents.get(at) as RunningAgent;
const client = 4;
const keys: string[] = [];

/** Both programs read the same file. `raft_multiplier` shortens Consul's many elections. */
function configure(at: number): string {
  const path = join(folder, `n${at}`);
  mkdirSync(path, { recursive: true });
  writeFileSync(
    join(path, "agent.hcl"),
    `node_name = "n${at}"  node_id = "aaaaaaaa-1111-2222-3333-00000000000${at}"  data_dir = "${path}/data"
    bind_addr = "${network}.${at}"  retry_join = ["${network}.${client}"]  retry_interval = "1s"  disable_update_check = true
    ${at === client ? 'service { name = "web" }' : "server = true  bootstrap_expect = 3"}
    connect { enabled = true }  performance { raft_multiplier = 2 }
    autopilot { cleanup_dead_servers = false  server_stabilization_time = "1s" }
    acl { enabled = true  tokens { master = "root"  default = "root" } }`,
  );
  return `-config-dir=${path}`;
}

async function start(command: string, ...hosts: number[]): Promise<void> {
  const options = (at: number) => ({ command, address: `${network}.${at}`, args: [configure(at)], ready: /agent running/ });
  await Promise.all(hosts.map(async (at) => agents.set(at, await RunningAgent.start(options(at)))));
}

const stop = (...hosts: number[]) => Promise.all(hosts.map((at) => agent(at).terminate()));
const save = () => stopAndSave([agent(1), agent(2)], file);

async function migrate(verb: string, ...hosts: number[]): Promise<void> {
  for (const at of hosts) {
    const { code, stderr } = await run(consulPath, ["migrate", verb, configure(at), ...(verb === "undo" ? [] : [file])]);
    assert.equal(code, 0, stderr);
  }
}

async function send(at: number, method: string, path: string, body?: string) {
  const response = await waitFor(
    () => agent(at).request(method, path, body),
    ({ status }) => status === 200,
  );
  return JSON.parse(response.body || "null");
}

async function write(): Promise<void> {
  keys.push(`key${keys.length}`);
  await send(1, "PUT", `/v1/kv/${keys.at(-1)}`, "x");
}

/** Also has a certificate signed, for which Consul writes to its log. */
async function expectAllKeys(): Promise<void> {
  assert.deepEqual(await send(1, "GET", "/v1/kv/?keys&consistent"), [...keys].sort());
  await send(1, "GET", "/v1/agent/connect/ca/leaf/web");
}

const awaitVoters = (count: number) =>
  waitFor(
    () => send(1, "GET", "/v1/operator/raft/configuration"),
    ({ Servers }) => Servers.filter(({ Voter }: { Voter: boolean }) => Voter).length === count,
  );

async function expectThirdServer(): Promise<void> {
  await awaitVoters(3);
  await waitFor(
    () => send(3, "GET", "/v1/kv/?keys&stale"),
    ({ length }) => length === keys.length,
  );
}

async function removeThirdServer(): Promise<void> {
  await waitFor(
    () => agent(1).consul(["members"]),
    ({ stdout }) => !/^n3 .* alive /m.test(stdout),
  );
  await agent(1).retryConsul(["operator", "raft", "remove-peer", `-address=${network}.3:8300`]);
  await awaitVoters(2);
}

async function expectUndoRefused(): Promise<void> {
  for (const at of [1, 2])
    assert.match(
      (await run(consulPath, ["migrate", "undo", configure(at)])).stderr,
      /could lose acknowledged writes.* a write at/,
    );
}

async function moveTwiceWithoutThirdServer(between: string, ...[first, second]: [string, string]): Promise<void> {
  await stop(3);
  await write();
  await save();
  await migrate(first, 1, 2);
  await start(between, 1, 2);
  await write();
  await save();
  await migrate(second, 1, 2);
}

export function describeMoveAndUndo(found: { readonly path: string } | { readonly missing: string }): void {
  const consul = "path" in found ? found.path : "";
  describe("a move with one server down", { skip: "missing" in found && found.missing }, () => {
    after(() => Promise.all([...agents.values()].map((each) => each.stop())));

    it("two of three moved servers elect a leader, also after a restart before the election", async () => {
      await start(consul, client);
      await start(consul, 1, 2, 3);
      await awaitVoters(3);
      await send(1, "POST", "/v1/connect/intentions", '{"SourceName":"web","DestinationName":"db","Action":"allow"}');
      await write();
      await expectThirdServer();
      await stop(3);
      await write();
      await save();
      await migrate("in", 1, 2);
      await start(consulPath, 1);
      await stop(1);
      await start(consulPath, 1, 2);
      await expectAllKeys();
    });

    for (const [verb, from, to] of [
      ["in", consul, consulPath],
      ["back", consulPath, consul],
    ] as const) {
      it(`consul migrate undo gives up migrate ${verb} after the new servers have served reads`, async () => {
        await stop(1, 2);
        await migrate("undo", 1, 2);
        await start(from, 1, 2);
        await expectAllKeys();
      });

      it(`a server that was down and removed follows with migrate ${verb} and the same file`, async () => {
        await removeThirdServer();
        await write();
        await save();
        await migrate(verb, 1, 2);
        await start(to, 1, 2);
        await write();
        await migrate(verb, 3);
        await start(to, 3);
        await expectThirdServer();
      });

      it(`consul migrate undo refuses after migrate ${verb} and a write, which the opposite move keeps`, async () => {
        await stop(3);
        await write();
        await save();
        await expectUndoRefused();
        await migrate(verb === "in" ? "back" : "in", 1, 2);
        await start(from, 1, 2);
        await expectAllKeys();
      });
    }

    it("a voter that was down during a move joins with an empty data directory", async () => {
      rmSync(join(folder, "n3/data"), { recursive: true });
      await start(consulPath, 3);
      await expectThirdServer();
    });

    testOutdatedLogs(consul);
  });
}

function testOutdatedLogs(consul: string): void {
  it("a server of Proconsul that missed a move back and in is not elected, and follows once prepared", async () => {
    await moveTwiceWithoutThirdServer(consul, "back", "in");
    await start(consulPath, 3);
    await start(consulPath, 1);
    await agent(1).said(/its log is from before the move/);
    await start(consulPath, 2);
    await expectAllKeys();
    await agent(3).said(/contradicts this server's entry/);
    await agent(3).ended();
    await migrate("in", 3);
    await start(consulPath, 3);
    await expectThirdServer();
  });

  it("a server of Consul that missed a move in and back is not elected, and gets the later writes", async () => {
    await stopAndSave([1, 2, 3].map(agent), file);
    await migrate("back", 1, 2, 3);
    await start(consul, 1, 2, 3);
    await write();
    await expectThirdServer();
    await moveTwiceWithoutThirdServer(consulPath, "in", "back");
    await start(consul, 1, 3);
    await expectAllKeys();
    await expectThirdServer();
  });

  it("a server that is prepared late for Consul with a later file is not elected, and gets the writes since the move", async () => {
    await start(consul, 2);
    await expectThirdServer();
    await stopAndSave([1, 2, 3].map(agent), file);
    await migrate("in", 1, 2, 3);
    await start(consulPath, 1, 2, 3);
    await write();
    const older = `${file}.older`;
    await agent(1).retryConsul(["snapshot", "save", older]);
    await send(1, "PUT", "/v1/kv/given-up", "x");
    await stopAndSave([1, 2, 3].map(agent), file);

    for (const at of [1, 2]) assert.equal((await run(consulPath, ["migrate", "back", configure(at), "-force", older])).code, 0);
    await start(consul, 1, 2);
    await write();
    // Only the late server and one other can now hold the election.
    await stop(2);
    await migrate("back", 3);
    await start(consul, 3);
    await expectAllKeys();
  });

  it("a server that missed the undo of a move back is not elected in the next one, by a server that missed that move", async () => {
    await start(consul, 2);
    await expectThirdServer();
    await stopAndSave([1, 2, 3].map(agent), file);
    await migrate("in", 1, 2, 3);
    await start(consulPath, 1, 2, 3);
    await write();
    await stopAndSave([1, 2, 3].map(agent), file);

    await migrate("back", 2, 3);
    await start(consul, 2, 3);
    await send(2, "GET", "/v1/kv/?keys&consistent");
    await stop(2, 3);
    await migrate("undo", 2);
    await start(consulPath, 1, 2);
    await write();
    await save();

    await migrate("back", 1, 2);
    await start(consul, 1, 3);
    const leader = await waitFor(
      () => send(1, "GET", "/v1/status/leader"),
      (address) => address !== "",
    );
    assert.equal(leader, `${network}.1:8300`);
    // Consul 1.8 cannot replace the outdated entries of the third server, so the second is needed.
    // The third is killed, because SIGTERM hangs Consul 1.8 while it installs a snapshot.
    await agent(3).stop();
    await start(consul, 2);
    await expectAllKeys();
  });
}
