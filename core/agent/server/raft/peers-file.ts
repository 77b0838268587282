/**
 * Reads `raft/peers.json`, in which an operator names the cluster's servers after a majority of
 * them has been lost forever.
 *
 *   [{ "id": "adf4…", "address": "10.1.0.1:8300", "non_voter": false }]     since Raft protocol 3
 *   ["10.1.0.1:8300"]                                                       before: servers by their addresses alone
 *
 * The errors are those of Consul 1.8. Like Consul, this accepts keys in any letter case, and
 * ignores unknown keys and anything after the list. Consul refuses the second form. Here it is
 * accepted if the last configuration knows servers with these addresses, because their IDs are then
 * known.
 */

import { AgentError } from "../../../errors/errors.ts";
import { JsonError, parseLiteralJsonBody } from "../../../go/json.ts";
import { bool, type DecodedFields, decodeAs, slice, struct } from "../../../go/json-decode.ts";
import type { Configuration, RaftServer } from "../../../raft/messages.ts";
import { validateRaftConfiguration } from "../../../raft/recovery.ts";
import type { Bytes } from "../../../values/bytes.ts";

/** The longest file that can be a list of servers. */
const fileBytesMax = 1024 * 1024;

const configEntries = slice(
  struct("raft.configEntry", {
    id: { kind: "string", goName: "raft.ServerID" },
    address: { kind: "string", goName: "raft.ServerAddress" },
    non_voter: bool,
  }),
  "[]raft.configEntry",
);

/** `known` is the last configuration. Throws `config-invalid` with the reason. */
export function parsePeers(file: Bytes, known: Configuration): Configuration {
  if (file.length > fileBytesMax) throw refuse(`the file exceeds ${fileBytesMax} bytes`);
  const configuration = { servers: readServers(file, known) };
  const error = validateRaftConfiguration(configuration);
  if (error !== undefined) throw refuse(error);
  return configuration;
}

function readServers(file: Bytes, known: Configuration): readonly RaftServer[] {
  try {
    const content = parseLiteralJsonBody(file);
    if (Array.isArray(content) && content.length > 0 && content.every((item) => typeof item === "string"))
      return content.map((address) => serverAt(address, known));
    return ((decodeAs(configEntries, content, { unknownFields: "ignore" }) ?? []) as readonly DecodedFields[]).map(serverOf);
  } catch (error) {
    if (error instanceof JsonError) throw refuse(error.message);
    throw error;
  }
}

function serverAt(address: string, known: Configuration): RaftServer {
  const server = known.servers.find((candidate) => candidate.address === address);
  if (server === undefined)
    throw refuse(`the last configuration has no server at ${address}: name its "id" too, as peers.info explains`);
  return { id: server.id, address, voter: true };
}

function serverOf({ id = "", address = "", non_voter }: DecodedFields): RaftServer {
  return { id: id as string, address: address as string, voter: non_voter !== true };
}

function refuse(what: string): AgentError {
  return new AgentError("config-invalid", { message: `recovery failed to parse peers.json: ${what}` });
}
