/**
 * Compares our regular expressions with re2js, a port of Go's engine. The intended differences:
 *
 * - Our limits on the size of a pattern are lower.
 * - Like Go, and unlike re2js, we accept two groups with the same name and `[a[:]`, and reject
 *   `\p{Assigned}` and binary properties such as `\p{Emoji}`.
 * - Unlike both, we accept aliases such as `\p{Letter}` and `\p{Grek}`.
 * - With `(?i)`, we may miss the other cases of a rare letter in a class, such as `[ς]`, or of a
 *   letter whose uppercase form is several letters.
 */
import { RE2JS, RE2JSSyntaxException } from "re2js";
import { compileGroupFinder, compileRegex } from "../../core/formats/go/regexp.ts";
import { assert, describe, it } from "../support/harness.ts";
import { fc } from "../support/property.ts";

const words = (text: string): string[] => text.trim().split(/\s+/);

const atom = fc.constantFrom(
  "",
  ...words(String.raw`
    a a b b ab k S é ß ẞ σ ς 😀 - . ^ $ \A \z \b \B \n \d \D \w \W \s \S \x41 \x{17f} \141 \. \Qa.\E
    [ab] [^a] [a-k] [^\W] [\D_] [^\n] []a] [a-] [α-ω] [[:alpha:]] [[:^upper:]] [^[:punct:]]
    \pL \PL \p{Lu} \p{^Ll} \p{Greek} [\pN\p{Lu}] [^\P{Lu}] \p{Any} (?i) (?-i) (?m) (?s) (?U)
  `),
);
const repetition = fc.constantFrom(...words("* + ? *? +? ?? {0} {1} {2} {0,} {1,} {2,} {0,2} {1,2}? {2,}?"));
const opening = fc.constantFrom(...words("( ( ( (?: (?i: (?U: (?ms:"));

function patternOfDepth(depth: number): fc.Arbitrary<string> {
  if (depth === 0) return atom;
  const inner = patternOfDepth(depth - 1);
  const parts = fc.oneof(
    fc.tuple(inner),
    fc.tuple(inner, inner),
    fc.tuple(inner, fc.constant("|"), inner),
    fc.tuple(atom, repetition),
    fc.tuple(opening, inner, fc.constant(")")),
    fc.tuple(opening, inner, fc.constant(")"), repetition),
  );
  return parts.map((each) => each.join(""));
}

const scrambled = fc
  .array(fc.constantFrom(..."()[]{}?*+|\\\\^$.-:<>PpQExiLd01,a_é", "(?", "[:", ":]", "alpha", "{1001}"), { maxLength: 8 })
  .map((parts) => parts.join(""))
  // re2js takes this for a class with a name. Go does not.
  .filter((pattern) => !pattern.includes("[:]"));

const text = fc.string({ unit: fc.constantFrom(..."aaabbABkK\u212asS\u017féÉßẞσςΣ😀1_-. \n"), maxLength: 6 });

function compileInRe2js(pattern: string): RE2JS | undefined {
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    if (error instanceof RE2JSSyntaxException) return undefined;
    throw error;
  }
}

function groupsInRe2js(regex: RE2JS, input: string): ReadonlyMap<number, string> {
  const matcher = regex.matcher(input);
  const groups = new Map<number, string>();
  if (!matcher.find()) return groups;
  for (let group = 0; group <= matcher.groupCount(); group++) {
    const found = matcher.group(group);
    if (found !== null) groups.set(group, found);
  }
  return groups;
}

function assertAgreement(pattern: string, inputs: readonly string[]): void {
  const theirs = compileInRe2js(pattern);
  const ours = compileRegex(pattern);
  assert.equal("regex" in ours, theirs !== undefined, "whether the pattern is accepted");
  if (theirs === undefined || "error" in ours) return;

  const findGroups = compileGroupFinder(pattern);
  assert.ok(typeof findGroups === "function");
  for (const input of inputs) {
    const expected = groupsInRe2js(theirs, input);
    assert.equal(ours.regex.test(input), expected.size > 0, `whether ${JSON.stringify(input)} matches`);
    assert.deepEqual(findGroups(input), expected);
  }
}

describe("regular expressions beside re2js", () => {
  const inputs = fc.array(text, { minLength: 8, maxLength: 8 });

  it("generated patterns match the same texts as in re2js, with the same groups", async () => {
    await fc.assert(fc.property(fc.noBias(patternOfDepth(4)), inputs, assertAgreement), { numRuns: 4000 });
  });

  it("scrambled patterns are accepted exactly if re2js accepts them", async () => {
    await fc.assert(fc.property(scrambled, inputs, assertAgreement), { numRuns: 10_000 });
  });
});
