/** /v1/agent/token/: replaces one of the agent's own tokens. */
import type { AgentTokenKind } from "../../../core/config/acl.ts";
import { string, struct } from "../../../core/go/json-decode.ts";
import { goQuote } from "../../../core/go/text.ts";
import { agentWrite } from "../access.ts";
import { readBody, textOf } from "../bodies.ts";
import type { ApiContext } from "../context.ts";
import type { Route } from "../extension.ts";
import { emptyReply, HttpError } from "../reply.ts";

/** The names of all versions of Consul. */
const kinds: ReadonlyMap<string, AgentTokenKind> = new Map([
  ["default", "default"],
  ["acl_token", "default"],
  ["agent", "agent"],
  ["acl_agent_token", "agent"],
  ["agent_recovery", "recovery"],
  ["agent_master", "recovery"],
  ["acl_agent_master_token", "recovery"],
  ["replication", "replication"],
  ["acl_replication_token", "replication"],
  ["config_file_service_registration", "registration"],
  ["dns", "dns"],
]);

const agentToken = struct("api.AgentToken", { Token: string });

export function agentTokenRoute({ agent, logger }: ApiContext): Route {
  return {
    path: "/v1/agent/token/",
    methods: ["PUT"],
    needs: agentWrite,
    async handle(request) {
      if (!agent.config.acl.isEnabled) throw new HttpError(401, "ACL support disabled");
      const body = await readBody(request, agentToken, { unknownFields: "refuse" });
      const kind = kinds.get(request.rest);
      if (kind === undefined) throw new HttpError(404, `Token ${goQuote(request.rest)} is unknown`);
      await agent.tokens.set(kind, textOf(body["Token"]));
      logger.log("info", "Updated agent's ACL token", { token: request.rest });
      return emptyReply();
    },
  };
}
