/**
 * Compares two answers, apart from values that must differ between two agents: UUIDs, Raft indexes,
 * ports and times.
 *
 * Each such value of one agent corresponds to one of the other, for the whole run. UUIDs
 * and ports are paired one to one; so are indexes, and their order must be the same. That way the
 * test compares "the index grew", "it is the index of that write" and "it stayed", although the
 * numbers differ. The agents write in different orders while they start, so all indexes from that
 * time count as one and the same: old.
 */
import { withoutChangesSince18 } from "../../support/since-1.8.ts";
import type { Step } from "./steps.ts";

export interface Ports {
  readonly [name: string]: number;
}

interface Token {
  readonly kind: "uuid" | "index";
  readonly value: string;
}

const patterns = [
  "(?<uuid>[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12})",
  '(?<=(?:CreateIndex|ModifyIndex|"Index)": ?|^(?:CreateIndex|ModifyIndex) +|X-Consul-Index: |[Ii]ndex |index=)(?<index>\\d+)',
];
const tokens = new RegExp(patterns.join("|"), "gm");
const time = /\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?( \+0000 UTC|Z)?|\w+day, \d\d-\w{3}-\d\d [\d:]{8}/g;

function tokenise(text: string, ports: Ports): { text: string; tokens: Token[] } {
  const found: Token[] = [];
  let rest = text.replace(tokens, (...match) => {
    const groups = match.at(-1) as Record<string, string | undefined>;
    const [kind, value] = Object.entries(groups).find(([, value]) => value !== undefined) as [Token["kind"], string];
    found.push({ kind, value });
    return `<${kind}>`;
  });
  rest = maskPorts(rest, ports).replace(time, "<time>");
  return { text: rest, tokens: found };
}

export function maskPorts(text: string, ports: Ports): string {
  return Object.entries(ports).reduce(
    (masked, [name, port]) => masked.replace(new RegExp(`(?<!\\d)${port}(?!\\d)`, "g"), `<${name}>`),
    text,
  );
}

/** One of the two agents. */
export interface Party {
  readonly ports: Ports;
  /** The highest index after its start. */
  readonly startIndex: number;
}

export class ResponseDiff {
  readonly #theirParty: Party;
  readonly #ourParty: Party;
  readonly #ours = new Map<string, string>();
  readonly #theirs = new Map<string, string>();
  /** Pairs of indexes, in ascending order. */
  readonly #indexes: { theirs: bigint; ours: bigint }[] = [
    { theirs: 0n, ours: 0n },
    { theirs: 1n, ours: 1n },
  ];

  readonly #learnt: (() => void)[] = [];

  constructor(theirs: Party, ours: Party) {
    this.#theirParty = theirs;
    this.#ourParty = ours;
  }

  /** Describes an unexpected difference, or a deliberate one that is missing. */
  flaw(step: Step, theirs: string, ours: string): string | undefined {
    const difference = this.difference(theirs, ours);
    if ((difference === undefined) === (step.differs === undefined)) return undefined;
    return `${step.at}: ${step.text}\n${difference ?? `no longer differs, though: ${step.differs}`}\n`;
  }

  /**
   * The first difference in a readable form; undefined when there is none. New pairs are kept only
   * if the answers agree.
   */
  difference(theirs: string, ours: string): string | undefined {
    const left = tokenise(withoutChangesSince18(theirs), this.#theirParty.ports);
    const right = tokenise(withoutChangesSince18(ours), this.#ourParty.ports);
    if (left.text !== right.text) return compareLines(left.text, right.text);
    for (const [at, token] of left.tokens.entries()) {
      const flaw = this.#pair(token, (right.tokens[at] as Token).value);
      if (flaw !== undefined) {
        for (const forget of this.#learnt.splice(0)) forget();
        return `${flaw}\n${theirs}\n--- ours\n${ours}`;
      }
    }
    this.#learnt.length = 0;
    return undefined;
  }

  #pair({ kind, value: theirs }: Token, ours: string): string | undefined {
    if (kind === "index") return this.#pairIndex(BigInt(theirs), BigInt(ours));
    const knownOurs = this.#ours.get(theirs);
    const knownTheirs = this.#theirs.get(ours);
    if (knownOurs === undefined && knownTheirs === undefined) {
      this.#ours.set(theirs, ours);
      this.#theirs.set(ours, theirs);
      this.#learnt.push(() => {
        this.#ours.delete(theirs);
        this.#theirs.delete(ours);
      });
      return undefined;
    }
    if (knownOurs === ours) return undefined;
    return `the ${kind} ${theirs} of theirs was ${knownOurs ?? "new"}, ours ${ours} was ${knownTheirs ?? "new"}`;
  }

  #pairIndex(theirs: bigint, ours: bigint): string | undefined {
    const old = [isOld(theirs, this.#theirParty), isOld(ours, this.#ourParty)];
    if (old[0] && old[1]) return undefined;
    if (old[0] !== old[1])
      return `index ${theirs} of theirs is ${old[0] ? "" : "not "}from the start, ours ${ours} is ${old[1] ? "" : "not "}`;
    const after = this.#indexes.findIndex((pair) => pair.theirs >= theirs);
    const next = this.#indexes[after];
    const before = this.#indexes.at(after < 0 ? -1 : after - 1);
    if (next !== undefined && next.theirs === theirs)
      return next.ours === ours ? undefined : `index ${theirs} of theirs was ${next.ours} of ours, now it is ${ours}`;
    const fits = (before === undefined || before.ours < ours) && (next === undefined || ours < next.ours);
    if (!fits)
      return `index ${theirs} of theirs lies between ${before?.theirs} and ${next?.theirs}, ours ${ours} not between ${before?.ours} and ${next?.ours}`;
    const pair = { theirs, ours };
    this.#indexes.splice(after < 0 ? this.#indexes.length : after, 0, pair);
    this.#learnt.push(() => this.#indexes.splice(this.#indexes.indexOf(pair), 1));
    return undefined;
  }
}

function isOld(index: bigint, { startIndex }: Party): boolean {
  return index > 1n && index <= BigInt(startIndex);
}

function compareLines(theirs: string, ours: string): string {
  const left = theirs.split("\n");
  const right = ours.split("\n");
  const lines: string[] = [];
  for (let at = 0; at < Math.max(left.length, right.length) && lines.length < 40; at++) {
    if (left[at] === right[at]) continue;
    if (left[at] !== undefined) lines.push(`  theirs: ${left[at]}`);
    if (right[at] !== undefined) lines.push(`  ours:   ${right[at]}`);
  }
  return lines.join("\n");
}
