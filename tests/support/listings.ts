/** The listings of a Markdown page, for tests that run them. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { assert } from "./harness.ts";
import { root } from "./system.ts";

export interface Listing {
  readonly language: string;
  readonly code: string;
  /** The name in "Save this as `NAME`", if the text before the listing says that. */
  readonly file: string | undefined;
}

/** A line that begins with "$ " in a listing of the language "console", and the lines after it. */
export interface Step {
  readonly command: string;
  readonly output: string;
}

/** The text of a page, or only of its section with this second-level heading. */
export function textOf(path: string, heading?: string): string {
  const text = readFileSync(join(root, path), "utf8");
  if (heading === undefined) return text;

  const section = text.split(/^## /m).find((part) => part.startsWith(`${heading}\n`));
  return section ?? assert.fail(`${path} has no section "${heading}"`);
}

export function listingsOf(path: string, heading?: string): readonly Listing[] {
  const text = textOf(path, heading);
  const found = [...text.matchAll(/(.*?)^ *```(\w*)\n(.*?)^ *```$/gms)];
  assert.equal(found.length * 2, text.match(/```|~~~/g)?.length ?? 0, `${path} has a fence that is not understood`);
  return found.map(([, before = "", language = "", code = ""]) => ({
    language,
    code,
    file: /Save\s+this\s+as\s+`(.+?)`/.exec(before)?.[1],
  }));
}

export function stepsOf({ code }: Listing): readonly Step[] {
  const [before, ...steps] = code.split(/^\$ /m);
  assert.equal(before, "", "a console listing begins with a command");
  return steps.map((step) => {
    const [, command = "", output = ""] = /^(.*?(?<!\\))\n(.*)$/s.exec(step) ?? [];
    return { command, output };
  });
}

/**
 * True if a command has printed the output of its step. There, "…" stands for any text within a
 * line or, alone on a line, for any lines. The width of white space does not count.
 */
export function isOutputOf({ output }: Step, printed: string): boolean {
  const linesOf = (text: string) => text.split("\n").flatMap((line) => line.trim().replace(/\s+/g, " ") || []);
  const escaped = (line: string) => line.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&");
  const patterns = linesOf(output).map((line) => (line === "…" ? "(?:.*\n)*" : `${escaped(line).replaceAll("…", ".*")}\n`));
  return new RegExp(`^${patterns.join("")}$`).test(
    linesOf(printed)
      .map((line) => `${line}\n`)
      .join(""),
  );
}

/** Hands out the listings of a page, and knows which of them no test has asked for. */
export class Page {
  readonly #listings: readonly Listing[];
  readonly #left: Set<Listing>;

  constructor(path: string) {
    this.#listings = listingsOf(path);
    this.#left = new Set(this.#listings);
  }

  /** The only listing that contains `text`, or that is to be saved under this name. */
  listing(text: string): Listing {
    const named = this.#listings.filter(({ file }) => file === text);
    const [found, ...others] = named.length > 0 ? named : this.#listings.filter(({ code }) => code.includes(text));
    assert.ok(found !== undefined && others.length === 0, `exactly one listing must contain ${text}`);
    this.#left.delete(found);
    return found;
  }

  take(text: string): string {
    return this.listing(text).code;
  }

  assertAllTaken(): void {
    assert.deepEqual([...this.#left], [], "no test runs these listings");
  }
}
