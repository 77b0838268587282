/** Reads a server's configuration as the agent does, and finds settings that block a migration. */

import type { AgentConfig } from "../../../core/config/config.ts";
import { sourcesFromFlags } from "../../../core/config/flags.ts";
import { loadConfig } from "../../../core/config/load.ts";
import type { Setting, Settings } from "../../../core/config/schema/decode.ts";
import { keysAfterConsul18, keysUnknownToConsul } from "../../../core/config/schema/keys.ts";
import { pluginConfigKeys } from "../../../core/interfaces/plugin/host.ts";
import { formatAddress } from "../../../core/ports/net.ts";
import { type Call, CommandError, orFail, printError } from "../command.ts";
import type { CliContext } from "../context.ts";
import { listFlag, textFlag } from "../flags.ts";
import { validateAgent } from "../validate-agent.ts";
import type { ConsulOrProconsul } from "./logs.ts";

export const configurationFlags = {
  "config-dir": listFlag("A directory with the server's configuration. May be given several times.", "path"),
  "config-file": listFlag("A file with the server's configuration. May be given several times.", "path"),
  "config-format": textFlag("Read every file in this format, regardless of its extension.", "hcl|json"),
  hcl: listFlag("A piece of configuration, for a setting that the agent gets as a flag. May be given several times.", "text"),
  "data-dir": textFlag("The data directory of the stopped server. Default: data_dir of the configuration.", "path"),
};

export interface ServerSettings {
  readonly dataDir: string;
  /** Undefined if the command was given only a data directory. */
  readonly config?: AgentConfig;
  /** The keys that the configuration sets. */
  readonly keys: readonly string[];
  /** The advertised address of the server port, if the configuration has an address. */
  readonly address?: string;
}

export async function loadServerSettings(call: Call<typeof configurationFlags>): Promise<ServerSettings> {
  const { context, flags, occurrences } = call;
  const sources = sourcesFromFlags(occurrences.filter(({ name }) => name in configurationFlags));
  if (sources.files.length + sources.fragments.length === 0) {
    if (!flags["data-dir"])
      throw new CommandError("Pass the server's configuration with -config-dir, or its data directory with -data-dir");
    return { dataDir: flags["data-dir"], keys: [] };
  }
  let keys: readonly string[] = [];
  const hasAddress = (): boolean => keys.some((key) => /^(bind_addr|advertise_addr(_ipv[46])?)$/.test(key));
  // The agent often gets these two as flags, and the loader must not fail for lack of them.
  const defaultsFor = async (given: Settings): Promise<Settings> => {
    keys = [...given.keys()];
    const defaults = new Map<string, Setting>([["server", true]]);
    return hasAddress() ? defaults : defaults.set("bind_addr", "127.0.0.1");
  };
  const sections = pluginConfigKeys((await context.builtInPlugins?.()) ?? []);
  const config = await orFail(
    "Proconsul does not accept this configuration. If you start the agent with flags, pass those settings to this command with -data-dir and -hcl. Otherwise, correct this error",
    loadConfig({ ...sources, sections, defaultsFor }, context.host),
  );
  if (!config.server)
    throw new CommandError(
      "This is the configuration of a client agent. Run this command only on servers; client agents need no preparation",
    );
  if (config.dataDir === undefined) throw new CommandError("The configuration has no data_dir. Pass it with -data-dir");
  const address = formatAddress({ host: config.advertiseAddr, port: config.ports.server });
  return { dataDir: config.dataDir, config, keys, ...(hasAddress() && { address }) };
}

/** Rejects if Proconsul would refuse a certificate, a definition or a data file. */
export async function requireUsableFiles(context: CliContext, { config, dataDir }: ServerSettings): Promise<void> {
  const failed = "Proconsul would not start on this server";
  if (context.checkDataFiles !== undefined) await orFail(failed, context.checkDataFiles(dataDir, config));
  if (config === undefined) return;

  if (context.checkCertificates !== undefined) await orFail(failed, context.checkCertificates(config, { mayGetMore: true }));
  const { warnings } = await orFail(failed, validateAgent(context, config, { loadsPlugins: false }));
  for (const warning of warnings) printError(context, `Note: ${warning}`);
}

/** Throws if `program` would not start with the configuration. Also prints warnings. */
export function requireAcceptedSettings(context: CliContext, { config, keys }: ServerSettings, program: ConsulOrProconsul): void {
  if (config === undefined) {
    printError(context, `Not checked: whether ${program} accepts the server's settings. Pass -config-dir to check this`);
    return;
  }
  if (program === "Proconsul") {
    // A migrated server reads the voters from the snapshot, so the bootstrap settings are unused.
    for (const warning of config.warnings) if (!warning.startsWith("bootstrap")) printError(context, `Note: ${warning}`);
    return;
  }
  printError(
    context,
    `Not checked: settings that only some versions of Consul support, and the definitions of services and checks. To check them, run "consul validate" with Consul's executable`,
  );
  const later = keysAfterConsul18();
  const unknown = keysUnknownToConsul();
  const newer = keys.filter((key) => later.has(key));
  if (newer.length > 0)
    printError(context, `Note: these settings require a version of Consul later than 1.8: ${newer.join(", ")}`);
  const refused = keys.filter((key) => unknown.has(key) || key in config.sections);
  if (config.plugins.length > 0) refused.push("plugins");
  const tokens = config.acl.issuesAgentTokens ? ", and set acl.tokens.agent and acl.tokens.dns instead" : "";
  if (refused.length > 0)
    throw new CommandError(
      `Consul will not start with these settings, which only Proconsul supports: ${refused.join(", ")}. Remove them from the configuration${tokens}`,
    );
}
