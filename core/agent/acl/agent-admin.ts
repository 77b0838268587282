/** The administration of ACLs for callers inside an agent: its plugins, and so its HTTP API. */
import { unknownToken } from "../../acl/denial.ts";
import type { AgentTokensApi } from "../../api/acl.ts";
import type { AclAdminApi, AclRequest } from "../../api/acl-admin.ts";
import { isRecovery } from "../guard/acl.ts";

const withoutToken: ReadonlySet<AclRequest["kind"]> = new Set(["bootstrap", "login", "replication"]);

/** Fills in the default token, and keeps the recovery secret inside the agent. */
export function agentAdmin(admin: AclAdminApi, tokens: AgentTokensApi): AclAdminApi {
  return {
    async perform(request, options) {
      // A stranger must not end the default token, on which all other callers depend.
      const given = options?.token || (request.kind === "logout" ? "" : tokens.get("default"));
      const token = withoutToken.has(request.kind) ? "" : given;
      if (isRecovery(tokens, token)) throw unknownToken();
      return admin.perform(request, { ...options, token });
    },
  };
}
