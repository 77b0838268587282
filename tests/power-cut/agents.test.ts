/** Real agents on real file systems keep every acknowledged write when the power fails. */
import { readFileSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { seededRandom } from "../support/load.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { consulPath } from "../support/program.ts";
import { Disk, ext4, ext4Writeback, missingForDisks, missingInKernel, xfs } from "./disk.ts";
import { runPowerCuts } from "./scenario.ts";

enterOwnNetwork({ withOwnMounts: true });

const skip = missingForDisks();
const random = seededRandom("power cuts");

for (const fileSystem of [ext4, ext4Writeback, xfs]) {
  describe(`power cuts on ${fileSystem.name}`, { skip: skip || missingInKernel(fileSystem) }, () => {
    it(`a power cut on ${fileSystem.name} loses an unsynced write and keeps a synced one`, async () => {
      const disk = await Disk.create(fileSystem);
      const path = join(disk.folder, "file");
      writeFileSync(path, "synced");
      for (const synced of [path, disk.folder]) {
        const handle = await open(synced);
        await handle.sync();
        await handle.close();
      }
      writeFileSync(path, "UNSYNCED", { flag: "r+" });

      await disk.shutDown();
      await disk.remount();

      assert.equal(readFileSync(path, "utf8"), "synced");
    });

    it(`a single server on ${fileSystem.name} keeps its node ID and every acknowledged write in power cuts`, async () => {
      const layout = { program: consulPath, servers: [fileSystem], clients: [] };
      const writes = await runPowerCuts(layout, random.fork(fileSystem.name));
      console.log(`${writes} acknowledged writes`);
    });
  });
}

describe("power cuts of a cluster", { skip: skip || missingInKernel(xfs) }, () => {
  it("three servers and a client agent keep their node IDs and every acknowledged write in power cuts", async () => {
    const layout = { program: consulPath, servers: [ext4, ext4Writeback, xfs], clients: [ext4Writeback] };
    const writes = await runPowerCuts(layout, random.fork("cluster"));
    console.log(`${writes} acknowledged writes`);
  });
});
