/** Evaluates the queries of ACLs. The answers hold secrets and expired tokens. */

import { unreachable } from "../../../base/errors/errors.ts";
import { finish, rowsBetweenPauses, type Steps } from "../../../scheduling/limits/steps.ts";
import type {
  AclListQueryKind,
  AclQuery,
  AclQueryResults,
  PolicyOrRoleLink,
  RoleRecord,
  TokenRecord,
  TokenWithRolesAndPolicies,
} from "../model/acl-records.ts";
import { type DeferredEvaluation, type Evaluation, nonZeroIndex, type QueryOf, type Topic } from "../model/queries.ts";
import { type AclTables, tokenExpiryIndexPrefix } from "../tables/acl-tables.ts";
import { caseInsensitiveKey, type Table } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";
import { grantTopics, topics } from "../tables/watch.ts";

/** Fewer than in other tables, because one record may have half a megabyte. */
const shortRecordsMax = 32;
/** The IDs that are looked up in one turn. */
const lookedUpMax = 4096;
/** Among so few links, a search for duplicates costs less than a set. */
const searchedLinksMax = 16;

const ofPolicies = [topics.acl("policies")];
const ofRoles = [topics.acl("roles"), ...ofPolicies];
const ofMethods = [topics.acl("authMethods")];
const ofRules = [topics.acl("bindingRules")];

/** An answer also changes with the records that it links to. */
const topicsOf: Readonly<Record<AclQuery["kind"], readonly Topic[]>> = {
  aclToken: grantTopics,
  aclTokens: grantTopics,
  aclPolicy: ofPolicies,
  aclPolicies: ofPolicies,
  aclRole: ofRoles,
  aclRoles: ofRoles,
  aclAuthMethod: ofMethods,
  aclAuthMethods: ofMethods,
  aclBindingRule: ofRules,
  aclBindingRules: ofRules,
  aclGrants: grantTopics,
  aclExpiring: grantTopics,
  aclResetIndex: [topics.aclBootstrap],
  aclIsRevoked: grantTopics,
};

export function evaluateAcl(tables: Tables, query: AclQuery): Evaluation<AclQueryResults[AclQuery["kind"]]> {
  const { index, watchTopics, invalidationTopics } = headOf(tables, query);
  return { index, watchTopics, invalidationTopics, result: resultOf(tables, query) };
}

function headOf(tables: Tables, query: AclQuery) {
  const watchTopics = topicsOf[query.kind];
  return { index: nonZeroIndex(tables.maxIndex(...watchTopics)), watchTopics, invalidationTopics: [] };
}

function resultOf(tables: Tables, query: AclQuery): AclQueryResults[AclQuery["kind"]] {
  const { acl } = tables;
  switch (query.kind) {
    case "aclToken": {
      const token = acl.tokens.get(caseInsensitiveKey(query.id));
      return token && linkedToken(acl, token);
    }
    case "aclTokens":
    case "aclPolicies":
    case "aclRoles":
    case "aclAuthMethods":
    case "aclBindingRules":
      return finish(list(acl, query));
    case "aclPolicy":
      return find(acl.policies, query);
    case "aclRole": {
      const role = find(acl.roles, query);
      return role && linkedRole(acl, role);
    }
    case "aclAuthMethod":
      return acl.authMethods.get(caseInsensitiveKey(query.id));
    case "aclBindingRule":
      return acl.bindingRules.get(caseInsensitiveKey(query.id));
    case "aclGrants": {
      const token = find(acl.tokens, query);
      return token && grantsOf(acl, token);
    }
    case "aclExpiring": {
      const found: TokenRecord[] = [];
      acl.tokens.scanBy(
        "expiry",
        tokenExpiryIndexPrefix(query.isLocal),
        (token) => found.push(linkedToken(acl, token)) < query.rowsMax,
      );
      return found;
    }
    case "aclResetIndex":
      return tables.maxIndex(topics.aclBootstrap);
    case "aclIsRevoked":
      return tables.indexOf(topics.aclRevoked(query.secretHash)) !== undefined;
    default:
      return unreachable(query);
  }
}

function find<Row, Index extends string>(
  table: Table<Row, Index>,
  { by, value }: { readonly by: "id" | NoInfer<Index>; readonly value: string },
): Row | undefined {
  return by === "id" ? table.get(caseInsensitiveKey(value)) : table.by(by, caseInsensitiveKey(value))[0];
}

/** A long list is made and rendered in turns. */
export function isAclListLong({ acl }: Tables, { kind }: QueryOf<AclListQueryKind>): boolean {
  const lists = {
    aclTokens: acl.tokens,
    aclPolicies: acl.policies,
    aclRoles: acl.roles,
    aclAuthMethods: acl.authMethods,
    aclBindingRules: acl.bindingRules,
  };
  return lists[kind].size > shortRecordsMax;
}

/** `tables` must be frozen. */
export function longAclList(
  tables: Tables,
  query: QueryOf<AclListQueryKind>,
): DeferredEvaluation<AclQueryResults[AclListQueryKind]> {
  return { ...headOf(tables, query), result: list(tables.acl, query) };
}

function* list(acl: AclTables, query: QueryOf<AclListQueryKind>): Steps<AclQueryResults[AclListQueryKind]> {
  switch (query.kind) {
    case "aclTokens":
      return yield* linkedRows(
        candidates(acl, query),
        (token) => linkedToken(acl, token),
        (token) => isListed(token, query),
      );
    case "aclRoles":
      return yield* linkedRows(
        acl.roles.rows(),
        (role) => linkedRole(acl, role),
        (role) => selects(query.policy, role.policies),
      );
    case "aclPolicies":
      return acl.policies.rows();
    case "aclAuthMethods":
      return acl.authMethods.rows();
    case "aclBindingRules":
      return query.authMethod ? acl.bindingRules.by("authMethod", caseInsensitiveKey(query.authMethod)) : acl.bindingRules.rows();
    default:
      return unreachable(query);
  }
}

function candidates({ tokens }: AclTables, { ids, idPrefix, authMethod }: QueryOf<"aclTokens">): readonly TokenRecord[] {
  if (authMethod) return tokens.by("authMethod", caseInsensitiveKey(authMethod));
  if (idPrefix) return tokens.withKeyPrefix(caseInsensitiveKey(idPrefix));
  if (ids === undefined || ids.length > lookedUpMax) return tokens.rows();
  return [...new Set(ids.map((id) => caseInsensitiveKey(id)))].sort().flatMap((key) => tokens.get(key) ?? []);
}

function isListed(token: TokenRecord, { policy, role, service, isLocal = token.isLocal }: QueryOf<"aclTokens">): boolean {
  if (service && !hasServiceIdentity(token, service.toLowerCase())) return false;
  return token.isLocal === isLocal && selects(policy, token.policies) && selects(role, token.roles);
}

/** The templated policy "builtin/service" is another way to write a service identity. */
function hasServiceIdentity({ serviceIdentities, templatedPolicies }: TokenRecord, service: string): boolean {
  return (
    serviceIdentities.some((identity) => identity.service === service) ||
    templatedPolicies.some(({ template, name }) => template === "builtin/service" && name.toLowerCase() === service)
  );
}

/** A row may have a thousand links, so each link counts as a row. */
function* linkedRows<Row extends RoleRecord | TokenRecord>(
  rows: readonly Row[],
  link: (row: Row) => Row,
  matches: (row: Row) => boolean,
): Steps<Row[]> {
  const found: Row[] = [];
  let work = 0;
  for (const row of rows) {
    const linked = link(row);
    if (matches(linked)) found.push(linked);

    work += 1 + row.policies.length + ("roles" in row ? row.roles.length : 0);
    if (work < rowsBetweenPauses) continue;
    work = 0;
    yield;
  }
  return found;
}

function selects(wanted: string | undefined, links: readonly PolicyOrRoleLink[]): boolean {
  return !wanted || links.some(({ id }) => caseInsensitiveKey(id) === caseInsensitiveKey(wanted));
}

function grantsOf(acl: AclTables, token: TokenRecord): TokenWithRolesAndPolicies {
  const roles = targets(acl.roles, token.roles).map((role) => linkedRole(acl, role));
  const own = targets(acl.policies, token.policies);
  const inherited = roles.flatMap((role) => targets(acl.policies, role.policies));
  return {
    token: { ...token, policies: own.map(linkTo), roles: roles.map(linkTo) },
    roles,
    policies: inherited.length === 0 ? own : [...new Set([...own, ...inherited])],
  };
}

function linkedToken(acl: AclTables, token: TokenRecord): TokenRecord {
  return { ...token, policies: currentLinks(acl.policies, token.policies), roles: currentLinks(acl.roles, token.roles) };
}

function linkedRole(acl: AclTables, role: RoleRecord): RoleRecord {
  return { ...role, policies: currentLinks(acl.policies, role.policies) };
}

function currentLinks<Row extends PolicyOrRoleLink>(table: Table<Row, "name">, links: readonly PolicyOrRoleLink[]) {
  return links.length === 0 ? links : targets(table, links).map(linkTo);
}

/** The records that still exist, each once. */
function targets<Row>(table: Table<Row, "name">, links: readonly PolicyOrRoleLink[]): readonly Row[] {
  const found = links.map(({ id }) => table.get(caseInsensitiveKey(id)));
  if (found.length > searchedLinksMax) return [...new Set(found)].filter((row) => row !== undefined);
  return found.filter((row, at): row is Row => row !== undefined && found.indexOf(row) === at);
}

function linkTo({ id, name }: PolicyOrRoleLink): PolicyOrRoleLink {
  return { id, name };
}
