/**
 * Backups of a full server, under limits of memory that the kernel enforces. The server has the
 * limit of the Helm chart. The client agent and the command line have too little for one archive
 * beside themselves. The output has the peaks of anonymous memory.
 */
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import http from "node:http";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../../support/harness.ts";
import { lacksMemoryLimits, limitMemory, type MemoryLimit } from "../../support/memory-limit.ts";
import { consulPath, RunningAgent, run, temporaryFolder } from "../../support/program.ts";
import { waitFor } from "../../support/wait-limit.ts";

const valueBytes = 16_384;
const folder = temporaryFolder();
const limits: MemoryLimit[] = [];
const agents = new Map<string, RunningAgent>();
let server: RunningAgent;
let client: RunningAgent;
let commandLine: string;
let stateBytes = 0;

function limited(name: string, mebibytes: number): string {
  limits.push(limitMemory(consulPath, name, mebibytes));
  return (limits.at(-1) as MemoryLimit).command;
}

async function start(name: string, mebibytes: number, args: readonly string[]): Promise<RunningAgent> {
  const common = [`-node=${name}`, "-bind=127.0.0.1", `-data-dir=${folder}/${name}`];
  const agent = await RunningAgent.start({
    command: limited(name, mebibytes),
    args: [...common, ...args],
    ready: /agent running/,
  });
  agents.set(name, agent);
  await waitFor(
    () => agent.request("PUT", "/v1/kv/ready", ""),
    ({ status }) => status === 200,
  );
  return agent;
}

/** Runs `act`, and prints the peak of each agent. Fails if one was killed. */
async function measured(what: string, act: () => Promise<unknown>): Promise<void> {
  const peaks = new Map<string, number>();
  const sample = (): void => {
    for (const [name, { pid }] of agents) {
      const kibibytes = /RssAnon:\s+(\d+)/.exec(statusOf(pid))?.[1] ?? 0;
      peaks.set(name, Math.max(peaks.get(name) ?? 0, Math.round(Number(kibibytes) / 1024)));
    }
  };
  const sampling = setInterval(sample, 20);
  try {
    await act();
  } finally {
    clearInterval(sampling);
    sample();
    console.log(`peak MiB, ${what}: ${[...peaks].map((each) => each.join(" ")).join(", ")}`);
  }
  for (const [name, { pid }] of agents) assert.match(statusOf(pid), /RssAnon/, `${name} was killed`);
}

function statusOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/status`, "utf8");
  } catch {
    return "";
  }
}

function open(agent: RunningAgent, path: string, body?: string): Promise<http.IncomingMessage> {
  const options = { host: agent.address, port: agent.ports.http, path, method: body ? "PUT" : "GET", agent: false };
  return new Promise((resolve, reject) => http.request(options, resolve).on("error", reject).end(body));
}

/** Reads a response to its end, which must come after all values. */
async function download(opening: Promise<http.IncomingMessage>): Promise<void> {
  const response = await opening;
  let length = 0;
  for await (const piece of response) length += piece.length;
  assert.deepEqual([response.statusCode, length > stateBytes], [200, true]);
}

async function consul(agent: RunningAgent, line: string): Promise<void> {
  const { code, stderr } = await run("sh", ["-c", `'${commandLine}' ${line}`], {
    cwd: folder,
    env: { CONSUL_HTTP_ADDR: `${agent.address}:${agent.ports.http}` },
  });
  assert.equal(code, 0, stderr);
}

const serverArgs = ["-server", "-bootstrap"];

describe("a full server under an enforced memory limit", { skip: lacksMemoryLimits }, () => {
  before(async () => {
    server = await start("server", 1024, serverArgs);
    client = await start("client", 256, [`-retry-join=127.0.0.1:${server.ports.serfLan}`]);
    commandLine = limited("command", 256);
    for (let keys = 0; ; keys += 16) {
      const ops = Array.from({ length: 16 }, (_, at) => ({
        KV: { Verb: "set", Key: `app/${keys + at}`, Value: randomBytes(valueBytes).toString("base64") },
      }));
      const { status } = await server.request("PUT", "/v1/txn", JSON.stringify(ops));
      stateBytes = keys * valueBytes;
      if (status === 507) break;
      assert.equal(status, 200);
    }
    await measured(`filled with ${stateBytes >> 20} MiB of values`, async () => {});
  });

  after(async () => {
    await Promise.all([...agents.values()].map((agent) => agent.stop()));
    for (const limit of limits) limit.remove();
  });

  it("a full server saves three snapshots at once, one of them through a client agent", async () => {
    await measured("one save", () => download(open(server, "/v1/snapshot")));
    await measured("three saves", () =>
      Promise.all([server, server, client].map((agent) => download(open(agent, "/v1/snapshot")))),
    );
  });

  it("a full server sends all values as a list, a transaction and changes, also through a client agent", async () => {
    const tree = JSON.stringify([{ KV: { Verb: "get-tree", Key: "app/" } }]);
    for (const [path, body] of [["/v1/kv/?recurse"], ["/v1/txn", tree], ["/v1/changes?after=state"]] as const)
      await measured(`twice ${path}`, () => Promise.all([server, client].map((agent) => download(open(agent, path, body)))));
  });

  it("readers that stall hold no archive or list in memory, and get theirs whole when they go on", async () => {
    await measured("four stalled readers", async () => {
      const stalled = [server, client].flatMap((agent) => [open(agent, "/v1/snapshot"), open(agent, "/v1/kv/?recurse")]);
      await Promise.all(stalled);
      await download(open(server, "/v1/snapshot"));
      await Promise.all(stalled.map(download));
    });
  });

  it("`consul snapshot save` and `consul kv export` work in less memory than twice the state", async () => {
    await measured("command line", async () => {
      await consul(client, "snapshot save full.snap");
      await consul(server, "snapshot save /dev/stdout >piped.snap");
      await consul(server, "kv export >export.json");
    });
    for (const file of ["full.snap", "piped.snap", "export.json"])
      assert.ok(statSync(join(folder, file)).size > stateBytes, file);
  });

  it("a client agent passes the upload of a restore on without holding it", async () => {
    await measured("restore", async () => {
      const { code, stderr } = await client.consul(["snapshot", "restore", join(folder, "full.snap")]);
      assert.equal(code, 0, stderr);
    });
  });

  it("a save and a list through a client agent end with an error when the server is killed", async () => {
    const responses = await Promise.all(["/v1/snapshot", "/v1/kv/?recurse"].map((path) => open(client, path)));
    await server.stop();
    for (const response of responses) await assert.rejects(download(Promise.resolve(response)), /aborted/);
  });

  it("a full server saves and verifies a scheduled snapshot", async () => {
    const backups = join(folder, "backups");
    const args = [...serverArgs, "-node=server", "-bind=127.0.0.1", `-data-dir=${folder}/server`];
    args.push(`-hcl=snapshot_schedule { interval = "876000h" path = "${backups}" }`);
    server = await RunningAgent.start({ command: (limits[0] as MemoryLimit).command, args, ports: server.ports });
    agents.set("server", server);
    const killed = server.ended().then(() => {});
    await measured("scheduled", () => Promise.race([server.said(/saved a scheduled snapshot/), killed]));
    assert.ok(statSync(join(backups, readdirSync(backups)[0] as string)).size > stateBytes);
  });
});
