/** Text in the user's language. Each folder has its own words, so they load with its page. */
import { settings } from "./settings.ts";

/** Returns an object whose fields are always in the current language. Types keep both complete. */
export function defineMessages<Messages extends object>(en: Messages, zh: NoInfer<Messages>): Messages {
  return new Proxy(en, { get: (_, name) => (settings.language.value === "zh" ? zh : en)[name as keyof Messages] });
}

let grouped: Intl.NumberFormat | undefined;

/** "4,812", in both languages. */
export function formatCount(count: number): string {
  grouped ??= new Intl.NumberFormat("en");
  return grouped.format(count);
}

/** "1 check", "2 checks". */
export const plural = (count: number, one: string, many = `${one}s`): string =>
  `${formatCount(count)} ${count === 1 ? one : many}`;

const nameLengthMax = 200;
/** A joiner before a pictograph is part of an emoji. */
const invisible = /(?!\u200d\p{Extended_Pictographic})[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\u115f\u1160\u3164\uffa0]/gu;

/** Makes an untrusted name fit to show: marks invisible characters, and cuts an endless name. */
export function displayName(name: string): string {
  return markInvisible(name.length > nameLengthMax ? `${name.slice(0, nameLengthMax)}…` : name);
}

/** Replaces invisible characters by their code points. */
export function markInvisible(text: string): string {
  return text.replace(invisible, (mark) => `‹U+${mark.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0")}›`);
}

/** Quotes untrusted text, so that a copied command runs nothing else. */
export function shellQuote(text: string): string {
  if (/^(?!=)[\w./:%=-]+$/.test(text)) return text;
  const octal = (mark: string) => [...new TextEncoder().encode(mark)].map((byte) => `\\${byte.toString(8)}`).join("");
  // A terminal obeys a pasted control character even between quotes: Ctrl-U erases the line so far.
  return `'${text.replaceAll("'", "'\\''").replace(/(?!\n)\p{Cc}/gu, (mark) => `'"$(printf '${octal(mark)}')"'`)}'`;
}
