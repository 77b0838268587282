/**
 * Finds the ACL rules that restrict a token here, and that Consul would not enforce in the same
 * way. Moving such a snapshot to Consul could give the token more access.
 */

import { goQuote } from "../../../core/formats/go/text.ts";
import { finish } from "../../../core/scheduling/limits/steps.ts";
import { legacyTokenRules, parseStoredRules } from "../../../core/state/acl/grants.ts";
import { hasCapitalizedDeny } from "../../../core/state/acl/rules.ts";
import type { PolicyRecord, TokenRecord } from "../../../core/state/catalog/model/acl-records.ts";
import { CaseDependentRules } from "./case-rules.ts";

export class RulesLostInConsul {
  readonly #caseDependent = new CaseDependentRules();
  readonly #problems: string[] = [];

  add([table, row]: readonly [string, unknown]): void {
    if (table === "tokens") this.#addToken(row as TokenRecord);
    if (table === "policies") this.#addPolicy(row as PolicyRecord);
    // The identities of tokens and roles restrict nothing, and there can be millions of tokens.
    if (table !== "tokens" && table !== "roles") this.#caseDependent.add(table, row);
  }

  /** One line for each problem, with its remedy. */
  problems(): readonly string[] {
    // Even "read" is a restriction, below a prefix or a default policy that allows writing.
    const narrowed = this.#caseDependent.widened(({ level }) => level !== "write");
    return [...this.#problems, ...narrowed.map((line) => `${line}. Use one spelling for this name`)];
  }

  #addToken(token: TokenRecord): void {
    if (legacyTokenRules(token).trim() === "") return;
    this.#problems.push(`Consul 1.15 and later ignore the rules inside the legacy token ${token.id}. Move them into a policy`);
  }

  #addPolicy({ name, rules }: PolicyRecord): void {
    const isValid = finish(parseStoredRules(rules, "current")) !== undefined;
    if (!isValid || !finish(hasCapitalizedDeny(rules))) return;
    this.#problems.push(
      `The policy ${goQuote(name)} has a "deny" with capital letters, which other rules override in Consul. Write it in lower case`,
    );
  }
}
