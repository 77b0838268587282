/**
 * The program that a pattern becomes: instructions that say which characters may follow one
 * another.
 *
 *   a(b|c)*    0: a   1: fork 2, 7   2: fork 3, 5   3: b   4: go to 6   5: c   6: go to 1   7: match
 */
import type { Assertion, CodeSet, RegexSyntaxTree } from "./regexp-parser.ts";

/** Counted repetitions multiply: `(a{100}){100}` is refused. */
const instructionsMax = 4000;

export type Instruction =
  | { readonly kind: "set"; readonly set: CodeSet }
  | { readonly kind: "assert"; readonly at: Assertion }
  /**
   * Goes on at both instructions. Groups prefer `a` unless `isLazy`, and note the position in
   * `slot`.
   */
  | { readonly kind: "fork"; a: number; b: number; readonly isLazy?: boolean; readonly slot?: number }
  | { readonly kind: "match" };

/** Undefined when the program would grow too large. */
export function compileProgram(pattern: RegexSyntaxTree): readonly Instruction[] | undefined {
  const program: Instruction[] = [];
  if (!emit(pattern, program)) return undefined;
  program.push({ kind: "match" });
  return program;
}

/** False when the program grows too large. */
function emit(pattern: RegexSyntaxTree, program: Instruction[]): boolean {
  if (program.length > instructionsMax) return false;
  switch (pattern.kind) {
    case "set":
      program.push({ kind: "set", set: pattern.set });
      return true;
    case "assert":
      program.push({ kind: "assert", at: pattern.at });
      return true;
    case "mark":
      program.push({ kind: "fork", a: program.length + 1, b: program.length + 1, slot: pattern.slot });
      return true;
    case "sequence":
      return pattern.parts.every((part) => emit(part, program));
    case "choice":
      return emitChoice(pattern.parts, program);
    case "repeat":
      return emitRepeat(pattern, program);
  }
}

/** fork → first, jump to the end; fork → second … */
function emitChoice(parts: readonly RegexSyntaxTree[], program: Instruction[]): boolean {
  const jumps: { a: number; b: number }[] = [];
  for (const [at, part] of parts.entries()) {
    const last = at === parts.length - 1;
    const fork = { kind: "fork" as const, a: program.length + 1, b: 0 };
    if (!last) program.push(fork);
    if (!emit(part, program)) return false;
    if (last) break;
    const jump = { kind: "fork" as const, a: 0, b: 0 };
    program.push(jump);
    jumps.push(jump);
    fork.b = program.length;
  }
  for (const jump of jumps) jump.a = jump.b = program.length;
  return true;
}

function emitRepeat(
  { inner, min, max, isLazy }: Extract<RegexSyntaxTree, { readonly kind: "repeat" }>,
  program: Instruction[],
): boolean {
  for (let count = 0; count < min; count++) if (!emit(inner, program)) return false;
  if (max === Number.POSITIVE_INFINITY) {
    const fork = { kind: "fork" as const, a: program.length + 1, b: 0, isLazy };
    const start = program.length;
    program.push(fork);
    if (!emit(inner, program)) return false;
    program.push({ kind: "fork", a: start, b: start });
    fork.b = program.length;
    return true;
  }
  const forks: { b: number }[] = [];
  for (let count = min; count < max; count++) {
    const fork = { kind: "fork" as const, a: program.length + 1, b: 0, isLazy };
    program.push(fork);
    forks.push(fork);
    if (!emit(inner, program)) return false;
  }
  for (const fork of forks) fork.b = program.length;
  return true;
}
