import { spawnSync } from "node:child_process";

/** True in the process that `enterOwnNetwork` has started. */
export const hasOwnNetwork = process.env["TEST_OWN_NETWORK"] !== undefined;

/**
 * Runs the calling test file again in a new network namespace, and exits with its result. A file
 * that creates interfaces or needs a fixed address calls this first, so that other tests see
 * neither. It does nothing if this user may not create a namespace.
 *
 * `withOwnMounts` also hides its mounts. Otherwise a mount namespace that another test creates
 * would copy them, and keep their file systems in use after `umount`.
 */
export function enterOwnNetwork({ withOwnMounts = false } = {}): void {
  const namespaces = withOwnMounts ? ["--net", "--mount"] : ["--net"];
  const args = [...namespaces, "sh", "-c", 'ip link set lo up && TEST_OWN_NETWORK=1 exec "$@"', "sh"];
  if (hasOwnNetwork || spawnSync("unshare", [...args, "true"]).status !== 0) return;
  // The child gets the signals of the process group, too, and needs time to clean up.
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => {});
  const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  process.exit(spawnSync("unshare", [...args, ...command], { stdio: "inherit" }).status ?? 1);
}
