/** Keeps commands out of the log that would stop a server of an earlier release. */

import { dataFormatOf } from "../../../formats/schema/data-format.ts";
import type { Peers } from "../../../protocols/peers/peers.ts";
import type { RaftServer } from "../../../protocols/raft/messages.ts";
import { aclShapes } from "../../../state/catalog/model/acl-shapes.ts";
import type { Command, CommandResult } from "../../../state/catalog/model/commands.ts";
import { entryShapes } from "../../../state/connect/entry-schema.ts";
import { dataFormat } from "../../../version.ts";

/**
 * The data format that a server needs to apply each command. A command whose effect changes needs
 * a new kind or `Command.format`, because existing logs must replay as they did. A new field needs
 * a test of the command's content below, because older servers would drop it.
 */
const requiredFormats: Readonly<Record<Command["kind"], number>> = {
  kv: 1,
  txn: 1,
  register: 1,
  deregister: 1,
  coordinates: 1,
  sessionCreate: 1,
  sessionDestroy: 1,
  aclPut: 1,
  aclDelete: 1,
  aclBootstrap: 1,
  aclRevoke: 2,
  inviteCreate: 1,
  inviteUse: 1,
  inviteRevoke: 1,
  restoreChunk: 1,
  restoreEnd: 1,
  restoreDiscard: 1,
  autopilot: 1,
  caCreate: 1,
  lockDelaysEnd: 1,
  tombstonesReap: 1,
  barrier: 1,
  caReplace: 1,
  kvHistorySet: 1,
  preparedQueryPut: 1,
  preparedQueryDelete: 1,
  configEntryPut: 1,
  configEntryDelete: 1,
  intentionPut: 1,
  intentionDelete: 1,
  intentionDeleteBetween: 1,
  // An archive may hold records of the latest format.
  restoreBegin: dataFormat,
};

function requiredFormatOf(command: Command): number {
  if ("fenceMin" in command || (command.kind === "barrier" && command.clusterId !== undefined)) return 3;
  return requiredFormats[command.kind];
}

/** A server that has not answered since this one started is ignored: it may be gone for good. */
export function versionRejectReason(
  command: Command,
  servers: readonly RaftServer[],
  peers: Pick<Peers, "formatOf">,
): CommandResult | undefined {
  const required = Math.max(requiredFormatOf(command), formatOfRecord(command));
  for (const { id, address } of servers)
    if ((peers.formatOf(id) ?? dataFormat) < required)
      return {
        kind: "rejected",
        message: `Cannot write this while the server ${id} at ${address} runs an earlier release: upgrade or remove it`,
      };
  return undefined;
}

function formatOfRecord(command: Command): number {
  if (command.kind === "aclPut") return dataFormatOf(aclShapes[command.table], command.record);
  return command.kind === "configEntryPut" ? dataFormatOf(entryShapes[command.entry.Kind], command.entry) : 1;
}

/** The latest data format that all servers know. Ignores the same servers. */
export function commonFormat(servers: readonly RaftServer[], peers: Pick<Peers, "formatOf">): number {
  return Math.min(dataFormat, ...servers.map(({ id }) => peers.formatOf(id) ?? dataFormat));
}
