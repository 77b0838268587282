/** Explains the decisions about one token, and finds the rules that it lacks. */

import { goQuoteWhole } from "../../core/formats/go/text.ts";
import type { Permission, Steps } from "../../core/interfaces/plugin/mod.ts";
import { visitAll } from "../../core/scheduling/limits/steps.ts";
import { anonymousToken, type Caller } from "../../core/state/acl/acl.ts";
import { isNamedResource, normalizeResourceName, type Rule } from "../../core/state/acl/authorizer.ts";
import { mergeRules, ruleKeyOf, withImpliedIntentions } from "../../core/state/acl/compile.ts";
import { appliesInDatacenter, ruleSourcesOf, type TokenRuleSource, tokenRulesInDatacenter } from "../../core/state/acl/grants.ts";
import { permits } from "../../core/state/acl/rule-index.ts";
import { type AclDecisionExplanation, authorizationRequestOf, type PolicySuggestion } from "./authorization.ts";

const notesMax = 20;
/** Added to a prefix, this gives a name that has no rule of its own. */
const unnamed = "\uffff";
const aclWriteNote = 'With acl = "write", the token can give itself every other right.';
const anonymousNote = "Everybody has the permissions of the anonymous token. Give programs and agents their own tokens instead.";

/** The rules of one token, in the forms that an explanation needs. */
interface TokenRules {
  /** The policies and identities that count in this datacenter. */
  readonly localSources: readonly TokenRuleSource[];
  /** Those that count only in other datacenters. */
  readonly remoteSources: readonly TokenRuleSource[];
  /** The merged rules as they were written, by their `ruleKeyOf`. */
  readonly written: ReadonlyMap<string, Rule>;
  /** The merged rules, and the intention rules that the service rules imply. */
  readonly effective: readonly Rule[];
}

function* tokenRulesOf({ grants }: Caller, datacenter: string): Steps<TokenRules> {
  if (grants === undefined) return { localSources: [], remoteSources: [], written: new Map(), effective: [] };

  const rules = yield* tokenRulesInDatacenter(grants, datacenter);
  const merged = yield* mergeRules(rules);
  const written = new Map<string, Rule>();
  yield* visitAll(merged, (rule) => written.set(ruleKeyOf(rule), rule));

  const intentionRules = yield* withImpliedIntentions(merged);
  const otherRules = merged.filter(({ resource }) => resource !== "intention");
  const sources = yield* ruleSourcesOf(grants);
  return {
    localSources: sources.filter((source) => appliesInDatacenter(source, datacenter)),
    remoteSources: sources.filter((source) => !appliesInDatacenter(source, datacenter)),
    written,
    effective: otherRules.concat(intentionRules),
  };
}

/** Its methods are generators, because a token can have too many rules for one turn. */
export class AclExplainer {
  readonly #subject: Caller;
  readonly #rules: TokenRules;

  private constructor(subject: Caller, rules: TokenRules) {
    this.#subject = subject;
    this.#rules = rules;
  }

  static *about(subject: Caller, datacenter: string): Steps<AclExplainer> {
    const rules = yield* tokenRulesOf(subject, datacenter);
    return new AclExplainer(subject, rules);
  }

  /** Names the rule that decides about `permission`, and after a denial the rules to add. */
  *explain(permission: Permission): Steps<AclDecisionExplanation> {
    const { isAllowed, rule } = this.#subject.authorizer.decide(permission);
    const decision = { AccessorID: this.#subject.accessor, ...authorizationRequestOf(permission), Allow: isAllowed };

    const [parseError] = this.#parseErrorNotes();
    if (parseError !== undefined) return { ...decision, Reason: parseError, Rule: "", Sources: [], WouldAllow: "", Notes: [] };

    const reason = rule === undefined ? defaultReason(permission, isAllowed) : ruleReason(permission, rule);
    const origin = yield* this.#originOf(rule);
    const explained = { ...decision, Reason: reason, ...origin };
    if (isAllowed) return { ...explained, WouldAllow: "", Notes: [] };

    const missing = this.#missingRules(permission);
    const wouldAllow = yield* this.#formatRules(missing);
    const denyNotes = yield* this.#denyRuleNotes(missing);
    return { ...explained, WouldAllow: wouldAllow, Notes: [...denyNotes, ...this.#otherDatacenterNotes(permission)] };
  }

  /** The least-privilege rules that allow all of `denied`. No name is widened to a prefix. */
  *suggest(denied: readonly Permission[]): Steps<PolicySuggestion> {
    const { accessor, authorizer } = this.#subject;
    const stillDenied = withoutDuplicates(denied).filter((permission) => !authorizer.decide(permission).isAllowed);

    const missing: Rule[][] = [];
    for (const permission of stillDenied) {
      missing.push(this.#missingRules(permission));
      yield;
    }

    const merged = yield* mergeRules(missing.flat());
    const rules = this.#withoutRedundantRules(merged);
    const text = yield* this.#formatRules(rules);
    const notes = yield* this.#suggestionNotes(rules);
    return { AccessorID: accessor, Rules: text, Denied: stillDenied.map(authorizationRequestOf), Notes: notes };
  }

  /** The text of the rule that has decided, and the policies and identities that contain it. */
  *#originOf(rule: Rule | undefined): Steps<Pick<AclDecisionExplanation, "Rule" | "Sources">> {
    const written = rule && this.#asWritten(rule);
    if (written === undefined) return { Rule: "", Sources: [] };

    const text = yield* this.#formatRules([written]);
    const sources = this.#sourcesOf(written).map(({ kind, name, role }) => ({ Kind: kind, Name: name, Role: role }));
    return { Rule: text, Sources: sources };
  }

  /**
   * The rules to add. Write access to a prefix must also override each weaker rule under that
   * prefix.
   */
  #missingRules(permission: Permission): Rule[] {
    const { resource, action, name = "" } = permission;
    const level = action === "write-prefix" ? "write" : action;
    if (!coversManyNames(permission)) return [{ resource, name, isPrefix: false, level }];

    const tree: Rule = { resource, name: action === "write-prefix" ? name : "", isPrefix: true, level };
    if (level !== "write") return [tree];

    const weaker = this.#rules.effective.filter((rule) => covers(tree, rule) && !permits(rule, level));
    return [tree, ...weaker.map((rule) => ({ ...rule, level }))];
  }

  /** A rule under a writable prefix is needed only to override a rule that the token has. */
  #withoutRedundantRules(rules: readonly Rule[]): Rule[] {
    const trees = rules.filter(isWritablePrefix);
    return rules.filter((rule) => {
      const overrides = this.#asWritten(rule) !== undefined;
      return overrides || !trees.some((tree) => tree !== rule && covers(tree, rule));
    });
  }

  *#suggestionNotes(rules: readonly Rule[]): Steps<string[]> {
    let notes = this.#parseErrorNotes();
    if (notes.length === 0) notes = yield* this.#denyRuleNotes(rules);

    if (rules.some(({ resource, level }) => resource === "acl" && level === "write")) notes.push(aclWriteNote);
    if (rules.length > 0 && this.#subject.accessor === anonymousToken.accessor) notes.push(anonymousNote);
    return notes;
  }

  /** Names the token's "deny" rules that would win over the missing rules. */
  *#denyRuleNotes(missing: readonly Rule[]): Steps<string[]> {
    const notes: string[] = [];
    const wantedRules = yield* mergeRules(missing);
    for (const wanted of wantedRules) {
      yield;
      const conflicting = this.#rules.written.get(ruleKeyOf(wanted));
      if (conflicting?.level !== "deny") continue;

      const text = yield* this.#formatRules([conflicting]);
      const holders = this.#sourcesOf(conflicting).map(sourceText).join(" and ");
      notes.push(`Remove ${text} from ${holders} first: "deny" wins over every other rule for the same name.`);
      if (notes.length === notesMax) break;
    }
    return notes;
  }

  #otherDatacenterNotes({ resource, action, name = "" }: Permission): string[] {
    return this.#rules.remoteSources
      .filter(({ rules }) => rules?.some((rule) => covers(rule, { resource, name }) && permits(rule, action)))
      .slice(0, notesMax)
      .map((source) => `The ${sourceText(source)} has a rule for this, but counts only in ${source.datacenters.join(", ")}.`);
  }

  #parseErrorNotes(): string[] {
    return this.#rules.localSources
      .filter(({ rules }) => rules === undefined)
      .map(
        (source) =>
          `The ${sourceText(source)} cannot be parsed, so the token may do nothing. Update its rules to see the mistake.`,
      );
  }

  /**
   * Finds a rule as it was written. An implied intention rule comes from the rule for its service.
   */
  #asWritten(rule: Rule): Rule | undefined {
    const written = this.#rules.written.get(ruleKeyOf(rule));
    if (written !== undefined || rule.resource !== "intention") return written;
    return this.#rules.written.get(ruleKeyOf({ ...rule, resource: "service" }));
  }

  #sourcesOf(written: Rule): readonly TokenRuleSource[] {
    const isSame = (rule: Rule): boolean => rule.level === written.level && ruleKeyOf(rule) === ruleKeyOf(written);
    return this.#rules.localSources.filter(({ rules }) => rules?.some(isSame));
  }

  /**
   * Formats rules as HCL. One block covers both a service and its intentions, so a block that
   * changes one of the two must preserve the access to the other.
   */
  *#formatRules(rules: readonly Rule[]): Steps<string> {
    const stated = new Set(rules.map(ruleKeyOf));
    const lacks = (rule: Rule): boolean => !stated.has(ruleKeyOf(rule));

    const completed = [...rules];
    for (const rule of rules) {
      if (rule.resource === "intention") {
        const service: Rule = { ...rule, resource: "service" };
        if (lacks(service)) completed.push(this.#withCurrentLevel(service, rules));
      }
      if (rule.resource === "service") {
        const intention: Rule = { ...rule, resource: "intention", level: "write" };
        if (lacks(intention) && this.#wouldLoseWrite(intention, rules)) completed.push(intention);
      }
    }

    const merged = yield* mergeRules(completed);
    return rulesText(merged);
  }

  /** A block must have a level for its service. This one keeps the access that the token has. */
  #withCurrentLevel(service: Rule, added: readonly Rule[]): Rule {
    const written = this.#asWritten(service);
    if (written !== undefined) return written;
    return { ...service, level: this.#mayWrite(service, added) ? "write" : "read" };
  }

  /** A new block for a service implies read access to its intentions, which hides a wider rule. */
  #wouldLoseWrite(intention: Rule, added: readonly Rule[]): boolean {
    return this.#asWritten(intention) === undefined && this.#mayWrite(intention, added);
  }

  /** Whether the token may write what `subject` names, already or by a prefix in `added`. */
  #mayWrite(subject: Rule, added: readonly Rule[]): boolean {
    if (added.some((rule) => isWritablePrefix(rule) && covers(rule, subject))) return true;

    const standsForMany = subject.isPrefix || subject.name === "*";
    const name = standsForMany ? subject.name + unnamed : subject.name;
    return this.#subject.authorizer.allows(subject.resource, "write", name);
  }
}

function withoutDuplicates(permissions: readonly Permission[]): Permission[] {
  const byRequest = new Map(permissions.map((permission) => [JSON.stringify(authorizationRequestOf(permission)), permission]));
  return [...byRequest.values()];
}

function isWritablePrefix({ isPrefix, level }: Rule): boolean {
  return isPrefix && level === "write";
}

function coversManyNames({ resource, action, name }: Permission): boolean {
  return action === "write-prefix" || (resource === "intention" && name === "*");
}

function covers(rule: Rule, { resource, name }: Pick<Rule, "resource" | "name">): boolean {
  const requested = normalizeResourceName(resource, name);
  const ruled = normalizeResourceName(resource, rule.name);
  return rule.resource === resource && (rule.isPrefix ? requested.startsWith(ruled) : requested === ruled);
}

function sourceText({ kind, name, role }: TokenRuleSource): string {
  const source = `${kind.replace("-", " ")} "${name}"`;
  return role === "" ? source : `${source} of role "${role}"`;
}

function defaultReason({ resource }: Permission, isAllowed: boolean): string {
  if (resource === "acl") return 'No rule matches, and the default policy never allows "acl".';
  return `No rule matches, and the default policy is "${isAllowed ? "allow" : "deny"}".`;
}

function ruleReason(permission: Permission, rule: Rule): string {
  const effect = effectText(permission, rule);
  if (permission.name === undefined) return `The rule for "${rule.resource}" ${effect}.`;
  if (coversManyNames(permission)) return `A rule that applies to some or all of these names ${effect}.`;
  if (rule.isPrefix) return `The rule with the longest matching prefix ${effect}.`;
  return `The rule for exactly this name ${effect}.`;
}

function effectText({ action }: Permission, rule: Rule): string {
  if (rule.level === "deny") return "denies";
  return permits(rule, action) ? `gives "${rule.level}"` : `gives only "${rule.level}"`;
}

/** One line for each merged rule. A rule about intentions joins that of its service. */
export function rulesText(rules: readonly Rule[]): string {
  const levels = new Map(rules.map((rule) => [ruleKeyOf(rule), rule.level]));

  function lineOf(rule: Rule): string {
    const { resource, name, isPrefix, level } = rule;
    if (!isNamedResource(resource)) return `${resource} = "${level}"`;

    const keyword = isPrefix ? `${resource}_prefix` : resource;
    const attributes = [`policy = "${level}"`];
    const intentions = resource === "service" ? levels.get(ruleKeyOf({ ...rule, resource: "intention" })) : undefined;
    if (intentions !== undefined) attributes.push(`intentions = "${intentions}"`);
    return `${keyword} ${hclQuote(name)} { ${attributes.join(" ")} }`;
  }

  const withOwnLine = rules.filter(({ resource }) => resource !== "intention");
  return withOwnLine.map(lineOf).join("\n");
}

/** HCL takes everything from "${" on literally, even a closing quote. So that is escaped, too. */
export function hclQuote(text: string): string {
  return goQuoteWhole(text).replaceAll("${", "\\u0024{");
}
