/**
 * The program `consul`, on any runtime. Everything heavy is imported only when it is needed,
 * because most commands only ask an agent something.
 */
import type { BuildFlags } from "../../core/base/types/build-flags.ts";
import { runCommandLine } from "../../plugins/cli/command-line.ts";
import { setProcessIdentity } from "../ports/node-api/host/program.ts";
import { requireValidEncoding } from "../ports/node-api/host/start-encoding.ts";
import type { FullRuntime } from "../ports/node-api/runtime.ts";
import type { RunConsulOptions } from "./program.ts";

/** Runs the command with which the runtime's host was started, then exits. */
export async function runProgram(runtime: FullRuntime, options: RunConsulOptions | undefined): Promise<void> {
  requireValidEncoding(runtime.host.argv);
  setProcessIdentity("consul", runtime.host.argv);
  const code = await runCommand(runtime, options);
  await runtime.host.outputWritten();
  runtime.host.exit(code);
}

/** Runs the command in the host's arguments, and resolves with its exit code. */
export function runCommand(runtime: FullRuntime, options: RunConsulOptions | undefined): Promise<number> {
  const program = async () => (await import("./program.ts")).loadProgram(options);
  return runCommandLine({
    argv: runtime.host.argv,
    host: runtime.host,
    httpClient: runtime.httpClient,
    httpServer: runtime.httpServer,
    certificates: runtime.certificates,
    tls: runtime.tls,
    openStorage: async (dataDirectory) => {
      const [{ openStorage }, { createStderrLogger }] = await Promise.all([
        import("../ports/node-api/storage/storage.ts"),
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
        host.outputInBackground((lines) => `${logger.line("warn", "proxy", "Dropped log lines", { lines })}\n`);
        logger.openGate();
      },
    },
    runtimeName: runtime.name,
    clock: runtime.clock,
    crypto: runtime.crypto,
    compression: runtime.compression,
    memory: runtime.memory,
    processes: runtime.processes,
    ownPluginNames: options?.plugins?.length ? async () => (await program()).plugins.map(({ name }) => name) : undefined,
    requireFeature: async (feature, subject) =>
      (await import("./left-out.ts")).requireFeature(options?.without ?? [], feature, subject),
    builtInPlugins: async () => (await import("./presets.ts")).loadBuiltInPlugins(options?.without),
    readConfigToValidate: async (sources) =>
      (await import("./validate-plugins.ts")).readConfigToValidate(sources, runtime, await program()),
    async checkCertificates(config, { mayGetMore }) {
      const { loadCertificates, loadFiles } = await import("../../core/tls/files.ts");
      await (mayGetMore ? loadCertificates : loadFiles)(runtime, config.tls, config);
    },
    checkDataFiles: async (dataDir, config) =>
      (await import("../../core/agent/data-files.ts")).checkDataFiles(runtime.host, dataDir, config),
    checkAuditPaths: async ({ audit }) => (await import("./validate-audit.ts")).validateAuditPaths(audit),
    validateAgent: async (config, options) =>
      (await import("./validate-plugins.ts")).validatePlugins(config, runtime, await program(), options),
    pluginCommands: async (modules, warn) =>
      (await import("./plugin-commands.ts")).loadPluginCommands(runtime, await program(), modules, warn),
    async discovery(entries) {
      const discover = (globalThis as BuildFlags).PROCONSUL_WITHOUT_AUTO_JOIN ? undefined : await import("./discover.ts");
      return options?.without?.includes("auto-join") ? undefined : discover?.cliDiscovery(runtime, await program(), entries);
    },
    async buildExecutable(request) {
      const without = (await import("./left-out.ts")).parseWithout(request.without, "-without");
      return (await import("./build/build.ts")).buildExecutable({ ...request, without });
    },
    formatJsonError(module, message) {
      runtime.logger.setJson(true);
      return runtime.logger.line("error", module, message);
    },
    async runAgent({ flags }) {
      const { plugins, without } = await program();
      const [{ runAgent }, { loadBuiltInPlugins }] = await Promise.all([import("./run-agent.ts"), import("./presets.ts")]);
      return runAgent({ runtime, flags, without, plugins: [...(await loadBuiltInPlugins(without)), ...plugins] });
    },
  });
}
