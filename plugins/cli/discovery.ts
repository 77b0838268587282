/** Providers on the command line, for `discover` and `join`. */

import { pluginOfFlag } from "../../core/config/plugins.ts";
import { goQuoteWhole } from "../../core/formats/go/text.ts";
import { type Call, CommandError, orFail } from "./command.ts";
import type { AutoJoinProviders } from "./context.ts";
import { listFlag } from "./flags.ts";

export const pluginFlags = {
  plugin: listFlag("A plugin with a provider: a JavaScript or TypeScript file, or an installed package.", "file"),
} as const;

export async function loadAutoJoinProviders({
  context,
  flags,
}: Pick<Call<typeof pluginFlags>, "context" | "flags">): Promise<AutoJoinProviders> {
  await context.requireFeature?.("auto-join", "A provider");
  const providers =
    context.discovery && (await orFail("Error loading plugins", context.discovery(flags.plugin.map(pluginOfFlag))));
  if (providers === undefined) throw new CommandError("This runtime has no auto-join providers. Give addresses instead.");
  return providers;
}

/** Puts an entry together that the shell has split, and restores the quotes that it has removed. */
export function joinDiscoveryArguments(words: readonly string[]): string {
  const quoted = (word: string): string => word.replace(/=((?!").*[\s"\\].*)/s, (_, value: string) => `=${goQuoteWhole(value)}`);
  return words.map((word) => (hasProviderKey(word) ? word : quoted(word))).join(" ");
}

export function hasProviderKey(word: string): boolean {
  return /(^|\s)provider\s*=/.test(word);
}
