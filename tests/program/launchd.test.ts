/** Runs the command of the launchd daemon as launchd would, with /usr/local in another place. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SaxesParser } from "saxes";
import { assert, describe, itWithCleanup } from "../support/harness.ts";
import { consulPath, freePorts, root, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

/** The strings that follow each key. Throws if the XML is malformed. */
function stringsByKey(xml: string): Map<string, string[]> {
  const found = new Map<string, string[]>();
  const parser = new SaxesParser();
  let key = "";
  let last = "";
  parser.on("text", (text) => (last = text));
  parser.on("closetag", ({ name }) => {
    if (name === "key") key = last;
    if (name === "string") found.set(key, [...(found.get(key) ?? []), last]);
  });
  parser.write(xml).close();
  return found;
}

describe("the agent under a service manager", () => {
  for (const request of ["SIGTERM", "the message `shutdown`"])
    itWithCleanup(`the command of the launchd daemon runs an agent, which leaves at ${request}`, async (test) => {
      const prefix = temporaryFolder();
      const xml = readFileSync(join(root, "deploy/launchd/proconsul.plist"), "utf8").replaceAll("/usr/local", prefix);
      const [program, ...args] = stringsByKey(xml).get("ProgramArguments") ?? [];
      assert.equal(program, `${prefix}/bin/consul`);
      const config = join(prefix, "etc/consul.d");
      const state = join(prefix, "var/consul");
      for (const folder of [config, state]) mkdirSync(folder, { recursive: true });
      const [http, serf_lan] = await freePorts(2);
      writeFileSync(join(config, "a.json"), JSON.stringify({ bind_addr: "127.0.0.1", ports: { http, serf_lan, dns: -1 } }));
      const child = spawn(consulPath, args, {
        cwd: "/",
        stdio: ["ignore", "ignore", "inherit", request === "SIGTERM" ? "ignore" : "ipc"],
      });
      test.after(() => child.kill("SIGKILL"));
      await waitFor(() => fetch(`http://127.0.0.1:${http}/v1/agent/self`).catch(() => undefined), Boolean);
      if (request === "SIGTERM") child.kill();
      else child.send("shutdown");
      assert.deepEqual(await once(child, "exit"), [0, null]);
      const log = readdirSync(state).find((name) => name.endsWith(".log")) ?? assert.fail("no log");
      assert.match(readFileSync(join(state, log), "utf8"), /Gracefully shutting down/);
    });
});
