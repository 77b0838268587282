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
 * If a key is given twice, lists and blocks are appended, and literals must be the same.
 * Readers of the result must accept a list with one element where they expect a single value (see
 * core/config/schema/decode.ts). A file that begins with "{" is parsed as JSON.
 *
 * It accepts what Consul accepts, unless Consul would drop a value. The examples in
 * tests/cases/config/files.txt test that.
 */

import { badRequest } from "../../base/errors/errors.ts";
import { finish } from "../../scheduling/limits/steps.ts";
import { parseJsonFile } from "../go/json.ts";
import { parseFloat64, parseInt64 } from "../go/numbers.ts";
import { formatParseError, type KeyPositions, recordKey, repeatedKeyMessage } from "../go/source-errors.ts";
import { setOwnProperty } from "../go/text.ts";
import { depthMax, type HclItem, type HclNode, parseHclFile } from "./parser.ts";
import type { HclToken } from "./scanner.ts";
import { unquoteHcl } from "./strings.ts";

export type HclValue = string | number | boolean | null | HclValue[] | { [key: string]: HclValue };
export type HclObject = { [key: string]: HclValue };

/**
 * The longest source that is accepted, in characters. The syntax tree takes about a hundred times
 * the memory of the text, and no real configuration is this long.
 */
export const sourceCharactersMax = 4 * 1024 * 1024;

/** Throws `bad-request` with "At LINE:COLUMN: problem". Adds the keys to `positions`. */
export function parseHcl(text: string, positions?: KeyPositions): HclObject {
  if (text.length > sourceCharactersMax) throw badRequest(`longer than ${sourceCharactersMax} characters`);
  if (text.trimStart().startsWith("{")) return parseJsonFile(text, positions) as HclObject;
  return decodeObject(finish(parseHclFile(text)), positions);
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

function decodeObject(items: readonly HclItem[], positions: KeyPositions | undefined): HclObject {
  const object: HclObject = {};
  for (const { keys, value: node } of items) {
    const [first, ...labels] = keys as [HclToken, ...HclToken[]];
    const key = keyOf(first);
    const value = labels.length > 0 ? decodeLabelled({ keys: labels, value: node }, positions) : decodeNode(node, positions);

    if (Object.hasOwn(object, key)) {
      appendRepeated(object[key] as HclValue, value, first);
      continue;
    }
    setOwnProperty(object, key, value);
    recordKey(positions, object, key, first);
  }
  return object;
}

function appendRepeated(before: HclValue, value: HclValue, key: HclToken): void {
  if (before === value) return;
  if (!Array.isArray(before) || !Array.isArray(value)) throw badRequest(formatParseError(key, repeatedKeyMessage(keyOf(key))));
  if (labelledLists.has(before) !== labelledLists.has(value))
    throw badRequest(formatParseError(key, `either all blocks '${keyOf(key)}' must have a label, or none`));

  for (const item of value) before.push(item);
}

/** The keys of `block` are its labels. */
function decodeLabelled(block: HclItem, positions: KeyPositions | undefined): HclValue {
  if (block.keys.length > depthMax) throw badRequest(formatParseError(block.keys[0], `more than ${depthMax} labels`));

  const list = blockList([decodeObject([block], positions)]);
  labelledLists.add(list);
  return list;
}

function decodeNode(node: HclNode, positions: KeyPositions | undefined): HclValue {
  switch (node.kind) {
    case "object":
      return blockList([decodeObject(node.items, positions)]);
    case "list":
      return node.nodes.map((item) =>
        item.kind === "object" ? decodeObject(item.items, positions) : decodeNode(item, positions),
      );
    case "literal":
      return literal(node.token);
  }
}

function literal(token: HclToken): HclValue {
  if (token.kind === "BOOL") return token.text === "true";
  if (token.kind !== "NUMBER" && token.kind !== "FLOAT") return stringTokenValue(token);

  const parsed = token.kind === "NUMBER" ? parseInt64(token.text, 0) : parseFloat64(token.text);
  if ("error" in parsed) throw badRequest(formatParseError(token, `${token.text} is not a valid number, or is out of range`));
  return Number(parsed.value);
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
