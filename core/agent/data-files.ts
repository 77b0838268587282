/** Reads the files of a data directory that people edit, as the agent will at its next start. */

import type { Bytes } from "../base/bytes.ts";
import type { AgentConfig } from "../config/config.ts";
import type { Host } from "../ports/host.ts";
import { parseNodeIdFile } from "./identity.ts";
import { parseKeyringFile } from "./members/keyring-files.ts";
import { checkPeers } from "./server/raft/peers-file.ts";
import { parseTokensFile } from "./tokens.ts";

/** Rejects with the agent's error. Without `config`, it assumes that the agent reads every file. */
export async function checkDataFiles(host: Host, dataDir: string, config: AgentConfig | undefined): Promise<void> {
  // Only the agent's user may be able to read the directory, and others validate too.
  const read = (name: string): Promise<Bytes | undefined> => host.readFile(`${dataDir}/${name}`).catch(() => undefined);
  const isServer = config?.server ?? true;

  const idFile = config?.nodeId ? undefined : await read("node-id");
  const nodeId = idFile === undefined ? config?.nodeId.toLowerCase() || undefined : parseNodeIdFile(idFile);

  const tokens = config?.acl.persistsTokens === false ? undefined : await read("acl-tokens.json");
  if (tokens !== undefined) parseTokensFile(tokens);

  const hasWan = isServer && (config?.ports.serfWan ?? 0) >= 0;
  const keyrings = hasWan ? ["serf/local.keyring", "serf/remote.keyring"] : ["serf/local.keyring"];
  for (const name of config?.disableKeyringFile ? [] : keyrings) {
    const keyring = await read(name);
    if (keyring !== undefined) parseKeyringFile(keyring, `${dataDir}/${name}`);
  }

  const peers = isServer ? await read("raft/peers.json") : undefined;
  if (peers !== undefined) checkPeers(peers, nodeId);
}
