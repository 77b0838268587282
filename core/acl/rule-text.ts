/** Writes rules as HCL, for people to read and to paste into a policy. */
import { goQuote } from "../go/text.ts";
import { hasNames, type Rule } from "./authorizer.ts";
import { subjectOf } from "./compile.ts";

/** One line for each merged rule. A rule about intentions joins that of its service. */
export function rulesText(rules: readonly Rule[]): string {
  const levels = new Map(rules.map((rule) => [subjectOf(rule), rule.level]));
  const lineOf = (rule: Rule): string => {
    const { resource, name, isPrefix, level } = rule;
    if (!hasNames(resource)) return `${resource} = "${level}"`;
    const intentions = resource === "service" ? levels.get(subjectOf({ ...rule, resource: "intention" })) : undefined;
    return `${resource}${isPrefix ? "_prefix" : ""} ${hclQuote(name)} { policy = "${level}"${intentions ? ` intentions = "${intentions}"` : ""} }`;
  };
  return rules
    .filter(({ resource }) => resource !== "intention")
    .map(lineOf)
    .join("\n");
}

/** HCL takes everything from "${" on literally, even a closing quote. So that is escaped, too. */
export function hclQuote(text: string): string {
  return goQuote(text).replaceAll("${", "\\u0024{");
}
