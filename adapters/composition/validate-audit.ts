/** The part of `consul validate` that checks the paths of the audit log. It creates nothing. */
import { access, constants, lstat, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { messageOf } from "../../core/base/errors/errors.ts";
import type { AuditConfig } from "../../core/config/audit.ts";

/** Rejects if plugins/audit could not write the file of a sink. */
export async function validateAuditPaths({ sinks }: AuditConfig): Promise<void> {
  for (const { name, path, stream, rotateBytes, rotateDuration } of sinks) {
    if (stream !== undefined) continue;

    const rotates = rotateBytes > 0 || rotateDuration > 0;
    try {
      const usesExistingFile = !rotates && (await exists(path));
      if (usesExistingFile) await requireWritableFile(path);
      else await requireWritableDirectory(dirname(resolve(path)));
    } catch (cause) {
      throw new Error(`the audit sink "${name}" cannot write ${path}: ${messageOf(cause)}`, { cause });
    }
  }
}

async function requireWritableFile(path: string): Promise<void> {
  const found = await lstat(path);
  if (found.isDirectory()) throw new Error("it is a directory");
  if (found.isSymbolicLink()) throw new Error("it is a symbolic link");
  await access(path, constants.W_OK);
}

/** The agent creates missing directories, so the nearest one that exists decides. */
async function requireWritableDirectory(path: string): Promise<void> {
  const parent = dirname(path);
  if (parent !== path && !(await exists(path))) return requireWritableDirectory(parent);
  if (!(await stat(path)).isDirectory()) throw new Error(`${path} is not a directory`);
  await access(path, constants.W_OK | constants.X_OK);
}

function exists(path: string): Promise<boolean> {
  return lstat(path).then(
    () => true,
    () => false,
  );
}
