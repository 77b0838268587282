/** Decides how a command writes a secret to a path that the user has named. */
import { utf8 } from "../../core/base/bytes.ts";
import type { Files } from "../../core/ports/files.ts";
import { CommandError } from "./command.ts";
import type { CliContext } from "./context.ts";

/** The system's own links, such as /dev/stdout. All users can write to the two exceptions. */
const systemLink = /^\/(?:dev\/(?!shm\/|mqueue\/)|proc\/self\/fd\/)/;
const temporarySuffix = /\.[0-9a-f]{16}\.tmp$/;

/**
 * True for a pipe, a device or an open descriptor, which is written to. Anything else is to be
 * replaced by a new file. That includes a link, because another user may have chosen its target.
 */
export async function isPipeOrDevice(host: Pick<Files, "isLink" | "stat">, path: string): Promise<boolean> {
  if (await host.isLink(path)) return systemLink.test(path);
  const found = await host.stat(path);
  if (found?.isForeignPipe)
    throw new CommandError(`${path} is a pipe of another user, who would read the secret. Choose another path.`);
  return found?.kind === "other";
}

/** Writes a new file and renames it, so that no reader sees a part, and `mode` always applies. */
export async function replaceFile(
  { host, crypto }: CliContext,
  { path, content, mode }: { readonly path: string; readonly content: string; readonly mode: number },
): Promise<void> {
  await removeTemporaryFiles(host, path);

  const temporary = `${path}.${crypto.randomBytes(8).toHex()}.tmp`;
  try {
    await host.createFile(temporary, utf8(content), mode);
    await host.renameFile(temporary, path);
  } catch (error) {
    await host.removeFile(temporary).catch(() => {});
    throw error;
  }
}

/** Removes what interrupted runs of `replaceFile` have left, because it may contain a secret. */
async function removeTemporaryFiles(host: Files, path: string): Promise<void> {
  const nameStart = (host.withSlashes?.(path) ?? path).lastIndexOf("/") + 1;
  const directory = path.slice(0, nameStart);
  // A directory may be writable but not readable, and may have files of other users.
  const names = await host.readDirectory(directory || ".").catch(() => []);
  for (const name of names) {
    const isLeftOver = temporarySuffix.test(name) && directory + name.replace(temporarySuffix, "") === path;
    if (isLeftOver) await host.removeFile(directory + name).catch(() => {});
  }
}
