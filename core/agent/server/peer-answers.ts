/** Answers the requests of the group's other servers (peer-requests.ts). */
import { encode } from "../../codec/cbor.ts";
import type { Bytes } from "../../types/bytes.ts";
import { AgentError, unreachable } from "../../types/errors.ts";
import type { NodeId } from "../../types/ids.ts";
import type { Bootstrap } from "../bootstrap/bootstrap.ts";
import type { RaftNode } from "./raft/raft-node.ts";
import { noLeader } from "./forward.ts";
import { decodeRequest } from "./peer-requests.ts";
import type { ServerStore } from "./store.ts";

export interface AnsweringServer {
  readonly raft: Pick<RaftNode, "started" | "hasData" | "servers">;
  readonly store: Pick<ServerStore, "serve">;
  readonly bootstrap: Pick<Bootstrap, "answer" | "claim">;
}

/** If this rejects, the other server gets the error. */
export async function answerPeer(server: AnsweringServer, from: NodeId, body: Bytes): Promise<Bytes> {
  const { raft, store, bootstrap } = server;
  const request = decodeRequest(body);
  if (request === undefined) throw new AgentError("bad-request", { message: "no request that this server knows" });
  // The listener starts before the stores are read. Until then, this server does not know what it
  // has.
  if (!raft.started) throw noLeader();
  switch (request.kind) {
    case "write":
    case "writePiece":
    case "readIndex":
    case "renewSession":
      return encode(await store.serve(request, from));
    case "belonging":
      return encode(raft.hasData ? raft.servers().map(({ id }) => id) : await bootstrap.claim(request.servers));
    case "founding":
      return encode(await bootstrap.answer(from, request.message));
    default:
      return unreachable(request);
  }
}
