/** Turns drafts into the records that are stored. Throws `rejected` with Consul's texts. */

import { rejected } from "../../../core/base/errors/errors.ts";
import { isPrimaryDatacenter } from "../../../core/config/acl.ts";
import { formatDuration } from "../../../core/formats/go/duration.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { type AgentConfig, inTurns, unreachable, uuid } from "../../../core/interfaces/plugin/mod.ts";
import type { ServerContext } from "../../../core/interfaces/plugin/rpc.ts";
import { defaultTokenNameFormat, namePatterns } from "../../../core/state/acl/names.ts";
import { checkNewRules } from "../../../core/state/acl/rules.ts";
import type { AclRecordInput } from "../../../core/state/acl/structs.ts";
import type { TaggedAclRecord, UnindexedAclRecord } from "../../../core/state/catalog/model/acl-records.ts";
import { validateUuid } from "../../../core/state/catalog/model/uuid.ts";
import { withContentHash } from "../../shared/acl-tokens.ts";
import type { Authenticator } from "../login/login.ts";
import { type AclRecordDependencies, builtInPolicies, findRecord } from "../records.ts";
import { storesTokenNames } from "../token-names.ts";
import { allowedCharactersMessage, normalizeRuleSources } from "./sources.ts";
import { tokenFromDraft, validateTokenTtl } from "./tokens.ts";

export interface DraftDependencies extends AclRecordDependencies {
  readonly config: Pick<AgentConfig, "acl" | "datacenter">;
  readonly raft: Pick<ServerContext["raft"], "commonFormat">;
  /** Loads the code at its first use. */
  readonly logins: () => Promise<Authenticator>;
}

/**
 * Reads the catalog only before its first `await`, so the record matches the state at the time of
 * the call.
 */
export async function recordFromDraft(options: DraftDependencies, draft: AclRecordInput): Promise<TaggedAclRecord> {
  switch (draft.table) {
    case "tokens":
      return { table: draft.table, record: tokenFromDraft(options, draft) };
    case "policies":
      return { table: draft.table, record: await checkedPolicy(options, draft.record) };
    case "roles":
      return { table: draft.table, record: checkedRole(options, draft.record) };
    case "authMethods":
      return { table: draft.table, record: await checkedMethod(options, draft.record) };
    case "bindingRules":
      return { table: draft.table, record: await checkedRule(options, draft.record) };
    default:
      return unreachable(draft);
  }
}

async function checkedPolicy(
  options: AclRecordDependencies,
  draft: UnindexedAclRecord<"policies">,
): Promise<UnindexedAclRecord<"policies">> {
  checkName("Policy", draft.name);
  const before = replacedBy(options, "policies", "Policy", draft);
  const builtIn = builtInPolicies.get(draft.id);
  if (/^builtin\//i.test(draft.name) && draft.name !== builtIn?.name)
    throw rejected("Invalid Policy: invalid Name. Names cannot be prefixed with 'builtin/'");
  if (builtIn !== undefined) {
    if (draft.datacenters.length > 0)
      throw rejected(`Changing the Datacenters of the builtin ${builtIn.name} policy is not permitted`);
    if (draft.rules !== before?.rules)
      throw rejected(`Changing the Rules for the builtin ${builtIn.name} policy is not permitted`);
  }
  if (draft.rules !== before?.rules) await inTurns(options.clock, checkNewRules(draft.rules));
  return withContentHash(options.crypto, { ...draft, id: before?.id ?? uuid(options.crypto) });
}

function checkedRole(options: AclRecordDependencies, draft: UnindexedAclRecord<"roles">): UnindexedAclRecord<"roles"> {
  checkName("Role", draft.name);
  const before = replacedBy(options, "roles", "Role", draft);
  const id = before?.id ?? uuid(options.crypto);
  return withContentHash(options.crypto, {
    ...draft,
    id,
    ...normalizeRuleSources(options, draft, { noun: "role", isLocal: false, before }),
  });
}

async function checkedMethod(
  options: DraftDependencies,
  draft: UnindexedAclRecord<"authMethods">,
): Promise<UnindexedAclRecord<"authMethods">> {
  checkName("Auth Method", draft.id);
  const type = findRecord(options, "authMethods", draft.id)?.type ?? draft.type;
  if (draft.type !== "" && draft.type !== type) throw rejected("the Type field of an Auth Method is immutable");
  const error = draft.tokenTtlMax === 0 ? undefined : validateTokenTtl(draft.tokenTtlMax);
  if (error !== undefined) throw rejected(`MaxTokenTTL ${formatDuration(draft.tokenTtlMax)} ${error}`);
  if (!["", "local", "global"].includes(draft.tokenLocality))
    throw rejected("Invalid Auth Method: TokenLocality should be one of 'local' or 'global'");
  if (draft.tokenLocality === "global" && !isPrimaryDatacenter(options.config))
    throw rejected("Invalid Auth Method: TokenLocality 'global' can only be used in the primary datacenter");
  const { tokenNameFormat: givenFormat = "", ...fields } = draft;
  const tokenNameFormat = givenFormat.trim() || defaultTokenNameFormat;
  const storesFormat = tokenNameFormat !== defaultTokenNameFormat || storesTokenNames(options.raft);
  const method = { ...fields, type, tokenTtlMax: Math.floor(draft.tokenTtlMax), ...(storesFormat && { tokenNameFormat }) };
  await (await options.logins()).checkMethod(method);
  return method;
}

async function checkedRule(
  options: DraftDependencies,
  draft: UnindexedAclRecord<"bindingRules">,
): Promise<UnindexedAclRecord<"bindingRules">> {
  const before = replacedBy(options, "bindingRules", "Binding Rule", draft);
  const authMethod = before?.authMethod ?? draft.authMethod;
  if (draft.authMethod !== "" && draft.authMethod !== authMethod)
    throw rejected("the AuthMethod field of an Binding Rule is immutable");
  if (authMethod === "") throw rejected("Invalid Binding Rule: no AuthMethod is set");
  const method = findRecord(options, "authMethods", authMethod);
  if (method === undefined) throw rejected(`cannot find auth method with name ${goQuote(authMethod)}`);
  const rule = { ...draft, authMethod, id: before?.id ?? uuid(options.crypto) };
  (await options.logins()).checkRule(rule, method);
  return rule;
}

function checkName(noun: keyof typeof namePatterns, name: string): void {
  if (name === "") throw rejected(`Invalid ${noun}: no Name is set`);
  if (!namePatterns[noun].test(name)) throw rejected(`Invalid ${noun}: invalid Name. ${allowedCharactersMessage}`);
}

/** The record that a draft with an ID replaces. Undefined for a draft without one. */
function replacedBy<Table extends "policies" | "roles" | "bindingRules">(
  options: AclRecordDependencies,
  table: Table,
  noun: string,
  { id }: { readonly id: string },
) {
  if (id === "") return undefined;
  if (validateUuid(id) !== undefined) throw rejected(`${noun} ID invalid UUID`);
  const before = findRecord(options, table, id);
  if (before === undefined) throw rejected(`cannot find ${noun.toLowerCase()} ${id}`);
  return before;
}
