/**
 * Reads the rules of a policy, from HCL or JSON.
 *
 *   key_prefix "app/" { policy = "write" }
 *   service "web"     { policy = "read"  intentions = "write" }
 *   operator = "read"
 *
 * As in Consul, the case of words does not matter, and unknown words are ignored. So a policy that
 * was written for a later version, with `identity`, is still accepted, and so is the misspelled
 * `intention = "read"` that consul-k8s writes for terminating gateways. But a new policy is refused
 * if it sets a field twice, or has a `deny` that would be ignored.
 */

import { AgentError, rejected } from "../../base/errors/errors.ts";
import { parseJson } from "../../formats/go/json.ts";
import { formatParseError, type SourcePosition } from "../../formats/go/source-errors.ts";
import { goQuote } from "../../formats/go/text.ts";
import { stringTokenValue } from "../../formats/hcl/hcl.ts";
import { parseJsonTree } from "../../formats/hcl/json-tree.ts";
import { type HclItem, type HclNode, parseHclFile } from "../../formats/hcl/parser.ts";
import type { HclToken } from "../../formats/hcl/scanner.ts";
import { type Steps, visitAll } from "../../scheduling/limits/steps.ts";
import { policyCharactersMax } from "../../scheduling/limits/work-limits.ts";
import { type Resource, type Rule, unnamedResources } from "./authorizer.ts";

/** The resources that are written as blocks. */
const blockResources = ["agent", "key", "node", "service", "session", "event", "query"] as const;
type BlockResource = (typeof blockResources)[number];

/** A block as it was written. Missing fields are "". */
interface Block {
  readonly resource: BlockResource;
  /** The resource, with or without "_prefix". */
  readonly word: string;
  readonly isPrefix: boolean;
  readonly name: string;
  /** Consul takes the word "policy" for the name in `key { policy = "read" }`. */
  readonly isNameless: boolean;
  readonly position: SourcePosition;
  readonly policy: string;
  readonly intentions: string;
}

/** Before Consul 1.4 ("legacy"), names are prefixes; "_prefix" and later words are unknown. */
export type Syntax = "current" | "legacy";

/** Returns the rules unmerged. Throws `rejected`. */
export function* parseRules(text: string, syntax: Syntax = "current"): Steps<readonly Rule[]> {
  return yield* rulesOf(yield* decodeRules(text, syntax));
}

/**
 * Checks the rules of a policy that is being written. Throws `rejected`. Stored policies are not
 * held to this, because their tokens would lose all permissions.
 */
export function* checkNewRules(text: string): Steps<void> {
  const decoded = yield* decodeRules(text, "current", { dropsSilently: false });
  yield* rulesOf(decoded);
  yield* visitAll(decoded.blocks, ({ word, name, position, policy, isNameless }) => {
    if (isNameless && isDeny(policy)) {
      const problem = `the rule has no name, so its "deny" would have no effect. Write ${word} "NAME" { … }`;
      refuse(`Invalid ${word} policy: ${formatParseError(position, problem)}`);
    }
    // The HTTP API decodes a body as Go does, which puts U+FFFD in the place of invalid bytes.
    if (name.includes("\ufffd"))
      refuse(
        `Failed to parse ACL rules: ${formatParseError(position, `the name in ${word} ${goQuote(name)} was not encoded as UTF-8`)}`,
      );
  });
  yield* visitAll(decoded.doubtfulBodies, (body) => {
    if (body.repeatedField !== undefined)
      refuse(`Failed to parse ACL rules: ${body.repeatedField} was already set. Each argument can only be defined once`);
    const word = body.unreadDenial();
    if (word !== undefined)
      refuse(
        `Invalid Policy: the word ${goQuote(word)} is unknown there, so its "deny" would have no effect. Correct or remove it`,
      );
  });
}

interface IgnoredWord {
  readonly word: string;
  readonly position: SourcePosition;
  /** The words that would count in its place. */
  readonly expected: readonly string[];
}

/** Finds a word that servers would ignore, such as a misspelled one. Throws `rejected`. */
export function* findIgnoredWord(text: string): Steps<IgnoredWord | undefined> {
  const { doubtfulBodies } = yield* decodeRules(text, "current");
  for (const body of doubtfulBodies) {
    const ignored = body.unreadWord();
    if (ignored !== undefined) return ignored;
    yield;
  }
  return undefined;
}

/** Whether a level is written as "DENY" or the like. Throws `rejected`. */
export function* hasCapitalizedDeny(text: string): Steps<boolean> {
  const { plain, blocks } = yield* decodeRules(text, "current");
  const levels = [...plain.values(), ...blocks.flatMap(({ policy, intentions }) => [policy, intentions])];
  return levels.some((level) => isDeny(level) && level !== "deny");
}

/** Resources of later versions. Nothing here asks for them, so a `deny` loses nothing. */
const unsupportedResources: ReadonlySet<string> = new Set(["identity", "identity_prefix"]);

interface DecodedRules {
  readonly plain: ReadonlyMap<Resource, string>;
  readonly blocks: readonly Block[];
  readonly root: Body;
}

function* rulesOf({ plain, blocks, root }: DecodedRules): Steps<readonly Rule[]> {
  const rules: Rule[] = [];
  for (const [resource, written] of plain) {
    if (written === "") continue;
    const level =
      levelOf(resource, written) ??
      refuse(`Invalid ${resource} policy: ${root.locate(resource, levelProblem(resource, resource, written))}`);
    rules.push({ resource, name: "", isPrefix: false, level });
  }
  yield* visitAll(blocks, (block) => rules.push(...rulesOfBlock(block)));
  return rules;
}

function rulesOfBlock(block: Block): Rule[] {
  const { resource, isPrefix, name, policy, intentions } = block;
  const level = levelOf(resource, policy) ?? refuseLevel(block, "policy");
  const rule = { resource, name, isPrefix, level };
  if (intentions === "") return [rule];
  const second = levelOf("intention", intentions) ?? refuseLevel(block, "intentions");
  return [rule, { ...rule, resource: "intention", level: second }];
}

function levelOf(resource: Resource, written: string): Rule["level"] | undefined {
  const level = written.toLowerCase();
  if (level === "list") return resource === "key" ? level : undefined;
  return level === "deny" || level === "read" || level === "write" ? level : undefined;
}

function refuseLevel(block: Block, field: "policy" | "intentions"): never {
  const { resource, word, name, position } = block;
  const problem = levelProblem(resource, `${field} of ${goQuote(name)}`, block[field]);
  return refuse(`Invalid ${word} ${field === "policy" ? "policy" : "intentions policy"}: ${formatParseError(position, problem)}`);
}

function levelProblem(resource: Resource, subject: string, written: string): string {
  const levels = resource === "key" ? '"read", "list", "write" or "deny"' : '"read", "write" or "deny"';
  return written === "" ? `${subject} is missing. It must be ${levels}` : `${subject} must be ${levels}, not ${goQuote(written)}`;
}

/** Returns the rules as they were written, with unchecked levels. Throws `rejected`. */
function* decodeRules(text: string, syntax: Syntax, { dropsSilently = true } = {}) {
  const isLegacy = syntax === "legacy";
  try {
    if (text.length > policyCharactersMax)
      refuse(`longer than ${policyCharactersMax} characters; split them into several policies`);
    const root = text.trimStart().startsWith("{")
      ? yield* Body.of(yield* parseJsonTree(text), (token) => parseJson(token.text) as string)
      : yield* Body.of(yield* parseHclFile(text, { dropsSilently }), stringTokenValue);
    const plain = new Map<Resource, string>();
    for (const resource of unnamedResources)
      if (!isLegacy || resource === "keyring" || resource === "operator") plain.set(resource, yield* root.text(resource));
    const blocks: Block[] = [];
    // Only these bodies are kept, because a policy may have thousands.
    const doubtfulBodies = [root];
    for (const resource of blockResources) {
      for (const word of isLegacy ? [resource] : [resource, `${resource}_prefix`]) {
        const isPrefix = isLegacy || word !== resource;
        for (const item of root.blocks(word)) {
          const position = item.keys[0] as HclToken;
          const name = root.textOf(position);
          const isNameless = item.value.kind !== "object";
          const body = yield* root.bodyOf(item);
          const policy = yield* body.text("policy");
          const intentions = resource === "service" ? yield* body.text("intentions") : "";
          blocks.push({ resource, word, isPrefix, name, isNameless, position, policy, intentions });
          if (body.repeatedField !== undefined || body.unreadWord() !== undefined) doubtfulBodies.push(body);
          yield;
        }
      }
    }
    return { plain, blocks, root, doubtfulBodies };
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    return refuse(`Failed to parse ACL rules: ${error.message}`);
  }
}

type Unquote = (token: HclToken) => string;

/** All items that begin with the same key. */
interface Field {
  /** Where the key is written first. */
  readonly position: SourcePosition;
  /** Without that key. */
  readonly items: HclItem[];
}

/** The items between two braces. */
class Body {
  /** By their key in lower case. */
  readonly #fields = new Map<string, Field>();
  /** The words that were looked for. */
  readonly #expected: string[] = [];
  readonly #unquote: Unquote;
  /** The position and name of a field that was read, and that has several values. */
  repeatedField: string | undefined;

  private constructor(unquote: Unquote) {
    this.#unquote = unquote;
  }

  static *of(items: readonly HclItem[], unquote: Unquote): Steps<Body> {
    const body = new Body(unquote);
    yield* visitAll(items, ({ keys, value }) => {
      const position = keys[0] as HclToken;
      const word = body.textOf(position).toLowerCase();
      const item = { keys: keys.slice(1), value };
      const field = body.#fields.get(word);
      if (field === undefined) body.#fields.set(word, { position, items: [item] });
      else field.items.push(item);
    });
    return body;
  }

  /** The last value of the field; "" if it has none. */
  *text(field: string): Steps<string> {
    let text = "";
    const items = this.#take(field);
    if (items[1] !== undefined) this.repeatedField = formatParseError(items[1].value, field);
    for (const { keys, value } of items) {
      if (items.length > 1) yield;
      if (value.kind !== "literal" || value.token.kind === "BOOL" || value.token.kind === "FLOAT") {
        refuse(formatParseError(keys[0] ?? startOf(value), `${field} must be a string, such as: ${field} = "read"`));
      }
      text = this.textOf(value.token);
    }
    return text;
  }

  /** Puts the position of a field that has a value in front of `problem`. */
  locate(field: string, problem: string): string {
    return formatParseError(this.#fields.get(field)?.items.at(-1)?.value, problem);
  }

  /** Reads both `word "name" { … }` and `word { "name" { … } }`. */
  blocks(word: string): readonly HclItem[] {
    return this.#take(word).flatMap((item) => {
      const { keys, value } = item;
      if (keys.length > 0) return [item];
      if (value.kind === "object") return value.items;
      if (value.kind === "list" && value.nodes.length === 0) return [];
      return refuse(formatParseError(value, `${word} must be a block, such as: ${word} "name" { policy = "read" }`));
    });
  }

  bodyOf(block: HclItem): Steps<Body> {
    return Body.of(fieldsOf(block), this.#unquote);
  }

  unreadWord(): IgnoredWord | undefined {
    for (const [word, { position }] of this.#fields)
      if (this.#isUnread(word)) return { word, position, expected: this.#expected };
    return undefined;
  }

  /** A word that nobody has read, and that holds a "deny". */
  unreadDenial(): string | undefined {
    for (const [word, { items }] of this.#fields)
      if (this.#isUnread(word) && items.some(({ value }) => this.#denies(value))) return word;
    return undefined;
  }

  #isUnread(word: string): boolean {
    return !this.#expected.includes(word) && !unsupportedResources.has(word);
  }

  /** The parser bounds the depth. */
  #denies(node: HclNode): boolean {
    if (node.kind === "literal") return isDeny(this.textOf(node.token));
    return (node.kind === "list" ? node.nodes : node.items.map(({ value }) => value)).some((inner) => this.#denies(inner));
  }

  #take(word: string): readonly HclItem[] {
    this.#expected.push(word);
    return this.#fields.get(word)?.items ?? [];
  }

  textOf(token: HclToken): string {
    return token.kind === "STRING" || token.kind === "HEREDOC" ? this.#unquote(token) : token.text;
  }
}

/**
 * Keeps two oddities of Consul, which stored policies may have. `key { policy = "read" }` is about
 * the key "policy". A second label opens a nested block, unless there is a third.
 */
function fieldsOf(block: HclItem): readonly HclItem[] {
  if (block.value.kind !== "object") return [block];
  return block.keys.length === 2 ? [] : block.value.items;
}

function isDeny(text: string): boolean {
  return text.trim().toLowerCase() === "deny";
}

function startOf(node: HclNode): SourcePosition {
  return (node.kind === "object" ? node.items[0]?.keys[0] : undefined) ?? node;
}

function refuse(message: string): never {
  throw rejected(message);
}
