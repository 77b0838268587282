/**
 * The program `consul`, on any runtime. Everything heavy is imported only when it is needed,
 * because most commands only ask an agent something.
 */
import { runCommandLine } from "../../plugins/cli/command-line.ts";
import { setProcessIdentity } from "../node-api/program.ts";
import type { FullRuntime } from "../node-api/runtime.ts";

/** Runs the command with which the runtime's host was started, then exits. */
export async function runConsul(runtime: FullRuntime): Promise<void> {
  setProcessIdentity("consul", runtime.host.argv);
  const code = await runCommand(runtime);
  await runtime.host.outputWritten();
  runtime.host.exit(code);
}

/** Runs the command in the host's arguments, and resolves with its exit code. */
function runCommand(runtime: FullRuntime): Promise<number> {
  return runCommandLine({
    argv: runtime.host.argv,
    host: runtime.host,
    httpClient: runtime.httpClient,
    httpServer: runtime.httpServer,
    certificates: runtime.certificates,
    tls: runtime.tls,
    openStorage: async (dataDirectory) => {
      const [{ openStorage }, { createStderrLogger }] = await Promise.all([
        import("../node-api/storage.ts"),
        import("./warnings.ts"),
      ]);
      return openStorage({ ...runtime, dataDirectory, logger: createStderrLogger(runtime) });
    },
    dataFiles: async () => (await import("./data-files.ts")).createDataDirInspector(runtime),
    streams: runtime.streams,
    proxy: {
      ...runtime,
      startLog({ level, json }) {
        const { logger, host } = runtime;
        logger.setLevel(level);
        logger.setJson(json);
        host.outputInBackground((lines) => `    ${logger.line("warn", "proxy", "Dropped log lines", { lines })}\n`);
        logger.openGate();
      },
    },
    clock: runtime.clock,
    crypto: runtime.crypto,
    compression: runtime.compression,
    processes: runtime.processes,
    builtInPlugins: async () => (await import("./presets.ts")).fullPlugins,
    checkPlugins: async (config) => (await import("./validate-plugins.ts")).validatePlugins(config, runtime),
    pluginCommands: async (modules, warn) => (await import("./plugin-commands.ts")).loadPluginCommands(runtime, modules, warn),
    discovery: async (plugins) => (await import("./discover.ts")).cliDiscovery(runtime, plugins),
    runAgent: async ({ flags }) => {
      const [{ runAgent }, { fullPlugins }] = await Promise.all([import("./run-agent.ts"), import("./presets.ts")]);
      return runAgent({ runtime, flags, plugins: fullPlugins });
    },
  });
}
