/**
 * Keeps a deleted token from being created again out of `acl.tokens.initial_management`.
 *
 * The catalog keeps the hash of such a secret for good. It cannot do that for every token, because
 * programs such as Vault delete millions of them.
 */

import type { AgentConfig } from "../../core/interfaces/plugin/mod.ts";
import { hashSecret } from "../../core/state/acl/secrets.ts";
import type { TokenRecord } from "../../core/state/catalog/model/acl-records.ts";
import type { Command, CommandResult } from "../../core/state/catalog/model/commands.ts";
import type { AclRecordDependencies } from "./records.ts";

interface RevocationOptions extends AclRecordDependencies {
  readonly config: Pick<AgentConfig, "acl">;
}

export const initialTokenDescription = "Initial Management Token";
/** The second one is that of Consul before 1.11. */
const initialTokenDescriptions: ReadonlySet<string> = new Set([initialTokenDescription, "Master Token"]);

export function isSecretRevoked({ catalog, crypto }: AclRecordDependencies, secret: string): boolean {
  return catalog.evaluate<"aclIsRevoked">({ kind: "aclIsRevoked", secretHash: hashSecret(crypto, secret) }).result;
}

/** Call this before deleting `tokens`, so that no leader finds one missing but not revoked. */
export async function revokeConfiguredSecrets(
  options: RevocationOptions,
  log: { write(command: Command): Promise<CommandResult> },
  tokens: readonly TokenRecord[],
): Promise<void> {
  for (const token of tokens.filter((token) => mayBeConfigured(options, token)))
    await log.write({ kind: "aclRevoke", secretHash: token.secretHash });
}

/** Other servers may have another secret in their configuration, or this one may have none. */
function mayBeConfigured({ catalog, config, crypto }: RevocationOptions, token: TokenRecord): boolean {
  return (
    token.secretHash === hashSecret(crypto, config.acl.initialManagement) ||
    token.createIndex === catalog.evaluate<"aclResetIndex">({ kind: "aclResetIndex" }).result ||
    initialTokenDescriptions.has(token.description)
  );
}
