/** Restarts of a registered program, before any agent. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { createBasicClient } from "../../adapters/client/basic.ts";
import { createAgent } from "./embedded.ts";
import { assert, it } from "./harness.ts";
import { startService, statusesOf } from "./service-process.ts";
import { root, runtimeCommand, temporaryFolder } from "./system.ts";
import { waitFor, waitLimit } from "./wait-limit.ts";

/** By default no heartbeat comes in a test, so an instance that was wrongly removed stays away. */
const source = `import os from "node:os";
import { createClient } from "${pathToFileURL(join(root, "dist/client-mesh.mjs"))}";
const { status, hostname, agents, logsChecks, ...options } = JSON.parse(process.env.OPTIONS);
if (hostname) os.hostname = () => hostname;
function check() {
  if (logsChecks) console.log("checked");
  return status;
}
await createClient({ address: agents, token: process.env.CONSUL_HTTP_TOKEN, timeout: ${waitLimit} }).register({ port: 80, ttl: "1h", check, ...options });
console.log("registered");`;

const manual = { id: "manual", ttl: "1h" };
/** The options of a process that is killed, and those of its successor. */
const crashes: Record<string, readonly [object, object, statuses?: string[]]> = {
  "the default ID": [{}, {}],
  "the same ID and a further check": [{ id: "same", checks: [{ id: "left", ttl: "1h" }] }, { id: "same" }],
  "another ID": [{ id: "old" }, { id: "new" }],
  "another port": [{ port: 81 }, {}],
  "another host name, as in a container": [{ hostname: "other" }, {}],
  "a check that the program had passed": [
    { checks: [{ ...manual, status: "passing" }] },
    { checks: [manual] },
    ["critical", "critical"],
  ],
};

/** With a `management` token, each program gets a token for its service alone. */
export function testRestarts(address: () => string, management?: string): void {
  async function openService(test: TestContext) {
    const name = `restart-${crypto.randomUUID()}`;
    const folder = temporaryFolder();
    writeFileSync(join(folder, "main.mjs"), source);
    const admin = createBasicClient({ address: address(), token: management, timeout: waitLimit });
    const creation = { method: "PUT", body: { ServiceIdentities: [{ ServiceName: name }] } } as const;
    async function start(status: string, options?: object) {
      const token = management && (await admin.request<{ SecretID: string }>("/v1/acl/token", creation)).SecretID;
      const env = {
        CONSUL_HTTP_ADDR: address(),
        CONSUL_HTTP_TOKEN: token,
        OPTIONS: JSON.stringify({ name, status, ...options }),
      };
      const program = startService(test, [...runtimeCommand(), "main.mjs"], folder, env);
      await program.said("registered");
      return program;
    }
    return { name, admin, start, statuses: () => statusesOf(address(), name, management) };
  }

  for (const [subject, [first, second, expected = ["critical"]]] of Object.entries(crashes))
    it(`register() replaces a killed predecessor with ${subject}`, async (test) => {
      const { start, statuses } = await openService(test);
      await (await start("passing", first)).crash();
      await start("critical", second);
      assert.deepEqual(await statuses(), expected);
    });

  it("register() keeps the maintenance mode of the ID that it takes over", async (test) => {
    const { admin, start, statuses } = await openService(test);
    const first = await start("passing", { id: "serviced" });
    await admin.request("/v1/agent/service/maintenance/serviced", { method: "PUT", query: { enable: "true" } });
    await first.crash();
    await start("passing", { id: "serviced" });
    assert.deepEqual(await statuses(), ["critical", "passing"]);
  });

  it("register() leaves another machine's instance with the same address at the client's other agents", async (test) => {
    const { start, statuses } = await openService(test);
    await using home = await createAgent();
    const place = { address: "127.0.0.1" };
    await (await start("warning", { ...place, hostname: "other" })).crash();
    await start("critical", { ...place, agents: [home.url, address()] });
    assert.deepEqual(await statuses(), ["warning"]);
  });

  it("register() removes only the dead one of the workers on a port, even if another is paused", async (test) => {
    const { start, statuses } = await openService(test);
    const [dead, paused] = await Promise.all([start("passing"), start("warning"), start("warning", { hostname: "other" })]);
    if (process.platform !== "win32") paused.child.kill("SIGSTOP");
    await dead.crash();
    await start("critical");
    assert.deepEqual(await statuses(), ["critical", "warning", "warning"]);
  });

  it("register() leaves the instances of other machines that have another address or port", async (test) => {
    const { start, statuses } = await openService(test);
    for (const place of [{ port: 81 }, { address: "10.0.0.1" }])
      await (await start("passing", { ...place, hostname: crypto.randomUUID() })).crash();
    await start("critical");
    assert.deepEqual(await statuses(), ["critical", "passing", "passing"]);
  });

  for (const [place, options] of Object.entries({ "this machine": {}, "another machine": { hostname: "other", ttl: "10s" } }))
    it(`a registration reports nothing while a process of ${place} has its ID, and returns after that crashes`, async (test) => {
      const { name, admin, start, statuses } = await openService(test);
      const port = async () => (await admin.request<{ Port: number }>(`/v1/agent/service/${name}`)).Port;
      const first = await start("passing", { id: name, ttl: "3s", logsChecks: true });
      const second = await start("critical", { id: name, port: 81, checks: [{ id: `${name}-further`, ttl: "1h" }], ...options });
      const countChecks = async () => first.output().split("checked").length;
      const before = await countChecks();
      await waitFor(countChecks, (count) => count > before + 2);
      assert.deepEqual([await port(), await statuses()], [81, ["critical", "critical"]]);
      await second.crash();
      await waitFor(statuses, (all) => all.join() === "passing");
      assert.equal(await port(), 80);
    });
}
