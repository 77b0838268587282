/** The recipes for NestJS and Next.js, and the tools that restart a program when a file changes. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { after, before, type TestContext } from "node:test";
import undici from "undici";
import { type Client, createClient } from "../../../adapters/client/mesh/mesh.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { listingsOf } from "../../support/listings.ts";
import { packClone } from "../../support/packed.ts";
import { freePorts, RunningAgent, runtimeProgram, toolModules } from "../../support/program.ts";
import { startService, statusesOf } from "../../support/service-process.ts";
import { waitFor, waitLimit } from "../../support/wait-limit.ts";

const modules = toolModules("frameworks");
const tool = (name: string) => join(modules, ".bin", name);
const node = process.execPath;
/** The bundler of Next.js follows no link out of a project, so projects lie beside the packages. */
const home = mkdtempSync(join(dirname(modules), "projects-"));

let agent: RunningAgent;
let address: string;
let consul: Client;
let beforeCharge: (() => Promise<unknown>) | undefined;
const payments = createServer(async (_, response) => {
  await beforeCharge?.();
  response.end("charged");
});

async function openProject(test: TestContext, recipe?: string) {
  const folder = mkdtempSync(join(home, "app-"));
  const [port, otherPort] = await freePorts(2);
  function save(file: string, code: string): void {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), code);
  }
  save("package.json", "{}");
  for (const { file, code } of recipe ? listingsOf("docs/recipes/frameworks.md", recipe) : []) save(file!, code);
  const common = { CONSUL_HTTP_ADDR: address, PORT: port, NEXT_TELEMETRY_DISABLED: "1" };
  const start = (command: readonly string[], env?: object) => startService(test, command, folder, { ...common, ...env });
  return { folder, save, start, port, otherPort };
}

type Program = ReturnType<typeof startService>;

const untilListed = (name: string, count: number, program: Program) =>
  waitFor(
    () => consul.service(name).healthy(),
    ({ length }) => length === count,
    program.output,
  );

/** A program can run before its watcher is ready. Most tools do not say when, but inotify does. */
async function untilWatched(file: string, { child, output }: Program): Promise<void> {
  const folder = `/proc/${child.pid}/fdinfo`;
  // Node 26 watches the folder of a file. Other tools do so, too, but before they know the file.
  const paths = child.spawnfile === process.execPath && child.spawnargs[1] === "--watch" ? [file, dirname(file)] : [file];
  const entries = paths.map((path) => ` ino:${statSync(path, { bigint: true }).ino.toString(16)} `);
  await waitFor(
    () => Promise.all(readdirSync(folder).map((name) => readFile(join(folder, name), "utf8").catch(() => ""))),
    (descriptors) => descriptors.some((text) => entries.some((entry) => text.includes(entry))),
    output,
  );
}

async function order(host: string, send: Client["fetch"] = consul.fetch): Promise<void> {
  assert.equal(await (await send(`http://${host}/orders`, { method: "POST" })).text(), "charged");
}

/** Stops one of two instances under load, while one request lasts until it no longer listens. */
async function assertGracefulStop(name: string, program: Program, host: string): Promise<void> {
  await untilListed(name, 2, program);
  let outputInDrain = "";
  beforeCharge = async () => {
    beforeCharge = undefined;
    await waitFor(
      () =>
        fetch(`http://${host}/orders`, { method: "HEAD" }).then(
          () => false,
          () => true,
        ),
      Boolean,
    );
    outputInDrain = program.output();
  };
  await Promise.all([once(payments, "request").then(stopUnderLoad), order(host, fetch)]);
  async function stopUnderLoad(): Promise<void> {
    await Promise.all([order(name), order(name)]);
    program.child.kill();
    while ((program.child.exitCode ?? program.child.signalCode) === null) await Promise.all([order(name), order(name)]);
  }
  await program.said("closing the pool");
  assert.doesNotMatch(outputInDrain, /closing the pool/);
  assert.deepEqual([program.child.exitCode, await statusesOf(address, name)], [0, ["passing"]]);
}

describe("the client under frameworks and development tools", () => {
  before(async () => {
    const archive = packClone(home);
    const installed = join(home, "node_modules/proconsul");
    mkdirSync(installed, { recursive: true });
    execFileSync("tar", ["-xzf", archive, "--strip-components=1", "-C", installed]);
    agent = await RunningAgent.start();
    address = `127.0.0.1:${agent.ports.http}`;
    consul = createClient({ address, timeout: waitLimit, requestTimeout: waitLimit, shutdownDelay: 0 });
    await consul.register(payments.listen(0, "127.0.0.1"), { name: "payments", ttl: "1h" });
  });
  after(async () => {
    await consul.close();
    await agent.stop();
    rmSync(home, { recursive: true });
  });

  for (const [name, command] of Object.entries({
    "node-watch": [node, "--watch"],
    "bun-watch": [runtimeProgram("bun"), "--watch"],
    "bun-hot": [runtimeProgram("bun"), "--hot"],
    nodemon: [tool("nodemon")],
    tsx: [tool("tsx"), "watch"],
  }))
    it(`a server under ${name} is listed once after each change, and not after its stop`, async (test) => {
      const { folder, start, port } = await openProject(test);
      const file = join(folder, "main.mjs");
      let program: Program | undefined;
      for (const status of ["passing", "warning", "critical"]) {
        if (program) await untilWatched(file, program);
        // A truncation would be a second change, and restart twice. No version is shorter.
        writeFileSync(
          file,
          `import { createServer } from "node:http";
          import { createClient } from "proconsul/client";
          const server = globalThis.Bun?.serve({ port: ${port}, fetch: () => new Response() }) ?? createServer().listen(${port});
          await createClient({ shutdownDelay: 0 }).register(server, { name: "${name}", ttl: "1h", check: () => "${status}" });
          console.log("${status}", process.pid);`,
          { flag: program ? "r+" : "w" },
        );
        program ??= start([...command, "main.mjs"]);
        await program.said(status);
        assert.deepEqual(await statusesOf(address, name), [status]);
      }
      process.kill(Number(/critical (\d+)/.exec(program!.output())![1]));
      await waitFor(
        () => statusesOf(address, name),
        ({ length }) => length === 0,
        program!.output,
      );
    });

  it("the NestJS recipe restarts in watch mode, and runs its hooks after a drain without a failed POST", async (test) => {
    const { save, start, otherPort } = await openProject(test, "NestJS");
    const compilerOptions = {
      module: "nodenext",
      target: "es2023",
      experimentalDecorators: true,
      skipLibCheck: true,
      types: ["node"],
      rootDir: "src",
      outDir: "dist",
    };
    save("tsconfig.json", JSON.stringify({ compilerOptions }));
    const watching = start([tool("nest"), "start", "--watch", "--no-shell"]);
    await watching.said("Watching for file changes");
    assert.match(watching.output(), /Found 0 errors/);
    const [first] = await untilListed("orders", 1, watching);
    save("src/added.ts", "export {};");
    await waitFor(
      () => consul.service("orders").healthy(),
      (all) => all.length === 1 && all[0]!.id !== first!.id,
      watching.output,
    );
    assert.deepEqual(await statusesOf(address, "orders"), ["passing"]);
    const program = start([node, "dist/main.js"], { PORT: otherPort });
    await assertGracefulStop("orders", program, `127.0.0.1:${otherPort}`);
    assert.match(program.output(), /pool after SIGTERM/);
  });

  it("the Next.js recipe serves in development, and stops in production without a failed POST", async (test) => {
    const { save, start, port, otherPort } = await openProject(test, "Next.js");
    save("package.json", '{ "type": "module" }');
    const build = start([tool("next"), "build"]);
    assert.equal((await build.closed)[0], 0, build.output());
    const developing = start([node, "server.mjs"]);
    await untilListed("storefront", 1, developing);
    await order("storefront");
    const program = start([node, "server.mjs"], { NODE_ENV: "production", PORT: otherPort });
    await assertGracefulStop("storefront", program, `127.0.0.1:${otherPort}`);
    await once(new undici.WebSocket(`ws://localhost:${port}/_next/hmr`), "open");
    developing.child.kill("SIGINT");
    await developing.closed;
    assert.doesNotMatch(developing.output(), /exceeded shutdownTimeout/);
    await untilListed("storefront", 0, developing);
  });

  it("an instance that instrumentation.js registers is listed once after `next dev` was killed", async (test) => {
    const { save, start, port } = await openProject(test, "Next.js");
    save(
      "instrumentation.js",
      `export async function register() {
        if (process.env.NEXT_RUNTIME !== "nodejs") return;
        const { createClient } = await import("proconsul/client");
        await createClient().register({ name: "next-dev", port: ${port}, ttl: "1h", check: () => process.env.STATUS });
        console.log("registered");
      }`,
    );
    for (const status of ["passing", "critical"]) {
      const program = start([tool("next"), "dev"], { STATUS: status });
      await program.said("registered");
      assert.deepEqual(await statusesOf(address, "next-dev"), [status]);
      await program.crash();
    }
  });
});
