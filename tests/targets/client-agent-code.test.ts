/** A client agent runs on every machine, so it should load no code that only a server needs. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent, root, run, temporaryFolder } from "../support/program.ts";

const unneeded = [
  "core/protocols/raft/raft.ts",
  "core/protocols/peers/peers.ts",
  "core/agent/server/server.ts",
  "core/agent/leader/leader.ts",
  "core/state/catalog/catalog.ts",
  "core/state/catalog/tables/tables.ts",
  "core/state/catalog/apply/txn.ts",
  "core/interfaces/archive/verify.ts",
  "plugins/ui/bundle.ts",
  "adapters/plugin-host/instance.ts",
];

/** Copies the build without the chunks that contain one of `sources`, and returns its command. */
function buildWithout(sources: readonly string[]): string {
  const folder = temporaryFolder();
  cpSync(join(root, "dist"), folder, { recursive: true });
  const chunks = join(folder, "chunks");
  const maps = readdirSync(chunks)
    .filter((name) => name.endsWith(".map") && !name.startsWith("web-"))
    .map((name) => ({ name, text: readFileSync(join(chunks, name), "utf8") }));
  for (const source of sources) {
    const found = maps.find(({ text }) => text.includes(`/${source}"`));
    assert.ok(found !== undefined, `no chunk contains ${source}`);
    rmSync(join(chunks, found.name.replace(/\.map$/, "")), { force: true });
  }
  return join(folder, "consul.cjs");
}

describe("the code of a client agent", () => {
  it("a client agent joins and serves without the chunks of a server and of the web UI", async () => {
    const server = await RunningAgent.start();
    const client = await RunningAgent.start({
      command: buildWithout(unneeded),
      args: [
        "-node=client",
        "-bind=127.0.0.1",
        `-data-dir=${temporaryFolder()}`,
        `-retry-join=127.0.0.1:${server.ports.serfLan}`,
      ],
      ready: /Synced node info/,
    });
    assert.equal((await client.request("PUT", "/v1/kv/a", "1")).body.trim(), "true");
    assert.equal((await client.request("GET", "/v1/kv/a?raw")).body, "1");
    await client.stop();
    await server.stop();
  });

  it("`consul validate` checks a client agent's file without the chunks of a server and of the client library", async () => {
    const file = join(temporaryFolder(), "client.json");
    writeFileSync(file, JSON.stringify({ data_dir: temporaryFolder(), bind_addr: "127.0.0.1" }));
    const { code, stderr } = await run(buildWithout([...unneeded, "adapters/client/mesh/client.ts"]), ["validate", file]);
    assert.equal(code, 0, stderr);
  });

  it("a short command runs without the chunks of the container, the agent, the HTTP server and the resolver", async (test) => {
    const agent = await RunningAgent.start();
    test.after(() => agent.stop());
    const command = buildWithout([
      "adapters/composition/container.ts",
      "core/agent/agent.ts",
      "adapters/ports/node-api/http/http-server.ts",
      "core/protocols/dns/codec.ts",
    ]);
    const { code, stderr } = await run(command, ["members", `-http-addr=127.0.0.1:${agent.ports.http}`]);
    assert.equal(code, 0, stderr);
  });
});
