/**
 * The commands of examples/README.md. tests/examples runs the examples that are only modules, and
 * tests/targets/edge the Worker.
 */

import { spawn } from "node:child_process";
import { assert, describe, it } from "../support/harness.ts";
import { Page } from "../support/listings.ts";
import { freePorts, missingProgram, root, run, runtimeProgram } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const page = new Page("examples/README.md");

async function type(commands: string): Promise<string> {
  const { code, stdout, stderr } = await run("sh", ["-ec", commands], { cwd: root });
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

describe("the examples", { skip: missingProgram("curl", "curl") }, () => {
  it("the embedding example runs an agent and exits by itself", async () => {
    assert.equal(await type(page.take("embedding/app.mjs")), "Hello from web\n");
  });

  it("the inventory provider example finds its hosts", async () => {
    assert.equal(await type(page.take("provider=inventory")), "10.0.0.1\n10.0.0.2\n");
  });

  it("the Hono example serves a setting from KV and requires a token for the Consul API", async (test) => {
    const [port] = await freePorts(1);
    const [serve = "", ...calls] = page.take("hono/app.mjs").replaceAll(":3000", `:${port}`).split("\n");
    const command = `exec env PORT=${port} ${serve.replace(" bun ", ` "${runtimeProgram("bun")}" `).replace(/&$/, "")}`;
    const server = spawn("sh", ["-c", command], { cwd: root, stdio: ["ignore", "ignore", "inherit"] });
    test.after(() => void server.kill("SIGKILL"));
    await waitFor(
      () => run("curl", [`localhost:${port}`]),
      ({ stdout }) => stdout === "Hello",
    );
    assert.match(await type(calls.join("\n")), /^true\s*Welcome$/);
    assert.equal((await fetch(`http://localhost:${port}/consul/v1/kv/greeting`)).status, 401);
  });

  it("the Vitest example passes", async () => {
    assert.match(await type(page.take("vitest run")), /Tests +1 passed \(1\)/);
  });

  it("every code block in examples/README.md is run by a test", () => page.assertAllTaken());
});
