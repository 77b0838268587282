/** The permissions of callers, and the tokens with which the agent itself calls. */

import type { Cancel } from "../../base/types/cancel.ts";
import type { AgentTokenKind } from "../../config/acl.ts";
import { abortWith, CancelSource } from "../../scheduling/time/cancel-source.ts";
import { type Caller, unrestrictedCaller } from "../../state/acl/acl.ts";
import type { Permission } from "../../state/acl/authorizer.ts";

export interface AclApi {
  /**
   * Resolves a secret to its caller. Undefined and "" stand for the agent's default token, or else
   * the anonymous token. Rejects with `permission-denied` if the token is unknown or cannot be
   * checked.
   */
  resolve(secret: string | undefined, cancel?: Cancel): Promise<Caller>;
  /** Like `resolve`, but synchronous, and never throws. If it returns undefined, use `resolve`. */
  resolveNow(secret: string | undefined): Caller | undefined;
  /** Throws `permission-denied` unless the caller has the permission, and remembers the denial. */
  demand(caller: Caller, permission: Permission): void;
  /** The permissions that this agent has denied to a token in the last hour, the oldest first. */
  denied(accessor: string): readonly Permission[];
  /**
   * Calls `onChange` once, in a later turn, when the token becomes invalid or its `access.id`
   * changes. Requests that block or stream must then resolve it again. The returned function stops
   * the watch.
   */
  watch(caller: Caller, onChange: () => void): () => void;
}

/** An agent whose ACLs are off ignores secrets. */
export const disabledAclApi: AclApi = {
  resolve: () => Promise.resolve(unrestrictedCaller),
  resolveNow: () => unrestrictedCaller,
  demand: () => {},
  denied: () => [],
  watch: () => () => {},
};

/** Runs `wait`, and cancels it when the request is cancelled or the caller's permissions change. */
export async function untilPermissionsChange(
  acl: AclApi,
  request: { readonly cancel?: Cancel },
  caller: Caller,
  wait: (cancel: CancelSource) => Promise<void>,
): Promise<void> {
  const source = new CancelSource();
  const abort = abortWith(request.cancel, source);
  const unwatch = acl.watch(caller, abort);
  try {
    await wait(source);
  } finally {
    unwatch();
    request.cancel?.removeEventListener("abort", abort);
  }
}

/** The ACL tokens that the agent uses for its own requests, as `acl.tokens` configures them. */
export interface AgentTokensApi {
  /**
   * The secret to use now; "" if there is none. "agent", "dns" and "registration" fall back to
   * "default".
   */
  get(kind: AgentTokenKind): string;
  /**
   * Returns the secret to send to the servers: the given one, or else the default token. Throws
   * `permission-denied` for the recovery token, which never leaves the agent.
   */
  toSend(given: string | undefined): string;
  /** Overrides the configuration. "" clears the token. */
  set(kind: AgentTokenKind, secret: string): Promise<void>;
  /** Adopts a token issued to this agent. It is used for "agent" and "dns" unless those are set. */
  adopt(secret: string): void;
}
