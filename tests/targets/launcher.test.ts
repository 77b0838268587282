/** The way of the short commands on Node (adapters/node/launcher). */
import {
  copyFileSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { entries } from "../../plugins/cli/command-table.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { root, run, temporaryFolder } from "../support/program.ts";

/** An installation without the whole program, which a short command must not need. */
function install() {
  const folder = temporaryFolder();
  for (const file of ["consul.cjs", "commands.cjs", "frequent-commands.cjs", "image-builder.cjs", "stand-in.cjs"])
    copyFileSync(join(root, "dist", file), join(folder, file));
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
    // This command never starts from the heap image.
    const first = await consul(["watch", "-h"]);
    const cache = caches()[0] as string;
    const written = statSync(cache).ino;
    assert.deepEqual(await consul(["watch", "-h"]), first);
    assert.equal(statSync(cache).ino, written);
    writeFileSync(cache, "of another V8".repeat(10));
    assert.deepEqual(await consul(["watch", "-h"]), first);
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

const heaps = ["commands", "frequent-commands"];

/** An installation in which a command has been repeated. */
async function installWithImage() {
  const installed = install();
  for (let runs = 0; runs < 2; runs++) await installed.consul(["version"], { CONSUL_HTTP_TOKEN: "the-first-user's" });
  const name = readdirSync(installed.folder).find((name) => name.startsWith(".image")) as string;
  return { ...installed, image: join(installed.folder, name) };
}

if (process.platform === "linux")
  describe("the heap image", () => {
    it("runs commands with their own arguments and environment, also through a link", async () => {
      await using agent = await createAgent();
      const { consul, folder, image } = await installWithImage();
      for (const heap of heaps) assert.ok(!readFileSync(join(image, heap)).includes("the-first-user's"));
      rmSync(join(folder, "commands.cjs"));
      const env = { CONSUL_HTTP_ADDR: `${agent.url}` };
      const link = join(temporaryFolder(), "consul");
      symlinkSync(join(folder, "consul.cjs"), link);
      await run(link, ["kv", "put", "a", "ä b"], { env });
      assert.equal((await consul(["kv", "get", "a"], env)).stdout, "ä b\n");
      assert.equal((await consul(["kv", "get", "b"], env)).code, 1);
      const [one, other] = [await consul(["keygen"]), await consul(["keygen"])];
      assert.notEqual(one.stdout, other.stdout);
      assert.equal(one.stderr, "");
    });

    it("of the frequent commands has all that begin with their words, and leaves completions to the other", async () => {
      const { consul, folder, image } = await installWithImage();
      rmSync(join(folder, "commands.cjs"));
      assert.match((await consul(["kv"], { COMP_LINE: "consul join -wa" })).stdout, /-wan/);
      rmSync(join(image, "commands"));
      for (const path of entries.keys())
        if (/^(members|kv|catalog|info|version)/.test(path))
          assert.equal((await consul([...path.split(" "), "-h"])).code, 0, path);
      assert.notEqual((await consul(["join", "-h"])).code, 0);
    });

    const changes: Record<string, (image: string) => void> = {
      "an upgrade of Node": (image) => utimesSync(join(image, "stamp"), 1000, 1000),
      "a downgrade of Node": (image) => utimesSync(join(image, "stamp"), new Date(), new Date()),
      "a switch to another Node": (image) => {
        rmSync(join(image, "node"));
        symlinkSync("/bin/sh", join(image, "node"));
      },
      "another boot": (image) => renameSync(image, `${image}0`),
    };
    for (const [name, change] of Object.entries(changes))
      it(`is replaced after ${name}`, async () => {
        const { consul, folder, image } = await installWithImage();
        const images = () => readdirSync(folder).filter((name) => name.startsWith(".image"));
        for (const heap of heaps) writeFileSync(join(image, heap), "Node refuses this");
        change(image);
        for (const name of images()) utimesSync(join(folder, name), 0, 0);
        assert.equal((await consul(["version"])).code, 0);
        rmSync(join(folder, "commands.cjs"));
        assert.equal((await consul(["version"])).code, 0);
        assert.equal(images().length, 1);
      });

    it("is not used when NODE_OPTIONS changes V8", async () => {
      const { consul } = await installWithImage();
      assert.equal((await consul(["version"], { NODE_OPTIONS: "--max-old-space-size=300" })).code, 0);
    });
  });
