/**
 * Builds a heap image, which Node calls a startup snapshot: V8's heap with node:net and the short
 * commands loaded and compiled. It lies beside the script, for the same reason as the code cache.
 *
 *   .image-BUILD-BOOT/     exists from the first attempt on, so a failed one is not repeated
 *     node                 a link to the Node that built the image
 *     stamp                has the modification time of that Node
 *     commands             the image, which gets its name after a command has run from it
 *     frequent-commands    the same for a few commands, because a smaller image starts sooner
 *
 * Node refuses to start from the image of another Node or processor. So launcher.sh compares all of
 * the above, and names the folder if it is missing or stale.
 */
import { chmodSync, mkdirSync, readdirSync, realpathSync, renameSync, rmSync, statSync, symlinkSync } from "node:fs";
import { dirname } from "node:path";
import type { Millis } from "../../../core/types/ids.ts";

const v8Flags = [
  // V8 keeps the random seed of its hash tables that it drew for the image.
  "--no-rehash-snapshot",
  // These two cost a short command more than they save. Loops still reach the optimizing compiler.
  "--no-sparkplug",
  "--no-short-builtin-calls",
  // No image is used after a reboot, so a loss of power cannot leave a torn one.
  "--no-verify-snapshot-checksum",
];
const stepTimeout: Millis = 10_000;

/**
 * Machines that share an installation, or two Nodes, would otherwise replace each other's image at
 * every command.
 */
const imageLifeMin: Millis = 3_600_000;

/** Replaces older images. Throws if the folder is taken, or if this user or Node cannot build. */
export function buildImage(folder: string, foundNode: string): void {
  // Behind the script of a version manager, launcher.sh cannot tell which Node will start.
  if (realpathSync(foundNode) !== process.execPath) return;
  const home = dirname(folder);
  for (const name of readdirSync(home)) {
    const isOld = name.startsWith(".image-") && Date.now() - statSync(`${home}/${name}`).mtimeMs > imageLifeMin;
    if (isOld) rmSync(`${home}/${name}`, { recursive: true });
  }
  mkdirSync(folder, { mode: 0o700 });
  const { execFileSync } = require("node:child_process") as typeof import("node:child_process");
  // No token of the user's environment can get into the image.
  const step = (command: string, ...args: string[]) =>
    execFileSync(command, args, { cwd: folder, env: { PATH: process.env["PATH"] }, stdio: "ignore", timeout: stepTimeout });
  symlinkSync(process.execPath, `${folder}/node`);
  step("touch", "-r", process.execPath, "stamp"); // Node's own call loses the nanoseconds
  const flags = [...v8Flags, "--snapshot-blob=draft"];
  for (const script of ["commands", "frequent-commands"]) {
    step(process.execPath, `${home}/stand-in.cjs`, ...flags, "--build-snapshot", `${home}/image-builder.cjs`, script);
    step(process.execPath, ...flags, "consul", "version");
    chmodSync(`${folder}/draft`, 0o644);
    renameSync(`${folder}/draft`, `${folder}/${script}`);
  }
  chmodSync(folder, 0o755);
}
