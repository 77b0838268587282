// Words that the project once coined, and the standard ones that replace them.

/**
 * A pattern matches whole words in any case, also inside of an identifier: "newcomer" finds
 * `onNewcomer`. Spellings that are stored or sent cannot change, so their patterns let them pass.
 */
const words = [
  ["meeting[ _]?points?", "rendezvous server"],
  ["standstills?|stood still", "pause or stall"],
  ["deeds?", "action"],
  ["caretakers?", "reaper"],
  ["abreast", "concurrently"],
  ["preludes?", "split"],
  ["newcomers?", "new member, or enroll"],
  ["(?:im)?patien(?:ce|t|tly)", "timeout or retry"],
  ["dut(?:y|ies)", "leader routine"],
  ["strangers?", "unauthenticated or unverified caller"],
  ["veil(?:s|ed)?", "hidden"],
  ["sight", "result filter"],
  ["slips?", "fragment"],
  ["founders?|foundings?", "bootstrap"],
  ["premises?", "precondition"],
  ["office", "leadership"],
  ["belonging", "claim"],
  ["agenda", "alarms"],
].map(([pattern, instead]) => [new RegExp(`(?<![a-z])(?:${pattern})(?![a-z])`, "gi"), instead]);

/** These match as they are written. The ones that are also English words match only as types. */
const identifiers = [
  ["LeaderLine", "LeaderForwarder"],
  ["Guarded(?:Store|Writes)", "AclStore or AclWrites"],
  ["isNarrowed", "isFiltered"],
  ["SharedReads", "QueryCache"],
  ["Routing(?:Answers|Command|Query)", "Connect…"],
  ["inTime", "withTimeout"],
  ["tellMetrics", "emitMetrics"],
  [String.raw`\w+Ground`, "…Options"],
  ...Object.entries({
    Access: "Authorizer",
    Terms: "RequiredPermissions",
    Shelf: "LruCache",
    Leaves: "LeafCertificates",
    Places: "FairSemaphore",
    Refusal: "a name that says what was refused, such as CommandRejected or HttpError",
  }).map(([name, instead]) => [`(?:class|interface|type) ${name}(?= [={]|<| extends| implements)`, instead]),
].map(([pattern, instead]) => [new RegExp(String.raw`\b(?:${pattern})\b`, "g"), instead]);

export const wordList = "scripts/gates/words.mjs";
export const plantedWord = "const onNewcomer = 1;";

export function retiredWords({ file, text }) {
  const find = (rules, where) =>
    rules.flatMap(([pattern, instead]) =>
      Array.from(where.matchAll(pattern), ({ 0: word, index }) => {
        return `${file}:${where.slice(0, index).split("\n").length}: "${word}" is retired; write ${instead}`;
      }),
    );
  return [...find(words, text.replace(/([a-z])([A-Z])/g, "$1 $2")), ...find(identifiers, text)];
}
