/** The ways in which Windows stops a program, under Wine. */
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { freePorts, root, run } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { needsWine, Wine } from "../support/wine.ts";

/** Delivers a console's event as Windows does: a new thread of the process runs CtrlRoutine. */
const sender = String.raw`
const takes = (count) => ({ args: Array(count).fill("ptr"), returns: "ptr" });
const { symbols: kernel } = require("bun:ffi").dlopen("kernel32.dll",
  { GetModuleHandleA: takes(1), GetProcAddress: takes(2), OpenProcess: takes(3), CreateRemoteThread: takes(7) });
const routine = kernel.GetProcAddress(kernel.GetModuleHandleA(Buffer.from("kernelbase.dll\0")), Buffer.from("CtrlRoutine\0"));
const target = kernel.OpenProcess(0x1fffff, 0, Number(await Bun.file("pid").text()));
process.exit(kernel.CreateRemoteThread(target, 0, 0, routine, Number(process.argv[2]), 0, 0) ? 0 : 1);`;

const client = `
import { writeFileSync } from "node:fs";
import { createClient } from "./dist/client-mesh.mjs";
const fetch = async (url) => (console.log(url), Response.json([], { headers: { "X-Consul-Index": "1" } }));
await createClient({ fetch, shutdownDelay: 0 }).register({ name: "web", port: 80 });
writeFileSync("pid", String(process.pid));
console.log("running!");`;

describe("stopping on Windows", needsWine, () => {
  let wine: Wine;
  const write = (path: string, content: string): void => writeFileSync(join(wine.drive, path), content);
  const until = (read: () => string, pattern: RegExp) =>
    waitFor(
      async () => read(),
      (all) => pattern.test(all),
    );
  before(async () => {
    wine = new Wine();
    cpSync(join(root, "dist"), join(wine.drive, "dist"), { recursive: true });
    mkdirSync(join(wine.drive, "consul/config"), { recursive: true });
    const [http, serf_lan] = await freePorts(2);
    write(
      "consul/config/a.json",
      JSON.stringify({ bind_addr: "127.0.0.1", pid_file: "C:\\pid", ports: { http, serf_lan, dns: -1 } }),
    );
    write("send.mjs", sender);
    write("client.mjs", client);
    // Wine shuts down when only services are left.
    wine.start(["node", "-e", "setInterval(() => {}, 1000)"]);
  });
  after(() => wine.stop());

  it("the guide's commands run consul.exe as a service, which leaves at `sc stop`", async () => {
    const built = await run(join(root, "scripts/executable"), ["bun", "--target", "windows-x64"]);
    assert.equal(built.code, 0, built.stderr);
    cpSync(join(root, ".build/executables/bun-windows-x64/consul.exe"), join(wine.drive, "consul/consul.exe"));
    const guide = readFileSync(join(root, "docs/guides/windows-and-macos.md"), "utf8");
    write("install.cmd", /```bat\n([^`]+)/.exec(guide)?.[1] ?? assert.fail("no listing"));
    const installed = await wine.run(["cmd", "/c", "C:\\install.cmd"]);
    assert.equal(installed.code, 0, installed.output);
    const data = join(wine.drive, "consul/data");
    const log = (): string =>
      readdirSync(data)
        .filter((name) => name.endsWith(".log"))
        .map((name) => readFileSync(join(data, name)))
        .join("");
    await until(log, /Started HTTP|Starting server/);
    assert.equal((await wine.run(["sc", "stop", "consul"])).code, 0);
    const { output } = await waitFor(
      () => wine.run(["sc", "query", "consul"]),
      ({ output }) => output.includes("STOPPED"),
    );
    assert.match(output, /WIN32_EXIT_CODE\s*: 0 /);
    assert.match(log(), /Gracefully shutting down.*Exit code: code=0/s);
  });

  const agent = ["C:\\dist\\consul.cjs", "agent", "-config-dir=C:\\consul\\config", "-data-dir=C:\\data"];
  for (const runtime of [["node"], ["bun"], ["deno", "run", "--allow-all"]] as const)
    for (const [event, name] of ["Ctrl-C", "Ctrl-Break", ...(runtime[0] === "deno" ? [] : ["a closed console"])].entries())
      for (const [subject, args, code, said] of [
        ["the agent leaves", agent, 0, /Gracefully shutting down.*Exit code: code=0/s],
        ["the client deregisters", ["C:\\client.mjs"], event === 0 ? 130 : 143, /deregister/],
      ] as const)
        it(`${subject} at ${name} on ${runtime[0]}`, async () => {
          const program = wine.start([...runtime, ...args]);
          await until(program.output, /running!/);
          assert.equal((await wine.run(["bun", "C:\\send.mjs", String(event)])).code, 0);
          assert.equal(await program.ended, code, program.output());
          assert.match(program.output(), said);
        });
});
