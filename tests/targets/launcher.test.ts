/** The way of the short commands on Node (adapters/node/launcher). */
import { copyFileSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { root, run, temporaryFolder } from "../support/program.ts";

/** An installation without the whole program, which a short command must not need. */
function install() {
  const folder = temporaryFolder();
  for (const file of ["consul.cjs", "commands.cjs"]) copyFileSync(join(root, "dist", file), join(folder, file));
  return {
    folder,
    consul: (args: readonly string[], env: Record<string, string> = {}) => run(join(folder, "consul.cjs"), args, { env }),
    caches: () => readdirSync(folder).flatMap((name) => (name.startsWith(".cache") ? join(folder, name) : [])),
  };
}

describe("a short command on Node", () => {
  it("keeps its compiled code, uses it again, and replaces what V8 refuses", async () => {
    const { consul, caches } = install();
    await consul(["mistyped"]);
    assert.deepEqual(caches(), []);
    const first = await consul(["version"]);
    const cache = caches()[0] as string;
    const written = statSync(cache).ino;
    assert.deepEqual(await consul(["version"]), first);
    assert.equal(statSync(cache).ino, written);
    writeFileSync(cache, "of another V8".repeat(10));
    assert.deepEqual(await consul(["version"]), first);
    assert.notEqual(statSync(cache).ino, written);
  });

  it("runs although a block of its compiled code is lost", async () => {
    const { consul, caches } = install();
    const first = await consul(["version"]);
    const cache = caches()[0] as string;
    writeFileSync(cache, readFileSync(cache).fill(0, 12_288, 16_384));
    assert.deepEqual(await consul(["version"]), first);
  });

  it("loads none of Node's large modules that it does not use", async () => {
    await using agent = await createAgent();
    const { consul, folder } = install();
    const spy = join(folder, "spy.cjs");
    writeFileSync(spy, 'process.on("exit", () => require("fs").writeSync(2, process.moduleLoadList.join("\\n")))');
    const { stdout, stderr } = await consul(["members", `-http-addr=${agent.url}`], { NODE_OPTIONS: `--require=${spy}` });
    assert.match(stdout, /alive/);
    assert.match(stderr, /^NativeModule net$/m);
    assert.doesNotMatch(stderr, /^NativeModule (crypto|tls|http|zlib|child_process|fs\/promises)$/m);
  });

  it("hides NODE_EXTRA_CA_CERTS from the start of Node, but not from the programs that it runs", async () => {
    await using agent = await createAgent();
    const words = ["lock", `-http-addr=${agent.url}`, "a", "env | grep -e NODE_EXTRA -e CONSUL_SHORT"];
    const { stdout, stderr } = await install().consul(words, { NODE_EXTRA_CA_CERTS: "/missing.pem" });
    assert.equal(stdout, "NODE_EXTRA_CA_CERTS=/missing.pem\n");
    assert.equal(stderr, ""); // Node warns of a missing file
  });
});
