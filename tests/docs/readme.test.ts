/** Every listing of the README, with loopback addresses for its machines. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { eventually, startPeer } from "../interop/peers.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { listingsOf, Page } from "../support/listings.ts";
import { ownPortRange } from "../support/port-range.ts";
import {
  consulPath,
  missingProgram,
  needsDig,
  RunningAgent,
  root,
  run,
  runtimeProgram,
  temporaryFolder,
} from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { bundleWorker, deploy } from "../targets/edge/deployment.ts";

const readme = new Page("README.md");
const { network } = await ownPortRange();

/** The listing that contains `text`, with its continued lines joined. */
function listing(text: string): string {
  return readme.take(text).replaceAll("\\\n", "");
}

/** The arguments after `consul agent`. */
function agentArguments(command: string): string[] {
  return [...command.matchAll(/"(.*?)"|\S+/g)].map(([word, quoted]) => quoted ?? word).slice(2);
}

/** Returns a folder with these files, in which "proconsul" can be imported. */
function createProject(files: Readonly<Record<string, string>>): string {
  const folder = temporaryFolder();
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(root, join(folder, "node_modules/proconsul"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
}

/** Answers every request with `body` until the test ends. Resolves with the port. */
async function serveJson(test: TestContext, body: unknown): Promise<number> {
  const server = createServer((_, response) => response.setHeader("Connection", "close").end(JSON.stringify(body)));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  test.after(() => void server.close());
  return (server.address() as AddressInfo).port;
}

describe("the README", { skip: needsDig.skip || missingProgram("curl", "curl") }, () => {
  it("the README's service registers itself, and another process calls it by name", async (test) => {
    await using agent = await createAgent();
    const [shared, service, caller] = listing("consul.fetch").split(/^\/\/ In .*$/m);
    const cwd = createProject({ "service.mjs": `${shared}${service}`, "caller.mjs": `${shared}${caller}` });
    const node = [`CONSUL_HTTP_ADDR=${agent.url}`, process.execPath];
    const running = startPeer("env", [...node, join(cwd, "service.mjs")]);
    test.after(() => running.stop("SIGKILL"));
    const isHealthy = async () => (await (await agent.fetch("/v1/health/service/payments?passing")).text()).includes("payments");
    await eventually("the service is healthy", isHealthy, running.output);
    const { code, stdout, stderr } = await run("env", [...node, "caller.mjs"], { cwd });
    assert.equal(stdout, "paid\n", stderr);
    assert.equal(code, 0, stderr);
  });

  it("the site's home page has only listings and commands of the README", () => {
    const text = readFileSync(join(root, "README.md"), "utf8");
    const [commands, ...programs] = listingsOf("scripts/docs/home.md").map(({ code }) => code);
    for (const line of commands!.trim().split("\n")) assert.ok(text.includes(`\`${line}\``), line);
    assert.deepEqual(programs, [listing("consul.fetch")]);
  });

  it("the README's quick start registers a service, finds it by DNS, stores a key and takes a lock", async (test) => {
    const agent = await RunningAgent.start();
    test.after(() => agent.stop());
    const address = `127.0.0.1:${agent.ports.http}`;
    const script = listing("consul kv put").replace("localhost:8500", address).replace("-p 8600", `-p ${agent.ports.dns}`);
    // The alias is outside the listing, because zsh does not apply it to lines pasted with it.
    const [alias] = /alias consul=[^`]+/.exec(readFileSync(join(root, "README.md"), "utf8"))!;
    const clone = join(temporaryFolder(), "my clone (1)");
    symlinkSync(root, clone);
    // A person types slowly enough for the agent to tell the catalog. The test repeats the steps.
    const { code, stdout, stderr } = await waitFor(
      () => run("sh", ["-ec", `cd "$0"; ${alias}\n${script}`, clone], { env: { CONSUL_HTTP_ADDR: address } }),
      ({ code, stdout }) => code !== 0 || /^1 1 3000 \S+\.node\.dc1\.consul\.$/m.test(stdout),
    );
    assert.match(stdout, /\nhello\s*one machine at a time\n$/, stderr);
    assert.equal(code, 0, stderr);
  });

  it("the README's commands form a cluster that needs a token, which a fourth agent joins with a join code", async (test) => {
    const folder = temporaryFolder();
    const init = listing("consul tls init").replaceAll("10.0.0.", `${network}.0.`).trim().split(" ").slice(1);
    const created = await run(consulPath, [...init, "-config-dir=."], { cwd: folder });
    assert.equal(created.code, 0, created.stderr);
    const token = `-token=${readFileSync(join(folder, "consul-tls/management.token"), "utf8").trim()}`;

    const start = async (host: number, command: string, cwd: string): Promise<RunningAgent> => {
      const address = `${network}.0.${host}`;
      // The agents share a machine, so each needs its own address for the API.
      const args = [...agentArguments(command), `-hcl=addresses { http = "${address}", dns = "${address}" }`];
      const agent = await RunningAgent.start({ address, args, cwd, env: { HOME: cwd }, ready: /Synced node info/ });
      test.after(() => agent.stop());
      return agent;
    };
    const command = listing("-config-dir").replace("/etc/consul.d", ".").replace("/var/lib/consul", "data");
    const startServer = (host: number) => start(host, command, join(folder, `consul-tls/s${host}`));
    const [first] = await Promise.all([startServer(1), startServer(2), startServer(3)]);
    await first.retryConsul(["kv", "put", token, "greeting", "hello"]);
    assert.match((await first.consul(["kv", "get", "greeting"])).stderr, /Permission denied/);

    const code = (await first.retryConsul(["invite", token])).stdout.trim();
    // Beside other agents on one machine, it would choose another port.
    const client = await start(4, `consul agent -join-code=${code} -node=app -http-port=8500`, temporaryFolder());
    assert.equal((await client.retryConsul(["kv", "get", token, "greeting"])).stdout, "hello\n");
    assert.equal(((await client.json("/v1/status/peers")) as unknown[]).length, 3);
  });

  it("the README's discovery plugin joins the agents that it finds", async (test) => {
    await using server = await createAgent({ config: { node_name: "listed" } });
    const port = await serveJson(test, [{ address: server.joinAddress }]);
    const cwd = temporaryFolder();
    writeFileSync(join(cwd, "inventory.mjs"), listing("async discover"), { mode: 0o644 });
    const command = listing("-plugin inventory.mjs").replace("$HOSTS_URL", `http://127.0.0.1:${port}/`);
    const agent = await RunningAgent.start({
      args: [...agentArguments(command), "-bind=127.0.0.1"],
      cwd,
      ready: /Synced node info/,
    });
    test.after(() => agent.stop());
    assert.match((await agent.consul(["members"])).stdout, /^listed .* alive +server/m);
  });

  it("the README's `consul build` compiles its discovery plugin into an executable", async (test) => {
    const port = await serveJson(test, [{ address: "10.0.0.1" }]);
    const cwd = temporaryFolder();
    writeFileSync(join(cwd, "inventory.mjs"), listing("async discover"));
    const args = listing("npx consul build").trim().split(" ").slice(2);
    const env = { PATH: `${dirname(runtimeProgram("bun"))}:${process.env["PATH"]}` };
    const built = await run(consulPath, args, { cwd, env });
    assert.equal(built.code, 0, built.stderr);
    const { stdout } = await run(join(cwd, "consul"), ["discover", "provider=inventory", `url=http://127.0.0.1:${port}/`]);
    assert.equal(stdout, "10.0.0.1\n");
  });

  it("the README's embedding example prints the output given in its comment", async () => {
    const program = listing("createAgent()");
    const cwd = createProject({ "app.mjs": program });
    const { code, stdout, stderr } = await run(process.execPath, ["app.mjs"], { cwd });
    assert.equal(stdout, /console\.log.* \/\/ (.*\n)/.exec(program)?.[1], stderr);
    assert.equal(code, 0, stderr);
  });

  it("the README's Worker example stores a key", async (test) => {
    const { consul } = await deploy(test, await bundleWorker(listing("proconsul/edge")));
    await consul("kv", "put", "greeting", "hello");
    assert.equal(await consul("kv", "get", "greeting"), "hello\n");
  });

  it("the README's install commands build and install a single executable", async () => {
    const folder = temporaryFolder();
    const command = listing("scripts/executable").replace("sudo ", "").replace("/usr/local/bin", folder);
    const { code, stderr } = await run("sh", ["-ec", command], { cwd: root });
    assert.equal(code, 0, stderr);
    assert.match((await run(join(folder, "consul"), ["version"])).stdout, /^Proconsul v/m);
  });

  it("every code block in the README is run by a test", () => readme.assertAllTaken());
});
