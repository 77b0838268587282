/** Whether a character belongs to a set of a regular expression. */
import type { CodeSet } from "./regexp-parser.ts";

export function hasCodePoint(set: CodeSet, code: number): boolean {
  return (inside(set, code) || (set.folded && hasOtherCase(set, code))) !== set.negated;
}

/** The one character that a set consists of; undefined if it may be another one, too. */
export function singleCodePoint({ ranges, properties, negated, folded }: CodeSet): number | undefined {
  const [first] = ranges;
  if (first === undefined || ranges.length > 1 || properties.length > 0 || negated || first[0] !== first[1]) return undefined;
  const [code] = first;
  return folded && hasCases(code) ? undefined : code;
}

function hasCases(code: number): boolean {
  const character = String.fromCodePoint(code);
  return code >= 128 || character.toLowerCase() !== character.toUpperCase();
}

function hasOtherCase(set: CodeSet, code: number): boolean {
  if (code < 128) {
    const lower = code | 32;
    if (lower < 97 || lower > 122) return false;
    // The Kelvin sign is a K, and the long s an S.
    return inside(set, code ^ 32) || (lower === 107 && inside(set, 0x212a)) || (lower === 115 && inside(set, 0x17f));
  }
  // The dotless i has I as its upper case, but Unicode does not fold the two.
  if (code === 0x131) return false;
  const character = String.fromCodePoint(code);
  const [lower, upper] = [character.toLowerCase(), character.toUpperCase()];
  return [lower, upper, lower.toUpperCase(), upper.toLowerCase()].some((other) => {
    const otherCode = other.codePointAt(0) as number;
    return String.fromCodePoint(otherCode).length === other.length && inside(set, otherCode);
  });
}

function inside(set: CodeSet, code: number): boolean {
  for (const [low, high] of set.ranges) if (code >= low && code <= high) return true;
  if (set.properties.length === 0) return false;
  const character = String.fromCodePoint(code);
  return set.properties.some(({ test, negated }) => test.test(character) !== negated);
}
