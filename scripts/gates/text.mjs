// Rules for the text of files that no other tool knows.

/** Things outside the project. It must not name them, nor need them. */
const foreign =
  /\/work\/|\.\.\/shared\/(?:spec|design|vectors|tools|bench|hooks)|\bspec\/[a-z-]+\.md|registry\.npmjs|deb\.debian\.org/;

export const plantedForeignText = "see /work/notes";

export function foreignText({ file, text }) {
  const found = foreign.exec(text);
  return found === null || file === "scripts/gates/text.mjs" ? [] : [`${file}: "${found[0]}"`];
}

export const plantedPath = 'import { utf8 } from "../../core/types/bytes.ts";';

/** Examples import the package by name: so they show what works outside of this repository. */
export function importsByPath({ file, text }) {
  const found = /(?:from|import)\s*\(?"((?:\.\/)?\.\.[^"]*)"/.exec(text);
  return found === null ? [] : [`${file}: imports "${found[1]}"; an example imports "proconsul", "proconsul/plugin"…`];
}
