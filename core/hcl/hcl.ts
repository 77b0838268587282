/**
 * Turns HCL 1, the configuration language of Consul, into plain values.
 *
 *   text ── scanner.ts ──▶ tokens ── parser.ts ──▶ syntax tree ── hcl.ts ──▶ { key: value }
 *
 * A block becomes a list of objects, because it may be repeated:
 *
 *   a { x = 1 }                { a: [{ x: 1 }] }
 *   a { x = 1 } a { x = 2 }    { a: [{ x: 1 }, { x: 2 }] }
 *   a "label" { x = 1 }        { a: [{ label: [{ x: 1 }] }] }
 *
 * If a key is given twice, lists and blocks are appended, and a literal replaces the earlier one.
 * Readers of the result must accept a list with one element where they expect a single value (see
 * core/config/schema/decode.ts). A file that begins with "{" is parsed as JSON.
 *
 * Accepted input and error texts are those of Consul 1.8. The examples in
 * tests/cases/config/files.txt test them.
 */

import { badRequest, messageOf } from "../errors/errors.ts";
import { parseJson } from "../go/json.ts";
import { parseFloat64, parseInt64 } from "../go/numbers.ts";
import { setOwnProperty } from "../go/text.ts";
import { finish } from "../limits/steps.ts";
import { formatParseError, type HclItem, type HclNode, parseHclFile } from "./parser.ts";
import type { HclPosition, HclToken } from "./scanner.ts";
import { unquoteHcl } from "./strings.ts";

export type HclValue = string | number | boolean | null | HclValue[] | { [key: string]: HclValue };
export type HclObject = { [key: string]: HclValue };

/**
 * The longest source that is accepted, in characters. The syntax tree takes about a hundred times
 * the memory of the text, and no real configuration is this long.
 */
export const sourceCharactersMax = 4 * 1024 * 1024;

/**
 * Throws `AgentError("bad-request")` with Consul's text, which is mostly "At LINE:COLUMN: problem".
 */
export function parseHcl(text: string): HclObject {
  if (text.length > sourceCharactersMax) throw badRequest(`longer than ${sourceCharactersMax} characters`);
  if (text.trimStart().startsWith("{")) return jsonObject(text);
  return decodeObject(finish(parseHclFile(text)), {}, "root", undefined);
}

/** The lists that stand for blocks, as opposed to those that were written in brackets. */
const blockLists = new WeakSet<HclValue[]>();

/** The block lists whose blocks have labels. Each item is an object with its label as the key. */
const labelledLists = new WeakSet<HclValue[]>();

function blockList(blocks: HclValue[]): HclValue[] {
  blockLists.add(blocks);
  return blocks;
}

/**
 * Returns a part of {@link parseHcl}'s result as its author would have written it in JSON.
 *
 * - A single block becomes an object.
 * - Labelled blocks become one object, whose keys are their labels.
 * - Blocks that repeat without a label, or with the same one, stay a list.
 * - A list in brackets stays a list, whatever its length.
 */
export function unwrapBlocks(value: HclValue): HclValue {
  if (typeof value !== "object" || value === null) return value;
  if (!Array.isArray(value)) return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, unwrapBlocks(item)]));

  if (labelledLists.has(value)) return unwrapBlocks(groupByLabel(value as HclObject[]));

  const isSingleBlock = blockLists.has(value) && value.length === 1;
  return isSingleBlock ? unwrapBlocks(value[0] as HclValue) : value.map(unwrapBlocks);
}

function groupByLabel(blocks: readonly HclObject[]): HclObject {
  const bodiesByLabel = new Map<string, HclValue[]>();
  for (const [label, body] of blocks.flatMap((block) => Object.entries(block))) {
    const bodies = bodiesByLabel.get(label) ?? [];
    bodies.push(body);
    bodiesByLabel.set(label, bodies);
  }

  return Object.fromEntries([...bodiesByLabel].map(([label, bodies]) => [label, joinBlockLists(bodies)]));
}

/** The result counts as labelled only if all blocks have a further label. */
function joinBlockLists(lists: readonly HclValue[]): HclValue[] {
  const joined = blockList(lists.flat());
  if (lists.every((list) => Array.isArray(list) && labelledLists.has(list))) labelledLists.add(joined);
  return joined;
}

function jsonObject(text: string): HclObject {
  try {
    return parseJson(text) as HclObject;
  } catch (error) {
    throw badRequest(messageOf(error));
  }
}

function decodeObject(items: readonly HclItem[], into: HclObject, name: string, at: HclPosition | undefined): HclObject {
  const labelled = new Set<string>();
  for (const item of items) {
    const first = item.keys[0];
    if (first === undefined) throw badRequest(formatParseError(at, `${name}: map must have string keys`));
    const key = keyOf(first);
    if (labelled.has(key)) continue;
    const fieldName = `${name}.${key}`;
    const before = Object.hasOwn(into, key) ? into[key] : undefined;
    if (item.keys.length > 1) {
      labelled.add(key);
      setOwnProperty(into, key, decodeLabelled(withoutFirstKey(items, key), before, fieldName));
    } else {
      setOwnProperty(into, key, decodeNode(item.value, before, fieldName, false));
    }
  }
  return into;
}

/**
 * Decodes all items of a key if at least one of them has labels. Each item becomes an object of its
 * own.
 */
function decodeLabelled(items: readonly HclItem[], before: HclValue | undefined, name: string): HclValue {
  const list = Array.isArray(before) ? before : blockList([]);
  labelledLists.add(list);
  items.forEach((item, at) => {
    list.push(decodeObject([item], {}, `${name}[${at}]`, undefined));
  });
  return list;
}

function withoutFirstKey(items: readonly HclItem[], key: string): readonly HclItem[] {
  const folded = key.toLowerCase();
  return items
    .filter((item) => item.keys[0] !== undefined && keyOf(item.keys[0]).toLowerCase() === folded)
    .map((item) => ({ keys: item.keys.slice(1), value: item.value }));
}

/**
 * `before` is the value that the key already has. A second value is read as the type of the first,
 * as Consul does.
 */
function decodeNode(node: HclNode, before: HclValue | undefined, name: string, inList: boolean): HclValue {
  if (Array.isArray(before)) {
    if (node.kind === "literal") throw badRequest(formatParseError(node, "unknown slice type: *ast.LiteralType"));
    const more = decodeNode(node, undefined, name, false);
    for (const value of more as HclValue[]) before.push(value);
    return before;
  }
  switch (node.kind) {
    case "object":
      refuseUnless(before === undefined, node, name, before);
      return inList ? decodeObject(node.items, {}, name, node) : blockList([decodeObject(node.items, {}, `${name}[0]`, node)]);
    case "list":
      refuseUnless(before === undefined, node, name, before);
      return node.nodes.map((element, at) => decodeNode(element, undefined, `${name}[${at}]`, true));
    case "literal":
      return before === undefined ? literal(node.token) : literalLike(before, node, name);
  }
}

function literal(token: HclToken): HclValue {
  switch (token.kind) {
    case "BOOL":
      return token.text === "true";
    case "NUMBER":
      return integer(token.text);
    case "FLOAT":
      return float(token.text);
    default:
      return stringTokenValue(token);
  }
}

/** Decodes a literal for a key that already holds a literal, as that literal's type. */
function literalLike(before: HclValue, node: HclNode & { readonly kind: "literal" }, name: string): HclValue {
  const { token } = node;
  if (typeof before === "string") {
    if (token.kind === "NUMBER") return token.text;
    refuseUnless(token.kind === "STRING" || token.kind === "HEREDOC", node, name, before);
    return stringTokenValue(token);
  }
  if (typeof before === "number") {
    refuseUnless(token.kind !== "BOOL" && token.kind !== "HEREDOC", node, name, before);
    if (token.kind === "STRING") return integer(stringTokenValue(token));
    return literal(token);
  }
  refuseUnless(token.kind === "BOOL", node, name, before);
  return literal(token);
}

function refuseUnless(fits: boolean, node: HclNode, name: string, before: HclValue | undefined): void {
  if (fits) return;
  const type = node.kind === "object" ? "ObjectType" : node.kind === "list" ? "ListType" : "LiteralType";
  throw badRequest(
    formatParseError(node, `${name}: unknown type${typeof before === "string" ? " for string" : ""} *ast.${type}`),
  );
}

function keyOf(token: HclToken): string {
  return token.kind === "STRING" ? stringTokenValue(token) : token.text;
}

/** The value of a STRING or HEREDOC. Throws `bad-request` if an escape is malformed. */
export function stringTokenValue(token: HclToken): string {
  const value = unquoteHcl(token);
  if (value === undefined) throw badRequest(formatParseError(token, `string cannot be unquoted: ${token.text}`));
  return value;
}

function integer(text: string): number {
  const parsed = parseInt64(text, 0);
  if ("error" in parsed) throw badRequest(parsed.error);
  return Number(parsed.value);
}

function float(text: string): number {
  const parsed = parseFloat64(text);
  if ("error" in parsed) throw badRequest(parsed.error);
  return parsed.value;
}
