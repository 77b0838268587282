/** Suggestions for mistyped names, as in "Did you mean". */
import { distance } from "fastest-levenshtein";

/** A word with more differences than this is not considered a typing mistake. */
const editsMax = 2;

/**
 * Finds the candidate that the fewest edits turn `word` into, ignoring case. Returns undefined if
 * none is similar enough. The first of several equally similar candidates wins.
 */
export function closestMatch(word: string, candidates: Iterable<string>): string | undefined {
  let best: string | undefined;
  let fewest = Math.min(editsMax, Math.floor(word.length / 2)) + 1;

  for (const candidate of candidates) {
    // The difference of the lengths is a lower bound, so a very long word costs no comparison.
    if (Math.abs(candidate.length - word.length) >= fewest) continue;

    const edits = countEdits(word.toLowerCase(), candidate.toLowerCase());
    if (edits >= fewest) continue;
    best = candidate;
    fewest = edits;
  }
  return best;
}

/** Two swapped letters are one mistake, but have a Levenshtein distance of 2. */
function countEdits(left: string, right: string): number {
  const edits = distance(left, right);
  const isSwap = edits === 2 && sortLetters(left) === sortLetters(right);
  return isSwap ? 1 : edits;
}

function sortLetters(word: string): string {
  return [...word].sort().join("");
}
