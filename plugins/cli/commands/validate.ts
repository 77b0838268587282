/** `consul validate`: checks configuration files as an agent would, without starting one. */

import { messageOf } from "../../../core/base/errors/errors.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { CommandError, defineCommand, orFail, printError, printLine } from "../command.ts";
import { switchFlag, textFlag } from "../flags.ts";
import { validateAgent } from "../validate-agent.ts";
import { checkFiles, missingDirectoryWarnings } from "../validate-files.ts";

const missingFileAdvice = "If the agent runs on another machine or as another user, add -skip-files to check only the settings.";
const dataDirAdvice = `This command does not see the agent's -data-dir. Add a file with a line such as: data_dir = "/var/lib/consul"`;

export const command = defineCommand({
  usage: "consul validate [options] FILE_OR_DIRECTORY...",
  description: `
Validates configuration files together. It takes the steps with which an agent starts, but listens on no port, runs no check
and writes no file. So it cannot detect what depends on the machine, such as a port that is in use. It also checks the keys of
auto-join providers. It does not see the agent's flags, so add a file with those settings. Script checks that no file enables
are only a warning.

It also loads the certificates and keys that the configuration names, looks for the snapshot file in the restore setting, and
checks that the audit log can be written, so run it as the agent's user and in its working directory. On a machine that lacks
these files, as in CI, add -skip-files. A missing directory for the PID file, a socket or the UI is a warning.

Plugins from files and packages are checked only with -load-plugins, because that runs their code with your privileges.
Plugins that are compiled in are always checked. Plugins are set up, but not started.`,
  examples: [
    { purpose: "Check a directory before a reload", line: "consul validate /etc/consul.d" },
    { purpose: "The same in a script", line: "consul validate -quiet /etc/consul.d && consul reload" },
    { purpose: "Check in CI, without the certificates", line: "consul validate -skip-files consul.d" },
  ],
  flags: {
    "config-format": textFlag("Read every file in this format, regardless of its extension.", "hcl|json"),
    "load-plugins": switchFlag(
      "Import the plugins, which runs their code, and validate their blocks and the checks that use them.",
    ),
    quiet: switchFlag("Print nothing if the configuration is valid."),
    "skip-files": switchFlag("Do not check the certificates, keys and other files that the configuration names."),
  },
  async run(call) {
    const { context, flags, args } = call;
    const format = flags["config-format"];
    // The missing quote at the end is in Consul's own message, too.
    if (!["", "hcl", "json"].includes(format)) throw new CommandError("-config-format must be either 'hcl' or 'json");
    const sources = { ...emptySources, files: args, format, validateOnly: true };
    // The terminal in a browser has only the loader.
    const reading =
      context.readConfigToValidate?.(sources) ??
      loadConfig(sources, context.host).then((config) => ({ config, hasJoinCode: false }));
    const read = await orFail("Config validation failed", reading.catch(withDataDirAdvice));
    const { config } = read;
    const warnings = [...config.warnings];

    if (!flags["skip-files"]) {
      await checkFiles(read, context).catch((error: unknown) => {
        throw new CommandError(`Config validation failed: ${messageOf(error)}\n${missingFileAdvice}`);
      });
      warnings.push(...(await missingDirectoryWarnings(config, context)));
    }

    const validating = validateAgent(context, config, { loadsPlugins: flags["load-plugins"] });
    const { warnings: agentWarnings, skipsModules } = await orFail("Config validation failed", validating);
    warnings.push(...agentWarnings);
    if (flags.quiet) return 0;
    for (const warning of warnings) printError(context, warning);
    if (skipsModules) printError(context, "The plugins were not checked. -load-plugins does that, and runs their code.");
    printLine(context, "Configuration is valid!");
    return 0;
  },
});

/** The files of `consul tls init` leave the data directory to a flag, or to the package's file. */
function withDataDirAdvice(error: unknown): never {
  const message = messageOf(error);
  throw message.startsWith("data_dir cannot be empty") ? new Error(`${message}\n${dataDirAdvice}`) : error;
}
