/** Keeps commands out of the log that would stop a server of an earlier release. */
import type { Command, CommandResult } from "../../../catalog/model/commands.ts";
import type { ServiceFields } from "../../../catalog/model/records.ts";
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

/** An archive may hold records of the latest format. Earlier ones check config entries less. */
const ofFormat4: ReadonlySet<Command["kind"]> = new Set(["configEntryPut", "configEntryDelete", "restoreBegin"]);

/** Earlier releases would apply such a registration without these fields. */
function hasLaterFields(command: Command): boolean {
  const isLater = (row: Pick<ServiceFields, "socketPath" | "locality"> | undefined) => Boolean(row?.socketPath || row?.locality);
  if (command.kind === "register") return isLater(command) || isLater(command.service);
  if (command.kind !== "txn") return false;
  return command.ops.some((op) => (op.on === "node" && isLater(op.node)) || (op.on === "service" && isLater(op.service)));
}

function formatOf(command: Command): number {
  if (hasLaterFields(command)) return 4;
  if (ofFormat4.has(command.kind) || (command.kind === "intentionPut" && command.intention.id === "")) return 4;
  return command.kind === "kvHistorySet" ? 3 : 2;
}

/** A server that has not answered since this one started is ignored: it may be gone for good. */
export function refusalForOlder(
  command: Command,
  servers: readonly RaftServer[],
  peers: Pick<Peers, "formatOf">,
): CommandResult | undefined {
  if (knownToAll.has(command.kind) && !hasLaterFields(command)) return undefined;
  const needed = formatOf(command);
  const older = servers.find(({ id }) => (peers.formatOf(id) ?? dataFormat) < needed);
  if (older === undefined) return undefined;
  return {
    kind: "rejected",
    message: `Cannot write this while the server ${older.id} at ${older.address} runs an earlier release: upgrade or remove it`,
  };
}
