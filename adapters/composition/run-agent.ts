/**
 * `consul agent` as a process: configuration, banner, log, signals, exit code.
 *
 *   load configuration ─► banner ─► start ─► "Consul agent running!" ─► a signal, `consul leave` or a dead disk ─► stop
 */
import type { Agent, AgentDependencies } from "../../core/agent/agent.ts";
import { network } from "../../core/agent/network.ts";
import { AgentError, messageOf } from "../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { sourcesFromFlags } from "../../core/config/flags.ts";
import type { ConfigSources } from "../../core/config/load.ts";
import { isInternalPlugin } from "../../core/interfaces/plugin/host.ts";
import { isDiskFailure } from "../ports/portable/storage/directory.ts";
import { createConfigReader } from "./agent-config.ts";
import { AgentOutput } from "./agent-output.ts";
import { AgentPlugins } from "./agent-plugins.ts";
import type { AgentProcessRuntime } from "./agent-runtime.ts";
import { followSignals, leave, untilForced } from "./agent-signals.ts";
import { nextSteps } from "./banner.ts";
import { type Feature, refuseUnsupportedServices } from "./left-out.ts";
import { type LogOutputs, openLogOutputs } from "./log-outputs.ts";
import { openAgent } from "./open-agent.ts";
import { writePidFile } from "./pid-file.ts";
import { SystemdNotifier } from "./service-state.ts";
import type { AgentPlugin, PreparedPlugins } from "./user-plugins.ts";

export interface RunAgentOptions {
  readonly runtime: AgentProcessRuntime;
  readonly plugins: readonly AgentPlugin[];
  /** The built-in features that the program leaves out. Default: none. */
  readonly without?: readonly Feature[];
  /** The flags as on the command line, in the same order. */
  readonly flags: readonly { readonly name: string; readonly value: string }[];
}

/**
 * Resolves with the exit code. If the configuration is invalid, rejects with `config-invalid`
 * before anything is started. With `log_json`, every error is printed as a JSON line instead.
 */
export function runAgent(options: RunAgentOptions): Promise<number> {
  const output = new AgentOutput(options.runtime);
  return run(options, output).catch((error: unknown) => {
    const isConfigError = error instanceof AgentError && error.code === "config-invalid";
    const failure = isConfigError ? new AgentError(error.code, { message: withRemedy(error.message), cause: error }) : error;
    if (!output.isJson) throw failure;
    output.stderr("error", messageOf(failure));
    return 1;
  });
}

/**
 * Advice for the system's errors that often keep an agent from starting. The first match counts.
 */
const startErrorRemedies: readonly (readonly [reason: RegExp, remedy: string])[] = [
  [/bind: address already in use$/, "Another agent may be running. Stop it, or give this agent its own ports and addresses"],
  [/bind: cannot assign requested address$/, "Set -bind and -client to addresses that this machine has"],
  [
    /bind: permission denied$/,
    "A port below 1024 needs the capability CAP_NET_BIND_SERVICE, and a Unix socket needs a directory that the agent's user can write to",
  ],
  [
    /the data directory .*: permission denied$/,
    "Set -data-dir to a directory that only this agent uses, and that its user owns with all the files in it",
  ],
  [/^Failed to setup logging: .*: is a directory$/, "To log into a directory, end log_file with a slash"],
  // Often root has copied the files, or has run the agent before.
  [
    /: permission denied$/,
    "The agent must be able to read its configuration and keys (chown -R root:GROUP CONFIG_DIR; chmod -R g+rX CONFIG_DIR), and must own its data directory and its log files",
  ],
];

function withRemedy(reason: string): string {
  const remedy = startErrorRemedies.find(([pattern]) => pattern.test(reason))?.[1];
  return remedy === undefined ? reason : `${reason}. ${remedy}`;
}

async function run(options: RunAgentOptions, output: AgentOutput): Promise<number> {
  const plugins = new AgentPlugins(options);
  const { runtime, without = [] } = options;
  const { host, logger } = runtime;
  const print = (sentence: string): void => output.printProgress(sentence);
  const fromFlags = sourcesFromFlags(options.flags);
  output.setJson(fromFlags.scalars.get("log_json") === true);
  const { sources, readConfig } = createConfigReader(fromFlags, { runtime, plugins: plugins.builtIn(), without, print });
  const config = await readConfig(settingLogFormat(sources, output));
  const log = logger.child("agent");
  logger.setLevel(config.logLevel);
  output.setJson(config.logJson);
  const logOutputs = await openLogOutputs(config, runtime, output);
  const { createServer } = config.server ? await import("../../core/agent/server/server.ts") : {};
  const prepared = await preparePlugins(plugins, options, config, output);
  host.outputInBackground((lines) => `${logger.line("warn", "agent", "Dropped log lines", { lines })}\n`);
  output.printProgress("Starting Consul agent...");
  let failure: string | undefined;
  const exit = async (code: number): Promise<number> => {
    // Operators read the end of the log first, and the shutdown has logged much since the failure.
    if (failure === undefined) log.log("info", "Exit code", { code });
    else log.log("error", "Exit code", { code, error: failure });
    await logOutputs.flushed();
    return code;
  };

  // Collect the garbage from loading now. Later, a full collection would delay clients and
  // heartbeats.
  runtime.releaseMemory?.();
  let running: Agent | undefined;
  const states = new SystemdNotifier(host, log);
  states.feedWatchdog(runtime.clock);
  const signals = followSignals(runtime, states, output, () => running);
  const onEnd: Start["onEnd"] = (code, reason) => {
    failure ??= reason;
    signals.end(code);
  };
  try {
    running = await start(options, { prepared, readConfig, sources, config, createServer, logOutputs, states, output, onEnd });
  } catch (error) {
    logger.openGate();
    log.log("error", "Error starting agent", { error: withRemedy(messageOf(error)) });
    return exit(1);
  }
  const agent = running;
  void prepared.fatalError.then((error) => {
    log.log("error", error.message);
    signals.end(1);
  });
  const outcome = await signals.ended;
  states.stopping();
  const left = await leave(agent, outcome, runtime);
  const code = await untilForced(runtime, async () => {
    await agent.stop();
    if (config.pidFile !== "") await host.removeFile(config.pidFile).catch(() => undefined);
    return exit(states.isManaged && outcome.kind === "signal" ? 0 : left);
  });
  if (code !== undefined) return code;
  host.endBy(outcome.kind === "signal" ? outcome.signal : "SIGTERM");
  return new Promise<never>(() => {});
}

/** Sets the format as soon as the files are parsed, so that it holds for errors in their values. */
function settingLogFormat(sources: ConfigSources, output: AgentOutput): ConfigSources {
  return {
    ...sources,
    async defaultsFor(given) {
      output.setJson(given.get("log_json") === true);
      return (await sources.defaultsFor?.(given)) ?? new Map();
    },
  };
}

/** This agent owns its process, so it also catches the errors that plugins leave uncaught. */
async function preparePlugins(
  available: AgentPlugins,
  options: RunAgentOptions,
  config: AgentConfig,
  output: AgentOutput,
): Promise<PreparedPlugins> {
  const { runtime, plugins, without = [] } = options;
  const hasUserPlugins = config.plugins.length > 0 || !plugins.every(isInternalPlugin);
  if (output.isJson) {
    const { exitAtUncaughtError, redirectConsole } = await import("./loading/json-console.ts");
    redirectConsole(output);
    if (!hasUserPlugins) exitAtUncaughtError(output);
  }
  const uncaught = hasUserPlugins ? (await import("./loading/uncaught.ts")).catchUncaught(runtime) : undefined;
  const clientFactory = hasUserPlugins ? (await import("../client/mesh/client.ts")).createSocketClient : undefined;
  return available.prepare({
    clientFactory,
    runtime,
    without,
    entries: config.plugins,
    areObjectsOptIn: true,
    loadModules: async (entries, takenNames) =>
      (await import("./loading/loading.ts")).loadForAgent(entries, { runtime, takenNames, uncaught }),
    onPluginObject: (status) => uncaught?.addObject(status),
  });
}

interface Start {
  readonly prepared: PreparedPlugins;
  readonly readConfig: () => Promise<AgentConfig>;
  readonly sources: ConfigSources;
  readonly config: AgentConfig;
  readonly createServer: AgentDependencies["createServer"];
  readonly logOutputs: LogOutputs;
  readonly states: SystemdNotifier;
  readonly output: AgentOutput;
  readonly onEnd: (code: number, failure?: string) => void;
}

async function start({ runtime, without = [] }: RunAgentOptions, parts: Start): Promise<Agent> {
  const { prepared, readConfig, sources, config, createServer, logOutputs, states, output, onEnd } = parts;
  const { host, logger } = runtime;
  const agent = await openAgent({
    runtime,
    config,
    plugins: prepared.plugins,
    createServer,
    network,
    readConfig,
    configFiles: sources.files,
    setLogLevel: (level) => {
      logger.setLevel(level);
      logOutputs.setLevel(level);
    },
    onEnd,
    onJoined: () => states.joined(),
  });
  refuseUnsupportedServices(agent.hooks, without);
  output.printBanner(config, agent.nodeId);
  logger.openGate();
  await agent.start();
  await prepared.waitForStart("required").catch(async (error: unknown) => {
    await agent.stop();
    throw error;
  });
  if (config.pidFile !== "")
    await writePidFile(host, config.pidFile).catch(async (error: unknown) => {
      const message = `Could not open pid file: ${messageOf(error)}`;
      if (isDiskFailure(error)) return logger.log("error", message);
      await agent.stop();
      throw new Error(message);
    });
  output.printProgress("Consul agent running!");
  // scripts/start.cjs sets this variable.
  if (host.env["CONSUL_QUICK_START"] !== undefined)
    for (const step of nextSteps(config, host.env["CONSUL_UI_COMMAND"] ?? "consul")) output.printProgress(step);
  states.running();
  return agent;
}
