import { fc } from "./property.ts";

const pieces = [
  ...["a", "b", "/", "/", "//", ".", "..", "/../", "/./", "%", "%2F", "%2e", "\\", "?", "#", ";", "+", "&", "=", " "],
  ...["\t", "\n", "\0", "\u00a0", "\u2028", "\ufeff", "\ufffd", "é", "😀", "__proto__"],
];

/** Names with characters that URLs, routers and proxies treat specially. */
export const oddName = fc.array(fc.constantFrom(...pieces), { minLength: 1, maxLength: 4 }).map((parts) => parts.join(""));

/** Names that every search tries first. */
export const knownOddNames = ["/a", "a//b", "a/", "a//", "a/../b", ".", "..", "../a", "a\\b", "a%2Fb", "a?b#c", "a\nb", " a "];
