/** Both sides of `consul operator raft transfer-leader` at a client agent. */
import {
  type AclApi,
  type ClusterApi,
  demandAll,
  permissionsTo,
  rejected,
  type WriteOptions,
} from "../../core/agent/internal.ts";
import { callOnce, type Dialer } from "./client.ts";
import { framed, type Method, ok, tokenHeader } from "./grpc.ts";
import { transferLeaderRequest, transferLeaderResponse } from "./messages.ts";
import { decodeMessage, encodeMessage } from "./protobuf.ts";

export const transferLeaderPath = "/hashicorp.consul.internal.operator.OperatorService/TransferLeader";

export function transferLeaderMethod(acl: AclApi, cluster: Pick<ClusterApi, "transferLeadership">): Method {
  return async (call) => {
    const id = decodeMessage(transferLeaderRequest, call.request).text("ID");
    const token = call.header(tokenHeader);
    await demandAll(acl, token, permissionsTo.operate);
    await cluster.transferLeadership(id || undefined, { token });
    await call.send(framed(encodeMessage(transferLeaderResponse, { Success: true })));
    return ok;
  };
}

export async function askForTransfer(dialer: Dialer, id: string | undefined, where: WriteOptions): Promise<void> {
  const answer = await callOnce(dialer, transferLeaderPath, encodeMessage(transferLeaderRequest, { ID: id ?? "" }), where);
  if (!decodeMessage(transferLeaderResponse, answer).flag("Success")) throw rejected("The leadership transfer failed");
}
