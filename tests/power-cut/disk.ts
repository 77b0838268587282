/** A file system on a loop device that can lose everything that was not synced. It needs root. */
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { missingProgram, run, temporaryFolder } from "../support/system.ts";
import { missingNamespaces } from "../support/throwaway-system.ts";

export interface FileSystem {
  readonly name: string;
  readonly type: "ext4" | "xfs";
  readonly mountOptions: string;
}

/**
 * By default, ext4 commits its journal every five seconds, and flushes a file that is renamed over
 * another. Both would hide a missing sync.
 */
const onlyExplicitSyncs = "commit=600,noauto_da_alloc";

export const ext4: FileSystem = { name: "ext4", type: "ext4", mountOptions: onlyExplicitSyncs };
export const ext4Writeback: FileSystem = {
  name: "ext4 with data=writeback",
  type: "ext4",
  mountOptions: `${onlyExplicitSyncs},data=writeback`,
};
export const xfs: FileSystem = { name: "XFS", type: "xfs", mountOptions: "defaults" };

/** XFS needs at least 300 MB. The image is a sparse file. */
const imageBytes = 512 * 1024 * 1024;

/** The reason to skip a test that needs these disks, or false. */
export function missingForDisks(): string | false {
  return missingNamespaces("mounting disks") || missingProgram("mkfs.ext4", "e2fsprogs") || missingProgram("xfs_io", "xfsprogs");
}

/** The reason why this kernel cannot mount the file system, or false. */
export function missingInKernel({ type }: FileSystem): string | false {
  spawnSync("modprobe", [type]);
  if (readFileSync("/proc/filesystems", "utf8").includes(`\t${type}\n`)) return false;
  const reason = `the kernel does not support ${type}`;
  if (process.env["CI"] === "true") throw new Error(reason);
  console.log(`SKIPPED: ${reason}`);
  return reason;
}

export class Disk {
  /** The mount point. */
  readonly folder: string;
  readonly #image: string;
  readonly #fileSystem: FileSystem;

  private constructor(fileSystem: FileSystem) {
    // Registered first, so that the disk is unmounted before its folder removes itself.
    process.setMaxListeners(process.getMaxListeners() + 1);
    process.once("exit", () => spawnSync("umount", ["--lazy", this.folder]));
    const parent = temporaryFolder();
    this.folder = join(parent, "disk");
    this.#image = join(parent, "image");
    this.#fileSystem = fileSystem;
  }

  static async create(fileSystem: FileSystem): Promise<Disk> {
    const disk = new Disk(fileSystem);
    mkdirSync(disk.folder);
    writeFileSync(disk.#image, "");
    truncateSync(disk.#image, imageBytes);
    await mustRun(`mkfs.${fileSystem.type}`, ["-q", disk.#image]);
    await disk.#mount();
    return disk;
  }

  /**
   * Shuts the file system down without flushing its journal or its data. `xfs_io` sends the ioctl
   * FS_IOC_SHUTDOWN with the flag NOLOGFLUSH, which ext4 implements, too.
   */
  async shutDown(): Promise<void> {
    await mustRun("xfs_io", ["-x", "-c", "shutdown", this.folder]);
  }

  /** Drops the page cache and replays the journal, as a boot does. No file may be open. */
  async remount(): Promise<void> {
    await mustRun("umount", [this.folder]);
    await this.#mount();
  }

  async #mount(): Promise<void> {
    const { type, mountOptions } = this.#fileSystem;
    await mustRun("mount", ["-t", type, "-o", `loop,${mountOptions}`, this.#image, this.folder]);
  }
}

async function mustRun(program: string, args: readonly string[]): Promise<void> {
  const { code, stderr } = await run(program, args);
  if (code !== 0) throw new Error(`${program} ${args.join(" ")}: ${stderr}`);
}
