/** Finds the records of a snapshot that exceed a limit which Consul does not have. */

import { AgentError } from "../../../core/base/errors/errors.ts";
import { JsonError, parseJson } from "../../../core/formats/go/json.ts";
import { compileRegex } from "../../../core/formats/go/regexp.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { finish } from "../../../core/scheduling/limits/steps.ts";
import {
  aclLinksMax,
  chainRevalidationStepsMax,
  configEntryJsonLimits,
  preparedQueriesPerSessionMax,
  tokenRulesCharactersMax,
} from "../../../core/scheduling/limits/work-limits.ts";
import { charactersOf } from "../../../core/state/acl/grants.ts";
import { recordRequiredBy } from "../../../core/state/acl/names.ts";
import { checkNewRules, parseRules } from "../../../core/state/acl/rules.ts";
import { type Expression, parseFilter } from "../../../core/state/catalog/filter/filter-parser.ts";
import type { AclRecordByTable, PolicyRecord, RoleRecord, TokenRecord } from "../../../core/state/catalog/model/acl-records.ts";
import type {
  ConfigEntryRecord,
  IntentionRecord,
  PreparedQueryRecord,
} from "../../../core/state/catalog/model/connect-records.ts";
import { validateQuerySize } from "../../../core/state/catalog/model/prepared-query-size.ts";
import { renderQueryTemplate } from "../../../core/state/catalog/model/prepared-query-template.ts";
import { caseInsensitiveKey } from "../../../core/state/catalog/tables/table.ts";
import type { ConfigEntry } from "../../../core/state/connect/config-entries.ts";
import type { ConfigEntryLookup } from "../../../core/state/connect/discovery-chain.ts";
import { compileChain, isChainLimitError } from "../../../core/state/connect/discovery-chain-compiler.ts";
import { normalizeAndValidateEntry } from "../../../core/state/connect/entry-rules.ts";
import { validateIntentionsSize } from "../../../core/state/connect/intention-limits.ts";
import { entryFromIntentions } from "../../../core/state/connect/service-intentions.ts";
import { keysMax, readPem } from "../../shared/jwt-signatures.ts";

/** The rows of the tables that have limits. */
export class LimitedRecords {
  readonly #rows = {
    policies: [] as PolicyRecord[],
    roles: [] as RoleRecord[],
    tokens: [] as TokenRecord[],
    authMethods: [] as AclRecordByTable["authMethods"][],
    bindingRules: [] as AclRecordByTable["bindingRules"][],
    configEntries: [] as ConfigEntryRecord[],
    intentions: [] as IntentionRecord[],
    preparedQueries: [] as PreparedQueryRecord[],
  };

  add(table: string, row: unknown): void {
    const rows: Readonly<Record<string, unknown[]>> = this.#rows;
    rows[table]?.push(row);
  }

  /** One line for each record: its name, what will not work, and why. */
  async excesses(): Promise<readonly string[]> {
    const { policies, roles, tokens, authMethods, bindingRules, configEntries, intentions, preparedQueries } = this.#rows;
    const entries = configEntries.map(({ entry }) => entry);
    return [
      ...ofPolicies(policies),
      ...ofTokens(tokens, roles, policies),
      ...ofLinks(tokens, roles),
      ...(await ofAuthMethods(authMethods)),
      ...ofBindingRules(bindingRules),
      ...ofBoundRecords(bindingRules, { policies, roles }),
      ...ofIntentions(intentions),
      ...ofEntries(entries),
      ...ofChains(entries),
      ...ofQueries(preparedQueries),
    ];
  }
}

function* ofPolicies(policies: readonly PolicyRecord[]): Generator<string> {
  for (const { name, rules } of policies) {
    const error = refusalOf(() => finish(parseRules(rules)));
    if (error !== undefined) yield `The tokens of the policy ${goQuote(name)} will be denied: ${error.message}`;

    const mistake = error === undefined ? refusalOf(() => finish(checkNewRules(rules))) : undefined;
    if (mistake !== undefined) yield `The policy ${goQuote(name)} cannot be written again as it is: ${mistake.message}`;
  }
}

function* ofTokens(
  tokens: readonly TokenRecord[],
  allRoles: readonly RoleRecord[],
  allPolicies: readonly PolicyRecord[],
): Generator<string> {
  const roleById = new Map(allRoles.map((role) => [role.id, role]));
  const policyById = new Map(allPolicies.map((policy) => [policy.id, policy]));
  for (const token of tokens) {
    const roles = token.roles.flatMap(({ id }) => roleById.get(id) ?? []);
    const links = [token, ...roles].flatMap((holder) => holder.policies);
    const policies = [...new Set(links.flatMap(({ id }) => policyById.get(id) ?? []))];
    if (charactersOf({ token, roles, policies }) > tokenRulesCharactersMax)
      yield `The token ${token.id} will be denied: its rules have more than ${tokenRulesCharactersMax} characters`;
  }
}

function* ofLinks(tokens: readonly TokenRecord[], roles: readonly RoleRecord[]): Generator<string> {
  for (const holder of [...tokens, ...roles]) {
    const isToken = "roles" in holder;
    const lists = [
      holder.policies,
      holder.serviceIdentities,
      holder.nodeIdentities,
      holder.templatedPolicies,
      isToken ? holder.roles : [],
    ];
    const subject = isToken ? `token ${holder.id}` : `role ${goQuote(holder.name)}`;
    if (lists.some(({ length }) => length > aclLinksMax))
      yield `The ${subject} can get no further links or identities of one kind: it has more than ${aclLinksMax}`;
  }
}

async function ofAuthMethods(methods: readonly AclRecordByTable["authMethods"][]): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const { id, config } of methods) {
    const subject = `The auth method ${goQuote(id)}`;
    // Consul ignores the case of the key, and takes a single text as a list of one.
    const [, value] = Object.entries(config).findLast(([key]) => key.toLowerCase() === "jwtvalidationpubkeys") ?? [];
    const pems = [value ?? []].flat();
    if (pems.length > keysMax) lines.push(`${subject} cannot be written again as it is: it has more than ${keysMax} keys`);

    for (const [at, pem] of pems.entries()) {
      const key = await readPem(String(pem), `JWTValidationPubKeys[${at}]`);
      if (key.problem !== undefined) lines.push(`${subject} will refuse logins that are signed with ${key.name}: ${key.problem}`);
    }
  }
  return lines;
}

function* ofBindingRules(rules: readonly AclRecordByTable["bindingRules"][]): Generator<string> {
  for (const { id, authMethod, selector } of rules) {
    if (selector === "") continue;
    const parsed = parseFilter(selector);
    const [error] = "error" in parsed ? [parsed.error] : patternErrors(parsed.expression);
    if (error !== undefined) yield `The binding rule ${id} of ${goQuote(authMethod)} will deny every login: ${error}`;
  }
}

function* ofBoundRecords(
  rules: readonly AclRecordByTable["bindingRules"][],
  records: Readonly<Record<"policies" | "roles", readonly { readonly name: string }[]>>,
): Generator<string> {
  const keysOf = (table: keyof typeof records) => records[table].map(({ name }) => caseInsensitiveKey(table, name));
  const existing = new Set([...keysOf("policies"), ...keysOf("roles")]);
  for (const rule of rules) {
    const required = recordRequiredBy(rule);
    if (required === undefined || existing.has(caseInsensitiveKey(required.table, required.name))) continue;
    yield `The binding rule ${rule.id} of ${goQuote(rule.authMethod)} will deny the logins that it matches: the ${rule.bindType} ${goQuote(required.name)} does not exist`;
  }
}

function patternErrors(expression: Expression): readonly string[] {
  if ("parts" in expression) return expression.parts.flatMap(patternErrors);
  if ("inner" in expression) return patternErrors(expression.inner);
  if (expression.operator !== "Matches" && expression.operator !== "Not Matches") return [];
  const compiled = compileRegex(expression.value ?? "");
  return "error" in compiled ? [compiled.error] : [];
}

function* ofIntentions(intentions: readonly IntentionRecord[]): Generator<string> {
  for (const [name, rows] of Map.groupBy(intentions, ({ destination }) => destination.name)) {
    const entry = entryFromIntentions(rows)?.entry;
    if (entry === undefined) continue;
    const error = validateIntentionsSize(entry);
    if (error !== undefined)
      yield `The intentions of ${goQuote(name)} will work and can be changed, but none can be added: ${error}`;
  }
}

function* ofEntries(entries: readonly ConfigEntry[]): Generator<string> {
  for (const entry of entries) {
    const error = refusalOf(() => {
      normalizeAndValidateEntry(entry);
      parseJson(JSON.stringify(entry), { extent: "first", limits: configEntryJsonLimits });
    });
    if (error !== undefined)
      yield `The ${entry.Kind} entry ${goQuote(entry.Name)} cannot be written again as it is: ${error.message}`;
  }
}

function* ofChains(entries: readonly ConfigEntry[]): Generator<string> {
  const byKey = new Map(entries.map((entry) => [caseInsensitiveKey(entry.Kind, entry.Name), entry]));
  const find: ConfigEntryLookup = (kind, name) =>
    byKey.get(caseInsensitiveKey(kind, name)) as ConfigEntry<typeof kind> | undefined;
  let steps = 0;
  for (const service of new Set(entries.filter(({ Kind }) => Kind.startsWith("service-")).map(({ Name }) => Name))) {
    const error = refusalOf(() => {
      steps += compileChain({ service, compileIn: "dc1", overrides: {} }, { find, trustDomain: "" }).steps;
    });
    if (isChainLimitError(error)) yield `Proxies will get no routes to ${goQuote(service)}: ${error.message}`;
  }
  if (steps > chainRevalidationStepsMax)
    yield "The protocol in proxy-defaults cannot be changed: it affects too many discovery chains to be checked at once";
}

function* ofQueries(queries: readonly PreparedQueryRecord[]): Generator<string> {
  for (const query of queries) {
    const subject = `The prepared query ${query.name === "" ? query.id : goQuote(query.name)}`;
    const failure = refusalOf(() => renderQueryTemplate(query, query.name));
    const excess = validateQuerySize(query);
    if (failure !== undefined) yield `${subject} will fail: ${failure.message}`;
    else if (excess !== undefined) yield `${subject} will work, but cannot be created again as it is: ${excess}`;
  }
  for (const [session, { length }] of Map.groupBy(queries, (query) => query.session))
    if (session !== "" && length > preparedQueriesPerSessionMax)
      yield `The session ${session} can get no further prepared queries: it has more than ${preparedQueriesPerSessionMax}`;
}

function refusalOf(check: () => unknown): Error | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (error instanceof AgentError || error instanceof JsonError) return error;
    throw error;
  }
}
