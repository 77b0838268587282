/** The agent's own ID, by which other members and the catalog know it. */

import { type Bytes, equalBytes, fileText, utf8 } from "../base/bytes.ts";
import { AgentError } from "../base/errors/errors.ts";
import { isNodeId } from "../base/text/node-id.ts";
import { procedures } from "../base/warnings/procedures.ts";
import type { AgentConfig } from "../config/config.ts";
import { type Crypto, type FileStore, type Host, type Logger, uuid } from "../ports/mod.ts";

/**
 * Takes the ID from the configuration, or else from the file `node-id` in the data directory. If
 * there is none, makes one and keeps it there. If `disable_host_node_id` is false, that is the
 * machine's own ID.
 */
export async function loadOrCreateNodeId(
  config: AgentConfig,
  files: FileStore,
  crypto: Crypto,
  logger: Logger,
  host?: Pick<Host, "machineUuid">,
): Promise<string> {
  const kept = await files.get("node-id");
  if (config.nodeId !== "") {
    const id = config.nodeId.toLowerCase();
    if (!isNodeId(id))
      throw new AgentError("config-invalid", {
        message: `failed to setup node ID: specified NodeID is invalid: ${whyNoUuid(id)}`,
      });
    if (kept === undefined || !equalBytes(kept, utf8(id))) await files.put("node-id", utf8(id));
    return id;
  }
  if (kept !== undefined) return parseNodeIdFile(kept);

  const ofMachine = config.disableHostNodeId ? undefined : await host?.machineUuid?.();
  const made = ofMachine ?? uuid(crypto);
  if (ofMachine !== undefined) logger.log("debug", "Using unique ID from host as node ID", { id: made });
  if (config.dataDir !== undefined) {
    await files.put("node-id", utf8(made));
    logger.log("debug", "Generated unique node ID for this agent (will be persisted)", { id: made });
  } else if (ofMachine === undefined) logger.log("debug", "Using random ID as node ID", { id: made });
  return made;
}

/** Throws `config-invalid`. A new ID in place of an unreadable one would cost a server its vote. */
export function parseNodeIdFile(content: Bytes): string {
  const id = fileText(content, "the file node-id in the data directory").trim().toLowerCase();
  if (isNodeId(id)) return id;

  throw new AgentError("config-invalid", {
    message: `failed to setup node ID: persisted NodeID is invalid: ${whyNoUuid(id)}. Correct the file node-id in the data directory. A client agent gets a new ID if you move the file aside. If the ID of a server is lost, follow ${procedures.resetServer}`,
  });
}

function whyNoUuid(id: string): string {
  return id.length !== 36 ? "uuid string is wrong length" : "uuid is improperly formatted";
}
