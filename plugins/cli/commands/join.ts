/** `consul join`: makes the agent join the cluster of other agents. */

import { messageOf } from "../../../core/base/errors/errors.ts";
import { isAutoJoinEntry } from "../../../core/config/discovery-text.ts";
import { rejectJoinCodeAsAddress } from "../../shared/join-code.ts";
import { openApi } from "../api/api.ts";
import { clientFlags, partitionFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, printError, printLine } from "../command.ts";
import { hasProviderKey, joinDiscoveryArguments, loadAutoJoinProviders, pluginFlags } from "../discovery.ts";
import { switchFlag } from "../flags.ts";

const flags = {
  wan: switchFlag("Join the WAN pool, which contains the servers of all datacenters. Servers only."),
  ...pluginFlags,
  ...clientFlags,
  ...partitionFlags,
} as const;

export const command = defineCommand({
  usage: "consul join [options] ADDRESS...",
  description: `
Makes the agent join a cluster through any of its members. One reachable address is enough, because the agent discovers the
other members through gossip.

An address may name a provider, as in retry_join. This command queries the provider, with your own files and credentials, and
gives the agent only the addresses.`,
  examples: [
    { purpose: "Join through a member", line: "consul join 10.0.0.5" },
    { purpose: "Join the agents on this network", line: "consul join provider=mdns" },
  ],
  flags,
  run,
});

async function run(call: Call<typeof flags>): Promise<number> {
  const { context, flags, args } = call;
  rejectJoinCodeAsAddress(args);
  const api = await openApi(call);
  let joined = 0;
  for (const address of await addressesOf(call)) {
    try {
      await api.put(`/v1/agent/join/${address}`, flags.wan ? { wan: "1" } : {});
      joined++;
    } catch (error) {
      printError(context, `Error joining address '${address}': ${messageOf(error)}`);
    }
  }
  if (joined === 0) throw new CommandError("Failed to join any nodes.");
  printLine(context, `Successfully joined cluster by contacting ${joined} nodes.`);
  return 0;
}

/** Each address that does not answer may take ten seconds. */
const foundMax = 16;

async function addressesOf(call: Call<typeof flags>): Promise<readonly string[]> {
  const { context, flags, args } = call;
  const addresses = args.filter((word) => !isAutoJoinEntry(word));
  const words = args.filter(isAutoJoinEntry);
  if (words.length === 0) return addresses;
  const discovery = await loadAutoJoinProviders(call);
  for (const entry of words.every(hasProviderKey) ? words : [joinDiscoveryArguments(words)]) {
    try {
      addresses.push(...(await discovery.find(entry, flags.wan ? "wan" : "lan")).slice(0, foundMax));
    } catch (error) {
      printError(context, `Error discovering addresses: ${messageOf(error)}`);
    }
  }
  return addresses;
}
