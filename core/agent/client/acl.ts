/** The access control of a client, which asks its servers. */
import { type AclApi, withoutAcls } from "../../api/acl.ts";
import type { AclAdminApi } from "../../api/acl-admin.ts";
import type { RoleOptions } from "../role.ts";
import { aclCall } from "../../endpoints/acl.ts";
import { fetchGrants } from "../../endpoints/acl-resolve.ts";
import { roleAcl } from "../guard/acl.ts";
import { RemoteResolver } from "../guard/remote-resolver.ts";
import type { ClientStore } from "./store.ts";

export function clientAcl({ runtime, config, denials }: RoleOptions, store: ClientStore): AclApi {
  if (!config.acl.isEnabled) return withoutAcls;
  const fetch = (secret: string) => fetchGrants((call, options) => store.call(call, options), secret, config.datacenter);
  return roleAcl(new RemoteResolver({ ...runtime, config, fetch }), denials);
}

export function clientAclAdmin({ denials }: RoleOptions, store: ClientStore): AclAdminApi {
  return {
    perform(request, where) {
      // Servers know nothing of the denials at this agent's own endpoints.
      const own = request.kind === "suggest" && { denied: [...denials.of(request.accessor), ...request.denied] };
      return store.call(aclCall<typeof request>({ ...request, ...own }, where?.token), where);
    },
  };
}
