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
  "lockDelaysEnd",
  "tombstonesReap",
  "barrier",
]);

/** A server of format 3 stores any field of a config entry, but would judge these differently. */
const laterKinds = ["mesh", "jwt-provider", "service-intentions"];
const laterFields = /"(?:Targets|Peer|Partition|MutualTLSMode|LoadBalancer|RequestHeaders|ResponseHeaders)":/;

/** Earlier releases would apply such a registration without these fields. */
function hasLaterFields(command: Command): boolean {
  const isLater = (row: Pick<ServiceFields, "socketPath" | "locality"> | undefined) => Boolean(row?.socketPath || row?.locality);
  if (command.kind === "register") return isLater(command) || isLater(command.service);
  if (command.kind !== "txn") return false;
  return command.ops.some((op) => (op.on === "node" && isLater(op.node)) || (op.on === "service" && isLater(op.service)));
}

function formatOf(command: Command): number {
  if (hasLaterFields(command) || "triesTcp" in command) return 4;
  switch (command.kind) {
    // An archive may hold records of the latest format.
    case "restoreBegin":
      return dataFormat;
    case "configEntryPut":
      return laterKinds.includes(command.entry.Kind) || laterFields.test(JSON.stringify(command.entry)) ? 4 : 2;
    case "configEntryDelete":
      return laterKinds.includes(command.entryKind) ? 4 : 2;
    case "intentionPut":
      return command.intention.id === "" ? 4 : 2;
    default:
      return command.kind === "kvHistorySet" ? 3 : 2;
  }
}

/** Marks a change of a config entry for the rules of this release, if all servers know them. */
export function withLatestRules(command: Command, servers: readonly RaftServer[], peers: Pick<Peers, "formatOf">): Command {
  if (command.kind !== "configEntryPut" && command.kind !== "configEntryDelete") return command;
  const marked = { ...command, triesTcp: true } as const;
  return refusalForOlder(marked, servers, peers) === undefined ? marked : command;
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
