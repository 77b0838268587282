/** The example and table rows under "Bundling" in docs/guides/embedding.md, with the package. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer, request as httpRequest } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, join, posix } from "node:path";
import { createAgent } from "../../support/embedded.ts";
import { assert, it } from "../../support/harness.ts";
import { Page, textOf } from "../../support/listings.ts";
import { libraryEntries, packClone } from "../../support/packed.ts";
import { root, run, runtimeProgram, temporaryFolder, toolModules } from "../../support/program.ts";
import { waitLimit } from "../../support/wait-limit.ts";
import { workerdPath } from "../../support/workerd.ts";
import { closeBrowser, needsChromium, newProfile } from "../../ui/support/browser.ts";

const tools = toolModules("bundlers");
const fixtures = join(root, "tests/targets/bundlers");
const tarball = packClone();

const entries = Object.keys(libraryEntries()).map((path) => posix.join("proconsul", path));
const serverOnlyEntries = ["proconsul/cli", "proconsul/testing"];
const portableEntries = entries.filter((entry) => !serverOnlyEntries.includes(entry));

interface Runtime {
  readonly target: "server" | "edge";
  /** Code that calls `main()`, and reports the JSON with which that resolves. */
  readonly start: string;
  /** Runs a bundle, and resolves with its report. */
  execute(file: string, address: string): Promise<string>;
}

const runtimes: Readonly<Record<string, Runtime>> = {
  Node: { target: "server", start: "main().then(console.log);", execute: (file) => runQuietly(process.execPath, [file]) },
  Bun: { target: "server", start: "main().then(console.log);", execute: (file) => runQuietly(runtimeProgram("bun"), [file]) },
  workerd: { target: "edge", start: "export default { test: () => main().then(console.log) };", execute: runInWorkerd },
  "Vercel's `edge-runtime`": { target: "edge", start: "globalThis.main = main;", execute: runInEdgeRuntime },
  "service worker": {
    target: "edge",
    start:
      "onmessage = (event) => event.waitUntil(main(location.origin).catch(String).then((report) => event.source.postMessage(report)));",
    execute: runInServiceWorker,
  },
};

const guide = textOf("docs/guides/embedding.md", "Bundling");
const rows = [...guide.matchAll(/^\| (.*?) \| (.*?) \|/gm)].slice(1);
assert.ok(rows.length > 0);

for (const [, bundler = "", name = ""] of rows) {
  const options = name === "service worker" ? needsChromium : {};

  it(`${bundler} bundles the package without warnings, and the client and an agent run in ${name}`, options, async () => {
    const runtime = runtimes[name] ?? assert.fail(`the guide names the unknown runtime ${name}`);
    await using agent = await startStore();
    const file = await bundle(bundler, runtime, `${agent.url}`);

    const report = await runtime.execute(file, `${agent.url}`);

    const compressionStatus = name.includes("edge-runtime") ? 501 : 200;
    // Only servers have the CA of Connect.
    const certificate = runtime.target === "server" ? 200 : 500;
    const plugins = runtime.target === "server" ? ["plain running", "typed running"] : [];
    assert.deepEqual(JSON.parse(report), {
      client: { text: "hello", fetched: "hello", url: "http://store/v1/kv/greeting?raw" },
      agent: { text: "hello", certificate, snapshot: compressionStatus, ui: 200, plugins },
    });
  });
}

it("the example in docs/guides/embedding.md bundles an agent with esbuild, and prints hello", async () => {
  const page = new Page("docs/guides/embedding.md");
  const project = createProject();
  writeFileSync(join(project, "app.mjs"), page.take("async function main"));
  // Otherwise npx would download esbuild.
  mkdirSync(join(project, "node_modules/.bin"));
  symlinkSync(join(root, "node_modules/.bin/esbuild"), join(project, "node_modules/.bin/esbuild"));

  const { code, stdout, stderr } = await run("sh", ["-ec", page.take("npx esbuild")], { cwd: project });

  assert.equal(code, 0, stderr);
  assert.equal(stdout, "hello\n");
});

/** Returns a new directory in which the package is installed. */
function createProject(): string {
  const project = temporaryFolder();
  const installed = join(project, "node_modules/proconsul");
  mkdirSync(installed, { recursive: true });
  execFileSync("tar", ["-xzf", tarball, "-C", installed, "--strip-components=1"]);
  return project;
}

/** Starts an agent that lists its own HTTP API as the service "store". */
async function startStore() {
  const agent = await createAgent({ config: { http_config: { response_headers: { "Access-Control-Allow-Origin": "*" } } } });
  const { hostname, port } = new URL(`${agent.url}`);
  await agent.local.registerService({ name: "store", address: hostname, port: Number(port) });
  return agent;
}

/** Returns the main file of the bundle. The project and its node_modules are gone by then. */
async function bundle(bundler: string, runtime: Runtime, address: string): Promise<string> {
  const project = createProject();
  copyFileSync(join(fixtures, "scenario.mjs"), join(project, "scenario.mjs"));
  writeFileSync(join(project, "app.mjs"), appSource(runtime, address));

  const writesCommonJs = runtime.target === "server" && ["webpack", "esbuild"].includes(bundler);
  const file = join(temporaryFolder(), writesCommonJs ? "app.cjs" : "app.mjs");
  if (bundler === "Bun")
    await runQuietly(runtimeProgram("bun"), ["build", "app.mjs", "--target=bun", `--outfile=${file}`], project);
  else
    await runQuietly(
      process.execPath,
      [join(fixtures, "bundle.mjs"), tools, bundler.toLowerCase(), runtime.target, file],
      project,
    );

  rmSync(project, { recursive: true });
  return file;
}

function appSource({ target, start }: Runtime, address: string): string {
  const imported = target === "server" ? entries : portableEntries;
  const config = target === "server" ? { plugins: writePlugins() } : {};
  return [
    // The assignment keeps the bundler from dropping any export.
    ...imported.map((entry, at) => `import * as entry${at} from "${entry}"; globalThis.entry${at} = entry${at};`),
    'import { runScenario } from "./scenario.mjs";',
    `const options = ${JSON.stringify({ config, timeout: waitLimit })};`,
    `const main = (address = "${address}") => runScenario({ ...options, address }).then(JSON.stringify);`,
    start,
  ].join("\n");
}

/** The runtime imports one of these plugins, and the bundled compiler loads the other. */
function writePlugins(): object {
  const folder = temporaryFolder();
  const plain = join(folder, "plain.mjs");
  const typed = join(folder, "typed.ts");
  writeFileSync(plain, 'export default { name: "plain", setup() {} };');
  writeFileSync(typed, 'import "node:os"; import "proconsul/plugin"; export default { name: "typed", setup(): void {} };');
  return { [plain]: { required: true }, [typed]: { required: true } };
}

/** Returns the standard output of a program, which must succeed without a warning. */
async function runQuietly(program: string, args: readonly string[], cwd = temporaryFolder()): Promise<string> {
  const { code, stdout, stderr } = await run(program, args, { cwd });
  assert.ok(code === 0 && stderr === "", `exit code ${code}: ${stderr}`);
  return stdout;
}

async function runInWorkerd(file: string): Promise<string> {
  const cwd = dirname(file);
  const config = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (services = [
  (name = "internet", network = (allow = ["local"])),
  (name = "main", worker = (compatibilityDate = "2025-09-01", modules = [(name = "app", esModule = embed "app.mjs")]))]);`;
  writeFileSync(join(cwd, "config.capnp"), config);

  const { code, stdout, stderr } = await run(workerdPath(), ["test", "config.capnp"], { cwd });
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

function runInEdgeRuntime(file: string): Promise<string> {
  return runQuietly(process.execPath, [join(fixtures, "edge-runtime.mjs"), tools, file]);
}

/** A browser can write only to an agent under the page's origin, so the server is also a proxy. */
async function runInServiceWorker(file: string, address: string): Promise<string> {
  await using server = createServer((request, response) => {
    const { url, method, headers } = request;
    if (url?.startsWith("/v1/")) {
      const upstream = httpRequest(address + url, { method, headers });
      upstream.on("response", (reply) => reply.pipe(response.writeHead(reply.statusCode!, reply.headers)));
      upstream.on("error", () => response.destroy());
      request.pipe(upstream);
      return;
    }

    response.setHeader("content-type", "text/javascript");
    response.end(url === "/app.js" ? readFileSync(file) : "");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");

  try {
    const page = await (await newProfile({})).newPage();
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    return await page.evaluate<string>(`(async ({ serviceWorker }) => {
      await serviceWorker.register("/app.js");
      (await serviceWorker.ready).active.postMessage("run");
      return new Promise((resolve) => (serviceWorker.onmessage = ({ data }) => resolve(data)));
    })(navigator)`);
  } finally {
    await closeBrowser();
  }
}
