/** Explains the decisions about one token, and finds the rules that it lacks. */
import { anonymousToken, type Caller } from "../../core/acl/acl.ts";
import { isNamedResource, normalizeResourceName, type Rule } from "../../core/acl/authorizer.ts";
import { mergeRules, ruleKeyOf, withImpliedIntentions } from "../../core/acl/compile.ts";
import { appliesInDatacenter, ruleSourcesOf, type TokenRuleSource, tokenRulesInDatacenter } from "../../core/acl/grants.ts";
import { permits } from "../../core/acl/rule-index.ts";
import { hclQuote } from "../../core/acl/translate.ts";
import { visitAll } from "../../core/limits/steps.ts";
import type { Permission, Steps } from "../../core/plugin/mod.ts";
import { type AclDecisionExplanation, authorizationRequestOf, type PolicySuggestion } from "./authorization.ts";

const notesMax = 20;
/** Added to a prefix, this gives a name that has no rule of its own. */
const unnamed = "\uffff";

export class AclExplainer {
  readonly #subject: Caller;
  readonly #counting: readonly TokenRuleSource[];
  readonly #remote: readonly TokenRuleSource[];
  /** The merged rules by their subject, as they were written. */
  readonly #written = new Map<string, Rule>();
  readonly #effective: readonly Rule[];

  private constructor(subject: Caller, datacenter: string, sources: readonly TokenRuleSource[], effective: readonly Rule[]) {
    this.#subject = subject;
    this.#counting = sources.filter((source) => appliesInDatacenter(source, datacenter));
    this.#remote = sources.filter((source) => !appliesInDatacenter(source, datacenter));
    this.#effective = effective;
  }

  static *about(subject: Caller, datacenter: string): Steps<AclExplainer> {
    const { grants } = subject;
    const merged = grants === undefined ? [] : yield* mergeRules(yield* tokenRulesInDatacenter(grants, datacenter));
    const effective = merged.filter(({ resource }) => resource !== "intention").concat(yield* withImpliedIntentions(merged));
    const advice = new AclExplainer(subject, datacenter, grants === undefined ? [] : yield* ruleSourcesOf(grants), effective);
    yield* visitAll(merged, (rule) => advice.#written.set(ruleKeyOf(rule), rule));
    return advice;
  }

  *explain(permission: Permission): Steps<AclDecisionExplanation> {
    const { isAllowed, rule } = this.#subject.authorizer.decide(permission);
    const decision = { AccessorID: this.#subject.accessor, ...authorizationRequestOf(permission), Allow: isAllowed };
    const [unreadable] = this.#unreadable();
    if (unreadable !== undefined) return { ...decision, Reason: unreadable, Rule: "", Sources: [], WouldAllow: "", Notes: [] };
    const written = rule && this.#asWritten(rule);
    const missing = isAllowed ? [] : this.#missing(permission);
    return {
      ...decision,
      Reason: rule === undefined ? defaultReason(permission, isAllowed) : ruleReason(permission, rule),
      Rule: written === undefined ? "" : yield* this.#text([written]),
      Sources: (written === undefined ? [] : this.#sourcesOf(written)).map(({ kind, name, role }) => ({
        Kind: kind,
        Name: name,
        Role: role,
      })),
      WouldAllow: yield* this.#text(missing),
      Notes: isAllowed ? [] : [...(yield* this.#obstacles(missing)), ...this.#misplaced(permission)],
    };
  }

  /** The least-privilege rules that allow all of `denied`. No name is widened to a prefix. */
  *suggest(denied: readonly Permission[]): Steps<PolicySuggestion> {
    const distinct = new Map(denied.map((permission) => [JSON.stringify(authorizationRequestOf(permission)), permission]));
    const open = [...distinct.values()].filter((permission) => !this.#subject.authorizer.decide(permission).isAllowed);
    const missing: Rule[][] = [];
    for (const permission of open) {
      missing.push(this.#missing(permission));
      yield;
    }
    const merged = yield* mergeRules(missing.flat());
    const trees = merged.filter(({ isPrefix, level }) => isPrefix && level === "write");
    const isImplied = (rule: Rule): boolean =>
      this.#asWritten(rule) === undefined && trees.some((tree) => tree !== rule && covers(tree, rule));
    const rules = merged.filter((rule) => !isImplied(rule));
    const unreadable = this.#unreadable();
    const Notes = unreadable.length > 0 ? unreadable : yield* this.#obstacles(rules);
    if (rules.some(({ resource, level }) => resource === "acl" && level === "write")) {
      Notes.push('With acl = "write", the token can give itself every other right.');
    }
    if (rules.length > 0 && this.#subject.accessor === anonymousToken.accessor) {
      Notes.push("Everybody has the permissions of the anonymous token. Give programs and agents their own tokens instead.");
    }
    return {
      AccessorID: this.#subject.accessor,
      Rules: yield* this.#text(rules),
      Denied: open.map(authorizationRequestOf),
      Notes,
    };
  }

  /** A whole tree also needs a rule against each weaker rule inside it. */
  #missing(permission: Permission): Rule[] {
    const { resource, action, name = "" } = permission;
    const level = action === "write-prefix" ? "write" : action;
    if (!isAboutTree(permission)) return [{ resource, name, isPrefix: false, level }];
    const tree: Rule = { resource, name: action === "write-prefix" ? name : "", isPrefix: true, level };
    const inside = level === "write" ? this.#effective.filter((rule) => covers(tree, rule) && !permits(rule, level)) : [];
    return [tree, ...inside.map((rule) => ({ ...rule, level }))];
  }

  *#obstacles(missing: readonly Rule[]): Steps<string[]> {
    const notes: string[] = [];
    for (const wanted of yield* mergeRules(missing)) {
      yield;
      const conflictingRule = this.#written.get(ruleKeyOf(wanted));
      if (conflictingRule?.level !== "deny") continue;
      const holders = this.#sourcesOf(conflictingRule).map(sourceText).join(" and ");
      notes.push(
        `Remove ${yield* this.#text([conflictingRule])} from ${holders} first: "deny" wins over every other rule for the same name.`,
      );
      if (notes.length === notesMax) break;
    }
    return notes;
  }

  #misplaced({ resource, action, name = "" }: Permission): string[] {
    return this.#remote
      .filter(({ rules }) => rules?.some((rule) => covers(rule, { resource, name }) && permits(rule, action)))
      .slice(0, notesMax)
      .map((source) => `The ${sourceText(source)} has a rule for this, but counts only in ${source.datacenters.join(", ")}.`);
  }

  #unreadable(): string[] {
    return this.#counting
      .filter(({ rules }) => rules === undefined)
      .map(
        (source) =>
          `The ${sourceText(source)} cannot be parsed, so the token may do nothing. Update its rules to see the mistake.`,
      );
  }

  /** An implied rule about intentions was written as one about its service. */
  #asWritten(rule: Rule): Rule | undefined {
    return (
      this.#written.get(ruleKeyOf(rule)) ??
      (rule.resource === "intention" ? this.#asWritten({ ...rule, resource: "service" }) : undefined)
    );
  }

  #sourcesOf(written: Rule): readonly TokenRuleSource[] {
    const isSame = (rule: Rule): boolean => rule.level === written.level && ruleKeyOf(rule) === ruleKeyOf(written);
    return this.#counting.filter(({ rules }) => rules?.some(isSame));
  }

  /** One block rules a service and its intentions, so a new block must keep its other half. */
  *#text(rules: readonly Rule[]): Steps<string> {
    const stated = new Set(rules.map(ruleKeyOf));
    const mayWrite = (half: Rule): boolean =>
      rules.some((rule) => rule.level === "write" && rule.isPrefix && covers(rule, half)) ||
      this.#subject.authorizer.allows(
        half.resource,
        "write",
        half.isPrefix || half.name === "*" ? half.name + unnamed : half.name,
      );
    const halves = rules.flatMap((rule): Rule[] => {
      if (rule.resource !== "service" && rule.resource !== "intention") return [];
      const half: Rule = { ...rule, resource: rule.resource === "service" ? "intention" : "service", level: "write" };
      if (stated.has(ruleKeyOf(half))) return [];
      const written = this.#asWritten(half);
      if (half.resource === "intention") return written === undefined && mayWrite(half) ? [half] : [];
      return [written ?? (mayWrite(half) ? half : { ...half, level: "read" })];
    });
    return rulesText(yield* mergeRules([...rules, ...halves]));
  }
}

function isAboutTree({ resource, action, name }: Permission): boolean {
  return action === "write-prefix" || (resource === "intention" && name === "*");
}

function covers(rule: Rule, { resource, name }: Pick<Rule, "resource" | "name">): boolean {
  const requested = normalizeResourceName(resource, name);
  const ruled = normalizeResourceName(resource, rule.name);
  return rule.resource === resource && (rule.isPrefix ? requested.startsWith(ruled) : requested === ruled);
}

function sourceText({ kind, name, role }: TokenRuleSource): string {
  return `${kind.replace("-", " ")} "${name}"${role === "" ? "" : ` of role "${role}"`}`;
}

function defaultReason({ resource }: Permission, isAllowed: boolean): string {
  if (resource === "acl") return 'No rule matches, and the default policy never allows "acl".';
  return `No rule matches, and the default policy is "${isAllowed ? "allow" : "deny"}".`;
}

function ruleReason(permission: Permission, rule: Rule): string {
  const effect = rule.level === "deny" ? "denies" : `gives ${permits(rule, permission.action) ? "" : "only "}"${rule.level}"`;
  if (permission.name === undefined) return `The rule for "${rule.resource}" ${effect}.`;
  if (isAboutTree(permission)) return `A rule that applies to some or all of these names ${effect}.`;
  return `The rule ${rule.isPrefix ? "with the longest matching prefix" : "for exactly this name"} ${effect}.`;
}

/** One line for each merged rule. A rule about intentions joins that of its service. */
export function rulesText(rules: readonly Rule[]): string {
  const levels = new Map(rules.map((rule) => [ruleKeyOf(rule), rule.level]));
  const lineOf = (rule: Rule): string => {
    const { resource, name, isPrefix, level } = rule;
    if (!isNamedResource(resource)) return `${resource} = "${level}"`;
    const intentions = resource === "service" ? levels.get(ruleKeyOf({ ...rule, resource: "intention" })) : undefined;
    return `${resource}${isPrefix ? "_prefix" : ""} ${hclQuote(name)} { policy = "${level}"${intentions ? ` intentions = "${intentions}"` : ""} }`;
  };
  return rules
    .filter(({ resource }) => resource !== "intention")
    .map(lineOf)
    .join("\n");
}
