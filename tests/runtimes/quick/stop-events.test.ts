/** A process manager stops a program by a message. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { script } from "../../support/child-script.ts";
import { assert, type Cleanup, describe, itWithCleanup } from "../../support/harness.ts";
import { root } from "../../support/program.ts";

function startClient(test: Cleanup, rest: string) {
  const [file, ...args] = script(`
    import { createClient } from "${pathToFileURL(join(root, "dist/client-mesh.mjs"))}";
    const fetch = async (url) => (String(url.url ?? url).includes("/deregister/") && out("deregistered"), Response.json([], { headers: { "X-Consul-Index": "1" } }));
    const registration = await createClient({ fetch, shutdownDelay: 0 }).register({ name: "web", port: 80 });
    ${rest}`);
  const child = spawn(file, args, { stdio: ["ignore", "pipe", "inherit", "ipc"] });
  test.after(() => child.kill("SIGKILL"));
  let output = "";
  child.stdout?.on("data", (piece) => (output += piece));
  return { child, ended: once(child, "close").then(([code]) => [code, output]) };
}

describe("stop events", () => {
  itWithCleanup("the client deregisters and exits at the message `shutdown`", async (test) => {
    const { child, ended } = startClient(test, 'process.send("ready");');
    await once(child, "message");
    child.send("shutdown");
    assert.deepEqual(await ended, [143, "deregistered"]);
  });

  itWithCleanup("the client lets the program's own message listener keep the process alive", async (test) => {
    const rest = 'await registration.deregister(); process.once("message", out); process.send("ready");';
    const { child, ended } = startClient(test, rest);
    await once(child, "message");
    child.send(" and heard");
    assert.deepEqual(await ended, [0, "deregistered and heard"]);
  });

  itWithCleanup("the client's message listener does not keep a process alive after its last registration", async (test) => {
    assert.equal((await startClient(test, "await registration.deregister();").ended)[0], 0);
  });
});
