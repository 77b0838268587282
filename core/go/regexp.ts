/**
 * Go's regular expressions, for untrusted patterns: a match takes time linear in the
 * text.
 *
 * JavaScript's own engine tries one way through a pattern after the other. For `(a+)+$` and thirty
 * letters that takes minutes. This engine follows all ways at once, as Go's does.
 *
 *   pattern ──regexp-parser.ts──► tree ──regexp-program.ts──► program
 *                                  └──regexp-literals.ts──► texts that a match must contain
 *
 *   test(text)   does it contain such a text? ──yes──► the program runs over it (regexp-automaton.ts)
 *
 * Linear is not short: patterns, texts and their lengths multiply. So a test spends the steps of a
 * {@link StepBudget}, which all tests of a request share.
 *
 * The npm package re2js 2.10 is a port of Go's engine. It is not used, for these reasons:
 *
 *                                            re2js       here
 *   `a{1000}` written a hundred times        1600 ms     refused      the agent is blocked meanwhile
 *   compiling a common pattern               30-95 µs    5-17 µs      each filtered request compiles
 *   1,000 service names                      0.1 ms      0.02-1 ms
 *   cases recorded from Consul               53 of 55    all          tests/cases/go/regex.txt
 *   minified                                 150 kB      10 kB
 *
 * For 80,000 generated patterns and 11 texts both engines gave the same results.
 */
import type { StepBudget } from "../types/budget.ts";
import { Automaton } from "./regexp-automaton.ts";
import { findGroups } from "./regexp-groups.ts";
import { type RequiredLiterals, requiredLiteralsOf } from "./regexp-literals.ts";
import { parseRegex, type RegexSyntaxTree } from "./regexp-parser.ts";
import { compileProgram, type Instruction } from "./regexp-program.ts";

export interface LinearRegex {
  /**
   * Whether the pattern matches somewhere in `text`. Throws the error of `budget` when that is
   * spent.
   */
  test(text: string, budget?: StepBudget): boolean;
}

/**
 * `error` is Go's whole text: "error parsing regexp: missing closing ): `(`". `size` is the number
 * of instructions, to which the time and memory of compiling are proportional.
 */
export function compileRegex(
  source: string,
): { readonly regex: LinearRegex; readonly size: number } | { readonly error: string } {
  const compiled = compile(source, false);
  if ("error" in compiled) return compiled;
  return { regex: new Compiled(compiled.program, requiredLiteralsOf(compiled.pattern)), size: compiled.program.length };
}

/** See {@link findGroups}. */
export type GroupFinder = (text: string, budget?: StepBudget) => ReadonlyMap<number, string>;

/** Compiles for Go's FindStringSubmatch. `error` is as in {@link compileRegex}. */
export function compileGroupFinder(source: string): GroupFinder | { readonly error: string } {
  const compiled = compile(source, true);
  return "error" in compiled ? compiled : (text, budget) => findGroups(compiled.program, text, budget);
}

function compile(
  source: string,
  marksGroups: boolean,
): { readonly pattern: RegexSyntaxTree; readonly program: readonly Instruction[] } | { readonly error: string } {
  const parsed = parseRegex(source, marksGroups);
  if ("error" in parsed) return parsed;
  const program = compileProgram(parsed.pattern);
  if (program === undefined) return { error: `error parsing regexp: expression too large: \`${source.slice(0, 100)}\`` };
  return { ...parsed, program };
}

/** The engine's own search compares about as many characters at once. */
const searchedPerStep = 8;

class Compiled implements LinearRegex {
  readonly #program: readonly Instruction[];
  readonly #literals: RequiredLiterals | undefined;
  #automaton: Automaton | undefined;

  constructor(program: readonly Instruction[], literals: RequiredLiterals | undefined) {
    this.#program = program;
    this.#literals = literals;
  }

  test(text: string, budget?: StepBudget): boolean {
    const literals = this.#literals;
    if (literals !== undefined) {
      budget?.spend(literals.anyOf.length * (1 + text.length / searchedPerStep));
      if (!literals.anyOf.some((literal) => text.includes(literal))) return false;
      if (literals.isExact) return true;
    }
    this.#automaton ??= new Automaton(this.#program);
    return this.#automaton.test(text, budget);
  }
}
