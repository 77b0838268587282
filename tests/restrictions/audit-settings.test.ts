/** The block `audit`, from the configuration to the lines in the files. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { managementSecret } from "../support/acl.ts";
import { assert, describe, it, itExceptOn } from "../support/harness.ts";
import { temporaryFolder } from "../support/system.ts";
import { createToken, type Json, MemoryCluster, manage, send } from "./memory-cluster.ts";

/**
 * Runs a server whose block `audit` has `settings`, and the sinks "a" and "b" with `sinkSettings`.
 * It gets a write and a denied read over HTTP, and a write from a client agent.
 */
async function runServer(settings: object, sinkSettings: object = {}) {
  const folder = temporaryFolder();
  const sink = Object.fromEntries(["a", "b"].map((name) => [name, { path: join(folder, `${name}.json`), ...sinkSettings }]));

  const cluster = new MemoryCluster();
  const server = await cluster.startServer("server", { audit: { ...settings, sink } });
  const client = await cluster.startClient("client", server);
  const token = await manage(server, "GET acl/token/self");
  await manage(server, `PUT kv/http?token=${managementSecret}`, "value");
  await send(server, "", "GET kv/denied");
  await manage(client, "PUT kv/rpc", "value");
  await cluster.stop();

  const entriesOf = (file: string): Json[] => {
    const lines = readFileSync(join(folder, file), "utf8").trim().split("\n");
    return lines.map((line) => JSON.parse(line).payload).filter(({ request }) => !request.operation.startsWith("Catalog."));
  };
  return { folder, files: readdirSync(folder).sort(), entriesOf, token };
}

describe("the block audit", () => {
  for (const settings of [{}, { enabled: false, rpc_enabled: true }])
    it(`an agent with audit ${JSON.stringify(settings)} writes no audit log, although it has sinks`, async () => {
      assert.deepEqual((await runServer(settings)).files, []);
    });

  const overHttp = ["HTTPEvent PUT success", "HTTPEvent GET denied"];
  const all = [...overHttp, "RPCEvent KVS.Apply success"];
  for (const [rpc_enabled, expected] of [
    [undefined, all],
    [false, overHttp],
  ] as const)
    it(`with audit.rpc_enabled ${rpc_enabled ?? "unset"}, every sink records ${expected.join(", ")}`, async () => {
      const { entriesOf } = await runServer({ enabled: true, rpc_enabled });
      for (const file of ["a.json", "b.json"]) {
        const summaries = entriesOf(file).map(
          ({ type, request, response }) => `${type} ${request.operation} ${response.outcome}`,
        );
        assert.deepEqual(summaries, expected);
      }
    });

  it("a line of the audit log has the token, source, target and outcome of its request, and no secret", async () => {
    const { entriesOf, token } = await runServer({ enabled: true, rpc_enabled: true });
    const [written, denied, overRpc] = entriesOf("a.json");

    for (const { auth } of [written, overRpc])
      assert.deepEqual([auth.accessor_id, auth.description], [token.AccessorID, token.Description]);
    assert.deepEqual([written.request.endpoint, written.response.status], ["/v1/kv/http", "200"]);
    assert.deepEqual([denied.response.status, denied.response.error], ["403", "permission-denied"]);

    const { targets, remote_addr, remote_nodes, datacenter } = overRpc.request;
    assert.deepEqual(targets, [{ kind: "key", name: "rpc", action: "set" }]);
    assert.deepEqual([remote_addr.split(":")[0], remote_nodes, datacenter], ["10.0.0.2", ["client"], "dc1"]);
    assert.ok(!JSON.stringify(entriesOf("a.json")).includes(managementSecret));
  });

  for (const [mode, bits] of [
    [undefined, 0o600],
    ["0640", 0o640],
  ] as const)
    itExceptOn(
      { win32: "Windows has no modes" },
      `rotated audit files with the mode ${mode ?? "unset"} have the mode ${bits.toString(8)}`,
      async () => {
        const { folder, files } = await runServer({ enabled: true }, { mode, rotate_bytes: 1, rotate_max_files: 1 });
        const modes = files.map((file) => statSync(join(folder, file)).mode & 0o777);
        assert.deepEqual(modes, Array(6).fill(bits));
      },
    );

  it("a caller without a valid token cannot rotate a write out of the audit log, whatever it sends", async () => {
    const folder = temporaryFolder();
    const auditOf = (name: string) => ({
      audit: { enabled: true, sink: { main: { path: join(folder, `${name}.json`), rotate_bytes: 4096, rotate_max_files: 1 } } },
    });
    const cluster = new MemoryCluster();
    const server = await cluster.startServer("server", auditOf("server"));
    const client = await cluster.startClient("client", server, auditOf("client"));
    await client.api.tokens.set("default", (await createToken(server, "node:client:read")).SecretID);
    await cluster.pass(5000);
    await manage(client, "DELETE kv/the-evidence");

    const requests: readonly (readonly [line: string, body?: unknown])[] = [
      ["PUT catalog/register", { Node: "server", SkipNodeUpdate: true }],
      ["PUT catalog/deregister", { Node: "server", ServiceID: "missing" }],
      [`PUT session/destroy/${crypto.randomUUID()}`],
      [`DELETE query/${crypto.randomUUID()}`],
      ["PUT kv/denied", "value"],
      ["GET kv/denied"],
    ];
    for (const [line, body] of requests)
      for (const secret of ["", "invalid"]) for (let count = 0; count < 25; count++) await send(client, secret, line, body);
    await cluster.stop();

    const kept = readdirSync(folder).filter((file) => readFileSync(join(folder, file), "utf8").includes("the-evidence"));
    assert.deepEqual(kept.map((file) => file.replace(/\d{19}/, "TIME")).sort(), ["client-TIME.json", "server-TIME.json"]);
    assert.equal(readdirSync(folder).filter((file) => file.startsWith("server-other-")).length, 2);
  });
});
