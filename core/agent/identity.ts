/** The agent's own ID, by which other members and the catalog know it. */

import type { AgentConfig } from "../config/config.ts";
import { AgentError } from "../errors/errors.ts";
import { type Crypto, type FileStore, type Host, type Logger, uuid } from "../ports/mod.ts";
import { strictText, utf8 } from "../values/bytes.ts";
import { procedures } from "../warnings/procedures.ts";

const uuidForm = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;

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
    if (!uuidForm.test(id))
      throw new AgentError("config-invalid", {
        message: `failed to setup node ID: specified NodeID is invalid: ${whyNoUuid(id)}`,
      });
    if (kept === undefined || strictText(kept) !== id) await files.put("node-id", utf8(id));
    return id;
  }
  const id = kept === undefined ? undefined : strictText(kept)?.trim().toLowerCase();
  if (id !== undefined) {
    if (!uuidForm.test(id))
      throw new AgentError("config-invalid", {
        message: `failed to setup node ID: persisted NodeID is invalid: ${whyNoUuid(id)}. Correct the file node-id in the data directory. A client agent gets a new ID if you move the file aside. If the ID of a server is lost, follow ${procedures.resetServer}`,
      });
    return id;
  }
  const ofMachine = config.disableHostNodeId ? undefined : await host?.machineUuid?.();
  const made = ofMachine ?? uuid(crypto);
  if (ofMachine !== undefined) logger.log("debug", "Using unique ID from host as node ID", { id: made });
  if (config.dataDir !== undefined) {
    await files.put("node-id", utf8(made));
    logger.log("debug", "Generated unique node ID for this agent (will be persisted)", { id: made });
  } else if (ofMachine === undefined) logger.log("debug", "Using random ID as node ID", { id: made });
  return made;
}

function whyNoUuid(id: string): string {
  return id.length !== 36 ? "uuid string is wrong length" : "uuid is improperly formatted";
}
