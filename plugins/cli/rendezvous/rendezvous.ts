/**
 * A rendezvous server in a data directory, which one process holds at a time.
 *
 *   DATA/tokens/ID, DATA/leases/ID   the records
 *   DATA/invites/, DATA/answers/     those of join codes
 *   DATA/admin.json                  while a host runs: its addresses, and the admin token
 *
 * admin.ts takes the admin's commands to the rendezvous server, whether or not a host runs.
 */

import type { Storage } from "../../../core/ports/storage.ts";
import { createRendezvous, fileStorage, type Rendezvous, type RendezvousOptions } from "../../auto-join/rendezvous/extension.ts";
import { CommandError } from "../command.ts";
import type { CliContext } from "../context.ts";

export const adminFile = "admin.json";
export const adminTokenVariable = "CONSUL_RENDEZVOUS_ADMIN_TOKEN";
const adminTokenBytes = 32;

export const dataDirectoryFlag = {
  kind: "string",
  initial: "",
  env: "CONSUL_RENDEZVOUS_DATA_DIR",
  placeholder: "path",
  help: "Directory of the rendezvous server's data. Default: .consul-rendezvous in the home directory.",
} as const;

export function dataDirectoryOf({ host: { env } }: CliContext, flag: string): string {
  const home = env["HOME"] || env["USERPROFILE"];
  const directory = flag || env[dataDirectoryFlag.env] || (home && `${home}/.consul-rendezvous`);
  if (!directory) throw new CommandError("There is no home directory. Name a place for the data with -data-dir.");
  return directory;
}

interface Held extends Rendezvous {
  readonly storage: Storage;
  readonly adminToken: string;
}

/** Holds the directory while `work` runs. Rejects if it is in use or corrupt. */
export async function withRendezvousDirectory<Result>(
  context: CliContext,
  { directory, ...options }: Omit<RendezvousOptions, "storage"> & { readonly directory: string },
  work: (held: Held) => Promise<Result>,
): Promise<Result> {
  if (context.openStorage === undefined) throw new CommandError("This runtime has no disk.");
  const storage = await context.openStorage(directory);
  try {
    await storage.files.delete(adminFile); // a host that was killed has left it behind
    const adminToken = options.adminToken || context.crypto.randomBytes(adminTokenBytes).toHex();
    const now = (): number => context.clock.wall();
    const monotonic = (): number => context.clock.monotonic();
    const { fetch } = await createRendezvous({
      ...options,
      adminToken,
      now,
      monotonic,
      storage: fileStorage(storage.files, directory),
    });
    return await work({ fetch, storage, adminToken });
  } finally {
    await storage.close();
  }
}
