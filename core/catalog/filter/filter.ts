/**
 * Filter expressions in Consul's language. They are checked against a table of selectors, and
 * compiled to a predicate.
 *
 *   compileFilter('Node.Meta.rack == r1 and Checks.Status != passing', checkedInstanceFields)
 *
 * If a selector passes through a list, one matching element is enough, even for a negated operator:
 * `Checks.Status != passing` is true when any check is not passing. A key that is missing from a
 * map is unequal to every value, and empty.
 */
import { goQuote } from "../../go/text.ts";
import { compileRegex } from "../../go/regexp.ts";
import type { Budget } from "../../types/budget.ts";
import { type AgentError, rejected, unreachable } from "../../types/errors.ts";
import type { Field, FieldTable } from "./filter-fields.ts";
import { type Expression, type Operator, parseFilter } from "./filter-parser.ts";
import { parseBool, parseInt64 } from "../../go/numbers.ts";

export type Predicate<Row> = (row: Row) => boolean;
type Match = Extract<Expression, { readonly kind: "match" }>;
type Test = (value: never) => boolean;

/**
 * Consul's servers put this before the error. Its agents, when they filter their own services and
 * checks, put nothing before the error about a bad selector.
 */
export const serverPrefix = "Failed to create boolean expression evaluator: ";

/** A longer filter has many comparisons. */
const shortFilterMax = 256;

/** Whether a filter may cost more than looking at the rows does. */
export function isCostly(expression = ""): boolean {
  return expression.length > shortFilterMax || expression.includes("matches");
}

/** The cost of comparing a field besides that of its characters, in steps. */
const stepsPerComparison = 4;
/** The cost of compiling an instruction of a regular expression. */
const stepsPerInstruction = 50;
/** The engine's own search compares about as many characters at once. */
const searchedPerStep = 8;

/**
 * Undefined for "", which filters nothing. Throws `rejected` with Consul's text. Compiling and the
 * predicate spend the steps of `budget`, and throw its error.
 */
export function compileFilter<Row>(expression: string, fields: FieldTable<Row>, budget: Budget): Predicate<Row> | undefined {
  if (expression === "") return undefined;
  const parsed = parseFilter(expression);
  if ("fault" in parsed) throw rejected(serverPrefix + parsed.fault);
  const matches = compile(parsed.expression, fields, budget);
  return (row) => {
    budget.begin();
    return matches(row);
  };
}

function compile<Row>(expression: Expression, fields: FieldTable<Row>, budget: Budget): Predicate<Row> {
  switch (expression.kind) {
    case "and": {
      const parts = expression.parts.map((part) => compile(part, fields, budget));
      return (row) => parts.every((part) => part(row));
    }
    case "or": {
      const parts = expression.parts.map((part) => compile(part, fields, budget));
      return (row) => parts.some((part) => part(row));
    }
    case "not": {
      const inner = compile(expression.inner, fields, budget);
      return (row) => !inner(row);
    }
    case "match":
      return compileMatch(expression, fields as FieldTable<never>, budget) as Predicate<Row>;
    default:
      return unreachable(expression);
  }
}

function compileMatch(match: Match, fields: FieldTable<never>, budget: Budget): Test {
  const path = resolve(match, fields);
  const target = path[path.length - 1] as Field<never>;
  const selector = goQuote(match.selector.join("."));
  if (!operatorsOf(target).includes(match.operator)) {
    throw rejected(`${serverPrefix}Invalid match operator ${goQuote(match.operator)} for selector ${selector}`);
  }
  const test = compileTest(match, target, {
    budget,
    coerce: (value, why) => rejected(`${serverPrefix}Failed to coerce value ${goQuote(value)} for selector ${selector}: ${why}`),
    pattern: (value, why) => rejected(`${serverPrefix}Failed to compile regular expression ${goQuote(value)}: ${why}`),
  });
  return follow(path, match, test);
}

/** The fields along the selector's path. */
function resolve(match: Match, fields: FieldTable<never>): readonly Field<never>[] {
  const path: Field<never>[] = [];
  let known: FieldTable<never> | undefined = fields;
  let element: Field<never> | undefined;
  match.selector.forEach((name, at) => {
    const field: Field<never> | undefined = known !== undefined && Object.hasOwn(known, name) ? known[name] : element;
    if (field === undefined)
      throw rejected(`${serverPrefix}Selector ${goQuote(match.selector.slice(0, at + 1).join("."))} is not valid`);
    path.push(field);
    known = field.kind === "record" || field.kind === "records" ? field.fields : undefined;
    element = field.kind === "map" ? field.element : undefined;
  });
  return path;
}

/** Makes a test of a row: it follows the path to the value, and tests the value. */
function follow(path: readonly Field<never>[], match: Match, test: Test): Test {
  let inner = test;
  for (let at = path.length - 1; at >= 0; at--) {
    const field = path[at] as Field<never>;
    const above = at === 0 ? undefined : path[at - 1];
    const next = inner;
    const read = (parent: never): boolean => {
      const value = field.get(parent) as never;
      if (field.kind === "records" && at < path.length - 1) return (value as readonly never[]).some((item) => next(item));
      return next(value);
    };
    inner = above?.kind === "map" ? throughKey(match.selector[at] as string, read, missing(match.operator, above)) : read;
  }
  return inner;
}

function throughKey(key: string, read: Test, otherwise: boolean): Test {
  return (map: Readonly<Record<string, unknown>> | undefined) =>
    map !== undefined && Object.hasOwn(map, key) ? read(map[key] as never) : otherwise;
}

/** The result of a match for a key that is missing from the map. */
function missing(operator: Operator, map: Extract<Field<never>, { kind: "map" }>): boolean {
  if (operator === "Matches") return map.matchesNeedsKey !== true;
  return operator !== "Equal" && operator !== "Is Not Empty" && operator !== "In";
}

function operatorsOf(field: Field<never>): readonly Operator[] {
  switch (field.kind) {
    case "text":
      return ["Equal", "Not Equal", "In", "Not In", "Matches", "Not Matches"];
    case "integer":
    case "flag":
      return ["Equal", "Not Equal"];
    case "texts":
    case "map":
      return ["In", "Not In", "Is Empty", "Is Not Empty"];
    case "records":
      return ["Is Empty", "Is Not Empty"];
    case "record":
      return [];
    default:
      return unreachable(field);
  }
}

/** The budget, and the errors for a value that does not fit its selector. */
interface TestOptions {
  readonly budget: Budget;
  readonly coerce: (value: string, why: string) => AgentError;
  readonly pattern: (value: string, why: string) => AgentError;
}

function compileTest(match: Match, field: Field<never>, options: TestOptions): Test {
  const wanted = match.value ?? "";
  const positive = positiveTest(match.operator, wanted, field, options);
  const { budget } = options;
  const isNegated = match.operator.includes("Not");
  return (value: never) => {
    budget.spend(stepsPerComparison);
    return positive(value) !== isNegated;
  };
}

function positiveTest(operator: Operator, wanted: string, field: Field<never>, options: TestOptions): Test {
  switch (operator) {
    case "Equal":
    case "Not Equal": {
      const expected =
        field.kind === "integer" ? toInteger(wanted, options) : field.kind === "flag" ? toFlag(wanted, options) : wanted;
      return (value: unknown) => value === expected;
    }
    case "In":
    case "Not In":
      if (field.kind === "map") return (value: object | undefined) => value !== undefined && Object.hasOwn(value, wanted);
      return (value: string | readonly string[]) => {
        options.budget.spend(value.length / searchedPerStep);
        return value.includes(wanted);
      };
    case "Is Empty":
    case "Is Not Empty":
      return (value: object | undefined) => value === undefined || Object.keys(value).length === 0;
    case "Matches":
    case "Not Matches": {
      const compiled = compileRegex(wanted);
      if ("fault" in compiled) throw options.pattern(wanted, compiled.fault);
      options.budget.spend(stepsPerInstruction * compiled.size);
      return (value: string) => compiled.regex.test(value, options.budget);
    }
    default:
      return unreachable(operator);
  }
}

function toFlag(value: string, options: TestOptions): boolean {
  const parsed = parseBool(value);
  if ("error" in parsed) throw options.coerce(value, parsed.error);
  return parsed.value;
}

function toInteger(value: string, options: TestOptions): number {
  const parsed = parseInt64(value, 0);
  if ("error" in parsed) throw options.coerce(value, parsed.error);
  return Number(parsed.value);
}
