/**
 * The requests between the servers of a cluster over core/protocols/peers, and their format, CBOR.
 *
 *   follower ──write, writePiece, readIndex, renewSession──► leader          answered by server-store.ts
 *   follower ──failedMembers───────────────────────────────► leader          failed-members.ts
 *   leader   ──claim───────────────────────────────────────► a new server    before it is added (core/agent/leader/autopilot.ts)
 *   initiator ─bootstrap───────────────────────────────────► the others      core/agent/bootstrap
 *
 * Clients wait for the first four, thousands of times a second. So these use the connection that is
 * already open, carry only what is necessary, and fail at once if the leader's process ends.
 * Consul's own RPC has no methods for the other three. It serves all other calls between servers
 * (peer-calls.ts).
 *
 * Requests come from the network, so anything else is refused. Later versions may add kinds and
 * fields, but never change the meaning of one.
 */

import type { Bytes } from "../../base/bytes.ts";
import { rejected } from "../../base/errors/errors.ts";
import { asNodeIdList, asNonNegativeInteger } from "../../base/id-checks.ts";
import type { LogIndex, Millis, NodeId, Term } from "../../base/types/ids.ts";
import { encode, tryDecode } from "../../formats/codec/cbor.ts";
import type { Peers } from "../../protocols/peers/peers.ts";
import { serversMax } from "../../protocols/raft/membership.ts";
import { pieceBytesMax } from "../../protocols/raft/pieces.ts";

export type ServerRequest =
  /**
   * Writes an encoded command of the catalog. The answer is its `CommandResult`. With `term`, a
   * leader of any other term refuses it.
   */
  | { readonly kind: "write"; readonly command: Bytes; readonly term?: Term }
  /**
   * Sends one piece of a long command (large-writes.ts). The pieces come in order, and `id` is the
   * same for all pieces of a command. The last one is answered like `write`.
   */
  | { readonly kind: "writePiece"; readonly id: number; readonly number: number; readonly piece: Bytes }
  /**
   * Asks for the index from which on an answer is as fresh as the leader's own. With `consistent`,
   * a majority confirms it, and not only a lease. With `isForAcls`, only the ACLs need to be fresh.
   */
  | { readonly kind: "readIndex"; readonly consistent: boolean; readonly isForAcls?: true }
  /** Renews a session. The answer is true if the session exists. */
  | { readonly kind: "renewSession"; readonly id: string }
  /** Names members that the sender's gossip has lost, but that pass in its catalog. */
  | { readonly kind: "failedMembers"; readonly names: readonly string[] }
  /**
   * "My cluster has these servers. To which cluster do you belong?" The answer is the IDs of that
   * cluster's servers. If the server was free, the answer is empty, and the server now belongs to
   * the cluster that asks. `lastIndex` is the end of the leader's log.
   */
  | { readonly kind: "claim"; readonly servers: readonly NodeId[]; readonly lastIndex?: LogIndex }
  /** A message with which servers bootstrap a cluster. Only core/agent/bootstrap reads it. */
  | { readonly kind: "bootstrap"; readonly message: unknown };

/** Twice the length of a UUID, which is enough for a session's ID. */
const sessionIdLengthMax = 128;

export const failedMembersMax = 1024;

export function encodeRequest(request: ServerRequest): Bytes {
  return encode(request);
}

/** Returns undefined if the bytes are no request. A command in it is not decoded yet. */
export function decodeRequest(bytes: Bytes): ServerRequest | undefined {
  const value = tryDecode(bytes)?.value;
  if (typeof value !== "object" || value === null) return undefined;
  const fields = value as Readonly<Record<string, unknown>>;
  const { kind, command, consistent, id, number, piece, message } = fields;
  switch (kind) {
    case "write": {
      if (!(command instanceof Uint8Array)) return undefined;
      if (fields["term"] === undefined) return { kind, command };
      const term = asNonNegativeInteger(fields["term"]);
      return term === undefined ? undefined : { kind, command, term };
    }
    case "writePiece": {
      const numbered = asNonNegativeInteger(id);
      const ordered = asNonNegativeInteger(number);
      if (numbered === undefined || ordered === undefined || !(piece instanceof Uint8Array) || piece.length > pieceBytesMax)
        return undefined;
      return { kind, id: numbered, number: ordered, piece };
    }
    case "readIndex":
      if (typeof consistent !== "boolean") return undefined;
      return fields["isForAcls"] === true ? { kind, consistent, isForAcls: true } : { kind, consistent };
    case "renewSession":
      return typeof id === "string" && id.length <= sessionIdLengthMax ? { kind, id } : undefined;
    case "failedMembers": {
      const { names } = fields;
      const isValid = Array.isArray(names) && names.length <= failedMembersMax && names.every((name) => typeof name === "string");
      return isValid ? { kind, names } : undefined;
    }
    case "claim": {
      const servers = asNodeIdList(fields["servers"], serversMax);
      const lastIndex = asNonNegativeInteger(fields["lastIndex"]);
      if (servers === undefined || servers.length === 0) return undefined;
      return lastIndex === undefined ? { kind, servers } : { kind, servers, lastIndex };
    }
    case "bootstrap":
      return { kind, message };
    default:
      return undefined;
  }
}

/** Asks the other servers of the cluster. */
export class PeerRequests {
  readonly #peers: Pick<Peers, "request">;

  constructor(peers: Pick<Peers, "request">) {
    this.#peers = peers;
  }

  /** Rejects as `Peers.request` does, and with `rejected` for an answer that cannot be read. */
  async send(to: NodeId, request: ServerRequest, timeout: Millis): Promise<unknown> {
    const traffic = request.kind === "write" || request.kind === "writePiece" ? "bulk" : "control";
    const response = tryDecode(await this.#peers.request(to, encodeRequest(request), timeout, traffic));
    if (response === undefined) throw rejected("failed to decode the server's response");
    return response.value;
  }
}
