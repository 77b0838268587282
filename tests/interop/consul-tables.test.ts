/**
 * Walks the tables of routes, RPC methods and commands in the source of Consul 1.8.7. We have each
 * row, or the section "Left out" of docs/reference/differences.md names it.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createRuntime } from "../../adapters/runtimes/node/runtime.ts";
import { messageOf } from "../../core/base/errors/errors.ts";
import type { Address } from "../../core/ports/net.ts";
import { callOnce } from "../../core/protocols/rpc/client.ts";
import { entries } from "../../plugins/cli/command-table.ts";
import { aclConfig } from "../support/acl.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findGoSource } from "../support/peer.ts";
import { root } from "../support/program.ts";

const found = findGoSource("");
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);
const consul = "path" in found ? found.path : "";

/** The groups of each match in the Go files of a folder. */
function rowsIn(folder: string, pattern: RegExp, files = /./): string[][] {
  return readdirSync(join(consul, folder))
    .filter((name) => /(?<!_test)\.go$/.test(name) && files.test(name))
    .flatMap((name) => [...readFileSync(join(consul, folder, name), "utf8").matchAll(pattern)].map((match) => match.slice(1)));
}

/** Also fails if the document names something that we have. */
function assertExplained(missing: readonly string[], form: RegExp): void {
  const section = /## Left out\n.*?\n#/s.exec(readFileSync(join(root, "docs/reference/differences.md"), "utf8"))?.[0] ?? "";
  const names = section.split("\n").flatMap((row) => row.split("|")[1]?.match(/`[^`]+`/g) ?? []);
  const explained = names.map((name) => name.slice(1, -1)).filter((name) => form.test(name));
  assert.deepEqual([...new Set(missing)].sort(), explained.sort());
}

describe("coverage of Consul 1.8.7's routes, RPC methods and commands", { skip }, () => {
  it("every HTTP route and method of Consul 1.8.7 is implemented or documented as left out", async () => {
    // Without a token, no request changes the agent.
    await using agent = await createAgent({ config: { ...aclConfig, connect: { enabled: true } } });
    const rows = rowsIn("agent", /registerEndpoint\("([^"]+)", \[\]string\{(.*?)\}/g);
    assert.equal(rows.length, 115);
    const missing: string[] = [];
    for (const [path = "", methods = ""] of rows) {
      if ((await agent.fetch(path, { method: "OPTIONS" })).status !== 200) missing.push(path);
      for (const method of methods.match(/\w+/g) ?? ["GET"])
        if ([405, 410, 501].includes((await agent.fetch(path, { method })).status)) missing.push(path);
    }
    assertExplained(missing, /^\/v1\//);
  });

  it("every RPC method of Consul 1.8.7 is implemented or documented as left out", async () => {
    await using agent = await createAgent({ config: aclConfig });
    const { streams, clock } = createRuntime();
    const limits = { clock, timeout: 60_000 };
    const rows = rowsIn("agent/consul", /^func \(\w+ \*([A-Z]\w+)\) ([A-Z]\w+)\([^)]*,[^)]*\) error/gm, /_endpoint/);
    assert.equal(rows.length, 108);
    const missing: string[] = [];
    for (const method of rows.map((row) => row.join("."))) {
      const stream = await streams.connect(agent.api.addresses("server")[0] as Address, limits);
      stream.write(Uint8Array.of(0));
      const error = await callOnce(stream, limits, method, { Datacenter: "dc1" }).then(() => "", messageOf);
      if (/can't find|not supported/.test(error)) missing.push(method);
    }
    assertExplained(missing, /^\w+\.\w+$/);
  });

  it("every CLI command and flag of Consul 1.8.7 is implemented or documented as left out", async () => {
    const imports = rowsIn("command", /(\w*) ?"github.com\/hashicorp\/consul\/(command\/(?:.*\/)?([\w-]+))"/g);
    const folders = new Map(imports.map(([alias, folder, name]) => [alias || name, folder]));
    const rows = rowsIn("command", /Register\("([^"]+)"[\s\S]*?return (\w+)\.New/g);
    assert.equal(rows.length, 104);
    const missing: string[] = [];
    for (const [path = "", goPackage] of rows) {
      const does = entries.get(path)?.does;
      if (does === "group") continue;
      if (typeof does !== "function") {
        missing.push(`consul ${path}`);
        continue;
      }
      const { flags } = await does();
      for (const [flag = ""] of rowsIn(folders.get(goPackage) as string, /flags\.\w*Var\([^"]*"([\w-]+)"/g))
        if (!(flag in flags)) missing.push(`consul ${path} -${flag}`);
    }
    assertExplained(missing, /^consul /);
  });
});
