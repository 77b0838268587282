// Ordinary English words that identifiers once used with a meaning of their own. Prose may use
// them.
import ts from "typescript";

const dns = /dns|\b(?:dig|srv|udp)\b/i;
const faultInjection = /^(?:tests|scripts)\/|memory-network|compose\/cluster/;

/** A word, its replacement, and the files or identifiers in which it is the standard term. */
const words = [
  ["(?:un)?answer(?:s|ed|ing)?", "result or response", dns],
  ["questions?", "request", dns],
  ["(?:un)?ask(?:s|ed|ing|ers?)?", "send, request or caller"],
  ["faults?", "error or validate", faultInjection],
  ["problems?", "error or validate", /plugins\/(?:ui|cli\/doctor)\//],
  ["terms", "options or permissions", /raft|autopilot|simulator/i],
  ["refusals?|objections?", "rejectReason"],
  ["wakes|stales", "watchTopics or invalidationTopics"],
  ["renderings?", "encodedResponse"],
  ["doubt(?:s|ed)?", "invalidate or probe"],
  ["(?<!in |single )flights?|fly", "pendingCall"],
  ["places", "slots or semaphore"],
  ["departures?", "removal"],
  ["graves?|bury|buried", "tombstone"],
  ["owed", "outOfSync or pending"],
  ["life", "bootId"],
  ["rivals?", "duplicate"],
  ["accusations?|grounds", "suspicion or cause"],
  ["riders?", "piggyback"],
  ["company", "peers"],
  ["outlets?", "OutputSink"],
  ["shortages?", "resourceExhaustion"],
  ["entrances?|pour", "listener or pipe"],
  ["shaken?", "handshake"],
  ["hurried", "forced"],
  ["contest", "acquisition"],
  ["stor(?:y|ies)|telling", "eventGroup or trace"],
  ["troubles?|lede|reign", "problem, summary or term"],
  ["hurt|astray|parcel", "corrupt, misdirected or segment"],
  ["insist|likeness|rig", "waitFor, ResponseDiff or Fixture"],
].map(([pattern, instead, standardIn]) => [new RegExp(`\\b(?:${pattern})\\b`, "i"), instead, standardIn]);

export const plantedIdentifier = "const onAnswer = 1;";

/**
 * Checks the names that a file declares. Those that it only uses are checked where they are from.
 */
export function retiredIdentifiers({ file, text }) {
  const names = new Set();
  const visit = (node) => {
    const isUse = ts.isPropertyAccessExpression(node) || ts.isImportSpecifier(node) || ts.isPropertyAssignment(node);
    if (!isUse && node.name !== undefined && ts.isMemberName(node.name)) names.add(node.name.text);
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile(file, text, ts.ScriptTarget.Latest));
  return [...names].flatMap((name) => {
    const spaced = name.replace(/([a-z\d])([A-Z])/g, "$1 $2");
    return words
      .filter(([pattern, , standardIn]) => pattern.test(spaced) && !standardIn?.test(`${file} ${spaced}`))
      .map(([, instead]) => `${file}: "${name}" has a retired word; write ${instead}`);
  });
}
