/** Loads the commands of plugins, and runs them like the built-in ones. */
import { delimiter, isAbsolute } from "node:path";
import { integer } from "../../core/base/argument-rules.ts";
import { messageOf } from "../../core/base/errors/errors.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import { pluginOfFlag } from "../../core/config/plugins.ts";
import { proxyFromEnvironment } from "../../core/formats/go/http-proxy.ts";
import { pause } from "../../core/ports/clock.ts";
import type { AddedCommand } from "../../plugins/cli/added-commands.ts";
import { clientAndServerFlags } from "../../plugins/cli/client-flags.ts";
import { clientSettings, type SharedFlagValues } from "../../plugins/cli/client-settings.ts";
import { type Call, CommandError, type LoadedCommand } from "../../plugins/cli/command.ts";
import type { CliContext } from "../../plugins/cli/context.ts";
import type { Flag, Flags } from "../../plugins/cli/flags.ts";
import { parseOptions } from "../client/arguments.ts";
import { clientRules } from "../client/fetch/client.ts";
import type { Client } from "../client/fetch/types.ts";
import { createSocketClient } from "../client/mesh/client.ts";
import { createAgentChannel } from "../client/node-http/agent-channel.ts";
import { type CommandContext, type CommandFlag, type PluginCommand, parseCommand } from "../plugin-host/extensions/commands.ts";
import type { Plugin } from "../plugin-host/plugin.ts";
import { describeThrown } from "../plugin-host/support/status.ts";
import { loadForCommand } from "./loading/loading.ts";
import type { Program } from "./program.ts";

const reservedFlags = ["h", "help", "autocomplete-install", "autocomplete-uninstall", ...Object.keys(clientAndServerFlags)];
/** The time that a command has to finish after a signal. */
const interruptTimeout: Millis = 2000;
/** As in a shell: 128 plus the number of the signal. */
const exitCodeBySignal = { SIGINT: 130, SIGTERM: 143, SIGPIPE: 141 } as const;

/**
 * Loads the `modules` of `-plugin`, and rejects if one fails. Also loads those of the variable
 * CONSUL_CLI_PLUGINS, where a failure is only passed to `warn`, so that the others still work.
 */
export async function loadPluginCommands(
  runtime: Pick<CliContext, "host" | "clock">,
  program: Program,
  modules: readonly string[],
  warn: (message: string) => void,
): Promise<readonly AddedCommand[]> {
  const load = async (names: readonly string[]) => (await loadForCommand(names.map(pluginOfFlag), runtime)).flatMap(commandsOf);
  const commands = [...program.plugins.flatMap(commandsOf), ...(await load(modules))];

  const paths = (runtime.host.env["CONSUL_CLI_PLUGINS"] ?? "").split(delimiter).filter(Boolean);
  for (const path of paths) {
    try {
      // A relative path or a package name would run code from whatever the working directory is.
      if (!isAbsolute(path)) throw new Error(`"${path}" is ignored, because it is not an absolute path`);
      const loadedPlugins = commands.map(({ plugin }) => plugin);
      commands.push(...(await load([path])).filter(({ plugin }) => !loadedPlugins.includes(plugin)));
    } catch (error) {
      warn(`CONSUL_CLI_PLUGINS: ${messageOf(error)}`);
    }
  }
  return commands;
}

function commandsOf({ name, commands = [] }: Plugin): AddedCommand[] {
  return commands.map((given) => {
    const command = parseCommand(given, "command");
    return { plugin: name, path: command.name, synopsis: command.summary, command: adaptCommand(command) };
  });
}

function adaptCommand(command: PluginCommand): LoadedCommand {
  const { name, summary, description = summary, args = "", flags = {} } = command;
  const reserved = reservedFlags.find((flagName) => Object.hasOwn(flags, flagName));
  if (reserved !== undefined) throw new Error(`the command "${name}" defines -${reserved}, which every command already has`);

  const ownFlags = Object.entries(flags).map(([flagName, flag]) => [flagName, adaptFlag(flag)]);
  return {
    usage: `consul ${name} [options] ${args}`.trimEnd(),
    description,
    examples: [],
    flags: { ...Object.fromEntries(ownFlags), ...clientAndServerFlags },
    flagsAnywhere: true,
    run: (call) => runCommand(command, call),
  };
}

function adaptFlag(flag: CommandFlag): Flag {
  const help = flag.required ? `${flag.help} Required.` : flag.help;
  switch (flag.type) {
    case "string":
      return { kind: "string", initial: String(flag.default ?? ""), help };
    case "boolean":
      return { kind: "bool", initial: flag.default === true, help };
    case "integer":
      return { kind: "int", initial: Number(flag.default ?? 0), help };
    case "duration":
      return { kind: "duration", initial: Number(flag.default ?? 0), help };
    case "list":
      return { kind: "list", help: flag.default === undefined ? help : `${help} Default: ${flag.default}.` };
  }
}

function flagValues({ name: commandName, flags = {} }: PluginCommand, call: Call<Flags>): CommandContext["flags"] {
  const values = Object.entries(flags).map(([name, flag]) => {
    if (call.given.has(name)) return [name, call.flags[name]];
    if (flag.required) throw new CommandError(`The flag -${name} is required. Run "consul ${commandName} -h" for help.`);

    const hasEmptyValue = flag.type === "boolean" || flag.type === "list";
    return [name, flag.default ?? (hasEmptyValue ? call.flags[name] : undefined)];
  });
  return Object.fromEntries(values);
}

async function runCommand(command: PluginCommand, call: Call<Flags>): Promise<number> {
  const { context, args } = call;
  const flags = flagValues(command, call);
  const consul = await connect(call);

  const controller = new AbortController();
  const { signal } = controller;
  const interrupted = nextInterruption(context);
  const timedOut = interrupted.then(async (exitCode) => {
    controller.abort();
    await pause(context.clock, interruptTimeout);
    return exitCode;
  });

  try {
    const exitCode = await Promise.race([command.run({ flags, args, consul, signal }), timedOut, whenStalled()]);
    if (exitCode !== undefined) return integer(0, 255)(exitCode, `The exit code of the command "${command.name}"`);
    return signal.aborted ? await interrupted : Number(process.exitCode ?? 0);
  } catch (error) {
    if (signal.aborted) return await interrupted;
    throw new CommandError(`Error: ${describeThrown(error)}`);
  } finally {
    await consul.close();
    await Promise.race([flushConsole(), timedOut]);
  }
}

/** Resolves with an exit code at a signal, or when the reader of the output has gone. */
function nextInterruption({ host }: CliContext): Promise<number> {
  return new Promise((resolve) => {
    host.onSignal("SIGINT", () => resolve(exitCodeBySignal.SIGINT));
    host.onSignal("SIGTERM", () => resolve(exitCodeBySignal.SIGTERM));
    process.stdout.on("error", () => resolve(exitCodeBySignal.SIGPIPE));
  });
}

/**
 * Rejects if the event loop runs empty while the command is pending. The runtime would otherwise
 * exit with 0.
 */
function whenStalled(): Promise<never> {
  return new Promise((_, reject) =>
    process.once("beforeExit", () => reject(new Error("the command's promise has never settled"))),
  );
}

/** Writes to a pipe can be asynchronous, and exiting would cut them off. */
function flushConsole(): Promise<unknown> {
  return Promise.all([process.stdout, process.stderr].map((stream) => new Promise((resolve) => stream.write("", resolve))));
}

async function connect({ context, given, flags }: Call<Flags>): Promise<Client> {
  const settings = await clientSettings(context, given, flags as unknown as SharedFlagValues);
  const { scheme, address, pathPrefix, socketPath, token, authorization, tls, query } = settings;
  const { ns: namespace = "default", dc: datacenter } = query;
  if (namespace.toLowerCase() !== "default")
    throw new CommandError("Commands of plugins do not support the namespaces of Consul Enterprise. Unset CONSUL_NAMESPACE.");

  const origin = socketPath === undefined ? `${scheme}://${address}` : `${scheme}://unix-socket.localhost`;
  const channel = createAgentChannel({
    proxies: proxyFromEnvironment(context.host.env),
    socketPaths: new Map(socketPath === undefined ? [] : [[origin, socketPath]]),
    headers: authorization === undefined ? {} : { authorization },
    tlsKey: "command",
    readTls: async () => tls,
  });

  const consistency = "stale" in query ? "stale" : undefined;
  const options = { address: origin + pathPrefix, token, datacenter, consistency, shutdownDelay: 0 } as const;
  return createSocketClient({ ...parseOptions(clientRules, options), channel }, {}).client;
}
