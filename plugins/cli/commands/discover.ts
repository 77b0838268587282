/** `consul discover`: prints the addresses that a provider finds, or its help. */

import { isAutoJoinEntry } from "../../../core/config/discovery-text.ts";
import type { DiscoveryKey, InternalDiscoveryProvider } from "../../../core/interfaces/plugin/discovery.ts";
import { defineCommand, orFail, printLine } from "../command.ts";
import { joinDiscoveryArguments, loadAutoJoinProviders, pluginFlags } from "../discovery.ts";
import { switchFlag } from "../flags.ts";
import { formatTable } from "../table.ts";

export const command = defineCommand({
  usage: "consul discover [options] [NAME | ENTRY...]",
  description: `
Prints the addresses that an entry of retry_join would find on this machine, one per line. It needs no agent, and does not
join a cluster. Given only the name of a provider, it prints that provider's keys. Without an argument, it lists the
providers.`,
  examples: [
    { purpose: "See the keys of a provider", line: "consul discover aws" },
    { purpose: "Try an entry", line: 'consul discover "provider=aws tag_key=role tag_value=consul"' },
  ],
  flags: {
    wan: switchFlag("Resolve the entry as retry_join_wan would."),
    ...pluginFlags,
  },
  flagsAnywhere: true,
  async run(call) {
    const { context, flags, args } = call;
    const discovery = await loadAutoJoinProviders(call);
    const entry = joinDiscoveryArguments(args);
    if (entry === "") {
      const providers = await Promise.all(discovery.names.map(discovery.provider));
      printLine(
        context,
        formatTable([["Provider", "Finds"], ...providers.map(({ name, help = "" }) => [name, help.trim().split("\n")[0] ?? ""])]),
      );
    } else if (isAutoJoinEntry(entry))
      printLine(
        context,
        (await orFail("Error discovering addresses", discovery.find(entry, flags.wan ? "wan" : "lan"))).join("\n"),
      );
    else printLine(context, helpOf(await orFail(entry, discovery.provider(entry))));
    return 0;
  },
});

function helpOf({ name, help = "", keys = {} }: InternalDiscoveryProvider): string {
  const lines = Object.entries(keys).map(([key, declared]) => `  ${key}\n      ${described(declared)}`);
  return [`provider=${name}`, help.trim(), lines.join("\n")].filter(Boolean).join("\n\n");
}

function described(key: DiscoveryKey): string {
  const notes = [
    key.oneOf && `One of: ${key.oneOf.join(", ")}.`,
    key.default && `Default: ${key.default}.`,
    key.required && "Required.",
  ];
  return [key.help, ...notes].filter(Boolean).join(" ");
}
