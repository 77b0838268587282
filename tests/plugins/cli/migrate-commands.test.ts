/** What each `consul migrate` command prints and writes, with a mock agent and files in memory. */
import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { readFileSync } from "node:fs";
import { gunzipSync, gzipSync } from "node:zlib";
import { createRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import { type Bytes, concat, text, utf8 } from "../../../core/base/bytes.ts";
import type { ExactJson } from "../../../core/base/types/json.ts";
import { consulPeersInfoPhrase } from "../../../core/config/migration.ts";
import { encode } from "../../../core/formats/codec/msgpack.ts";
import { aclRecordType } from "../../../core/interfaces/archive/consul-records.ts";
import { type ArchiveMeta, readArchive, writeArchive } from "../../../core/interfaces/archive/format.ts";
import { dryRunRestore, openArchive, rewriteArchiveMeta, verifyArchive } from "../../../core/interfaces/archive/verify.ts";
import type { Command } from "../../../core/state/catalog/model/commands.ts";
import { intentionsFromEntry } from "../../../core/state/connect/service-intentions.ts";
import type { Api } from "../../../plugins/cli/api/api.ts";
import type { CliContext } from "../../../plugins/cli/context.ts";
import { Crc64 } from "../../../plugins/cli/migrate/crc64.ts";
import { lossesOfSecondaries, readFederation } from "../../../plugins/cli/migrate/federation.ts";
import { RulesLostInConsul } from "../../../plugins/cli/migrate/lost-rules.ts";
import { report } from "../../../plugins/cli/migrate/report.ts";
import { awaitStepDown, requireLeader } from "../../../plugins/cli/migrate/save.ts";
import { linksTo, putAuthMethod, putBindingRule, putPolicy, putRole, putToken } from "../../support/acl-records.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { intentionsEntry, routerEntry } from "../../support/large-entries.ts";
import {
  agentRows,
  assertAccepted,
  assertRefused,
  consulLog,
  type Files,
  inventoryOf,
  proconsulLog,
  type Row,
  recorded,
  StoppedServer,
  serverOf,
  serversOf,
  userWrite,
  write,
} from "../../support/migration.ts";
import { putQuery } from "../../support/routing-records.ts";
import { withSnapshotRecord } from "../../support/snapshot-record.ts";

const runtime = createRuntime();
const { crypto, compression } = runtime;
/** The only server in the recorded snapshots. "plain" ends at index 25 of term 2. */
const nodeId = "f10a926e-a97b-6f78-a8c4-fb8c6426d3b7";
const snapshotOf = (name: string): Bytes => Uint8Array.from(readFileSync(recorded(name)));
const plain = snapshotOf("plain");
const savedByProconsul = (file: Bytes) => rewriteArchiveMeta(runtime, file, { release: "1.0.0", logIndex: 1 });

async function unpack(file: Bytes): Promise<{ readonly meta: ArchiveMeta; readonly state: Bytes }> {
  const pieces: Bytes[] = [];
  const meta = await readArchive(crypto, openArchive(file, compression)(), {
    onState: (piece) => void pieces.push(Uint8Array.from(piece)),
  });
  return { meta, state: concat(pieces) };
}

/** Has valid checksums, and a key in a namespace, which Proconsul cannot restore. */
async function unrestorable(): Promise<Bytes> {
  const { meta, state } = await unpack(plain);
  const longer = concat([state, Uint8Array.of(2), encode({ Key: "a", Namespace: "other" })]);
  async function* content() {
    yield longer;
  }
  const pieces: Bytes[] = [];
  const hash = crypto.sha256().update(longer).digest();
  for await (const piece of writeArchive(crypto, { ...meta, size: longer.length }, hash, 0, content())) pieces.push(piece);
  return gzipSync(concat(pieces));
}

function withPolicy(Rules: string): Promise<Bytes> {
  const policy = { ID: "5f1c0a52-7d0e-4c3b-9a47-1b8e6d2f9c30", Name: "p", Rules, CreateIndex: 1, ModifyIndex: 1 };
  return withSnapshotRecord(plain, aclRecordType.policies, policy);
}

const capitalizedDeny = 'key "a" { policy = "DENY" }';
const lostDeny = /Consul would not enforce all ACL rules.*\n {2}The policy "p" has a "deny" with capital letters/;

const serverWith = (log: Files, file: Bytes) => new StoppedServer(log, { "node-id": nodeId, "/tmp/a.snap": file });
const consulServer = (file = plain) => serverWith(consulLog(25, [write]), file);
const proconsulServer = async (file = plain) => serverWith(proconsulLog([userWrite]), await savedByProconsul(file));
const migrate = (server: StoppedServer, verb: string, ...flags: string[]) =>
  server.consul("migrate", verb, "-data-dir=/data", ...flags, "/tmp/a.snap");

/** The permissions of each file in `raft`. */
function modesOf(server: StoppedServer): Record<string, number | undefined> {
  const inside = [...server.files].filter(([path]) => path.startsWith("/data/raft/"));
  return Object.fromEntries(inside.map(([path, { mode }]) => [path.slice("/data/raft/".length), mode]));
}

/** Mocks the agent's HTTP API, and returns the requests that it gets. */
function mockAgent(server: StoppedServer, respond: (target: string) => unknown): string[] {
  const requests: string[] = [];
  const request = async ({ method, url }: { method: string; url: string }) => {
    const target = url.slice(url.indexOf("/v1/"));
    requests.push(`${method} ${target}`);
    const response = respond(target);
    if (response === undefined) return { status: 403, headers: {}, body: utf8("Permission denied") };
    return { status: 200, headers: {}, body: response instanceof Uint8Array ? response : utf8(JSON.stringify(response)) };
  };
  server.contextChanges = { httpClient: { request } };
  return requests;
}

describe("the files and output of consul migrate in and back", () => {
  it("consul migrate in writes the snapshot and a file that blocks Consul, readable only by their owner", async () => {
    const server = consulServer();
    const output = assertAccepted(await migrate(server, "in"));

    assert.deepEqual(modesOf(server), { "restore.snap": 0o600, "raft.db/README": 0o600, "migrate.json": 0o600 });
    assert.deepEqual(server.read("raft/restore.snap"), plain);
    assert.match(text(server.read("raft/raft.db/README")), /run consul migrate back/);
    assert.ok(server.changes.every((change) => !change.startsWith("write") || change.endsWith(".tmp")));

    assert.match(output, /^Each server needs .*\nThis check assumes that the servers have /);
    assert.doesNotMatch(output, /Note:|secondary/);
    assert.deepEqual(output.split("\n").slice(-3), [
      "Prepared /data for Proconsul, using the snapshot from Sat, 26 Dec 2026 06:47:12 GMT (index 25), which lists these servers:",
      `  ${nodeId}  127.9.0.1:8300`,
      "",
    ]);
  });

  it("consul migrate back writes the state as a snapshot of Consul, readable only by its owner", async () => {
    const server = await proconsulServer();
    assert.doesNotMatch(assertAccepted(await migrate(server, "back")), /Note:/);

    const names = ["snapshots/2-25-0/state.bin", "snapshots/2-25-0/meta.json", "raft.db", "peers.info", "migrate.json"];
    assert.deepEqual(modesOf(server), Object.fromEntries(names.map((name) => [name, 0o600])));
    assert.ok(server.changes.every((change) => !/^(write|append)/.test(change) || change.endsWith(".tmp")));
    assert.ok(text(server.read("raft/peers.info")).startsWith(consulPeersInfoPhrase));

    const { state } = await unpack(plain);
    const crc = new Crc64();
    assert.deepEqual(server.read("raft/snapshots/2-25-0/state.bin"), crc.update(state));
    assert.deepEqual(JSON.parse(text(server.read("raft/snapshots/2-25-0/meta.json"))), {
      Version: 1,
      ID: "2-25-0",
      Index: 25,
      Term: 2,
      Peers: "",
      Configuration: { Servers: [{ Suffrage: 0, ID: nodeId, Address: "127.9.0.1:8300" }] },
      ConfigurationIndex: 1,
      Size: state.length,
      CRC: crc.digest().toBase64(),
    });
  });

  it("consul migrate neither prints nor records a token's secret, the CA's key, or a secret setting", async () => {
    const file = snapshotOf("usual");
    const archive = openArchive(file, compression);
    const gossipKey = utf8("0123456789abcdef").toBase64();
    const secrets = ["agent-s3cret", gossipKey, "PRIVATE KEY"];
    await dryRunRestore(crypto, archive, await verifyArchive(crypto, archive), ([table, row]) => {
      if (table === "tokens" && (row as { secret: string }).secret !== "anonymous")
        secrets.push((row as { secret: string }).secret);
    });
    assert.equal(secrets.length, 6);

    const settings = `-hcl=encrypt = "${gossipKey}" acl { tokens { agent = "agent-s3cret" dns = "agent-s3cret" } }`;
    const shown: string[] = [];
    for (const [server, verb] of [
      [consulServer(file), "in"],
      [await proconsulServer(file), "back"],
    ] as const) {
      shown.push(assertAccepted(await migrate(server, verb, settings)), text(server.read("raft/migrate.json")));
      shown.push(assertAccepted(await server.undo(settings)));
    }
    const client = new StoppedServer();
    mockAgent(client, (target) => (target === "/v1/snapshot" ? file : { DebugConfig: { EncryptKey: gossipKey } }));
    shown.push((await client.consul("migrate", "check", "-token=agent-s3cret")).output);

    for (const secret of secrets) assert.ok(!shown.join().includes(secret), secret);
  });

  it("consul migrate in and back refuse a corrupt or unrestorable snapshot, even with -force and -partial", async () => {
    const tar = gunzipSync(await savedByProconsul(plain));
    const corrupt = gzipSync(tar.fill(0, 3000, 3100));
    for (const file of [corrupt, await savedByProconsul(await unrestorable())]) {
      const consul = consulServer(file);
      await assertRefused(consul, () => migrate(consul, "in", "-force", "-partial"), /Error verifying snapshot/);
      const proconsul = serverWith(proconsulLog([userWrite]), file);
      await assertRefused(proconsul, () => migrate(proconsul, "back", "-force"), /Error verifying snapshot/);
    }
  });

  it("consul migrate in drops unsupported records only with -partial, not with -force, and lists them", async () => {
    const server = consulServer(snapshotOf("mesh"));
    await assertRefused(server, () => migrate(server, "in", "-force"), /peerings \(1\).*\(-partial\)/);
    const output = assertAccepted(await migrate(server, "in", "-partial", "-dry-run"));
    assert.match(output, /^Note: these records will not be migrated: .*peerings \(1\).*\nDry run: nothing was changed/s);
  });

  it("consul migrate in warns what secondaries lose if this is the primary datacenter, or may be", async () => {
    const server = consulServer(snapshotOf("all-kinds"));
    assert.match((await migrate(server, "in")).output, /^Not checked: whether this is the primary .*:\n {2}config entries/);
    assert.match((await migrate(server, "in", "-hcl=server = true")).output, /^Warning: this is the primary datacenter/);
  });

  it("consul migrate in ignores a later write only if the snapshot file records an earlier commit index", async () => {
    const log = consulLog(25, [write, write]);
    const server = serverWith(log, plain);
    await assertRefused(server, () => migrate(server, "in"), /The snapshot is outdated/);
    const final = await rewriteArchiveMeta(runtime, plain, { lastCommit: { term: 2, index: 25 } });
    assertAccepted(await migrate(serverWith(log, final), "in"));
  });

  it("consul migrate back refuses a snapshot that Consul saved, even with -force", async () => {
    const server = serverWith(proconsulLog([userWrite]), plain);
    await assertRefused(server, () => migrate(server, "back", "-force"), /was saved by Consul/);
  });

  it("consul migrate back refuses to lose a deny rule even with -force, and names it with -partial", async () => {
    const server = await proconsulServer(await withPolicy(capitalizedDeny));
    await assertRefused(server, () => migrate(server, "back", "-force"), lostDeny);
    assert.match(assertAccepted(await migrate(server, "back", "-partial")), lostDeny);
  });

  it("consul migrate in names the ACL rules that will cover more names than in Consul", async () => {
    const server = consulServer(await withPolicy('service "DB" { policy = "write" } service "db" { policy = "read" }'));
    assert.match(assertAccepted(await migrate(server, "in")), /Note: The rule service "DB" of the policy "p" covers "db"/);
  });

  it("consul snapshot inspect names the ACL rules that Consul would lose, unless Consul has saved the snapshot", async () => {
    const file = await withPolicy(capitalizedDeny);
    const inspect = async (server: StoppedServer) => assertAccepted(await server.consul("snapshot", "inspect", "/tmp/a.snap"));
    assert.match(await inspect(await proconsulServer(file)), lostDeny);
    assert.doesNotMatch(await inspect(consulServer(file)), lostDeny);
  });

  it("consul migrate back checks the snapshot's datacenter against the configuration", async () => {
    const server = await proconsulServer();
    await assertRefused(server, () => migrate(server, "back", '-hcl=datacenter = "dc2"'), /configured for dc2/);
  });

  it("consul migrate back warns of entries that crash Consul 1.8, and of settings from a join code", async () => {
    const server = (await proconsulServer(snapshotOf("rich"))).add({ "join-codes/settings.json": "" });
    assert.match(
      assertAccepted(await migrate(server, "back", "-force")),
      /crashes on these config entries.*in \/data\/join-codes\./s,
    );
  });
});

describe("the configuration that consul migrate reads", () => {
  /** `undo` checks the settings for the previous program, and needs no snapshot. */
  async function undoTo(program: "Consul" | "Proconsul", settings: string, contextChanges = {}) {
    const server = new StoppedServer(program === "Consul" ? consulLog(1, []) : proconsulLog([]));
    server.add({ [program === "Consul" ? "raft.undone-proconsul/a" : "raft.undone-consul/a"]: "" });
    server.contextChanges = contextChanges;
    return server.undo(`-hcl=${settings}`);
  }

  it("consul migrate needs a data directory, from a flag or from the configuration", async () => {
    const server = new StoppedServer();
    await assertRefused(server, () => server.consul("migrate", "undo"), /-config-dir, or its data directory with -data-dir/);
    await assertRefused(server, () => server.consul("migrate", "undo", "-hcl=server = true"), /data_dir/);
    assertAccepted(await server.consul("migrate", "undo", '-hcl=data_dir = "/data"'));
  });

  it("consul migrate takes the server's address from advertise_addr, but not from settings for the WAN", async () => {
    for (const [setting, expected] of [
      ['advertise_addr = "10.0.0.9"', /but 10\.0\.0\.9:8300 in its configuration/],
      ['advertise_addr_ipv4 = "10.0.0.9"', /but 10\.0\.0\.9:8300 in its configuration/],
      ['advertise_addr_wan = "10.0.0.9"', /Not checked: whether the server keeps its address/],
    ] as const)
      assert.match((await migrate(consulServer(), "in", "-dry-run", `-hcl=${setting}`)).output, expected);
  });

  it("consul migrate prints Proconsul's warnings about the configuration, except those about bootstrapping", async () => {
    const output = assertAccepted(await undoTo("Proconsul", 'bootstrap_expect = 3 client_addr = ""'));
    assert.match(output, /^Note: client_addr is empty.*\nAlready/);
  });

  it("consul migrate names the settings that Consul 1.8 lacks, and what it cannot check", async () => {
    assert.match(assertAccepted(await undoTo("Consul", "server = true")), /^Not checked: .*"consul validate".*\nAlready/);
    const output = assertAccepted(await undoTo("Consul", 'server = true auto_reload_config = true acl { tokens { dns = "a" } }'));
    assert.match(output, /later than 1\.8: acl\.tokens\.dns, auto_reload_config\n/);
  });

  it("consul migrate refuses plugins and their settings for Consul, and says what replaces issued tokens", async () => {
    const builtInPlugins = async () => [{ name: "extra", config: {} }];
    for (const [settings, expected] of [
      ["extra { a = 1 }", /supports: extra\. Remove them from the configuration\n/],
      ['plugins = ["./a.mjs"]', /supports: .*plugins\. Remove/],
      ["acl { enabled = true issue_agent_tokens = true }", /configuration, and set acl\.tokens\.agent and acl\.tokens\.dns/],
    ] as const) {
      const { code, output } = await undoTo("Consul", settings, { builtInPlugins });
      assert.match(output, expected);
      assert.equal(code, 1);
    }
  });
});

describe("saving the final snapshot", () => {
  const leading = {
    state: "Leader",
    num_peers: 2,
    term: 2,
    last_log_term: 2,
    commit_index: 25,
    applied_index: 25,
    fsm_pending: 0,
  };
  const follower = { state: "Follower", term: 3, commit_index: 30, applied_index: 30 };
  const selfWith = (raft: object, consul = {}) => ({
    Stats: { consul, raft: Object.fromEntries(Object.entries({ ...leading, ...raft }).map(([key, value]) => [key, `${value}`])) },
  });

  /** Responds with each status in turn, and then repeats the last one. */
  function apiWith(...statuses: object[]): Api {
    return { getJson: async () => selfWith((statuses.length > 1 ? statuses.shift() : statuses[0]) ?? {}) } as unknown as Api;
  }

  /** Each pause takes a minute of this clock. */
  function stepDown(...statuses: object[]) {
    let now = 0;
    const after = (_: number, done: () => void) => {
      now += 60_000;
      queueMicrotask(done);
      return { cancel: () => {} };
    };
    const context = { clock: { monotonic: () => now, after } } as unknown as CliContext;
    return awaitStepDown(context, apiWith(...statuses), { term: 2, peers: 2, signal: "SIGTERM" });
  }

  async function save(servers: ArchiveMeta["servers"], statuses: object[], changes: Partial<ArchiveMeta> = {}, file = plain) {
    const trial = await rewriteArchiveMeta(runtime, file, { servers, ...changes });
    const final = await rewriteArchiveMeta(runtime, plain, { servers, index: 30 });
    const client = new StoppedServer({ "/tmp/other": "" });
    const requests = mockAgent(client, (target) => {
      if (target.startsWith("/v1/snapshot")) return target.includes("stale") ? final : trial;
      return selfWith(statuses.shift() ?? {});
    });
    const outcome = await client.consul("migrate", "save", "/tmp/a.snap");
    return { outcome, requests, saved: client.files.get("/tmp/a.snap") };
  }

  it("consul migrate save fetches the final snapshot after the leader has stepped down, and adds its commit index", async () => {
    const { outcome, requests, saved } = await save(serversOf("a", "b"), [{}, follower]);
    assert.match(assertAccepted(outcome), /Stop all other servers now.*\nSaved \/tmp\/a\.snap at index 30\./);
    assert.deepEqual(requests, ["GET /v1/agent/self", "GET /v1/snapshot", "GET /v1/agent/self", "GET /v1/snapshot?stale="]);

    const { meta, state } = await unpack(saved?.content ?? assert.fail());
    assert.deepEqual([meta.index, meta.lastCommit, saved?.mode], [30, { term: 2, index: 30 }, 0o600]);
    assert.deepEqual(state, (await unpack(plain)).state);
  });

  it("consul migrate save does not wait for a single voter, and records no commit index for it", async () => {
    const { outcome, saved } = await save([serverOf("a"), serverOf("b", false), serverOf("c", false)], [{}, follower]);
    assert.match(assertAccepted(outcome), /^Saved \/tmp\/a\.snap at index 25\. This server is the only voter.*\n$/);
    assert.equal((await unpack(saved?.content ?? assert.fail())).meta.lastCommit, undefined);
  });

  it("consul migrate save warns of entries that crash Consul 1.8 before it asks to stop any server", async () => {
    const { outcome } = await save(serversOf("a", "b"), [{}, follower], { release: "1.0.0" }, snapshotOf("rich"));
    assert.match(assertAccepted(outcome), /^Note: .*crashes on these config entries.*\nThis server is the leader/);
  });

  it("consul migrate save fails before it asks to stop any server if Consul would lose a deny rule", async () => {
    const { outcome } = await save(serversOf("a", "b"), [{}, follower], { release: "1.0.0" }, await withPolicy(capitalizedDeny));
    assert.equal(outcome.code, 1);
    assert.match(outcome.output, lostDeny);
    assert.doesNotMatch(outcome.output, /Stop all other servers/);
  });

  it("consul migrate save fails before it asks to stop any server if the token cannot save a snapshot", async () => {
    const client = new StoppedServer({ "/tmp/other": "" });
    mockAgent(client, (target) => (target === "/v1/agent/self" ? selfWith({}) : undefined));
    await assertRefused(client, () => client.consul("migrate", "save", "/tmp/a.snap"), /^Error fetching a snapshot.*acl:write/);
  });

  it("requireLeader rejects a follower, and says how to find the leader", async () => {
    await assert.rejects(requireLeader(apiWith(follower)), /is not the leader.*list-peers/);
    const api = { getJson: async () => selfWith(follower, { leader_addr: "10.0.0.2:8300" }) } as unknown as Api;
    await assert.rejects(requireLeader(api), /is not the leader.* 10\.0\.0\.2:8300$/);
  });

  it("awaitStepDown waits until the leader has stepped down and has applied every committed entry", async () => {
    const behind = { ...follower, commit_index: 28, applied_index: 27 };
    const pending = { ...follower, commit_index: 29, fsm_pending: 1 };
    assert.deepEqual(await stepDown({}, behind, pending, { ...follower, state: "Candidate" }), { term: 2, index: 30 });
  });

  it("awaitStepDown accepts a former leader that reports no peers", async () => {
    assert.deepEqual(await stepDown({ ...follower, num_peers: 0 }), { term: 2, index: 30 });
  });

  it("awaitStepDown fails if the log has an entry from a later leader", async () => {
    await assert.rejects(stepDown({}, { ...follower, last_log_term: 3 }), /leader election took place/);
  });

  it("awaitStepDown gives up after 15 minutes", async () => {
    const leadingFor = (minutes: number) => Array.from({ length: minutes }, () => ({}));
    await stepDown(...leadingFor(14), follower);
    await assert.rejects(stepDown(...leadingFor(15), follower), /still the leader after 15 minutes/);
  });
});

describe("the report of consul migrate check", () => {
  const member = (Name: string, Tags: object = {}) => ({
    Name,
    Tags: { role: "consul", dc: "dc1", build: "1.21.4:abc", ...Tags },
  });

  async function check(file: Bytes, ...args: string[]) {
    const responses: Readonly<Record<string, unknown>> = {
      "/v1/snapshot": file,
      "/v1/agent/self": { DebugConfig: { Datacenter: "dc1", ServerMode: true } },
      "/v1/agent/members": [member("r")],
      "/v1/catalog/datacenters": ["dc1"],
    };
    const client = new StoppedServer();
    mockAgent(client, (target) => responses[target]);
    client.contextChanges = { ...client.contextChanges, memory: undefined };
    return client.consul("migrate", "check", ...args);
  }

  it("consul migrate check prints every section and exits with 0 if everything can be migrated", async () => {
    assert.equal(
      assertAccepted(await check(plain)),
      `Datacenter:
  dc1 is the primary. No other datacenters were found.

Agents:
  servers of Consul 1.21.4 in dc1: 1
  This command does not check their configuration files. Use "consul validate" or "consul migrate in -dry-run" for that.

Will be migrated:
  nodes: 1
  service instances: 1
  checks: 1
  keys: 2
  ACL tokens: 2
  ACL policies: 2
  certificate authorities, with their keys: 1

Memory and disk:
  Each server needs about 71 MiB of memory (86 MiB recommended) and 10 MiB of disk space.
  This check assumes that the servers have unlimited memory, as this command does. If their limit is different, set CONSUL_MEMORY_MIB to it and run the command again.

Will not be migrated:
  nothing

Depends on Envoy:
  nothing

Everything can be migrated.
`,
    );
  });

  it("consul migrate check exits with 2 for a snapshot that cannot be restored, and with 1 for an argument", async () => {
    const { code, output } = await check(await unrestorable());
    assert.match(
      output,
      /Will be migrated:\n {2}nothing\n\nWill not be migrated:\n.*namespace.*This cluster cannot be migrated/s,
    );
    assert.deepEqual([code, (await check(plain, "extra")).code], [2, 1]);
  });

  const alone = { name: "dc1", primary: "dc1", role: "primary", others: [], notChecked: [] } as const;

  async function reportOf(rows: readonly Row[], changes: Partial<Parameters<typeof report>[0]> = {}) {
    const { lines, movesWhole } = await report({
      inventory: inventoryOf(rows),
      dropped: new Map(),
      firstBinaryKeys: [],
      virtualIps: 0,
      featureGates: [],
      restoreError: undefined,
      self: {},
      members: [],
      federation: alone,
      capacity: { lines: [], shortage: undefined },
      ...changes,
    });
    return { output: lines.join("\n"), movesWhole };
  }

  const withConfig = (DebugConfig: ExactJson) => ({ self: { DebugConfig } });
  const dataplane: Row = ["nodes", { node: "pod", meta: { "synthetic-node": "true" } }];
  for (const [finding, rows, changes, expected] of [
    ["dropped records", [], { dropped: new Map([["peerings", 2]]) }, /not be migrated:\n {2}peerings: 2\n.*pass -partial/s],
    ["a feature gate", [], { featureGates: ["localized-dns (on)"] }, /feature gates: localized-dns \(on\)/],
    [
      "a server of an untested version",
      [],
      { members: [{ Name: "s1", Tags: { role: "consul", build: "2.10.0:abc" } }] },
      /what Consul 2\.10\.0 has changed\. The server s1 runs it/,
    ],
    ["consul-dataplane", [dataplane], {}, /consul-dataplane on pod: .*some features will stop working/s],
    ["an auto_config client", [], withConfig({ AutoConfig: { Enabled: true } }), /auto_config: use/],
    ["an auto_config server", [], withConfig({ AutoConfig: { Authorizer: { Enabled: true } } }), /auto_config: use/],
    ["mesh gateway federation", [], withConfig({ ConnectMeshGatewayWANFederationEnabled: true }), /WAN federation/],
    ["an agent that the token hides", agentRows("a", "critical"), {}, /the versions of node-a\..*some checks were skipped/s],
  ] as const)
    it(`consul migrate check reports ${finding} as a problem`, async () => {
      const { output, movesWhole } = await reportOf(rows, changes);
      assert.match(output, expected);
      assert.equal(movesWhole, false);
    });

  const rowOf = (command: Command): Row => (command.kind === "aclPut" ? [command.table, command.record] : assert.fail());
  const entryRow = (entry: object): Row => ["configEntries", { entry }];
  const intentionRows = (count: number) => intentionsFromEntry(intentionsEntry(count)).map((row): Row => ["intentions", row]);
  const allHttp = entryRow({ Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
  const policyOf = (name: string, mebibytes: number) => rowOf(putPolicy(name, { rules: " ".repeat(mebibytes * 2 ** 20) }));
  const hugePattern = "x{1000}".repeat(21);
  const template = { type: "name_prefix_match", regexp: hugePattern, removesEmptyTags: false };
  const pemOf = ({ publicKey }: { publicKey: KeyObject }) => publicKey.export({ type: "spki", format: "pem" });
  const rsaKey = (modulusLength: number) => pemOf(generateKeyPairSync("rsa", { modulusLength }));
  const ecKey = (namedCurve: string) => pemOf(generateKeyPairSync("ec", { namedCurve }));
  const jwtMethod = (config: object): Row => ["authMethods", { id: "m", type: "jwt", config }];

  const beyondLimits: Readonly<Record<string, () => readonly Row[]>> = {
    'The tokens of the policy "huge" will be denied': () => [policyOf("huge", 5)],
    'The policy "garbled" cannot be written again': () => [
      rowOf(putPolicy("garbled", { rules: 'key_prefix "geh\ufffdlter/" { policy = "deny" }' })),
    ],
    "The token t will be denied": () => [
      policyOf("a", 3),
      policyOf("b", 3),
      rowOf(putRole("r", { policies: linksTo("a") })),
      rowOf(putToken("t", { policies: linksTo("b"), roles: linksTo("r") })),
    ],
    'The role "r" can get no further links': () => [rowOf(putRole("r", { policies: linksTo(...Array(5001).fill("a")) }))],
    'The auth method "m" will refuse logins that are signed with JWTValidationPubKeys[1]: it has 1024 bits': () => [
      jwtMethod({ JWTValidationPubKeys: [ecKey("P-256"), rsaKey(1024)] }),
    ],
    'The auth method "m" will refuse logins that are signed with JWTValidationPubKeys[0]: data does not': () => [
      jwtMethod({ jwtvalidationpubkeys: ecKey("secp224r1") }),
    ],
    'The auth method "m" cannot be written again': () => [jwtMethod({ JWTValidationPubKeys: Array(101).fill(ecKey("P-256")) })],
    'The binding rule b of "m" will deny every login': () => [
      ["bindingRules", { id: "b", authMethod: "m", selector: `a == b or not value.host matches "${hugePattern}"` }],
    ],
    'The binding rule b of "m" will deny the logins that it matches: the role "r" does not exist': () => [
      rowOf(putPolicy("r")),
      ["bindingRules", { id: "b", authMethod: "m", selector: "", bindType: "role", bindName: "r" }],
    ],
    'The intentions of "ledger" will work and can be changed, but none can be added': () => intentionRows(5001),
    'The service-router entry "edge" cannot be written again': () => [allHttp, entryRow(routerEntry(9000))],
    'Proxies will get no routes to "edge"': () => [allHttp, entryRow(routerEntry(9000))],
    'The prepared query "q" will fail': () => [["preparedQueries", putQuery("q", { template }).query]],
    'The prepared query "q" will work, but cannot be created again': () => [
      ["preparedQueries", putQuery("q", { token: "t".repeat(20_000) }).query],
    ],
    "The session s can get no further prepared queries": () =>
      Array.from({ length: 65 }, (_, at): Row => ["preparedQueries", putQuery(`q${at}`, { session: "s" }).query]),
  };
  for (const [line, rows] of Object.entries(beyondLimits))
    it(`consul migrate check names a record beyond a limit: ${line}`, async () => {
      const { output, movesWhole } = await reportOf(rows());
      assert.ok(output.split("Beyond a limit of Proconsul:")[1]?.includes(`\n  ${line}`), output);
      assert.equal(movesWhole, false);
    });

  it("consul migrate check names exactly the ACL rules that cover another name once case is ignored", async () => {
    const allow = (...blocks: string[]) => ({ rules: blocks.map((block) => `${block} { policy = "write" }`).join("\n") });
    const { output, movesWhole } = await reportOf([
      ["services", { service: "billing", kind: "" }],
      ["services", { service: "Shop", kind: "" }],
      ["nodes", { id: "n", node: "Vault-1" }],
      ["preparedQueries", putQuery("q", { name: "nearest" }).query],
      rowOf(putPolicy("wide", allow('service "Billing"', 'session_prefix "vault-"', 'query "NEAREST"'))),
      rowOf(putPolicy("exact", allow('service "Shop"', 'service "bill"', 'node_prefix ""', 'key "A"', 'key "a"'))),
      rowOf(putToken("t", { nodeIdentities: [{ node: "Vault-1", datacenter: "dc1" }] })),
      rowOf(putRole("r", { nodeIdentities: [{ node: "VAULT-1", datacenter: "dc1" }] })),
    ]);
    const named = [...output.matchAll(/The rule (.*) in Proconsul, but not in Consul/g)].map(([, text]) => text);
    assert.deepEqual(named.sort(), [
      'node "VAULT-1" of the role "r" covers "Vault-1"',
      'node "Vault-1" of the token t covers "VAULT-1"',
      'query "NEAREST" of the policy "wide" covers "nearest"',
      'service "Billing" of the policy "wide" covers "billing"',
      'session_prefix "vault-" of the policy "wide" covers "VAULT-1"',
    ]);
    assert.equal(movesWhole, false);
  });

  it("consul migrate check accepts large records within the limits", async () => {
    const { output } = await reportOf([policyOf("large", 2), allHttp, entryRow(routerEntry(4000)), ...intentionRows(5000)]);
    assert.match(output, /Everything can be migrated/);
  });

  it("consul migrate check accepts auth methods with usable keys, or with the keys of an issuer", async () => {
    const { output } = await reportOf([
      jwtMethod({ JWTValidationPubKeys: [rsaKey(2048), ecKey("P-384")] }),
      jwtMethod({ JWKSURL: "https://issuer.example/keys", JWTValidationPubKeys: null }),
    ]);
    assert.match(output, /Everything can be migrated/);
  });

  it("consul migrate check counts each kind of record", async () => {
    const rows: readonly Row[] = [
      ["sessions", {}],
      ["preparedQueries", putQuery("q").query],
      ...[putRole("r"), putAuthMethod("m"), putBindingRule("b", "m")].map(rowOf),
      allHttp,
      ...intentionRows(1),
    ];
    const names = ["sessions", "prepared queries", "ACL roles", "auth methods", "binding rules", "config entries", "intentions"];
    const { output } = await reportOf(rows);
    assert.ok(output.includes(`Will be migrated:\n${names.map((name) => `  ${name}: 1\n`).join("")}\n`), output);
  });

  it("consul migrate check lists up to five nodes for each kind of proxy, without control characters", async () => {
    const proxies = (kind: string, nodes: string) =>
      [...nodes].map((node): Row => ["services", { kind, node, service: "proxy" }]);
    const { output, movesWhole } = await reportOf([
      ...proxies("mesh-gateway", "ab\x1bde"),
      ...proxies("connect-proxy", "aabcdefg"),
    ]);
    assert.match(output, /Envoy:\n {2}mesh-gateway on a, b, {2}, d, e\n {2}connect-proxy on a, b, c, d, e and 2 more\n {2}Keep/);
    assert.equal(movesWhole, true);
  });

  it("consul migrate check counts the agents by role and version", async () => {
    const members = [member("a"), member("b"), member("c", { role: "node", proconsul: "1.0.0" })] as ExactJson;
    assert.match(
      (await reportOf([], { members })).output,
      /clients of Proconsul 1\.0\.0 in dc1: 1\n {2}servers of Consul 1\.21\.4 in dc1: 2\n/,
    );
  });

  it("consul migrate check names the datacenter's role, and the other datacenters", async () => {
    for (const [role, expected] of [
      ["secondary", /dc1 is a secondary of dc2\. Other datacenters: dc2, dc3\./],
      ["unknown", /dc1 may be the primary\..*Secondary datacenters will lose:\n {2}nothing/s],
    ] as const)
      assert.match(
        (await reportOf([], { federation: { ...alone, primary: "dc2", others: ["dc2", "dc3"], role } })).output,
        expected,
      );
  });

  it("the inventory of a snapshot keeps only the fields that users manage in rewritten records", () => {
    const service = { kind: "", node: "n", tags: ["v1"] };
    const { userManagedFields, agents, nodes } = inventoryOf([
      ["services", { ...service, id: "web", enableTagOverride: true }],
      ["services", { ...service, id: "db", enableTagOverride: false }],
      ["checks", { node: "n", checkId: "web", status: "passing" }],
      ["policies", { id: "mine" }],
      ["tokens", { id: "00000000-0000-0000-0000-000000000002" }],
    ]);
    assert.deepEqual([userManagedFields, agents.size, nodes.size], [[['["n","web"]', '["v1"]']], 0, 0]);
  });
});

describe("the ACL rules that Consul would not enforce", () => {
  function problemsOf(...commands: readonly Command[]): string {
    const lost = new RulesLostInConsul();
    lost.add(["services", { service: "db" }]);
    for (const command of commands) if (command.kind === "aclPut") lost.add([command.table, command.record]);
    return lost.problems().join("\n");
  }

  const lostPolicies = {
    'service "DB" { policy = "deny" }': /service "DB" of the policy "p" covers "db"/,
    'service_prefix "D" { policy = "read" }': /service_prefix "D" of the policy "p" covers "db"/,
    'service "DB" { policy = "write" intentions = "deny" }': /service "DB" of the policy "p" covers "db"/,
    'node "a" { policy = "deny" } node "A" { policy = "write" }': /^The rule node "a" of the policy "p" covers "A".*$/,
    'operator = "Deny"': /capital letters/,
    'service "db" { policy = "read" intentions = "DENY" }': /capital letters/,
  };
  for (const [rules, problem] of Object.entries(lostPolicies))
    it(`RulesLostInConsul names the policy ${rules}`, () => assert.match(problemsOf(putPolicy("p", { rules })), problem));

  it("RulesLostInConsul names a legacy token that has rules", () => {
    const legacy = { type: "client", rules: 'key "secret/" { policy = "deny" }' };
    assert.match(problemsOf(putToken("t", { legacy })), /legacy token t\b/);
  });

  it("RulesLostInConsul accepts rules that only grant, exact spellings, and a legacy management token", () => {
    const rules = 'service "DB" { policy = "WRITE" } service "Web" { policy = "deny" } key "DENY" { policy = "deny" }';
    assert.equal(problemsOf(putPolicy("p", { rules }), putToken("t", { legacy: { type: "management", rules: "" } })), "");
  });
});

describe("the role of a datacenter", () => {
  /** The datacenter "down" has no leader. */
  function federationOf(DebugConfig: ExactJson, datacenters: ExactJson, requested = "") {
    const getJson = async (path: string, query?: { dc: string }) => {
      if (path === "/v1/catalog/datacenters") return datacenters;
      assert.equal(path, "/v1/status/leader");
      return query?.dc === "down" ? "" : "10.0.0.1:8300";
    };
    return readFederation({ getJson } as unknown as Api, { DebugConfig }, requested);
  }

  const client = { Datacenter: "dc1", ServerMode: false };
  const server = { ...client, ServerMode: true };
  const ofDc2 = { PrimaryDatacenter: "dc2" };
  for (const [agent, config, datacenters, requested, role, skipped] of [
    ["a server of the primary", server, ["dc1", "dc2"], "", "primary", /^$/],
    ["a server of a secondary", { ...server, ...ofDc2 }, ["dc1", "dc2"], "dc1", "secondary", /^$/],
    ["a client agent of the only datacenter", client, ["dc1"], "", "primary", /^$/],
    ["a client agent that names no primary", client, ["dc1", "dc2"], "", "unknown", /is the primary.*mesh gateways/],
    ["a client agent that names another primary", { ...client, ...ofDc2 }, ["dc1"], "", "secondary", /^[^,]*mesh gateways[^,]*$/],
    [
      "a server of another datacenter",
      { ...server, ...ofDc2 },
      ["dc1", "dc3"],
      "dc3",
      "unknown",
      /is the primary.*mesh gateways/,
    ],
    ["an agent that hides its configuration", {}, null, "", "unknown", /^whether this is the primary[^,]*$/],
    [
      "a server next to a leaderless datacenter",
      server,
      ["dc1", "down"],
      "",
      "primary",
      /^the datacenter down, which has no leader$/,
    ],
  ] as const)
    it(`readFederation reports the role "${role}" at ${agent}`, async () => {
      const federation = await federationOf(config, datacenters as ExactJson, requested);
      assert.equal(federation.role, role);
      assert.match(federation.notChecked.join(), skipped);
    });

  it("lossesOfSecondaries lists only the dropped records that are replicated", () => {
    const kind = "config entries of the kind";
    const replicated = [
      `${kind} api-gateway`,
      `${kind} exported-services-2`,
      "legacy ACL tokens",
      "certificate authorities",
      "other records",
    ];
    const local = [`${kind} exported-services`, "peerings", "secrets of other records"];
    const losses = (names: string[]) => lossesOfSecondaries(new Map(names.map((name) => [name, 1])));
    assert.deepEqual(losses(local), []);
    assert.deepEqual(
      losses([...local, ...replicated]).slice(0, -1),
      replicated.map((name) => `${name}: 1`),
    );
  });
});
