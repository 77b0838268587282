import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent, root, type StartOptions, temporaryFolder } from "../support/program.ts";

/** Makes a method of the agent throw, and resolves with the agent's output. */
async function crash(options: StartOptions): Promise<string> {
  const plugin = join(temporaryFolder(), "a.mjs");
  const code = `import { internalsOf } from "proconsul/unstable";
        export default { name: "a", setup(context) { process.on("SIGUSR2", internalsOf(context).agent.stats.bind(null)); } }`;
  writeFileSync(plugin, code, { mode: 0o644 });
  const agent = await RunningAgent.start({ args: ["-dev", `-plugin=${plugin}`], ...options });
  agent.signal("SIGUSR2");
  assert.equal((await agent.ended()).code, 1);
  return agent.output;
}

function assertNamesSource(trace: string): void {
  const [, file = "", line] = /at .*(core\/[\w/-]+\.ts):(\d+):\d+/.exec(trace) ?? assert.fail(trace);
  const lines = readFileSync(join(root, file), "utf8").split("\n", Number(line));
  assert.match(lines.slice(-2).join("\n"), /stats\(.*\n.*this\./);
}

const translate = (input: string): string =>
  execFileSync(join(root, "scripts/stack-trace"), { input, encoding: "utf8", stdio: "pipe" });

describe("stack traces of a build", () => {
  for (const runtime of ["node", "bun", "deno"])
    it(`with source maps, a crash on ${runtime} names the line of the source`, async () => {
      const NODE_OPTIONS = runtime === "node" ? "--enable-source-maps" : "";
      assertNamesSource(await crash({ env: { CONSUL_RUNTIME: runtime, NODE_OPTIONS } }));
    });

  it("scripts/stack-trace finds the source of a crash on Node", async () => {
    assertNamesSource(translate(await crash({ env: { CONSUL_RUNTIME: "node" } })));
  });

  it("scripts/stack-trace finds the source of a crash of the released executable", async () => {
    const command = execFileSync(join(root, "scripts/executable"), ["bun"], { encoding: "utf8" }).trim();
    assertNamesSource(translate(await crash({ command })));
  });

  it("scripts/stack-trace says if a trace is from another build", () => {
    assert.throws(() => translate("at f (/app/dist/chunks/other-AAAA.mjs:1:1)"), /has no map of chunks\/other-AAAA.mjs/);
  });
});
