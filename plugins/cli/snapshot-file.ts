/** Reads and verifies the files of `consul snapshot`. */
import { type ByteTransform, inPieces, through } from "../../core/codec/byte-transform.ts";
import { checkArchive } from "../../core/archive/verify.ts";
import { type ArchiveMeta, archiveBytesMax, decompressed } from "../../core/archive/format.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import { CommandError, orFail } from "./command.ts";
import type { CliContext } from "./context.ts";

/** Returns the FILE argument, which all `snapshot` commands take. */
export function fileArgument(args: readonly string[]): string {
  const [file] = args;
  if (file === undefined) throw new CommandError("Missing FILE argument");
  if (args.length > 1) throw new CommandError(`Too many arguments (expected 1, got ${args.length})`);
  return file;
}

export async function readSnapshotFile(context: CliContext, file: string): Promise<Bytes> {
  return orFail(
    "Error opening snapshot file",
    (async () => {
      const size = (await context.host.stat(file))?.size ?? 0;
      if (size > archiveBytesMax) throw new CommandError(`Error opening snapshot file: ${file} exceeds ${archiveBytesMax} bytes`);
      return context.host.readFile(file);
    })(),
  );
}

/**
 * Verifies a whole snapshot file, and its rows as a restore would. Rejects with Consul's text if it
 * is corrupt. Accepts files of the original Consul as well.
 */
export function verifySnapshot(context: CliContext, file: Bytes): Promise<ArchiveMeta> {
  return checkArchive(
    context.crypto,
    decompressed(file, (content) => through(new DecompressionStream("gzip") as unknown as ByteTransform, inPieces(content))),
  );
}
