/** scripts/test, with small planted test files in a copy of the clone. */
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freshClone, freshCloneWithPackages, shellWith } from "../support/fresh-clone.ts";
import { assert, describe, it } from "../support/harness.ts";
import { plantIn } from "../support/planted-folder.ts";
import { root, run, runtimeProgram, temporaryFolder } from "../support/program.ts";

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
  const plant = (name: string, code: string): void => writeFileSync(join(cwd, `tests/core/${name}.test.ts`), imports + code);
  for (const [name, body] of Object.entries(bodies)) plant(`planted-${name}`, `it("${name}", () => { ${body}; });`);
  plant("planted-skips", 'it("runs", () => {}); it("skips", { skip: true }, () => {});');
  plant("endless", 'it("blocks its thread", () => { for (;;); });');

  for (const runtime of ["node", "bun", "deno"])
    it(`scripts/test on ${runtime} passes only files whose tests all ran and passed, without building dist`, async () => {
      const env = { PATH: pathWith(runtime), CONSUL_RUNTIME: runtime, CI: "" };
      const otherFolder = temporaryFolder();
      plantIn(otherFolder);
      const { code, stdout } = await run(join(cwd, "scripts/test"), ["planted-"], { cwd: otherFolder, env });
      assert.ok(!existsSync(join(otherFolder, "ran")), "no code of the current folder runs");
      const verdicts = [...stdout.matchAll(/ s {2}(\w+) +core\/planted-(\w+)/g)].map(([, verdict, name]) => [name, verdict]);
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
      plant("named", `it("${name}", () => {}); it("other", () => { throw new Error("planted"); });`);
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

  it("scripts/test --resume keeps passes and failures, repeats an interrupted job, and starts over after an edit", async () => {
    const log = join(temporaryFolder(), "log");
    const bodies = {
      a: "",
      b: 'throw new Error("planted")',
      c: 'if (process.env.INTERRUPTS) { process.kill(process.ppid, "SIGINT"); for (;;); }',
    };
    for (const [name, body] of Object.entries(bodies))
      plant(`../threats/resumed-${name}`, `it("${name}", () => { writeFileSync("${log}", "${name}", { flag: "a" }); ${body} });`);
    const resume = async (args: string[], env = {}) => {
      writeFileSync(log, "");
      const { code, stdout } = await run("scripts/test", ["--all", "--resume", "resumed-", ...args], {
        cwd,
        env: { PATH, ...env },
      });
      return [code, [...readFileSync(log, "utf8")].sort().join(""), /(\d+ passed.*)\n$/.exec(stdout)?.[1]];
    };
    const PATH = pathWith("bun", "deno");
    assert.deepEqual(await resume(["--shard=1/3"]), [0, "a", "1 passed, 0 failed"]);
    assert.deepEqual(await resume(["--shard=2/3"]), [1, "b", "0 passed, 1 failed"]);
    assert.deepEqual(await resume([], { INTERRUPTS: "1" }), [130, "c", undefined]);
    // Other tests write these files during a run, which is not an edit.
    mkdirSync(join(cwd, "examples/vitest/node_modules"));
    const written = ["docs/playground.html", "LICENSES-OF-LIBRARIES.md", "examples/vitest/node_modules/results.json"];
    for (const file of written) writeFileSync(join(cwd, file), "");
    assert.deepEqual(await resume([]), [1, "c", "2 passed, 1 failed"]);
    const startedOver = [1, "abc", "2 passed, 1 failed"];
    for (const file of ["core/version.ts", ".ci/run", "LICENSE"]) {
      writeFileSync(join(cwd, file), "\n", { flag: "a" });
      assert.deepEqual(await resume([]), startedOver, `after an edit of ${file}`);
    }
    chmodSync(join(cwd, "scripts/bench"), 0o644);
    assert.deepEqual(await resume([]), startedOver, "after a change of a file's mode");
    assert.deepEqual(await resume([], { REWRITE: "other" }), startedOver, "with another variable");
  });

  for (const runtime of ["node", "bun", "deno"])
    it(`scripts/test on ${runtime} stops a test that blocks its thread after TEST_TIMEOUT, and names it`, async () => {
      const env = { PATH: pathWith(runtime), CONSUL_RUNTIME: runtime, TEST_TIMEOUT: "10" };
      const { code, stdout } = await run("scripts/test", ["core/endless"], { cwd, env });
      assert.match(stdout, /FAILED core\/endless \(\w+\): it timed out after 10 s in the test "blocks its thread"/);
      assert.equal(code, 1);
    });

  it("the timeout of scripts/test applies to each test, and not to the whole file", async () => {
    plant("slow", "for (let at = 0; at < 12; at++) it(String(at), () => new Promise((resolve) => setTimeout(resolve, 1000)));");
    const { stdout } = await run("scripts/test", ["core/slow"], { cwd, env: { TEST_TIMEOUT: "10" } });
    assert.match(stdout, /\n12 passed, 0 failed\n$/);
  });

  it("scripts/test --repeat fails if one of the runs fails, and keeps the log of that run", async () => {
    const marker = JSON.stringify(join(temporaryFolder(), "marker"));
    plant("once", `it("passes only once", () => writeFileSync(${marker}, "", { flag: "wx" }));`);

    const { code, stdout } = await run("scripts/test", ["core/once", "--repeat", "3"], { cwd });
    assert.match(`${stdout}${code}`, /\n1 passed, 2 failed\n1$/);
    const logs = new Set(stdout.match(/\.build\/logs\/\S+\.log/g));
    assert.equal(logs.size, 2);
    for (const log of logs) assert.match(readFileSync(join(cwd, log), "utf8"), /EEXIST/);

    const refused = await run("scripts/test", ["core/once", "--repeat", "0"], { cwd });
    assert.match(refused.stderr, /--repeat takes the number of runs, such as 20, not "0"/);
  });

  it("scripts/test --failed runs only the jobs that have failed, until they pass", async () => {
    rmSync(join(cwd, ".build/logs"), { recursive: true, force: true });
    const summary = async (...args: string[]) => {
      const { code, stdout, stderr } = await run("scripts/test", args, { cwd });
      return [code, `${stdout}${stderr}`.trim().split("\n").at(-1)];
    };
    plant("rerun-good", 'it("good", () => {});');
    plant("rerun-bad", 'it("harmless", () => {}); it("bad", () => { throw new Error("planted"); });');

    assert.deepEqual(await summary("rerun-"), [1, "2 passed, 1 failed"]);
    assert.deepEqual(await summary("rerun-bad", "--name", "harmless"), [0, "1 passed, 0 failed"]);
    assert.deepEqual(await summary("rerun-bad", "--name", "bad"), [1, "0 passed, 1 failed"]);
    assert.deepEqual(await summary("--failed"), [1, "1 passed, 1 failed"]);

    plant("rerun-bad", 'it("repaired", () => {});');
    assert.deepEqual(await summary("--failed"), [0, "1 passed, 0 failed"]);
    assert.deepEqual(await summary("--failed"), [1, "test: --failed has nothing to run, because no failed job is recorded"]);
    assert.deepEqual(readdirSync(join(cwd, ".build/logs")), []);
  });

  it("scripts/test --failed remembers all files of a group, also after one of them ran alone or was deleted", async () => {
    rmSync(join(cwd, ".build/logs"), { recursive: true, force: true });
    for (const name of ["a1", "a2", "b1", "b2"])
      plant(`grouped-${name}`, `it("${name}", () => { throw new Error("planted"); });`);
    const env = { PATH: pathWith("bun", "deno") };
    for (const filter of ["core/grouped-a", "core/grouped-b"]) await run("scripts/test", ["--all", filter], { cwd, env });
    rmSync(join(cwd, "tests/core/grouped-a1.test.ts"));

    assert.match((await run("scripts/test", ["--failed"], { cwd })).stdout, /\n0 passed, 3 failed\n$/);
  });

  for (const runtime of ["node", "bun", "deno"])
    it(`scripts/test on ${runtime} fails a file that declares no test`, async () => {
      const env = { PATH: pathWith(runtime), CONSUL_RUNTIME: runtime };
      plant("no-tests", "for (const name of []) it(name, () => {});");
      const { code, stdout } = await run("scripts/test", ["core/no-tests"], { cwd, env });
      assert.match(`${stdout}${code}`, /\n0 passed, 1 failed\n1$/);
    });

  it("scripts/test --coverage tells the lines that ran from those that did not, and counts files that no test loads", async () => {
    // Without the product's files, the totals are known.
    const cwd = freshClone();
    for (const file of readdirSync(cwd, { recursive: true, encoding: "utf8" }))
      if (/^(?:core|adapters|plugins)\/.*\.tsx?$/.test(file)) rmSync(join(cwd, file));
    for (const linked of ["node_modules", ".toolchain"]) symlinkSync(join(root, linked), join(cwd, linked));
    const source = "export function used() {\n  return 1;\n}\nexport function unused() {\n  return 2;\n}\n";
    for (const name of ["loaded", "not-loaded"]) writeFileSync(join(cwd, `core/${name}.ts`), source);
    writeFileSync(join(cwd, "core/types-only.ts"), "export interface Shape {\n  readonly sides: number;\n}\n");
    const test = 'import { used } from "../../core/loaded.ts"; it("covers", () => void used());';
    writeFileSync(join(cwd, "tests/core/covering.test.ts"), imports + test);

    const { stdout, stderr } = await run("scripts/test", ["core/covering", "--coverage"], { cwd });
    assert.match(stdout, /\ntotal +25\.0 % of +8 lines .*\n1 passed, 0 failed\n$/s, stderr);
    const records = readFileSync(join(cwd, ".build/coverage/lcov.info"), "utf8").split("end_of_record");
    const countsOfReturns = (file: string) => records.find((record) => record.includes(`SF:${file}\n`))?.match(/^DA:[25],\d+$/gm);
    assert.deepEqual(countsOfReturns("core/loaded.ts"), ["DA:2,1", "DA:5,0"]);
    assert.deepEqual(countsOfReturns("core/not-loaded.ts"), ["DA:2,0", "DA:5,0"]);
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
      plant(`long-${name}`, 'it("waits", () => new Promise((resolve) => setTimeout(resolve, 5500)));');
    const { code, stderr } = await run(runtimeProgram("bun"), ["test", "tests/core/long-a", "tests/core/long-b"], { cwd });
    assert.match(stderr, /2 pass\n/);
    assert.equal(code, 0);
  });
});
