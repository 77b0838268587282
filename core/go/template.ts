/**
 * The part of Go's text/template that address templates use: pipelines, parentheses, comments,
 * variables, fields, `if`, `with` and `range`, and the functions in `builtIns`. Named templates,
 * `break` and `continue` are refused.
 */
import { goQuote, goQuoteWhole } from "./text.ts";

/** An object is either a list, or an item of the caller. */
export type TemplateValue = string | number | boolean | object;
export type TemplateFunction = (args: readonly TemplateValue[]) => TemplateValue;

export interface TemplateOptions {
  /** The value of `.` and `$`. */
  readonly data: TemplateValue;
  /** Returns undefined for an unknown name. */
  readonly functionNamed: (name: string) => TemplateFunction | undefined;
  /** Returns the field of an item, or undefined if there is none. */
  readonly field: (item: object, name: string) => TemplateValue | undefined;
  /** The message for an attempt to print a list or an item. */
  readonly unprintable: string;
}

/** Says what is wrong with a template. */
export class TemplateError extends Error {}

export function throwTemplateError(message: string): never {
  throw new TemplateError(message);
}

/** Nested loops could otherwise run forever. */
const stepsMax = 100_000;
const textLengthMax = 65_536;

/** Throws {@link TemplateError}. */
export function executeTemplate(text: string, options: TemplateOptions): string {
  const { nodes, end } = parseList(split(text));
  if (end !== undefined) throwTemplateError(`unexpected {{${end[0]?.text}}}`);
  return new Execution(options).list(nodes, { dot: options.data, variables: new Map([["$", { value: options.data }]]) });
}

type Token = { readonly kind: "mark" | "word" | "string"; readonly text: string };
/** Plain text, or the tokens between two pairs of braces. */
type Piece = string | readonly Token[];

type Node =
  | string
  | { readonly kind: "print"; readonly tokens: readonly Token[] }
  | { readonly kind: "if" | "with" | "range"; readonly tokens: readonly Token[]; readonly body: Node[]; readonly other: Node[] };

function split(text: string): Piece[] {
  const pieces: Piece[] = [];
  let rest = text;
  for (let open = rest.indexOf("{{"); open >= 0; open = rest.indexOf("{{")) {
    const action = /^\{\{(-\s)?(\/\*.*?\*\/|(?:"(?:[^"\\]|\\.)*"|`[^`]*`|[^"`}]|\}(?!\}))*?)(\s-)?\}\}/s.exec(rest.slice(open));
    const [whole, trimsBefore, inside = "", trimsAfter] = action ?? throwTemplateError("unclosed action");
    pieces.push(trimsBefore === undefined ? rest.slice(0, open) : rest.slice(0, open).trimEnd());
    if (!/^\/\*.*\*\/$/s.test(inside.trim())) pieces.push(tokensOf(inside));
    rest = rest.slice(open + whole.length);
    if (trimsAfter !== undefined) rest = rest.trimStart();
  }
  return [...pieces, rest];
}

function tokensOf(inside: string): Token[] {
  const tokens: Token[] = [];
  const pattern = /\s*(?:([|(,=]|:=|\)(?:\.\w+)*)|"((?:[^"\\]|\\.)*)"|`([^`]*)`|((?:[^\s|(),="`:]|:(?!=))+))/y;
  const end = inside.trimEnd().length;
  while (pattern.lastIndex < end) {
    const at = pattern.lastIndex;
    const [, mark, quoted, raw, word] =
      pattern.exec(inside) ?? throwTemplateError(`cannot read ${goQuote(inside.slice(at).trim())}`);
    if (mark !== undefined) tokens.push({ kind: "mark", text: mark });
    else if (word !== undefined) tokens.push({ kind: "word", text: word });
    else tokens.push({ kind: "string", text: raw ?? unquoted(quoted as string) });
  }
  return tokens;
}

function unquoted(quoted: string): string {
  const plain: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", '"': '"', "\\": "\\" };
  return quoted.replace(/\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|(.))/g, (sequence, byte, unit, letter) =>
    letter === undefined
      ? String.fromCharCode(Number.parseInt(byte ?? unit, 16))
      : (plain[letter] ?? throwTemplateError(`unknown escape sequence ${sequence}: double the backslash, or use \`backquotes\``)),
  );
}

/** Consumes pieces up to and including the next `else` or `end` of this level, which it returns. */
function parseList(pieces: Piece[]): { readonly nodes: Node[]; readonly end: readonly Token[] | undefined } {
  const nodes: Node[] = [];
  for (let piece = pieces.shift(); piece !== undefined; piece = pieces.shift()) {
    const keyword = typeof piece !== "string" && piece[0]?.kind === "word" ? piece[0].text : "";
    if (typeof piece === "string") nodes.push(piece);
    else if (keyword === "else" || keyword === "end") return { nodes, end: piece };
    else if (keyword === "if" || keyword === "with" || keyword === "range")
      nodes.push({ kind: keyword, tokens: piece.slice(1), ...parseBranches(pieces) });
    else nodes.push({ kind: "print", tokens: piece });
  }
  return { nodes, end: undefined };
}

function parseBranches(pieces: Piece[]): { readonly body: Node[]; readonly other: Node[] } {
  const { nodes: body, end: [keyword, chained, ...tokens] = throwTemplateError("missing {{end}}") } = parseList(pieces);
  if (keyword?.text === "else" && (chained?.text === "if" || chained?.text === "with"))
    return { body, other: [{ kind: chained.text, tokens, ...parseBranches(pieces) }] };
  if (chained !== undefined) throwTemplateError(`unexpected ${goQuote(chained.text)} in ${keyword?.text}`);
  if (keyword?.text === "end") return { body, other: [] };
  const { nodes: other, end } = parseList(pieces);
  return end?.length === 1 && end[0]?.text === "end" ? { body, other } : throwTemplateError("missing {{end}}");
}

interface Scope {
  readonly dot: TemplateValue;
  /** An inner scope shares the cells, so that an assignment in a loop is seen after it. */
  readonly variables: Map<string, { value: TemplateValue }>;
}

class Execution {
  readonly #options: TemplateOptions;
  #steps = 0;

  constructor(options: TemplateOptions) {
    this.#options = options;
  }

  list(nodes: readonly Node[], outer: Scope): string {
    this.#step();
    const scope = { dot: outer.dot, variables: new Map(outer.variables) };
    return bounded(nodes.map((node) => (typeof node === "string" ? node : this.#node(node, scope))).join(""));
  }

  #node(node: Exclude<Node, string>, outer: Scope): string {
    const scope = node.kind === "print" ? outer : { dot: outer.dot, variables: new Map(outer.variables) };
    const tokens = [...node.tokens];
    const markAt = tokens.findIndex((token) => isMark(token, ":=") || isMark(token, "="));
    const declaration = tokens.splice(0, markAt + 1);
    const value = this.#pipeline(tokens, scope);
    if (tokens.length > 0) throwTemplateError(`unexpected ${tokens[0]?.text} in command`);
    if (node.kind === "range") {
      const items = Array.isArray(value) ? (value as TemplateValue[]) : throwTemplateError("range needs a list");
      if (items.length === 0) return this.list(node.other, scope);
      return items
        .map((dot, index) => {
          declare(declaration, [index, dot], scope);
          return this.list(node.body, { ...scope, dot });
        })
        .join("");
    }
    declare(declaration, [value], scope);
    if (node.kind === "print") return declaration.length > 0 ? "" : this.#printed(value);
    if (!isTrue(value)) return this.list(node.other, scope);
    return this.list(node.body, node.kind === "with" ? { ...scope, dot: value } : scope);
  }

  /** Consumes its tokens. The result of each command is the last argument of the next one. */
  #pipeline(tokens: Token[], scope: Scope): TemplateValue {
    let value = this.#command(tokens, scope, []);
    while (isMark(tokens[0], "|")) {
      tokens.shift();
      value = this.#command(tokens, scope, [value]);
    }
    return value;
  }

  #command(tokens: Token[], scope: Scope, piped: readonly TemplateValue[]): TemplateValue {
    const head = tokens[0];
    if (head === undefined || !isOperand(head)) return throwTemplateError("missing value for command");
    if (head.kind !== "word" || !isFunctionName(head.text))
      return piped.length === 0 ? this.#operand(tokens, scope) : throwTemplateError(`${goQuote(head.text)} is not a function`);
    tokens.shift();
    const args: TemplateValue[] = [];
    while (isOperand(tokens[0])) args.push(this.#operand(tokens, scope));
    return this.#call(head.text, [...args, ...piped]);
  }

  #operand(tokens: Token[], scope: Scope): TemplateValue {
    const { kind, text } = tokens.shift() as Token;
    if (kind === "string") return text;
    if (kind === "mark") {
      const value = this.#pipeline(tokens, scope);
      const closing = tokens.shift();
      return closing?.kind === "mark" && closing.text[0] === ")"
        ? this.#fields(value, closing.text)
        : throwTemplateError("unclosed left paren");
    }
    if (isFunctionName(text)) return this.#call(text, []);
    if (text === "true" || text === "false") return text === "true";
    if (text.startsWith(".")) return text === "." ? scope.dot : this.#fields(scope.dot, text);
    if (!text.startsWith("$")) return Number(text);
    const name = text.split(".")[0] as string;
    return this.#fields((scope.variables.get(name) ?? throwTemplateError(`undefined variable ${goQuote(name)}`)).value, text);
  }

  /** Follows the names after the first dot of `path`. */
  #fields(start: TemplateValue, path: string): TemplateValue {
    let value = start;
    for (const name of path.split(".").slice(1)) {
      const found = typeof value === "object" && !Array.isArray(value) ? this.#options.field(value, name) : undefined;
      value = found ?? throwTemplateError(`can't evaluate field ${name}`);
    }
    return value;
  }

  #call(name: string, args: readonly TemplateValue[]): TemplateValue {
    this.#step();
    if (Object.hasOwn(builtIns, name)) return (builtIns[name] as BuiltIn)(args, (value) => this.#printed(value));
    if (["define", "template", "block", "break", "continue"].includes(name))
      return throwTemplateError(`${goQuote(name)} is not supported`);
    return (this.#options.functionNamed(name) ?? throwTemplateError(`function ${goQuote(name)} not defined`))(args);
  }

  #printed(value: TemplateValue): string {
    return typeof value === "object" ? throwTemplateError(this.#options.unprintable) : String(value);
  }

  #step(): void {
    if (++this.#steps > stepsMax) throwTemplateError(`the template takes more than ${stepsMax} steps`);
  }
}

/** Executes `$a :=`, `$a =` or `$a, $b :=` with the last of `values`. No-op without tokens. */
function declare(tokens: readonly Token[], values: readonly TemplateValue[], { variables }: Scope): void {
  if (tokens.length === 0) return;
  const written = tokens.map(({ text }) => text).join(" ");
  const names = /^\$\w*(?: , \$\w*)? :?=$/.test(written) ? (written.match(/\$\w*/g) as string[]) : [];
  if (names.length === 0 || names.length > values.length) throwTemplateError(`cannot declare ${goQuote(written)}`);
  for (const [at, name] of names.entries()) {
    const value = values.at(at - names.length) as TemplateValue;
    if (written.endsWith(":=")) variables.set(name, { value });
    else (variables.get(name) ?? throwTemplateError(`undefined variable ${goQuote(name)}`)).value = value;
  }
}

const isMark = (token: Token | undefined, text: string): boolean => token?.kind === "mark" && token.text === text;
const isOperand = (token: Token | undefined): boolean => token !== undefined && (token.kind !== "mark" || token.text === "(");
const isFunctionName = (word: string): boolean => !/^[.$]|^(?:[+-]?\d+|true|false)$/.test(word);
const isTrue = (value: TemplateValue): boolean => (Array.isArray(value) ? value.length > 0 : Boolean(value));

function bounded(text: string): string {
  return text.length > textLengthMax ? throwTemplateError(`the result is longer than ${textLengthMax} characters`) : text;
}

type BuiltIn = (args: readonly TemplateValue[], printed: (value: TemplateValue) => string) => TemplateValue;

function comparison(holds: (left: TemplateValue, right: TemplateValue) => boolean): BuiltIn {
  return ([left, ...others]) =>
    left !== undefined && others.length > 0 && others.every((right) => typeof right === typeof left && typeof right !== "object")
      ? others.some((right) => holds(left, right))
      : throwTemplateError("incompatible types for comparison");
}

const builtIns: Readonly<Record<string, BuiltIn>> = {
  and: (args) => args.find((value) => !isTrue(value)) ?? args.at(-1) ?? throwTemplateError("and needs an argument"),
  or: (args) => args.find(isTrue) ?? args.at(-1) ?? throwTemplateError("or needs an argument"),
  not: ([value, ...more]) =>
    value === undefined || more.length > 0 ? throwTemplateError("not needs one argument") : !isTrue(value),
  eq: comparison((left, right) => left === right),
  ne: comparison((left, right) => left !== right),
  lt: comparison((left, right) => left < right),
  le: comparison((left, right) => left <= right),
  gt: comparison((left, right) => left > right),
  ge: comparison((left, right) => left >= right),
  len: ([value]) =>
    typeof value === "string" || Array.isArray(value) ? value.length : throwTemplateError("len needs a list or a text"),
  index: ([list, at]) =>
    (Array.isArray(list) && typeof at === "number" ? list[at] : undefined) ?? throwTemplateError("index out of range"),
  print(args, printed) {
    const isSpaced = (at: number): boolean => at > 0 && typeof args[at] !== "string" && typeof args[at - 1] !== "string";
    return bounded(args.map((value, at) => (isSpaced(at) ? " " : "") + printed(value)).join(""));
  },
  println: (args, printed) => bounded(`${args.map(printed).join(" ")}\n`),
  printf([format = "", ...args], printed) {
    const text = printed(format).replace(/%(.?)/g, (_, verb: string) => {
      if (verb === "%") return "%";
      if (!/[sdvq]/.test(verb)) return throwTemplateError(`printf has %s, %d, %v and %q, but not %${verb}`);
      const value = printed(args.shift() ?? throwTemplateError("printf has too few arguments"));
      return verb === "q" ? goQuoteWhole(value) : value;
    });
    return args.length > 0 ? throwTemplateError("printf has too many arguments") : bounded(text);
  },
};
