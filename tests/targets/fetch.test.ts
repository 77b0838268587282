/** The built `proconsul/client` in workerd, and in processes that must end. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { after, before } from "node:test";
import { createSite } from "../adapters/fetch/suite.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { serveAs } from "../support/mesh-client.ts";
import { root, temporaryFolder } from "../support/program.ts";
import { waitFor, waitLimit } from "../support/wait-limit.ts";
import { startWorkerd } from "../support/workerd.ts";

const config = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
  services = [
    (name = "internet", network = (allow = ["local"])),
    (name = "main", worker = (
      compatibilityDate = "2024-11-11",
      modules = [(name = "worker", esModule = embed "worker.js"), (name = "client", esModule = embed "client.js")]))]);`;

async function startWorker(source: string) {
  const cwd = temporaryFolder();
  const worker = `import { createClient } from "client";${source}`;
  const files = { "config.capnp": config, "worker.js": worker, "client.js": readFileSync(join(root, "dist/client.mjs")) };
  for (const [file, text] of Object.entries(files)) writeFileSync(join(cwd, file), text);
  const workerd = await startWorkerd(cwd);
  return {
    send: async (path: string) => (await fetch(`${workerd.url}/${path}`)).text(),
    [Symbol.asyncDispose]: async () => void (await workerd.kill()),
  };
}

describe("the built proconsul/client", () => {
  let agent: AgentHandle;
  before(async () => {
    agent = await createAgent({ config: { connect: { enabled: true } } });
  });
  after(() => agent.stop());

  function startProgram(source: string) {
    const head = `import { createClient } from ${JSON.stringify(join(root, "dist/client-mesh.mjs"))};`;
    const env = { ...process.env, CONSUL_HTTP_ADDR: agent.url! };
    return spawn(process.execPath, ["--input-type=module", "-e", head + source], { env, stdio: "inherit" });
  }

  it("consul.fetch in a Worker skips a dead instance and follows a redeployment with one shared client", async () => {
    using site = createSite(agent.url!);
    const first = await site.start("origin", "first");
    const dead = await site.start("origin", "dead");
    dead.kill();
    await using workerd = await startWorker(`const consul = createClient("${agent.url}");
export default { fetch: ({ url }) => consul.fetch("http:/" + new URL(url).pathname).catch(({ code }) => new Response(code)) };`);
    const { send } = workerd;
    assert.deepEqual(new Set(await Promise.all(Array.from({ length: 20 }, () => send("origin")))), new Set(["first"]));
    assert.equal(await send("localhost"), "unknown-service");
    await site.start("origin", "second");
    first.kill();
    await waitFor(
      () => send("origin"),
      (text) => text === "second",
    );
  });

  it("consul.fetch in a Worker follows a redirect within the service, with the form of a Request", async () => {
    using site = createSite(agent.url!);
    await site.start("moving", "moving", {}, (request, response) => {
      if (request.url === "/") response.writeHead(307, { location: `http://${request.headers.host}/new` }).end();
      else request.pipe(response.writeHead(200, { "content-type": request.headers["content-type"] }));
    });
    await using workerd = await startWorker(`export default { async fetch() {
  const body = new FormData();
  body.set("a", "b");
  const response = await createClient("${agent.url}").fetch(new Request("http://moving/", { method: "POST", body }));
  return Response.json([response.clone().url, response.redirected, (await response.formData()).get("a")]);
} };`);
    assert.deepEqual(JSON.parse(await workerd.send("")), ["http://moving/new", true, "b"]);
  });

  /** A Worker that makes 100 calls for each of its requests, and lists their answers. */
  async function startCaller() {
    const workerd = await startWorker(`const consul = createClient("${agent.url}");
export default { async fetch({ url }) {
  const answers = [];
  while (answers.length < 100) answers.push(await consul.fetch("http:/" + new URL(url).pathname).then((one) => one.text(), String));
  return Response.json(answers);
} };`);
    return { ...workerd, call: async (name: string): Promise<string[]> => JSON.parse(await workerd.send(name)) };
  }

  it("consul.fetch in a Worker loses none of 10,000 calls while instances are killed and redeployed", async () => {
    using site = createSite(agent.url!);
    const running = await Promise.all(["i0", "i1", "i2"].map((id) => site.start("fleet", id)));
    await using worker = await startCaller();
    const responses: string[] = [];
    for (let round = 3; responses.length < 10_000; round++) {
      const calls = Promise.all(Array.from({ length: 10 }, () => worker.call("fleet")));
      const replacement = await site.start("fleet", `i${round}`);
      const victim = running.shift()!;
      victim.kill();
      running.push(replacement);
      // The dead instance stays listed as healthy for the rest of the round.
      responses.push(...(await calls).flat());
      await site.put("/v1/catalog/deregister", { Node: victim.id });
      await waitFor(
        () => worker.call("fleet"),
        (more) => responses.push(...more) > 0 && more.includes(replacement.id),
      );
    }
    assert.deepEqual(
      responses.filter((response) => !/^i\d+$/.test(response)),
      [],
    );
  });

  it("consul.fetch in a Worker follows a 90/10 service-splitter within 2 percentage points", async () => {
    using site = createSite(agent.url!);
    for (const name of ["stable", "canary"]) {
      await site.start(name, name);
      await site.configure("service-defaults", name, { Protocol: "http" });
    }
    await site.configure("service-splitter", "stable", { Splits: [{ Weight: 90 }, { Weight: 10, Service: "canary" }] });
    await using worker = await startCaller();
    const responses = [...(await worker.call("stable")), ...(await worker.call("stable")), ...(await worker.call("stable"))];
    const [stable = 0, canary = 0] = ["stable", "canary"].map((name) => responses.filter((one) => one === name).length);
    assert.ok(Math.abs(canary / 3 - 10) <= 2 && stable + canary === 300, `${stable} to ${canary}`);
  });

  for (const [path, name, expected] of [
    ["/v1/discovery-chain/", "orphan", "orphan"],
    ["/v1/catalog/services", "nobody", "unknown-service"],
  ] as const)
    it(`consul.fetch in a Worker does not hang on a ${path} lookup of an ended request`, async () => {
      using site = createSite(agent.url!);
      await site.start("orphan", "orphan");
      await using workerd = await startWorker(`let reached;
const consul = createClient({ address: "${agent.url}", timeout: ${waitLimit}, fetch(url, init) {
  if (!reached || !url.includes("${path}")) return fetch(url, init);
  reached = void reached();
  return new Promise(() => {});
} });
const call = () => consul.fetch("http://${name}/").catch((error) => new Response(error.code ?? error.stack));
const leave = () => new Promise((resolve) => { reached = () => resolve(new Response("left")); call(); });
export default { fetch: ({ url }) => (url.endsWith("/leave") ? leave() : call()) };`);
      assert.deepEqual([await workerd.send("leave"), await workerd.send("stay")], ["left", expected]);
    });

  it("consul.fetch fails over after ConnectTimeout when an instance drops packets, with or without TLS", async () => {
    // The kernel drops connection attempts once the backlog of a blocked process is full.
    const hole = spawn(process.execPath, [
      "-e",
      `const server = require("node:net").createServer();
server.listen({ port: 0, host: "127.0.0.1", backlog: 1 }, () => {
  require("node:fs").writeSync(1, String(server.address().port));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${waitLimit});
  process.exit();
});`,
    ]);
    const port = Number(`${await once(hole.stdout, "data")}`);
    const backlog = [1, 2, 3].map(() => connect(port, "127.0.0.1").on("error", () => {}));
    try {
      await once(backlog[0]!, "connect");
      using site = createSite(agent.url!, { as: "web", plaintext: ["hole", "rescue"] });
      await site.list("hole", "hole", port);
      await site.list("meshed-hole", "meshed-hole", port, { Connect: { Native: true } });
      await site.start("rescue", "rescue");
      for (const name of ["hole", "meshed-hole"]) {
        await site.configure("service-resolver", name, { ConnectTimeout: "200ms", Failover: { "*": { Service: "rescue" } } });
        // The limit of Node's own `fetch`, and the default of the mesh, is 10 s.
        assert.equal(await site.said(`http://${name}/`, { method: "POST", signal: AbortSignal.timeout(9000) }), "rescue");
      }
    } finally {
      for (const socket of backlog) socket.destroy();
      hole.kill("SIGKILL");
    }
  });

  it("consul.fetch does not keep the process alive after a mesh call", async () => {
    using site = createSite(agent.url!);
    await using _server = await serveAs("safe", () => new Response("safe"), {
      consul: { address: agent.url! },
      address: "127.0.0.1",
    });
    await waitFor(
      () => site.consul.service("safe").healthy(),
      ({ length }) => length > 0,
    );
    const child = startProgram('await (await createClient({ as: "job", idleTimeout: 1 }).fetch("http://safe/")).text();');
    assert.deepEqual(await once(child, "exit"), [0, null]);
  });

  it("register() of proconsul/client exits on SIGTERM while the first health check hangs", async () => {
    const child = startProgram(`import { createServer } from "node:http";
const check = () => new Promise(() => process.kill(process.pid, "SIGTERM"));
createClient().register(createServer().listen(0), { name: "stuck", check });`);
    assert.deepEqual(await once(child, "exit"), [143, null]);
  });

  it("register() of proconsul/client deregisters on SIGTERM, finishes the in-flight request and exits", async () => {
    using site = createSite(agent.url!);
    const child = startProgram(`import { createServer } from "node:http";
const server = createServer(({ url }, response) => {
  response.setHeader("connection", "close");
  if (url === "/") return response.end("up");
  process.kill(process.pid, "SIGTERM");
  setInterval(() => server.listening || response.end("finished"), 5);
});
await createClient().register(server.listen(0), { name: "leaving" });`);
    const exited = once(child, "exit");
    await site.reaches("http://leaving/", "up");
    assert.equal(await site.said("http://leaving/last", { method: "POST" }), "finished");
    assert.deepEqual(await exited, [143, null]);
    assert.deepEqual(await site.consul.request("/v1/agent/services"), {});
  });
});
