/** A directory of an unprivileged user beside one of root's, for tests that run as root. */
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert } from "./harness.ts";
import { missingProgram, temporaryFolder } from "./system.ts";

export const weakUser = 65534;

export const needsWeakUser = {
  skip:
    process.platform === "linux" && process.getuid?.() === 0
      ? missingProgram("setpriv", "util-linux")
      : "only root on Linux can act as another user",
};

export interface Directories {
  /** Contains the other two. Only root can change it. */
  readonly top: string;
  /** Belongs to the weak user. */
  readonly data: string;
  /** Only root can enter it. It contains the file `secret`. */
  readonly vault: string;
  /** Runs a shell script in `data` as the weak user. */
  plant(script: string): void;
  assertVaultUntouched(): void;
}

export function createDirectories(): Directories {
  const top = temporaryFolder();
  const data = join(top, "data");
  const vault = join(top, "vault");
  const secret = join(vault, "secret");
  chmodSync(top, 0o755);
  mkdirSync(data);
  chownSync(data, weakUser, weakUser);
  mkdirSync(vault, { mode: 0o700 });
  writeFileSync(secret, "root's secret", { mode: 0o600 });
  return {
    top,
    data,
    vault,
    plant(script) {
      execFileSync("setpriv", [`--reuid=${weakUser}`, `--regid=${weakUser}`, "--clear-groups", "sh", "-ec", script], {
        cwd: data,
      });
    },
    assertVaultUntouched() {
      assert.deepEqual(readdirSync(vault), ["secret"]);
      assert.equal(readFileSync(secret, "utf8"), "root's secret");
      const { mode, uid } = statSync(secret);
      assert.deepEqual([mode & 0o777, uid], [0o600, 0]);
    },
  };
}
