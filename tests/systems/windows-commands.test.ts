/** The README's commands under Wine, from a fresh clone. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { before } from "node:test";
import { portsFor } from "../support/group.ts";
import { assert, describe, it, itWithCleanup } from "../support/harness.ts";
import { type Ports, portFlags, request } from "../support/program.ts";
import { needsWine, type WindowsProcess, Wine } from "../support/wine.ts";
import { cloneOnWindows } from "./clone.ts";

/** Asserts that `start` gives an agent with its whole web UI, which ends with 0 when it leaves. */
async function assertStartsAgent(start: (flags: string) => WindowsProcess): Promise<void> {
  const [ports] = (await portsFor(1)) as [Ports];
  const agent = start(portFlags(ports).join(" "));
  await agent.said(/Consul agent running!/);
  assert.equal((await request(ports.http, "PUT", "/v1/kv/a", "1")).body.trim(), "true");
  const { body: page } = await request(ports.http, "GET", "/ui/");
  const [sheet] = /[^"]+\.css/.exec(page) ?? assert.fail(`the web UI has no style sheet: ${page}`);
  assert.match((await request(ports.http, "GET", `/ui/${sheet}`)).headers["content-type"] ?? "", /^text\/css/);
  await request(ports.http, "PUT", "/v1/agent/leave");
  assert.equal(await agent.ended, 0, agent.output());
}

describe("a fresh clone under Wine, with Node", needsWine, () => {
  let wine: Wine;
  let clone: string;
  before(() => {
    wine = new Wine();
    clone = cloneOnWindows(wine);
  });
  const start = (line: string, cwd = clone) => wine.start(["cmd", "/c", line], { cwd, programs: ["node"] });
  const type = async (line: string, cwd = clone): Promise<string> => {
    const { ended, output } = start(line, cwd);
    assert.equal(await ended, 0, output());
    return output();
  };

  it("`npm start` in cmd starts an agent with the web UI", () => assertStartsAgent((flags) => start(`npm start -- ${flags}`)));

  it("`npm start` in PowerShell starts an agent with the web UI", () =>
    assertStartsAgent((flags) => wine.start(["pwsh", "-Command", `npm start -- ${flags}`], { cwd: clone, hasConsole: true })));

  it("`npm run demo` in cmd loses no request before its crash", async () => {
    const output = await type("npm run demo");
    assert.deepEqual(output.match(/(?<=requests, )\d+ failed/g)?.slice(0, 6), Array(6).fill("0 failed"), output);
    assert.match(output, /payments .*v3: \d+/);
  });

  it("`npm run playground -- FILE` in cmd writes the page", async () => {
    await type("npm run playground -- ..\\playground.html");
    assert.match(readFileSync(join(clone, "../playground.html"), "utf8"), /<title>.*Proconsul/);
  });

  for (const runtime of ["node", "bun"])
    it(`\`npm run executable -- ${runtime}\` in cmd builds a consul.exe that runs an agent`, async () => {
      await type(`npm run executable -- ${runtime}`);
      await assertStartsAgent((flags) => start(`.build\\executables\\${runtime}-windows-x64\\consul.exe agent -dev ${flags}`));
    });

  it("`npx consul` in cmd runs a command and an agent from the package that was built there", async () => {
    const app = join(clone, "../app");
    mkdirSync(app);
    writeFileSync(join(app, "package.json"), '{ "name": "app" }');
    await type("npm pack --pack-destination ..\\app");
    await type(`npm install --no-audit ./${readdirSync(app).find((name) => name.endsWith(".tgz"))}`, app);
    assert.match(await type("npx consul version", app), /^Proconsul v/m);
    await assertStartsAgent((flags) => start(`npx consul agent -dev ${flags}`, app));
  });
});

describe("a fresh clone under Wine, without Node", needsWine, () => {
  for (const [runtime, line] of [
    ["bun", "bun start"],
    ["deno", "deno task start"],
  ] as const)
    itWithCleanup(`\`${line}\` in cmd starts an agent with the web UI`, async (test) => {
      const wine = new Wine();
      test.after(() => wine.stop());
      const options = { cwd: cloneOnWindows(wine), programs: [runtime] };
      await assertStartsAgent((flags) => wine.start(["cmd", "/c", `${line} ${flags}`], options));
    });
});
