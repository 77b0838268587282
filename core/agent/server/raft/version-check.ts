/** Keeps commands out of the log that would stop a server of an earlier release. */
import type { Command, CommandResult } from "../../../catalog/model/commands.ts";
import type { Peers } from "../../../peers/peers.ts";
import type { RaftServer } from "../../../raft/messages.ts";
import { dataFormat } from "../../../version.ts";

/** The commands of format 1, but for `restoreBegin`, because an archive may hold later records. */
const knownToAll: ReadonlySet<Command["kind"]> = new Set([
  "kv",
  "txn",
  "register",
  "deregister",
  "coordinates",
  "sessionCreate",
  "sessionDestroy",
  "aclPut",
  "aclDelete",
  "aclBootstrap",
  "inviteCreate",
  "inviteUse",
  "inviteRevoke",
  "restoreChunk",
  "restoreEnd",
  "restoreDiscard",
  "autopilot",
  "caCreate",
  "tombstonesReap",
  "barrier",
]);

/** An archive may hold records of the latest format. */
const ofFormat3: ReadonlySet<Command["kind"]> = new Set(["kvHistorySet", "restoreBegin"]);

/** A server that has not answered since this one started is ignored: it may be gone for good. */
export function refusalForOlder(
  { kind }: Pick<Command, "kind">,
  servers: readonly RaftServer[],
  peers: Pick<Peers, "formatOf">,
): CommandResult | undefined {
  if (knownToAll.has(kind)) return undefined;
  const needed = ofFormat3.has(kind) ? 3 : 2;
  const older = servers.find(({ id }) => (peers.formatOf(id) ?? dataFormat) < needed);
  if (older === undefined) return undefined;
  return {
    kind: "rejected",
    message: `Cannot write this while the server ${older.id} at ${older.address} runs an earlier release: upgrade or remove it`,
  };
}
