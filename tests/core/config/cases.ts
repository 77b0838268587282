/**
 * Reads text files with test cases. A case consists of a title line "== kind: title", the input, a
 * line that begins with "-- ", and the expected outcome. Lines that begin with "#" before the first
 * case are comments.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../support/system.ts";

export interface Case {
  readonly kind: string;
  readonly title: string;
  readonly input: string;
  readonly outcome: string;
}

export function readCases(name: string): readonly Case[] {
  const path = join(root, "tests/cases/config", name);
  const [, ...blocks] = `\n${readFileSync(path, "utf8")}`.split("\n== ");
  return blocks.map((block) => {
    const [head, ...lines] = block.split("\n");
    const [kind, ...title] = (head as string).split(": ");
    const rule = lines.findLastIndex((line) => line === "--" || line.startsWith("-- "));
    const outcome = [(lines[rule] as string).slice(3), ...lines.slice(rule + 1)].join("\n").trim();
    return { kind: kind as string, title: title.join(": "), input: lines.slice(0, rule).join("\n"), outcome };
  });
}
