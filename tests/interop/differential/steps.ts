/**
 * The case files: the requests to both agents, as text.
 *
 *     == a title                         a group of steps; it becomes one test
 *     PUT /v1/kv/a?cas=$i                an HTTP request; `$i`: a value that was saved before, for each agent its own
 *     dig +tcp web.service.consul SRV    a DNS query
 *     $ consul kv get a                  a command line; quotes as in a shell
 *     raw GET / HTTP/1.0\r\n\r\n         these bytes; \xA0 is any byte
 *     start NAME GET /v1/kv/a?index=$i   a request whose answer is compared at `finish NAME`
 *     file NAME                          a file for commands; its lines follow, each after "  | "
 *
 * Below a step, indented by two:
 *
 *     header Name: value   body TEXT (lines are joined)   fill N (a body of N bytes)   stdin TEXT   env NAME=value
 *     until PATTERN        repeats the request until the body matches; blocks if the answer has an index
 *     save NAME uuid|PATTERN   the first UUID of the answer, or the pattern's group in head and body
 *     ignoring A.B C       members of the JSON body (* for any), or headers, left out     unordered: the order of arrays, or lines, does not matter
 *     shape                names and types only                          counts: only the number of DNS records of each type
 *     keys                 only the words before " = " of a command's output
 *     head                 only the exit code and first line of a command, because our help has its own words
 *     differs REASON       a deliberate difference, which must exist
 *     alone REASON         in mesh/: mixed pools take the step, but their answers are not compared
 */
import type { RequestHead } from "./wire.ts";

export interface Step {
  /** Case file and line, for messages. */
  readonly at: string;
  readonly text: string;
  readonly act: Act;
  readonly stdin: string;
  readonly env: Readonly<Record<string, string>>;
  readonly until: RegExp | undefined;
  readonly save: readonly { readonly name: string; readonly pattern: RegExp }[];
  readonly ignoring: readonly string[];
  readonly compare: "exact" | "unordered" | "shape" | "counts" | "keys" | "head";
  readonly alone: string | undefined;
  readonly differs: string | undefined;
}

export type Act =
  | ({ readonly kind: "http" } & RequestHead)
  | ({ readonly kind: "start"; readonly name: string } & RequestHead)
  | { readonly kind: "finish"; readonly name: string }
  | { readonly kind: "raw"; readonly bytes: string }
  | { readonly kind: "dig"; readonly words: readonly string[] }
  | { readonly kind: "command"; readonly words: readonly string[] }
  | { readonly kind: "file"; readonly name: string; readonly content: string };

export interface Group {
  readonly title: string;
  readonly steps: readonly Step[];
}

const uuid = /([0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12})/;

/** Throws, with file and line, for a mistake in the notation. */
export function readSteps(file: string, content: string): readonly Group[] {
  const groups: { title: string; steps: Step[] }[] = [];
  const lines = content.split("\n");
  for (let at = 0; at < lines.length; at++) {
    const line = lines[at] as string;
    if (line.trim() === "" || line.startsWith("#")) continue;
    if (line.startsWith("== ")) {
      groups.push({ title: line.slice(3), steps: [] });
      continue;
    }
    const where = `${file}:${at + 1}`;
    const group = groups.at(-1);
    if (group === undefined || line.startsWith(" ")) throw new Error(`${where}: out of place: ${line}`);
    const below: string[] = [];
    while (lines[at + 1]?.startsWith("  ")) below.push((lines[++at] as string).slice(2));
    group.steps.push(readStep(where, line, below));
  }
  return groups;
}

function readStep(at: string, line: string, below: readonly string[]): Step {
  const headers: string[] = [];
  const body: string[] = [];
  const content: string[] = [];
  const stdin: string[] = [];
  const env: Record<string, string> = {};
  const save: { name: string; pattern: RegExp }[] = [];
  let until: RegExp | undefined;
  let ignoring: string[] = [];
  let compare: Step["compare"] = "exact";
  let alone: string | undefined;
  let differs: string | undefined;
  for (const text of below) {
    const word = /^\S+/.exec(text)?.[0] ?? "";
    const rest = text.slice(word.length + 1);
    if (word === "header") headers.push(rest);
    else if (word === "body") body.push(rest);
    else if (word === "fill") body.push("x".repeat(Number(rest)));
    else if (word === "|") content.push(rest);
    else if (word === "stdin") stdin.push(rest);
    else if (word === "env") env[rest.slice(0, rest.indexOf("="))] = rest.slice(rest.indexOf("=") + 1);
    else if (word === "until") until = new RegExp(rest);
    else if (word === "ignoring") ignoring = rest.split(" ");
    else if (word === "unordered" || word === "shape" || word === "counts" || word === "keys" || word === "head") compare = word;
    else if (word === "alone") alone = rest;
    else if (word === "differs") differs = rest;
    else if (word === "save") {
      const name = rest.slice(0, rest.indexOf(" "));
      const what = rest.slice(rest.indexOf(" ") + 1);
      save.push({ name, pattern: what === "uuid" ? uuid : new RegExp(what) });
    } else throw new Error(`${at}: not known: ${text}`);
  }
  const request = (text: string): RequestHead => {
    const found = /^([A-Z]+) (.+)$/.exec(text);
    if (found === null) throw new Error(`${at}: not a step: ${line}`);
    return {
      method: found[1] as string,
      target: found[2] as string,
      headers,
      body: body.length === 0 ? undefined : body.join("\n"),
    };
  };
  const word = /^\S+/.exec(line)?.[0] ?? "";
  const rest = line.slice(word.length + 1);
  const act = ((): Act => {
    if (word === "$") return { kind: "command", words: shellWords(rest.replace(/^consul ?/, "")) };
    if (word === "dig") return { kind: "dig", words: rest.split(" ") };
    if (word === "raw") return { kind: "raw", bytes: bytesOf(rest) };
    if (word === "file") return { kind: "file", name: rest, content: content.map((text) => `${text}\n`).join("") };
    if (word === "finish") return { kind: "finish", name: rest };
    if (word === "start") {
      const space = rest.indexOf(" ");
      return { kind: "start", name: rest.slice(0, space), ...request(rest.slice(space + 1)) };
    }
    return { kind: "http", ...request(line) };
  })();
  return { at, text: line, act, stdin: stdin.join("\n"), env, until, save, ignoring, compare, differs, alone };
}

/** Turns \r, \n and \xA0 into the bytes that they stand for. */
function bytesOf(text: string): string {
  const bytes = text.replace(/\\x([0-9A-F]{2})/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
  return bytes.replaceAll("\\r", "\r").replaceAll("\\n", "\n");
}

/** Splits a command line into words at blanks. '…' and "…" keep a word together. */
function shellWords(line: string): readonly string[] {
  const words: string[] = [];
  for (const [word] of line.matchAll(/(?:[^\s'"]|'[^']*'|"[^"]*")+/g))
    words.push(word.replace(/'([^']*)'|"([^"]*)"/g, (_, single, double) => single ?? double));
  return words;
}
