/** Registrations that could be mistaken for each other's predecessors. */
import dgram from "node:dgram";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { after, before, type TestContext } from "node:test";
import { createClient, type RegistrationOptions } from "../../adapters/client/mesh/mesh.ts";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent, root, runtimeCommand, temporaryFolder } from "../support/program.ts";
import { startService, statusesOf } from "../support/service-process.ts";
import { waitLimit } from "../support/wait-limit.ts";

const commonJs = join(root, "dist/client-mesh.cjs");
const common = { port: 80, ttl: "1h" };

describe("the predecessors of a registration", () => {
  let agent: RunningAgent;
  before(async () => {
    agent = await RunningAgent.start();
  });
  after(() => agent.stop());

  const options = () => ({ address: `127.0.0.1:${agent.ports.http}`, timeout: waitLimit, shutdownDelay: 0 });
  const listIds = async () => Object.keys(await createClient(options()).request<object>("/v1/agent/services")).sort();

  async function registerAndCrash(test: TestContext, registration: RegistrationOptions): Promise<void> {
    const folder = temporaryFolder();
    const [path, client, instance] = [commonJs, options(), registration].map((value) => JSON.stringify(value));
    const source = `require(${path}).createClient(${client}).register(${instance}).then(() => console.log("registered"));`;
    writeFileSync(join(folder, "main.cjs"), source);
    const program = startService(test, [...runtimeCommand(), "main.cjs"], folder, {});
    await program.said("registered");
    await program.crash();
  }

  it("register() keeps another ID of the copy that require has loaded, which only its hot reload replaces", async () => {
    const require = createRequire(commonJs);
    const register = (create: typeof createClient, id: string) => create(options()).register({ ...common, name: "copy", id });
    await using _required = await register(require(commonJs).createClient, "required");
    await using _imported = await register(createClient, "imported");
    assert.deepEqual(await listIds(), ["imported", "required"]);
    delete require.cache[commonJs];
    await using _reloaded = await register(require(commonJs).createClient, "reloaded");
    assert.deepEqual(await listIds(), ["imported", "reloaded"]);
  });

  it("register() does not remove a worker that takes over its old ID at the same time", async (test) => {
    const worker = { ...common, name: "worker" };
    await registerAndCrash(test, { ...worker, id: "second" });
    await using second = createClient(options());
    let registering: Promise<unknown> | undefined;
    const { createSocket } = dgram;
    test.after(() => Object.assign(dgram, { createSocket }));
    await using first = createClient({
      ...options(),
      async fetch(url, init) {
        // The removal is held until the second worker has registered, or waits for a port.
        if (url.endsWith("/deregister/second"))
          await new Promise((resume) => {
            let failures = 0;
            // The first failure only shows that the first worker lives.
            dgram.createSocket = () => createSocket("udp4").on("error", () => ++failures > 1 && resume(undefined));
            registering = second.register({ ...worker, id: "second" }).then(resume);
          });
        return fetch(url, init);
      },
    });
    await first.register({ ...worker, id: "first" });
    await registering;
    assert.deepEqual(await listIds(), ["first", "second"]);
  });

  it("register() keeps the maintenance mode of a predecessor whose ID has other capitals", async (test) => {
    await registerAndCrash(test, { ...common, name: "web", id: "Web" });
    await using consul = createClient(options());
    await consul.request("/v1/agent/service/maintenance/Web", { method: "PUT", query: { enable: "true" } });
    await consul.register({ ...common, name: "web", id: "web" });
    assert.deepEqual(await statusesOf(options().address, "web"), ["critical", "passing"]);
  });

  it("register() replaces a predecessor whose name has other capitals", async (test) => {
    await registerAndCrash(test, { ...common, name: "Web", port: 81 });
    await using successor = await createClient(options()).register({ ...common, name: "web" });
    assert.deepEqual(await listIds(), [successor.id]);
  });
});
