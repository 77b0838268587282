/** scripts/test, with small planted test files in a copy of the clone. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { freshCloneWithPackages, shellWith } from "../support/fresh-clone.ts";
import { assert, describe, it } from "../support/harness.ts";
import { plantIn } from "../support/planted-folder.ts";
import { run, runtimeProgram, temporaryFolder } from "../support/program.ts";

/** With these runtimes in PATH, the copy of the clone does not download them. */
const pathWith = (...runtimes: string[]): string => `${shellWith(...runtimes)["PATH"]}:${process.env["PATH"]}`;

describe("scripts/test", () => {
  const cwd = freshCloneWithPackages();
  const pidFile = join(cwd, "pid");
  const bodies = {
    passes: `writeFileSync(${JSON.stringify(pidFile)}, String(spawn("sleep", ["600"], { stdio: "ignore" }).on("spawn", function () { this.unref(); }).pid))`,
    fails: 'throw new Error("planted")',
    exits: "process.exit(0)",
  };
  const imports =
    'import { spawn } from "node:child_process"; import { writeFileSync } from "node:fs"; import { it } from "node:test";';
  function plant(name: string, code: string): void {
    const file = join(cwd, `tests/${name}.test.ts`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, imports + code);
  }
  // Each file in tests/simulations has a process of its own.
  for (const [name, body] of Object.entries(bodies)) plant(`simulations/planted-${name}`, `it("${name}", () => { ${body}; });`);
  plant("simulations/planted-skips", 'it("runs", () => {}); it("skips", { skip: true }, () => {});');

  for (const runtime of ["node", "bun", "deno"])
    it(`scripts/test on ${runtime} passes only files whose tests all ran and passed, without building dist`, async () => {
      const env = { PATH: pathWith(runtime), CONSUL_RUNTIME: runtime, CI: "" };
      const otherFolder = temporaryFolder();
      plantIn(otherFolder);
      const { code, stdout } = await run(join(cwd, "scripts/test"), ["planted-"], { cwd: otherFolder, env });
      assert.ok(!existsSync(join(otherFolder, "ran")), "no code of the current folder runs");
      const verdicts = [...stdout.matchAll(/ s {2}(\w+) +simulations\/planted-(\w+)/g)].map(([, verdict, name]) => [
        name,
        verdict,
      ]);
      assert.deepEqual(Object.fromEntries(verdicts), { passes: "passed", fails: "failed", exits: "failed", skips: "skipped" });
      assert.match(stdout, /\n2 passed, 2 failed, 1 skipped\n$/);
      assert.equal(code, 1);
      assert.ok(!existsSync(join(cwd, "dist")));
      const { stdout: state } = await run("ps", ["-o", "stat=", "-p", readFileSync(pidFile, "utf8")]);
      assert.match(state, /^(?:Z.*\n)?$/, "a process that a test leaves behind is killed");
      assert.equal((await run("scripts/test", ["planted-skips"], { cwd, env: { ...env, CI: "true" } })).code, 1);
    });

  for (const runtime of ["node", "bun", "deno"])
    it(`scripts/test --name on ${runtime} finds and runs one test, and fails if no test has the name`, async () => {
      const env = { PATH: pathWith(runtime), CONSUL_RUNTIME: runtime };
      const name = `chosen (on ${runtime})`;
      plant("core/named", `it("${name}", () => {}); it("other", () => { throw new Error("planted"); });`);
      const found = await run("scripts/test", ["--name", name], { cwd, env });
      assert.match(`${found.stdout}${found.code}`, /\n1 passed, 0 failed\n0$/);
      const missing = await run("scripts/test", ["core/named", "--name", "unknown"], { cwd, env });
      assert.match(`${missing.stdout}${missing.code}`, /No test has run.*\n1$/);
    });

  it("the shards of scripts/test --long together have each job once", async () => {
    const list = async (...args: string[]) =>
      (await run("scripts/test", ["--long", "--list", ...args], { cwd })).stdout.trim().split("\n");
    const shards = await Promise.all(["1/3", "2/3", "3/3"].map((shard) => list("--shard", shard)));
    assert.deepEqual(shards.flat().sort(), (await list()).sort());
    assert.match((await run("scripts/test", ["--shard", "4/3"], { cwd })).stderr, /--shard takes a part .* not "4\/3"/);
  });

  it("the subfolders quick, slow and long replace the tier of their folder", async () => {
    const files = ["clusters/quick/placed", "tutorials/placed", "core/base/slow/placed", "clusters/placed", "core/long/placed"];
    for (const file of files) plant(file, "");
    const listPlaced = async (...args: string[]) => {
      const { stdout } = await run("scripts/test", ["--list", ...args], { cwd });
      return files.filter((file) => stdout.includes(`${file} (`));
    };
    assert.deepEqual(await listPlaced(), files.slice(0, 2));
    assert.deepEqual(await listPlaced("--all"), files.slice(0, 4));
    assert.deepEqual(await listPlaced("--long"), files);
  });

  for (const runtime of ["node", "bun", "deno"])
    it(`scripts/test on ${runtime} runs unit tests in one process, and stops and names a test that blocks its thread`, async () => {
      const env = { PATH: pathWith(runtime), CONSUL_RUNTIME: runtime, TEST_TIMEOUT: "10" };
      plant("core/shared-a", 'it("leaves a mark", () => { globalThis.mark = true; });');
      plant("core/shared-b", 'it("sees the mark", () => { while (globalThis.mark); });');
      const { code, stdout } = await run("scripts/test", ["core/shared-"], { cwd, env });
      assert.equal(code, 1);
      assert.match(stdout, /FAILED core \(\w+\): it timed out after 10 s in the test "sees the mark"/);
    });

  it("the timeout of scripts/test applies to each test, and not to the whole file", async () => {
    plant(
      "core/slow",
      "for (let at = 0; at < 12; at++) it(String(at), () => new Promise((resolve) => setTimeout(resolve, 1000)));",
    );
    const { stdout } = await run("scripts/test", ["core/slow."], { cwd, env: { TEST_TIMEOUT: "10" } });
    assert.match(stdout, /\n12 passed, 0 failed\n$/);
  });

  it("scripts/test --repeat fails if one of the runs fails, and keeps the log of that run", async () => {
    const marker = JSON.stringify(join(temporaryFolder(), "marker"));
    plant("core/once", `it("passes only once", () => writeFileSync(${marker}, "", { flag: "wx" }));`);

    const { code, stdout } = await run("scripts/test", ["core/once", "--repeat", "3"], { cwd });
    assert.match(`${stdout}${code}`, /\n1 passed, 2 failed\n1$/);
    const logs = new Set(stdout.match(/\.build\/logs\/\S+\.log/g));
    assert.equal(logs.size, 2);
    for (const log of logs) assert.match(readFileSync(join(cwd, log), "utf8"), /EEXIST/);

    const refused = await run("scripts/test", ["core/once", "--repeat", "0"], { cwd });
    assert.match(refused.stderr, /--repeat takes the number of runs, such as 20, not "0"/);
  });

  for (const runtime of ["node", "bun", "deno"])
    it(`scripts/test on ${runtime} fails a file that declares no test`, async () => {
      const env = { PATH: pathWith(runtime), CONSUL_RUNTIME: runtime };
      plant("core/no-tests", "for (const name of []) it(name, () => {});");
      const { code, stdout } = await run("scripts/test", ["core/no-tests"], { cwd, env });
      assert.match(`${stdout}${code}`, /\n0 passed, 1 failed\n1$/);
    });

  it("npm test and scripts/test --ci together run every static check, and no job twice", async () => {
    const list = async (...args: string[]) => (await run("scripts/test", ["--list", ...args], { cwd })).stdout.trim().split("\n");
    const checksIn = (jobs: string[]) => jobs.filter((job) => job.startsWith("check ")).sort();
    const ofCi = [...(await list()), ...(await list("--ci"))];
    assert.deepEqual(checksIn(ofCi), checksIn(await list("--all")));
    assert.deepEqual(
      (await list("--ci")).filter((job) => ofCi.indexOf(job) !== ofCi.lastIndexOf(job)),
      [],
    );
  });

  it("`bun test` lets the tests of several files take longer than Bun's default of five seconds", async () => {
    for (const name of ["a", "b"])
      plant(`core/long-${name}`, 'it("waits", () => new Promise((resolve) => setTimeout(resolve, 5500)));');
    const { code, stderr } = await run(runtimeProgram("bun"), ["test", "tests/core/long-a", "tests/core/long-b"], { cwd });
    assert.match(stderr, /2 pass\n/);
    assert.equal(code, 0);
  });
});
