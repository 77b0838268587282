/**
 * Reads the rules of a policy, from HCL or JSON.
 *
 *   key_prefix "app/" { policy = "write" }
 *   service "web"     { policy = "read"  intentions = "write" }
 *   operator = "read"
 *
 * As in Consul, the case of words does not matter, and unknown words are ignored. So a policy that
 * was written for a later version, with `mesh` or `peering`, is still accepted.
 */
import { parseJson } from "../go/json.ts";
import { goQuote } from "../go/text.ts";
import { stringOf } from "../hcl/hcl.ts";
import { parseJsonTree } from "../hcl/json-tree.ts";
import { describe, type HclItem, type HclNode, parseHclFile } from "../hcl/parser.ts";
import type { HclPosition, HclToken } from "../hcl/scanner.ts";
import { AgentError } from "../types/errors.ts";
import { plainResources, type Resource, type Rule } from "./access.ts";

/** A text is parsed in one turn. This is room for about five thousand rules. */
export const rulesCharactersMax = 256 * 1024;

/** The resources that are written as blocks, each with the Go type that Consul's errors print. */
const goTypes = {
  agent: "AgentRule{Node",
  key: "KeyRule{Prefix",
  node: "NodeRule{Name",
  service: "ServiceRule{Name",
  session: "SessionRule{Node",
  event: "EventRule{Event",
  query: "PreparedQueryRule{Prefix",
} as const;
type BlockResource = keyof typeof goTypes;

/** A block as it was written. Missing fields are "". */
interface Block {
  readonly resource: BlockResource;
  /** The resource, with or without "_prefix". */
  readonly word: string;
  readonly name: string;
  readonly policy: string;
  readonly intentions: string;
}

/** Returns the rules unmerged. Throws `rejected`, in Consul's words. */
export function parseRules(text: string): readonly Rule[] {
  const { plain, blocks } = decode(text);
  const rules: Rule[] = [];
  for (const [resource, written] of plain) {
    if (written === "") continue;
    const level = levelOf(resource, written) ?? refuse(`Invalid ${resource} policy: ${goQuote(written)}`);
    rules.push({ resource, name: "", isPrefix: false, level });
  }
  return rules.concat(blocks.flatMap(rulesOfBlock));
}

function rulesOfBlock(block: Block): Rule[] {
  const { resource, word, name, policy, intentions } = block;
  const level = levelOf(resource, policy) ?? refuse(`Invalid ${word} policy: ${asGoPrints(block)}`);
  const rule = { resource, name, isPrefix: word !== resource, level };
  if (intentions === "") return [rule];
  const second = levelOf("intention", intentions) ?? refuse(`Invalid ${word} intentions policy: ${asGoPrints(block)}`);
  return [rule, { ...rule, resource: "intention", level: second }];
}

function levelOf(resource: Resource, written: string): Rule["level"] | undefined {
  const level = written.toLowerCase();
  if (level === "list") return resource === "key" ? level : undefined;
  return level === "deny" || level === "read" || level === "write" ? level : undefined;
}

function asGoPrints({ resource, name, policy, intentions }: Block): string {
  const fields = [`${goTypes[resource]}:${goQuote(name)}`, `Policy:${goQuote(policy)}`];
  if (resource === "service") fields.push(`Intentions:${goQuote(intentions)}`);
  if (["key", "node", "service"].includes(resource)) fields.push("EnterpriseRule:acl.EnterpriseRule{}");
  return `&acl.${fields.join(", ")}}`;
}

function decode(text: string) {
  try {
    if (text.length > rulesCharactersMax)
      refuse(`longer than ${rulesCharactersMax} characters; split them into several policies`);
    const root = text.trimStart().startsWith("{")
      ? new Body(parseJsonTree(text), "root", (token) => parseJson(token.text) as string)
      : new Body(parseHclFile(text), "root", stringOf);
    const plain = plainResources.map((resource) => [resource, root.text(resource)] as const);
    const blocks = (Object.keys(goTypes) as BlockResource[]).flatMap((resource) =>
      [resource, `${resource}_prefix`].flatMap((word) =>
        root.blocks(word).map(({ name, body }): Block => {
          const policy = body.text("Policy");
          return { resource, word, name, policy, intentions: resource === "service" ? body.text("Intentions") : "" };
        }),
      ),
    );
    return { plain, blocks };
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    return refuse(`Failed to parse ACL rules: ${error.message}`);
  }
}

const goNodeTypes = { object: "*ast.ObjectList", list: "*ast.ListType", literal: "*ast.LiteralType" } as const;

/** The items between two braces. */
class Body {
  /** By their first key in lower case, and without that key. */
  readonly #items = new Map<string, HclItem[]>();
  readonly #path: string;
  readonly #unquote: (token: HclToken) => string;

  constructor(items: readonly HclItem[], path: string, unquote: (token: HclToken) => string) {
    this.#path = path;
    this.#unquote = unquote;
    for (const { keys, value } of items) {
      const field = this.#textOf(keys[0] as HclToken).toLowerCase();
      const same = this.#items.get(field) ?? [];
      same.push({ keys: keys.slice(1), value });
      this.#items.set(field, same);
    }
  }

  /** The last value of the field; "" if it has none. */
  text(field: string): string {
    let text = "";
    for (const { keys, value } of this.#items.get(field.toLowerCase()) ?? []) {
      if (value.kind !== "literal" || value.token.kind === "BOOL" || value.token.kind === "FLOAT") {
        refuse(describe(keys[0] ?? startOf(value), `${this.#path}.${field}: unknown type for string ${goNodeTypes[value.kind]}`));
      }
      text = this.#textOf(value.token);
    }
    return text;
  }

  /** Reads both `word "name" { … }` and `word { "name" { … } }`. */
  blocks(word: string): { readonly name: string; readonly body: Body }[] {
    const named = (this.#items.get(word) ?? []).flatMap((item) => {
      const { keys, value } = item;
      if (keys.length > 0) return [item];
      if (value.kind === "object") return value.items;
      if (value.kind === "list" && value.nodes.length === 0) return [];
      return refuse(describe(value, `unknown slice type: ${goNodeTypes[value.kind]}`));
    });
    return named.map((item, at) => ({
      name: this.#textOf(item.keys[0] as HclToken),
      body: new Body(fieldsOf(item), `${this.#path}.${word}[${at}]`, this.#unquote),
    }));
  }

  #textOf(token: HclToken): string {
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

function startOf(node: HclNode): HclPosition {
  return (node.kind === "object" ? node.items[0]?.keys[0] : undefined) ?? node;
}

function refuse(message: string): never {
  throw new AgentError("rejected", { message });
}
