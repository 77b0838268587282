/** /v1/operator/invites: the join codes of this datacenter. Consul does not have them. */
import type { InvitesApi } from "../../../core/api/invites.ts";
import { parseDuration } from "../../../core/go/duration.ts";
import { defaultTerms, type JoinCodeTerms } from "../../../core/catalog/join-code-records.ts";
import type { ApiContext } from "../context.ts";
import type { HttpRequest, Route } from "../extension.ts";
import { isPretty, writeOptions } from "../query.ts";
import { emptyReply, jsonReply, Refusal } from "../reply.ts";

export function inviteRoutes({ agent }: ApiContext): readonly Route[] {
  const invitesFor = ({ query }: HttpRequest): InvitesApi => {
    if (["", agent.config.datacenter].includes(query.get("dc"))) return agent.invites;
    throw new Refusal(400, "Only the agents of a datacenter manage its join codes. Ask one of them");
  };
  const create = async (request: HttpRequest) => {
    const { id, code, isEncrypted } = await invitesFor(request).create(readTerms(request), writeOptions(request, agent));
    return { ID: id, Code: code, Encrypted: isEncrypted };
  };
  return [
    {
      path: "/v1/operator/invites",
      methods: ["GET", "PUT"],
      async handle(request) {
        const answer =
          request.method === "PUT" ? await create(request) : await invitesFor(request).list(writeOptions(request, agent));
        return jsonReply(JSON.stringify(answer), isPretty(request, agent));
      },
    },
    {
      path: "/v1/operator/invites/",
      methods: ["DELETE"],
      async handle(request) {
        await invitesFor(request).revoke(request.rest, writeOptions(request, agent));
        return emptyReply();
      },
    },
  ];
}

function readTerms({ query }: HttpRequest): JoinCodeTerms {
  const ttl = parseDuration(query.get("ttl") || `${defaultTerms.ttl}ms`);
  if (ttl.kind === "invalid") throw new Refusal(400, `Invalid ttl: ${ttl.problem}`);
  return { ttl: ttl.millis, usesMax: Number(query.get("uses") || defaultTerms.usesMax) };
}
