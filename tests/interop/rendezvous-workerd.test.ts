/** The built `proconsul/rendezvous` in workerd, without its compatibility with Node. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { rendezvousSuite, type Subject, suiteOptions } from "../plugins/auto-join/rendezvous-suite.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { insist } from "../support/patience.ts";
import { consulPath, root, run, temporaryFolder } from "../support/program.ts";

const workerd: string = createRequire(join(root, "package.json"))("workerd").default;
const folders = temporaryFolder();
let made = 0;

/** An eviction on a starved machine would lose the suite's audit lines. */
const config = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
  services = [
    (name = "disk", disk = (path = ".", writable = true)),
    (name = "main", worker = (
      compatibilityDate = "2025-09-01",
      modules = [(name = "worker", esModule = embed "worker.js"), (name = "proconsul/rendezvous", esModule = embed "built.js")],
      durableObjectNamespaces = [(className = "MeetingPoint", uniqueKey = "meet", enableSql = true, preventEviction = true)],
      durableObjectStorage = (localDisk = "disk"),
      bindings = [
        (name = "MEETING_POINT", durableObjectNamespace = "MeetingPoint"),
        (name = "ADMIN_TOKEN", text = "${suiteOptions.adminToken}")]))]);`;

/** Takes the time and the client from headers, and shows its inside. */
const suiteWorker = `import { createRendezvous, durableObjectStorage } from "proconsul/rendezvous";
export class MeetingPoint {
  audit = [];
  now = 0;
  constructor(state) {
    this.storage = durableObjectStorage(state.storage);
    const audit = (event, fields) => this.audit.push({ event, ...fields });
    this.opened = createRendezvous({ ...${JSON.stringify(suiteOptions)}, storage: this.storage, audit, now: () => this.now });
  }
  async fetch(request) {
    if (request.url.endsWith("/inspect")) return Response.json({ audit: this.audit, stored: [...await this.storage.list("")] });
    this.now = Number(request.headers.get("now"));
    return (await this.opened).fetch(request, request.headers.get("from"));
  }
}
export default { fetch: (request, env) => env.MEETING_POINT.getByName("main").fetch(request) };`;

function folderWith(worker: string): string {
  const folder = join(folders, String(made++));
  mkdirSync(folder);
  writeFileSync(join(folder, "config.capnp"), config);
  writeFileSync(join(folder, "worker.js"), worker);
  copyFileSync(join(root, "dist/rendezvous.mjs"), join(folder, "built.js"));
  return folder;
}

async function start(cwd: string): Promise<{ readonly url: string; kill(): Promise<void> }> {
  const child = spawn(workerd, ["serve", "config.capnp", "--control-fd=3"], {
    cwd,
    stdio: ["ignore", "ignore", "inherit", "pipe"],
  });
  const kill = (): boolean => child.kill("SIGKILL");
  process.once("exit", kill);
  const ended = once(child, "close").then(() => void process.off("exit", kill));
  const [line] = (await Promise.race([once(child.stdio[3] as Readable, "data"), ended])) ?? assert.fail("workerd did not start");
  return {
    url: `http://127.0.0.1:${JSON.parse(String(line)).port}`,
    kill() {
      kill();
      return ended;
    },
  };
}

describe("the meeting point in a Durable Object", () => {
  rendezvousSuite(async () => {
    const folder = folderWith(suiteWorker);
    let host = await start(folder);
    return {
      fetch: (path, init, { from, now }) =>
        fetch(host.url + path, { ...init, headers: { ...init.headers, from, now: `${now}` } }),
      async restart() {
        await host.kill();
        host = await start(folder);
      },
      inspect: async () => (await fetch(`${host.url}/inspect`)).json() as ReturnType<Subject["inspect"]>,
      close: () => host.kill(),
    };
  });

  it("lets two agents meet, as the documentation lists it", async (test) => {
    const listing = /\/\/ worker\.js\n(.*?)```/s.exec(readFileSync(join(root, "docs/rendezvous.md"), "utf8"))?.[1];
    const host = await start(folderWith(listing ?? assert.fail("no listing")));
    test.after(host.kill);
    const env = { CONSUL_RENDEZVOUS_ADMIN_TOKEN: suiteOptions.adminToken };
    const { stdout, stderr } = await run(consulPath, ["rendezvous", "token", "create", "me/a", `-endpoint=${host.url}`], { env });
    assert.equal(stderr, "");
    const atlas = { atlas_join: true, atlas_infrastructure: "me/a", atlas_endpoint: host.url, atlas_token: stdout };
    await using server = await createAgent({ config: { ...atlas, node_name: "a", bootstrap: true } });
    await using _client = await createAgent({ config: { ...atlas, node_name: "b", server: false } });
    await insist(
      async () => server.cluster.members("lan"),
      ({ length }) => length === 2,
    );
  });
});
