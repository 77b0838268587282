/** Turns drafts into the records that are stored. Throws `rejected` with Consul's texts. */
import { namePatterns } from "../../acl/names.ts";
import { checkNewRules } from "../../acl/rules.ts";
import type { AclDraft } from "../../acl/structs.ts";
import type { AclFields, AclRow } from "../../catalog/acl-records.ts";
import { idFault } from "../../catalog/uuid.ts";
import { isPrimary } from "../../config/acl.ts";
import type { AgentConfig } from "../../config/config.ts";
import { refused } from "../../endpoints/method.ts";
import { formatDuration } from "../../go/duration.ts";
import { goQuote } from "../../go/text.ts";
import { uuid } from "../../ports/mod.ts";
import { inTurns } from "../../time/turns.ts";
import { unreachable } from "../../types/errors.ts";
import type { Logins } from "../login/login.ts";
import { hashed } from "../../acl/tokens.ts";
import { builtInPolicies, find, type Ground } from "./records.ts";
import { allowedCharacters, checkedSources } from "./sources.ts";
import { checkedToken, ttlFault } from "./tokens.ts";

export interface DraftGround extends Ground {
  readonly config: Pick<AgentConfig, "acl" | "datacenter">;
  /** Loads the code at its first use. */
  readonly logins: () => Promise<Logins>;
}

/** Reads the catalog only before it first waits, so the record fits the state at the call. */
export async function checkedDraft(ground: DraftGround, draft: AclDraft): Promise<AclRow> {
  switch (draft.table) {
    case "tokens":
      return { table: draft.table, record: checkedToken(ground, draft) };
    case "policies":
      return { table: draft.table, record: await checkedPolicy(ground, draft.record) };
    case "roles":
      return { table: draft.table, record: checkedRole(ground, draft.record) };
    case "authMethods":
      return { table: draft.table, record: await checkedMethod(ground, draft.record) };
    case "bindingRules":
      return { table: draft.table, record: await checkedRule(ground, draft.record) };
    default:
      return unreachable(draft);
  }
}

async function checkedPolicy(ground: Ground, given: AclFields<"policies">): Promise<AclFields<"policies">> {
  checkName("Policy", given.name);
  const before = replacedBy(ground, "policies", "Policy", given);
  const builtIn = builtInPolicies.get(given.id);
  if (/^builtin\//i.test(given.name) && given.name !== builtIn?.name)
    throw refused("Invalid Policy: invalid Name. Names cannot be prefixed with 'builtin/'");
  if (builtIn !== undefined) {
    if (given.datacenters.length > 0)
      throw refused(`Changing the Datacenters of the builtin ${builtIn.name} policy is not permitted`);
    if (given.rules !== before?.rules)
      throw refused(`Changing the Rules for the builtin ${builtIn.name} policy is not permitted`);
  }
  await inTurns(ground.clock, checkNewRules(given.rules));
  return hashed(ground.crypto, { ...given, id: before?.id ?? uuid(ground.crypto) });
}

function checkedRole(ground: Ground, given: AclFields<"roles">): AclFields<"roles"> {
  checkName("Role", given.name);
  const id = replacedBy(ground, "roles", "Role", given)?.id ?? uuid(ground.crypto);
  return hashed(ground.crypto, { ...given, id, ...checkedSources(ground, given, { noun: "role", isLocal: false }) });
}

async function checkedMethod(ground: DraftGround, given: AclFields<"authMethods">): Promise<AclFields<"authMethods">> {
  checkName("Auth Method", given.id);
  const type = find(ground, "authMethods", given.id)?.type ?? given.type;
  if (given.type !== "" && given.type !== type) throw refused("the Type field of an Auth Method is immutable");
  const fault = given.tokenTtlMax === 0 ? undefined : ttlFault(given.tokenTtlMax);
  if (fault !== undefined) throw refused(`MaxTokenTTL ${formatDuration(given.tokenTtlMax)} ${fault}`);
  if (!["", "local", "global"].includes(given.tokenLocality))
    throw refused("Invalid Auth Method: TokenLocality should be one of 'local' or 'global'");
  if (given.tokenLocality === "global" && !isPrimary(ground.config))
    throw refused("Invalid Auth Method: TokenLocality 'global' can only be used in the primary datacenter");
  const method = { ...given, type, tokenTtlMax: Math.floor(given.tokenTtlMax) };
  await (await ground.logins()).checkMethod(method);
  return method;
}

async function checkedRule(ground: DraftGround, given: AclFields<"bindingRules">): Promise<AclFields<"bindingRules">> {
  const before = replacedBy(ground, "bindingRules", "Binding Rule", given);
  const authMethod = before?.authMethod ?? given.authMethod;
  if (given.authMethod !== "" && given.authMethod !== authMethod)
    throw refused("the AuthMethod field of an Binding Rule is immutable");
  if (authMethod === "") throw refused("Invalid Binding Rule: no AuthMethod is set");
  const method = find(ground, "authMethods", authMethod);
  if (method === undefined) throw refused(`cannot find auth method with name ${goQuote(authMethod)}`);
  const rule = { ...given, authMethod, id: before?.id ?? uuid(ground.crypto) };
  (await ground.logins()).checkRule(rule, method);
  return rule;
}

function checkName(noun: keyof typeof namePatterns, name: string): void {
  if (name === "") throw refused(`Invalid ${noun}: no Name is set`);
  if (!namePatterns[noun].test(name)) throw refused(`Invalid ${noun}: invalid Name. ${allowedCharacters}`);
}

/** The record that a draft with an ID replaces. Undefined for a draft without one. */
function replacedBy<Table extends "policies" | "roles" | "bindingRules">(
  ground: Ground,
  table: Table,
  noun: string,
  { id }: { readonly id: string },
) {
  if (id === "") return undefined;
  if (idFault(id) !== undefined) throw refused(`${noun} ID invalid UUID`);
  const before = find(ground, table, id);
  if (before === undefined) throw refused(`cannot find ${noun.toLowerCase()} ${id}`);
  return before;
}
