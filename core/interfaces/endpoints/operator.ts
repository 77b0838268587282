/**
 * Operator.Raft…: the Raft peers. Autopilot, which manages
 * them, is in autopilot.ts.
 */

import { rejected } from "../../base/errors/errors.ts";
import type { NodeId } from "../../base/types/ids.ts";
import { Fields } from "../../formats/codec/fields.ts";
import { goQuote } from "../../formats/go/text.ts";
import { raftConfigurationShape } from "../../state/catalog/model/operator-shapes.ts";
import type { ClusterApi, RaftPeer } from "../api/cluster.ts";
import { type Call, type NamedHandler, readCall, writeCall } from "./dispatch/method.ts";
import { decodeQueryOptions } from "./wire/query-options.ts";
import { wireReader, wireWriter } from "./wire/record-codec.ts";
import type { Struct } from "./wire/values.ts";

const encodeConfiguration = wireWriter(raftConfigurationShape);
const decodeConfiguration = wireReader(raftConfigurationShape);

export function operatorHandlers(cluster: ClusterApi): readonly NamedHandler[] {
  return [
    [
      "Operator.RaftGetConfiguration",
      async (args) => {
        const { consistency, token } = decodeQueryOptions(args);
        return encodeConfiguration({ servers: await cluster.raftServers({ consistency, token }) });
      },
    ],
    [
      "Operator.RaftRemovePeerByID",
      async (args) => {
        const id = args.text("ID");
        return remove(cluster, args.text("Token"), (peer) => peer.id === id, `id ${goQuote(id)}`);
      },
    ],
    [
      "Operator.RaftRemovePeerByAddress",
      async (args) => {
        const address = args.text("Address");
        return remove(cluster, args.text("Token"), (peer) => peer.address === address, `address ${goQuote(address)}`);
      },
    ],
    [
      "Operator.TransferLeader",
      async (args) => {
        await cluster.transferLeadership(args.text("ID") || undefined, { token: args.text("Token") });
        return { Success: true };
      },
    ],
  ];
}

/**
 * Requests a leadership transfer. With "", the leader chooses its successor. Consul has this only
 * in gRPC (plugins/grpc). Servers forward the request with this method, also to other datacenters.
 */
export function transferLeaderCall(id: NodeId | undefined): Call<void> {
  return writeCall("Operator.TransferLeader", { ID: id ?? "" }, () => undefined);
}

/** Requests the current Raft configuration. */
export const raftServersCall: Call<readonly RaftPeer[]> = readCall(
  "Operator.RaftGetConfiguration",
  {},
  (reply) => decodeConfiguration(new Fields(reply)).servers,
);

/** Requests the removal of a server from the Raft configuration. */
export function removeServerCall(id: NodeId): Call<void> {
  return writeCall("Operator.RaftRemovePeerByID", { Address: "", ID: id }, () => undefined);
}

async function remove(cluster: ClusterApi, token: string, wanted: (peer: RaftPeer) => boolean, named: string): Promise<Struct> {
  const peer = (await cluster.raftServers({ consistency: "default", token })).find(wanted);
  if (peer === undefined) throw rejected(`${named} was not found in the Raft configuration`);
  await cluster.removeRaftServer(peer.id, { token });
  return {};
}
