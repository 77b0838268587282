/** Names the targets of ACL writes for the audit log. */
import { type AclTable, type AuditDetails, type AuditTarget, shortId } from "../../core/agent/internal.ts";
import type { AclRequest } from "./requests.ts";

const kinds: Readonly<Record<AclTable, string>> = {
  tokens: "token",
  policies: "policy",
  roles: "role",
  authMethods: "auth-method",
  bindingRules: "binding-rule",
};

/** The part of a stored record that identifies it. */
interface Named {
  readonly id: string;
  readonly name?: string;
}

/** Adds the targets of a request to `audit`, if auditing is on. Settles as `performed` does. */
export async function auditAclRequest<Result>(
  audit: AuditDetails | undefined,
  request: AclRequest,
  performed: Promise<Result>,
): Promise<Result> {
  let result: Result | undefined;
  try {
    result = await performed;
    return result;
  } finally {
    audit?.targets.push(...targetsOf(request, result as Named | undefined));
  }
}

/**
 * An accessor ID is complete only if it comes from a stored token, because people send a secret in
 * its place by mistake. The legacy API names tokens only by their secrets, so it has no targets.
 */
function targetsOf(request: AclRequest, stored: Named | undefined): readonly AuditTarget[] {
  const newToken = (): AuditTarget[] => (stored === undefined ? [] : [{ kind: "token", name: stored.id, action: "set" }]);
  switch (request.kind) {
    case "put": {
      const { id, name }: Named = stored ?? { ...request.record, id: shortId(request.record.id) };
      return [{ kind: kinds[request.table], name: name || id, action: "set" }];
    }
    case "delete":
      return [
        { kind: kinds[request.table], name: request.table === "tokens" ? shortId(request.id) : request.id, action: "delete" },
      ];
    case "clone":
      return [{ kind: "token", name: shortId(request.id), action: "clone" }, ...newToken()];
    case "login":
      return [{ kind: "auth-method", name: request.authMethod, action: "login" }, ...newToken()];
    case "bootstrap":
      return newToken();
    default:
      return [];
  }
}
