/** The README's commands in a fresh clone, on a machine that has one runtime and nothing else. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { freshClone, freshCloneWithPackages, shellWith } from "../support/fresh-clone.ts";
import { assert, describe, it } from "../support/harness.ts";
import { Page } from "../support/listings.ts";
import { RunningAgent, root, run, temporaryFolder } from "../support/program.ts";
import { filesOf, releasedPackage } from "./package-managers/machine.ts";

function cloneWithOwnPackages(): string {
  const clone = freshClone();
  cpSync(join(root, "node_modules"), join(clone, "node_modules"), { recursive: true, verbatimSymlinks: true });
  return clone;
}

describe("a fresh clone", () => {
  for (const [typed, manager, programs] of [
    // npm itself needs a shell.
    ["npm start --", "npm", ["node", "npm", "sh"]],
    ["bun start", "bun", ["bun"]],
    ["deno task start", "deno", ["deno"]],
  ] as const)
    it(`\`${typed}\` in a fresh clone installs the packages, and starts an agent with the web UI`, async () => {
      const cwd = freshClone();
      const env = shellWith(...programs);
      // RunningAgent types "agent" first, and then the flags for free ports.
      const command = join(temporaryFolder(), "start");
      writeFileSync(command, `#!/bin/sh\nshift\nexec ${typed} "$@"\n`, { mode: 0o755 });

      const agent = await RunningAgent.start({ command, args: [], cwd, env, ready: /In another terminal.*\n/ });
      const consul = (name: string) => run("scripts/consul", [name, `-http-addr=127.0.0.1:${agent.ports.http}`], { cwd, env });
      const page = (await agent.request("GET", "/ui/")).body;
      assert.match(page, /<title>Proconsul/);
      const suggested = /In another terminal, try: (.*)/.exec(agent.output)?.[1] ?? "";
      assert.ok(suggested.startsWith(`${/"command":"(.*?)"/.exec(page)?.[1]} members`), "the web UI suggests the same command");
      assert.match((await run("/bin/sh", ["-c", suggested], { cwd, env })).stdout, / alive +server /);
      assert.doesNotMatch(agent.output, /Request finished/);
      assert.match(agent.output, new RegExp(`consul: installing the packages with ${manager}`));
      assert.match((await consul("members")).stdout, / alive +server /);
      assert.ok(!existsSync(join(cwd, `.toolchain/${programs[0]}/node_modules`)), "it uses the user's runtime");
      await consul("leave");
      assert.equal((await agent.ended()).code, 0);
    });

  for (const [runtime, typed] of [
    ["bun", "run"],
    ["deno", "task"],
  ] as const)
    it(`\`${runtime} ${typed} test\` in a fresh clone installs the tools and runs a test`, async () => {
      const { code, stdout, stderr } = await run(runtime, [typed, "test", "core/state/catalog/acl"], {
        cwd: freshClone(),
        env: shellWith(runtime),
      });
      assert.match(stdout, new RegExp(`passed +core/state/catalog/acl \\(${runtime}\\)`), stderr);
      assert.equal(code, 0);
    });

  it("with only Deno, a project gets the library, passes check and lint, and loads a plugin with an npm: import", async () => {
    const guide = new Page("docs/guides/embedding.md");
    const app = temporaryFolder();
    const env = shellWith("deno");
    async function type(line: string, cwd = app): Promise<string> {
      const { code, stdout, stderr } = await run("/bin/sh", ["-ec", line], { cwd, env });
      assert.equal(code, 0, stderr);
      return stdout;
    }

    const build = guide.take("deno task package").replace("~/my-app", app);
    const clone = freshClone();
    await type(build, clone);
    assert.deepEqual(filesOf(join(app, "vendor/proconsul")), filesOf(releasedPackage()));
    await assert.rejects(type(build, clone), /proconsul already exists/);

    for (const file of ["deno.json", "seeds.ts"]) writeFileSync(join(app, file), guide.take(file), { mode: 0o644 });
    writeFileSync(join(app, "app.ts"), guide.take("app.mjs"));
    await type("deno check; deno lint");
    assert.match(await type(`deno run --allow-net=127.0.0.1 --allow-sys=hostname app.ts`), /^http:/);
    assert.equal(await type(guide.take("provider=seeds")), "10.0.0.1\n");
  });

  it("scripts/consul in a download without .git builds again only after a file was edited, added or removed", async () => {
    const cwd = freshCloneWithPackages();
    const builds = async () =>
      /building/.test((await run("scripts/consul", ["version"], { cwd, env: { CONSUL_AS_BUILT: "" } })).stderr);
    assert.deepEqual([await builds(), await builds()], [true, false]);
    for (const file of ["core/version.ts", "core/formats/go/added.ts"]) {
      writeFileSync(join(cwd, file), "\n", { flag: "a" });
      assert.deepEqual([await builds(), await builds()], [true, false], file);
    }

    const version = join(cwd, "core/version.ts");
    const wholeSeconds = Math.floor(statSync(version).mtime.getTime() / 1000);
    utimesSync(version, wholeSeconds, wholeSeconds);
    assert.equal(await builds(), false, "a built clone that was unpacked from a tar archive");

    const longAgo = new Date("2020-01-01");
    utimesSync(version, longAgo, longAgo);
    assert.deepEqual([await builds(), await builds()], [true, false], "a file that an archive has replaced by an older one");

    rmSync(join(cwd, "dist/embed-node.mjs"));
    assert.deepEqual([await builds(), await builds()], [true, false], "a file of the build");
  });

  it("two commands at once share one installation, which corrects the version of an indirect dependency", async () => {
    const cwd = cloneWithOwnPackages();
    const manifest = join(cwd, "node_modules/asn1js/package.json");
    const locked = readFileSync(manifest, "utf8");
    writeFileSync(manifest, JSON.stringify({ ...JSON.parse(locked), version: "0.0.1" }));
    // Many users have these settings, with which npm would leave out a bundled library.
    const env = { npm_config_legacy_peer_deps: "true", npm_config_omit: "peer", NODE_ENV: "production", CONSUL_AS_BUILT: "" };

    const results = await Promise.all([1, 2].map(() => run("scripts/consul", ["version"], { cwd, env })));
    for (const { stdout, stderr } of results) assert.match(stdout, /^Proconsul v/m, stderr);
    assert.equal(results.filter(({ stderr }) => stderr.includes("consul: installing")).length, 1);
    assert.equal(readFileSync(manifest, "utf8"), locked);
  });

  it("after Ctrl-C, the next command waits until the interrupted package manager has ended", async (test) => {
    const cwd = freshClone();
    const npm = join(temporaryFolder(), "npm");
    const lingering = 'process.on("SIGINT", () => console.error("cleaning up")); setInterval(() => {}, 1000);';
    writeFileSync(npm, `#!${process.execPath}\n${lingering} console.error(process.pid);`, { mode: 0o755 });
    const prepare = () => {
      const child = spawn(process.execPath, ["scripts/prepare"], { cwd, env: shellWith(npm), detached: true });
      const lines = createInterface(child.stderr)[Symbol.asyncIterator]();
      return { child, nextLine: async () => `${(await lines.next()).value}` };
    };
    const first = prepare();
    assert.match(await first.nextLine(), /installing the packages/);
    const npmPid = Number(await first.nextLine());
    process.kill(-first.child.pid!, "SIGINT");
    assert.equal(await first.nextLine(), "cleaning up");

    const second = prepare();
    test.after(() => process.kill(-second.child.pid!, "SIGKILL"));
    const waiting = await second.nextLine();
    const exit = once(first.child, "close");
    process.kill(npmPid, "SIGKILL");
    assert.match(waiting, /waiting for the process/);
    assert.deepEqual(await exit, [130, null]);
    assert.match(await second.nextLine(), /installing the packages/);
  });

  it("scripts/check keeps the packages that the user has installed, if they have the locked versions", async () => {
    const cwd = cloneWithOwnPackages();
    const unsaved = join(cwd, "node_modules/unsaved");
    mkdirSync(unsaved);

    const { stdout, stderr } = await run("scripts/check", ["style"], { cwd });
    assert.match(stdout, /^check:style/, stderr);
    assert.ok(existsSync(unsaved));
  });

  it("scripts/consul reports what to install when no runtime is in PATH", async () => {
    const { code, stderr } = await run(join(root, "scripts/consul"), ["version"], { env: shellWith() });
    assert.deepEqual([code, stderr], [1, "consul: no runtime is in PATH; install Node.js, Bun or Deno\n"]);
  });
});
