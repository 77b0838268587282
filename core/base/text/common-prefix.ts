/** The longest text with which all `texts` begin. It never ends inside a surrogate pair. */
export function commonPrefix(texts: readonly string[]): string {
  let prefix = texts[0] ?? "";
  for (const text of texts) {
    while (!text.startsWith(prefix)) prefix = prefix.slice(0, -1);
  }

  return prefix.isWellFormed() ? prefix : prefix.slice(0, -1);
}
