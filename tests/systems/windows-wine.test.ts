/** Tests the workaround in scripts/peers/wine for a use after free in Wine's server. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, itWithCleanup } from "../support/harness.ts";
import { needsWine, Wine } from "../support/wine.ts";

/** Makes glibc overwrite freed memory, so that a use after free crashes reliably. */
const overwriteFreedMemory = { GLIBC_TUNABLES: "glibc.malloc.perturb=170:glibc.malloc.tcache_count=0:glibc.malloc.mxfast=0" };

/**
 * `end()` flushes a pipe in another thread, and `destroy()` closes it meanwhile. That is a race, so
 * the program repeats it many times, and waits one to three event loop turns between the two calls.
 */
const closeWhileFlushing = String.raw`import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setImmediate } from "node:timers/promises";

const path = "\\\\.\\pipe\\test";
await once(createServer((pipe) => pipe.on("error", () => {}).resume()).listen(path), "listening");

async function closePipes() {
  for (let count = 0; count < 1500; count++) {
    const pipe = connect(path).on("error", () => {});
    await once(pipe, "connect");
    pipe.end();
    for (let turn = 0; turn <= count % 3; turn++) await setImmediate();
    pipe.destroy();
    await once(pipe, "close");
  }
}

await Promise.all([closePipes(), closePipes(), closePipes(), closePipes()]);
console.log("all pipes are closed");`;

describe("the installation of Wine", needsWine, () => {
  itWithCleanup("Wine's server survives pipes that are closed while they are being flushed", async (test) => {
    const wine = new Wine();
    test.after(() => wine.stop());
    writeFileSync(join(wine.drive, "main.mjs"), closeWhileFlushing);

    const program = wine.start(["node", "main.mjs"], { env: overwriteFreedMemory });
    test.after(() => program.child.kill("SIGKILL"));
    await program.said(/all pipes are closed|wineserver crashed/);

    assert.match(program.output(), /all pipes are closed/);
  });
});
