/** The way of a request to the administration of ACLs, and of its result back. */
import type { AclRequest } from "../../../core/api/acl-admin.ts";
import { type Blocking, waitOf } from "../../../core/api/store.ts";
import { jsonInOrder } from "../../../core/go/json-write.ts";
import type { LogIndex } from "../../../core/types/ids.ts";
import type { Json } from "../../../core/types/json.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest } from "../extension.ts";
import { isPretty, writeOptions } from "../query.ts";
import { jsonReply } from "../reply.ts";
import { metaHeaders } from "../shared.ts";

export function perform<Request extends AclRequest>({ agent }: ApiContext, request: HttpRequest, asked: Request) {
  return agent.aclAdmin.perform(asked, writeOptions(request, agent));
}

export function reply({ agent }: ApiContext, request: HttpRequest, body: Json, headers: readonly string[] = []): HttpReply {
  return jsonReply(jsonInOrder(body), isPretty(request, agent), 200, headers);
}

/** The field `blocking` of a request that may wait. */
export function waitingOf({ agent }: ApiContext, blocking: Blocking | undefined) {
  return blocking && { blocking: { minIndex: blocking.minIndex, wait: waitOf(agent.config, blocking.wait) } };
}

export function headersAt(index: LogIndex): readonly string[] {
  return metaHeaders({ index, knownLeader: true, lastContact: 0 });
}
