// A lock between processes, so that two scripts do not install or build into the same folder.
import { linkSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { root } from "./process.mjs";

const pollMillis = 100;
const waitMillisMax = 600_000;

/** Runs `act` while this process holds the lock `name`. Takes over the lock of a dead process. */
export async function withLock(name, act) {
  const folder = join(root, ".toolchain");
  const file = join(folder, `${name}.lock`);
  const own = `${file}.${process.pid}`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(own, String(process.pid));
  try {
    for (let waited = 0; !tryLock(own, file); waited += pollMillis) {
      if (waited === 10 * pollMillis) console.error(`consul: waiting for the process that holds ${file}...`);
      if (waited > waitMillisMax) throw new Error(`${file} is still locked; delete it if no other script is running`);
      await setTimeout(pollMillis);
    }
  } finally {
    rmSync(own);
  }

  // After Ctrl-C, npm cleans up for seconds. A listener runs only when the blocking call of such a
  // program has returned, so the lock lasts until then.
  const exit = () => process.exit(130);
  process.on("SIGINT", exit);
  try {
    return await act();
  } finally {
    rmSync(file, { force: true });
    // A signal that has arrived meanwhile must still reach the listener.
    await setTimeout(pollMillis);
    process.off("SIGINT", exit);
  }
}

/** A hard link appears together with its content, so nobody reads a lock without a process ID. */
function tryLock(own, file) {
  try {
    linkSync(own, file);
    return true;
  } catch (error) {
    if (error.code !== "EEXIST") throw error;
  }
  try {
    process.kill(Number(readFileSync(file, "utf8")), 0);
  } catch (error) {
    if (error.code === "ESRCH") rmSync(file, { force: true });
  }
  return false;
}
