import { closestMatch } from "../../../../core/base/text/closest-match.ts";
import { assert, describe, it } from "../../../support/harness.ts";

const names = ["members", "monitor", "join", "kv", "get", "dataDir", "payment", "payments"];

describe("suggestions for mistyped names", () => {
  for (const [mistake, word, expected] of [
    ["a wrong letter", "mambers", "members"],
    ["an extra letter", "kvv", "kv"],
    ["swapped letters", "jion", "join"],
    ["swapped letters in a short word", "gte", "get"],
    ["the wrong case", "DATADIR", "dataDir"],
    ["a word that is near two names", "paymets", "payments"],
  ] as const)
    it(`closestMatch suggests ${expected} for ${mistake}`, () => assert.equal(closestMatch(word, names), expected));

  it("closestMatch suggests nothing for an unrelated or very short word", () => {
    for (const word of ["zzzzzz", "orders", "mon", "x", ""]) assert.equal(closestMatch(word, names), undefined);
  });
});
