/**
 * The npm package after a normal installation: the command, the library, the simulator and their
 * types, without any other files of this project.
 */
import { execFileSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before } from "node:test";
import { build } from "esbuild";
import { eventually, startPeer } from "../interop/peers.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { Page } from "../support/listings.ts";
import { startMesh } from "../support/mesh.ts";
import { installPackage, libraryEntries } from "../support/packed.ts";
import { assertIgnored, plantIn } from "../support/planted-folder.ts";
import { type Finished, RunningAgent, root, run, runtimeProgram, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const runtime = process.env["CONSUL_RUNTIME"] ?? "node";
type Words = readonly [string, ...string[]];
const commands: Readonly<Record<string, Words>> = {
  node: [process.execPath],
  bun: [runtimeProgram("bun"), "--bun"],
  deno: [runtimeProgram("deno"), "run", "-A"],
};
const program = commands[runtime] as Words;

const nodeTypes = ["--types", "node", "--typeRoots", join(root, "node_modules/@types")];

/** The code examples in a document, in their order. */
function examples(document: string): readonly string[] {
  return [...readFileSync(join(root, document), "utf8").matchAll(/```ts\n(.*?)```/gs)].map(([, code]) => code as string);
}

const embedding = examples("docs/guides/embedding.md");

describe("the npm package", () => {
  const app = mkdtempSync(join(tmpdir(), "package-"));
  const start = ([command, ...args]: Words, ...more: readonly string[]): Promise<Finished> =>
    run(command, [...args, ...more], { cwd: app });

  before(() => installPackage(app));
  after(() => rmSync(app, { recursive: true, force: true }));

  it("the npm package installs a working `consul` command", async () => {
    const { code, stdout } = await start(program, "node_modules/.bin/consul", "version");
    assert.match(stdout, /^Consul v2\.1\.1\nProconsul v.*\nRuntime (?:node|bun|deno)\n/);
    assert.equal(code, 0);
  });

  describe("the SQLite example", () => {
    const node = process.execPath;
    const read = (file: string) => readFileSync(join(app, file), "utf8");
    before(() => cpSync(join(app, "node_modules/proconsul/examples/sqlite-storage"), app, { recursive: true }));

    it("the embedding guide shows the files of the SQLite example", () => {
      const guide = new Page("docs/guides/embedding.md");
      for (const file of ["server.mjs", "sqlite.test.mjs"]) assert.equal(guide.take(file).trim(), read(file).trim());
    });

    it("the SQLite example passes the packaged contract tests under node:test and Vitest", async () => {
      const native = await start([node, "--test-reporter=tap", "sqlite.test.mjs"]);
      assert.match(native.stdout, /# pass 23\n# fail 0/, native.stderr);

      writeFileSync(join(app, "sqlite.spec.mjs"), read("sqlite.test.mjs").replace("node:test", "vitest"));
      const vitest = await start([node, join(root, "node_modules/vitest/vitest.mjs"), "run", "--no-color", "sqlite.spec"]);
      assert.match(vitest.stdout, /Tests +23 passed \(23\)/, vitest.stderr);
    });

    it("the SQLite example keeps its data across a restart and kill -9, and locks out a second server", async () => {
      const cwd = temporaryFolder();
      const words = [...(runtime === "node" ? [node] : program), join(app, "server.mjs")];
      const inDirectory = ["-c", 'cd "$0" && exec "$@"', cwd, ...words];

      for (const [restarts, signal] of (["SIGINT", "SIGKILL", "SIGINT"] as const).entries()) {
        const server = startPeer("sh", inDirectory);
        try {
          const output = await waitFor(
            async () => server.output(),
            (text) => /Start \d+ at/.test(text),
          );
          assert.match(output, new RegExp(`Start ${restarts + 1} at http:`));
          assert.match((await run("sh", inDirectory)).stderr, /database is locked/);
        } finally {
          await server.stop(signal);
        }
      }
      assert.deepEqual(readdirSync(join(cwd, "data")), ["consul.db"]);
    });
  });

  it("the npm package depends only on koffi's builds for Windows", () => {
    const manifest = JSON.parse(readFileSync(join(app, "node_modules/proconsul/package.json"), "utf8"));
    const { koffi } = manifest.devDependencies;
    assert.equal(manifest.peerDependencies.koffi, koffi);
    assert.deepEqual(
      { ...manifest.dependencies, ...manifest.optionalDependencies },
      { "@koromix/koffi-win32-x64": koffi, "@koromix/koffi-win32-arm64": koffi },
    );
  });

  it("the npm package has the clone's package.json, and licence notices and an SBOM of its libraries", () => {
    const text = (file: string): string => readFileSync(join(app, "node_modules/proconsul", file), "utf8");
    assert.equal(text("package.json"), readFileSync(join(root, "package.json"), "utf8"));

    const { hono } = JSON.parse(text("package.json")).devDependencies;
    assert.ok(text("LICENSES-OF-LIBRARIES.md").includes(`# hono ${hono}\n`));
    const components: readonly { readonly purl?: string }[] = JSON.parse(text("sbom.cdx.json")).components;
    assert.ok(components.some(({ purl }) => purl === `pkg:npm/hono@${hono}`));
  });

  it("the npm package is published under the tag `next` if it is a prerelease", () => {
    const { version, publishConfig } = JSON.parse(readFileSync(join(app, "node_modules/proconsul/package.json"), "utf8"));
    assert.equal(publishConfig.tag, version.includes("-") ? "next" : "latest");
  });

  it("the npm package has keywords, and contains every file that its Markdown documents link to", () => {
    const installed = join(app, "node_modules/proconsul");
    const text = (file: string): string => readFileSync(join(installed, file), "utf8");
    assert.ok(JSON.parse(text("package.json")).keywords.includes("service-discovery"));
    const links = readdirSync(installed, { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(".md") && !file.startsWith("LICENSES"))
      .flatMap((file) => [...text(file).matchAll(/\]\(([\w./-]+)[)#]/g)].map(([, link = ""]) => join(dirname(file), link)));
    assert.ok(links.includes("docs/guides/embedding.md"));
    const broken = links.filter((link) => !existsSync(join(installed, link)));
    assert.deepEqual(broken, []);
  });

  const starters: Readonly<Record<string, readonly Words[]>> = {
    node: [["npx", "--offline"]],
    bun: [["bunx", "--no-install"]],
  };
  for (const starter of starters[runtime] ?? [])
    it(`${starter.join(" ")} consul loads no code or settings from the working directory`, async () => {
      const folder = mkdtempSync(join(app, "planted-"));
      plantIn(folder);
      await assertIgnored(folder, `PATH=${dirname(runtimeProgram("bun"))}:${process.env["PATH"]}`, ...starter, "consul");
    });

  it("the README's embedded agent example runs from the npm package and prints the documented output", async () => {
    const [embedded = ""] = examples("README.md");
    writeFileSync(join(app, "readme.mjs"), embedded);
    const { code, stdout, stderr } = await start(["env", "NO_COLOR=1", ...program], "readme.mjs");
    assert.equal(stdout, /console\.log.* \/\/ (.*\n)/.exec(embedded)?.[1], stderr);
    assert.equal(code, 0, stderr);
  });

  it("the embedding guide's single-agent example runs from the npm package", async () => {
    const [embedded] = embedding;
    writeFileSync(join(app, "embedded.mjs"), embedded as string);
    const { code, stdout, stderr } = await start(program, "embedded.mjs");
    assert.match(stdout, /^http:\/\/127\.0\.0\.1:\d+\n/);
    assert.match(stdout, /web/);
    assert.equal(code, 0, stderr);
  });

  it("the embedding guide's three-agent example forms a cluster from the npm package", async () => {
    const [, agents] = embedding;
    const after = `
console.log("members:", (await (await client.fetch("/v1/agent/members")).json()).map(({ Name }) => Name).sort().join(" "));
for (const agent of [client, server, first]) await agent.stop();`;
    writeFileSync(join(app, "agents.mjs"), `import { createAgent } from "proconsul";\n${agents}${after}`);
    const { code, stdout, stderr } = await start(program, "agents.mjs");
    assert.equal(stdout, "members: a b c\n");
    assert.equal(code, 0, stderr);
  });

  it("the embedding guide's createCluster() example runs from the npm package, and the process exits", async () => {
    writeFileSync(join(app, "cluster.mjs"), embedding.find((code) => code.includes("createCluster")) as string);
    const { code, stdout, stderr } = await start(program, "cluster.mjs");
    assert.equal(stdout, "still here\n", stderr);
    assert.equal(code, 0, stderr);
  });

  it("the plugin guide's TypeScript plugins compile against the npm package, and its test passes", async (test) => {
    const guide = new Page("docs/guides/plugins.md");
    for (const file of ["racks.ts", "greeter.ts", "visits.mjs", "visits.test.mjs"])
      writeFileSync(join(app, file), guide.take(file));
    for (const library of ["node_modules/zod", "node_modules/hono"]) {
      symlinkSync(join(root, library), join(app, library));
      test.after(() => unlinkSync(join(app, library)));
    }
    compile("racks.ts", "greeter.ts", ...nodeTypes);
    const { stdout, stderr } = await start([process.execPath], "--test", "visits.test.mjs");
    assert.match(stdout, /pass 1/, stdout + stderr);
  });

  /** Compiles as a strict project does that checks its libraries, too. */
  const compile = (...args: readonly string[]): void => {
    const strict = ["--strict", "--target", "es2022", "--lib", "es2023,dom", "--module", "nodenext"];
    execFileSync(process.execPath, [join(root, "node_modules/typescript/bin/tsc"), ...strict, ...args], {
      cwd: app,
      stdio: ["ignore", "inherit", "inherit"],
    });
  };

  it("the embedding guide's HTTP route plugin compiles and runs with the npm package", async () => {
    const [, , plugin] = embedding;
    writeFileSync(join(app, "plugin.ts"), plugin as string);
    compile("plugin.ts");
    const { code, stdout, stderr } = await start(program, "plugin.js");
    assert.match(stdout, /hello: ["']world["']/);
    assert.equal(code, 0, stderr);
  });

  it("the npm package's entry points are typed and share one AgentError class", async () => {
    writeFileSync(
      join(app, "typed.ts"),
      `import { createAgent } from "proconsul";
import { AgentError, httpRoutes, internalsOf, type Route } from "proconsul/unstable";
import type { Plugin } from "proconsul/plugin";
const wrong = { path: "/v1/wrong", methods: ["GET"], handle: () => { throw new AgentError("not-found", { message: "No" }); } } as const;
const plugin: Plugin = { name: "wrong", setup: (context) => internalsOf(context).extend<Route>(httpRoutes, wrong) };
const agent = await createAgent({ listen: "none", plugins: [plugin] });
const status: number = (await agent.fetch("/v1/wrong")).status; // 404 when the agent knows the class; 500 for any other
await agent.stop();
const refused: unknown = await createAgent({ config: { ports: "none" as never } }).catch((error: unknown) => error);
console.log(status, refused instanceof AgentError && refused.code);
// @ts-expect-error A plugin needs a name.
const unnamed: Plugin = { setup() {} };
`,
    );
    compile("typed.ts");
    const { code, stdout, stderr } = await start(program, "typed.js");
    assert.equal(stdout, "404 config-invalid\n", stderr);
    assert.equal(code, 0, stderr);
  });

  it("a provider's required options are strings, and consul.fetch has the type of Bun's fetch", () => {
    const source = `import { createClient } from "proconsul/client";
import { defineProvider } from "proconsul/plugin";
declare global {
  namespace fetch {
    function preconnect(url: string | URL): void;
  }
}
export const byName: typeof fetch = createClient().fetch;
defineProvider({
  name: "list",
  keys: { hosts: { help: "", required: true }, port: { help: "", default: "8301" }, zone: { help: "" } },
  discover({ hosts, port, zone }) {
    // @ts-expect-error It may be absent.
    zone.trim();
    return [hosts.trim(), port.trim()];
  },
});
`;
    writeFileSync(join(app, "inferred-types.ts"), source);
    compile("--noEmit", "inferred-types.ts");
  });

  it("the npm package exports the client's types from both entries, and a misspelt key of config does not compile", () => {
    const basicTypes = `BasicClient, BasicClientOptions, CallOptions, CheckOptions, Consistency, DeleteOptions, Duration, Entry,
Instance, Kv, LockOptions, ReadOptions, Registration, RegistrationOptions, RequestOptions, Service, ServiceOptions, Value, Watch,
WatchOptions, Work, WorkContext, WriteOptions`;
    const types = `${basicTypes}, Client, ClientOptions, Handler, HttpServer, Peer, ServeOptions, Server, ServerRegistrationOptions`;
    writeFileSync(join(app, "client-types.ts"), `export type { ${types} } from "proconsul/client";`);
    writeFileSync(join(app, "basic-types.ts"), `export type { ${basicTypes} } from "proconsul/client/basic";`);
    const wrong = [
      'createAgent({ config: { node_nmae: "a" } })',
      'createAgent({ config: { server: "false" } })',
      'createAgent({ config: { services: [{ name: "a", check: { tll: "1s" } }] } })',
      'createAgent({ config: { kv_history: { prefixes: [{ prefx: "a" }] } } })',
      'createCluster({ config: { tls: { defaults: { ca_fiel: "a" } } } })',
      'createWebAgent({ config: { acl: { tokens: { agnet: "a" } } } })',
      '({ CONSUL_LOCAL_CONFIG: { follow: { adress: "a" } } }) satisfies Partial<ConsulVariables>',
    ];
    const source = `import { createAgent, createCluster } from "proconsul";
import type { ConsulVariables } from "proconsul/edge";
import { createAgent as createWebAgent } from "proconsul/web";
createAgent({ config: { plugins: { racks: { config: {} } }, ui_config: { enabled: true }, tls: { https: { ca_file: "a" } } } });
${wrong.map((line) => `// @ts-expect-error\n${line};`).join("\n")}`;
    writeFileSync(join(app, "config-types.ts"), source);
    compile("--noEmit", "client-types.ts", "basic-types.ts", "config-types.ts");
  });

  it("the proconsul/client examples in the client guide compile and print the documented output", async () => {
    const guide = examples("docs/guides/client.md").join("\n");
    writeFileSync(join(app, "guide.ts"), guide);
    compile("guide.ts");
    await using agent = await createAgent();
    const { code, stdout, stderr } = await start(["env", "NO_COLOR=1", `CONSUL_HTTP_ADDR=${agent.url}`, ...program], "guide.js");
    assert.equal(stdout, [...guide.matchAll(/console\.log.* \/\/ (.*\n)/g)].map(([, line]) => line).join(""), stderr);
    assert.equal(code, 0, stderr);
  });

  it("the Connect guide's server and caller examples run from the npm package and obey an intention", async () => {
    const [serving, calling] = examples("docs/guides/connect.md");
    writeFileSync(join(app, "serving.mjs"), serving as string);
    writeFileSync(join(app, "calling.mjs"), calling as string);
    const mesh = await startMesh();
    await using agent = mesh.agent;
    const words = ["NO_COLOR=1", `CONSUL_HTTP_ADDR=${agent.url}`, ...program];
    const server = startPeer("env", [...words, join(app, "serving.mjs")]);
    const greeter = mesh.client.service("greeter");
    await eventually("it is registered", () => greeter.pick().then(Boolean), server.output);
    const call = () => start(["env", ...words], "calling.mjs").then(({ stdout, stderr }) => stdout + stderr);
    assert.equal(await call(), "200 Hello, web\n");
    await mesh.intend("web", "greeter", "deny");
    assert.equal(await call(), "403 Intentions do not allow web to call greeter\n");
    await server.stop("SIGTERM");
    assert.deepEqual(await greeter.healthy(), []);
    const uncaught = await call();
    assert.match(uncaught, /No service "greeter" is registered/);
    assert.doesNotMatch(uncaught, /.{1000}/);
  });

  const required = `const { createAgent } = require("proconsul");
const { createClient } = require("proconsul/client");
createAgent().then(async (agent) => {
  const { kv } = createClient({ fetch: agent.fetch });
  await kv.put("a", "stored");
  console.log((await kv.get("a")).text);
  await agent.stop();
});`;
  const bundling = { bundle: true, absWorkingDir: app, logLevel: "silent" } as const;

  it("the npm package exports openDiskStorage from proconsul/rendezvous", async () => {
    const source = `import { createRendezvous, openDiskStorage } from "proconsul/rendezvous";
const storage = await openDiskStorage(${JSON.stringify(temporaryFolder())});
await storage.close();
console.log(typeof createRendezvous);`;
    writeFileSync(join(app, "disk.mjs"), source);
    const { stdout, stderr } = await start(program, "disk.mjs");
    assert.equal(stdout, "function\n", stderr);
  });

  it("the npm package loads with require()", async () => {
    writeFileSync(join(app, "required.cjs"), required);
    const { stdout, stderr } = await start(program, "required.cjs");
    assert.equal(stdout, "stored\n", stderr);
  });

  it("the npm package's client loads as real CommonJS, and instanceof holds for the errors of both forms", async () => {
    const source = `Promise.all(["proconsul/client", "proconsul/client/basic"].flatMap((name) => [require(name), import(name)])).then(async (forms) => {
  const errors = await Promise.all(forms.map((form) => (form.createClient ?? form.createBasicClient)().kv.get("").catch((error) => error)));
  class Own extends forms[0].ConsulError {}
  const classes = [...forms.map((form) => form.ConsulError), Own];
  console.log(classes.map((type) => [...errors, new Own(), new Error(), null].filter((error) => error instanceof type).length).join());
});`;
    writeFileSync(join(app, "forms.cjs"), source);
    const asJest = ["--no-experimental-require-module"];
    for (const flags of runtime === "node" ? [asJest, [...asJest, "--conditions=browser"]] : [[]]) {
      const { stdout, stderr } = await start(program, ...flags, "forms.cjs");
      assert.equal(stdout, "5,5,5,5,1\n", stderr);
    }
  });

  for (const format of ["cjs", "esm"] as const)
    it(`the npm package works in an esbuild ${format} bundle without node_modules`, async () => {
      const outfile = join(temporaryFolder(), format === "cjs" ? "app.cjs" : "app.mjs");
      const stdin = { contents: required.replace(/const (.*) = require\((.*)\)/g, "import $1 from $2"), resolveDir: app };
      const { warnings } = await build({ ...bundling, stdin, outfile, format, platform: "node", conditions: [runtime] });
      assert.deepEqual(warnings, []);
      const { stdout, stderr } = await start(program, outfile);
      assert.equal(stdout, "stored\n", stderr);
    });

  // The runtime plays no part in these.
  if (runtime === "node") {
    const importing = (entries: readonly string[]): string =>
      entries.map((entry, at) => `export * as entry${at} from "${join("proconsul", entry)}";\n`).join("");

    for (const condition of ["browser", "workerd"])
      it(`the npm package bundles for ${condition} without Node built-in modules`, async () => {
        const stdin = {
          contents: importing([".", "web", "edge", "plugin", "unstable", "features", "client", "rendezvous"]),
          resolveDir: app,
        };
        const { warnings } = await build({ ...bundling, stdin, write: false, platform: "neutral", conditions: [condition] });
        assert.deepEqual(warnings, []);
      });

    it("the npm package's types compile without other type packages for import, require and bundlers", () => {
      const entries = importing(Object.keys(libraryEntries()));
      for (const file of ["all.mts", "all.cts"]) writeFileSync(join(app, file), entries);
      compile("all.mts", "all.cts");
      writeFileSync(join(app, "client.cts"), importing(["client", "client/basic"]));
      compile("all.mts", "client.cts", "--module", "node16");
      compile("all.mts", "--module", "preserve");
      compile("all.mts", "--lib", "es2022", ...nodeTypes);
    });
  }

  if (runtime === "deno")
    it("`deno task consul` starts an agent that serves the web UI", async () => {
      const command = join(temporaryFolder(), "consul");
      writeFileSync(command, `#!/bin/sh\ncd "${root}" && exec "${runtimeProgram("deno")}" task -q consul "$@"\n`, {
        mode: 0o755,
      });
      const agent = await RunningAgent.start({ command });
      try {
        assert.match((await agent.request("GET", "/ui/")).body, /main\.js/);
      } finally {
        await agent.request("PUT", "/v1/agent/leave");
        await agent.stop();
      }
    });

  it("deno.json exports the same entry points as package.json", () => {
    const { exports } = JSON.parse(readFileSync(join(root, "deno.json"), "utf8"));
    const sources = Object.entries(libraryEntries()).map(([name, source]) => [name, source.replace("/node/", "/deno/")]);
    assert.deepEqual(exports, Object.fromEntries(sources));
  });
});
