/** Selectors of binding rules, and whether they select one JWT. The real Consul gets them, too. */

export const selectorClaims = { has: "a", blank: "", nil: null, groups: ["a"], none: [], blanks: [""] };

const unchanged = (...names: string[]) => Object.fromEntries(names.map((name) => [name, name]));
export const selectorMappings = {
  ClaimMappings: unchanged("has", "blank", "nil", "lacks"),
  ListClaimMappings: unchanged("groups", "none", "blanks", "lacks"),
};

const selecting = [
  '"has" in value',
  'value contains "has"',
  '"blank" in value',
  '"lacks" not in value',
  "value is not empty",
  'value.blank == ""',
  'value.lacks != ""',
  'value.lacks not matches "^x$"',
  'value.unmapped != "x"',
  'not (value.unmapped == "x")',
  'value.has == "a" or value.unmapped == "x"',
  '"groups" in list',
  '"none" in list',
  '"lacks" not in list',
  '"a" not in list.unmapped',
  "list.lacks is empty",
  "list.blanks is empty",
];
const notSelecting = [
  '"has" not in value',
  '"lacks" in value',
  '"nil" in value',
  '"constructor" in value',
  'value.lacks == ""',
  '"" in value.lacks',
  'value.blank != ""',
  'value.blank matches "^x$"',
  '"lacks" in value and value.lacks matches "^x$"',
  "list is empty",
  '"a" in list.lacks',
  '"" in list.blanks',
];

export const selectorCases = [...selecting, ...notSelecting].map((selector) => [selector, selecting.includes(selector)] as const);
