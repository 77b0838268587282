/** Providers on the command line, for `discover` and `join`. */
import { goQuote } from "../../core/go/text.ts";
import { CommandError } from "./command.ts";
import type { CliContext, CliDiscovery } from "./context.ts";

export function openDiscovery({ context }: { readonly context: CliContext }): Promise<CliDiscovery> {
  if (context.discovery === undefined) throw new CommandError("This runtime has no providers. Give addresses instead.");
  return context.discovery();
}

/** Puts an entry together that the shell has split, and restores the quotes that it has removed. */
export function entryOf(words: readonly string[]): string {
  const quoted = (word: string): string => word.replace(/=((?!").*[\s"\\].*)/s, (_, value: string) => `=${goQuote(value)}`);
  return words.map((word) => (namesProvider(word) ? word : quoted(word))).join(" ");
}

export function namesProvider(word: string): boolean {
  return /(^|\s)provider\s*=/.test(word);
}
