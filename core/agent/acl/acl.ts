/** The two forms of `AclApi`: for callers on the server port, and for those of the agent itself. */

import type { Millis } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { AclApi, AgentTokensApi } from "../../interfaces/api/acl.ts";
import type { Clock, Crypto } from "../../ports/mod.ts";
import { finish } from "../../scheduling/limits/steps.ts";
import type { Caller } from "../../state/acl/acl.ts";
import type { Rule } from "../../state/acl/authorizer.ts";
import { compileAuthorizer } from "../../state/acl/compile.ts";
import { permissionDeniedError } from "../../state/acl/denial.ts";
import type { DenialLog } from "../../state/acl/denials.ts";
import { type Resolver, secretOrAnonymous } from "./resolver.ts";
import { isSameSecret } from "./secret-map.ts";

/** A stream notices within this time that the recovery token was replaced. */
const recoveryCheckPeriod: Millis = 1000;

/** A caller without a secret is anonymous, whatever tokens the agent has. */
export function aclFromResolver(resolver: Resolver, denials: DenialLog): AclApi {
  return {
    resolve: (secret, cancel) => resolver.resolve(secretOrAnonymous(secret), cancel),
    resolveNow: (secret) => resolver.resolveNow(secretOrAnonymous(secret)),
    watch: (caller, onChange) => resolver.watch(caller, onChange),
    denied: (accessor) => denials.of(accessor),
    demand({ authorizer, accessor }, permission) {
      const { resource, action, name, isStored } = permission;
      if (authorizer.decide(permission).isAllowed) return;
      if (isStored && !authorizer.allows(resource, "read", name)) throw permissionDeniedError(accessor, { resource, action });
      denials.note(accessor, permission);
      throw permissionDeniedError(accessor, permission);
    },
  };
}

export interface AgentAclOptions {
  readonly clock: Clock;
  readonly crypto: Crypto;
  readonly config: Pick<AgentConfig, "nodeName">;
  readonly tokens: Pick<AgentTokensApi, "get">;
}

/** Adds the agent's default token and its recovery token to the `AclApi` of its role. */
export function withDefaultAndRecoveryTokens(acl: AclApi, { clock, crypto, config, tokens }: AgentAclOptions): AclApi {
  const rules: readonly Rule[] = [
    { resource: "agent", name: config.nodeName, isPrefix: false, level: "write" },
    { resource: "node", name: "", isPrefix: true, level: "read" },
  ];
  const authorizer = finish(compileAuthorizer(crypto, rules, "deny"));
  const recovery: Caller = { accessor: `agent-recovery:${config.nodeName}`, authorizer, grants: undefined };
  return {
    demand: acl.demand,
    denied: acl.denied,
    resolve(given, cancel) {
      const secret = given || tokens.get("default");
      return isRecoveryToken(tokens, secret) ? Promise.resolve(recovery) : acl.resolve(secret, cancel);
    },
    resolveNow(given) {
      const secret = given || tokens.get("default");
      return isRecoveryToken(tokens, secret) ? recovery : acl.resolveNow(secret);
    },
    watch(caller, onChange) {
      if (caller !== recovery) return acl.watch(caller, onChange);
      const secret = tokens.get("recovery");
      const check = (): void => {
        if (isRecoveryToken(tokens, secret)) timer = clock.after(recoveryCheckPeriod, check);
        else onChange();
      };
      let timer = clock.after(recoveryCheckPeriod, check);
      return () => timer.cancel();
    },
  };
}

export function isRecoveryToken(tokens: Pick<AgentTokensApi, "get">, secret: string): boolean {
  return secret !== "" && isSameSecret(secret, tokens.get("recovery"));
}
