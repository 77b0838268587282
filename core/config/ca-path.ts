/** The meaning of `ca_path` and `-ca-path`. */
import type { Host } from "../ports/host.ts";
import { configError } from "./schema/values.ts";

/** Files and directories. The bound also ends a circle of links. */
const entriesMax = 4096;

/** Lists the files at any depth. Rejects with `config-invalid` if there are none, or too many. */
export async function listFilesRecursively(
  host: Pick<Host, "stat" | "readDirectory">,
  directory: string,
): Promise<readonly string[]> {
  const entries = [directory];
  const files: string[] = [];
  for (const path of entries) {
    if (entries.length > entriesMax) throw configError(`${directory} has more than ${entriesMax} entries`);
    if ((await host.stat(path))?.kind !== "directory") files.push(path);
    else for (const name of await host.readDirectory(path)) entries.push(`${path}/${name}`);
  }
  if (files.length === 0) throw configError("no CAs found");
  return files;
}
