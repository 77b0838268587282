/** The parts of `consul validate` that concern plugins. */
import { Agent } from "../../core/agent/agent.ts";
import { PluginCheckTypes } from "../../core/agent/checks/plugin-types.ts";
import { pluginChecksInFiles } from "../../core/agent/local/definition.ts";
import { network } from "../../core/agent/network.ts";
import { createServer } from "../../core/agent/server/server.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { validateCheckType } from "../../core/config/definitions/validate.ts";
import { type ConfigSources, loadConfig } from "../../core/config/load.ts";
import { AgentError } from "../../core/errors/errors.ts";
import { checkTypes } from "../../core/plugin/check-types.ts";
import { type Host, type Logger, type Runtime, uuid } from "../../core/ports/mod.ts";
import { createSocketClient } from "../client/mesh/client.ts";
import { memoryStorage } from "../shared/storage/memory.ts";
import { AgentContainer } from "./container.ts";
import { type Feature, requireConfiguredFeatures, withFeaturesOff } from "./left-out.ts";
import { loadForAgent } from "./loading/loading.ts";
import { loadBuiltInPlugins } from "./presets.ts";
import type { Program } from "./program.ts";

const silentLogger: Logger = { log() {}, enabled: () => false, child: () => silentLogger };

/**
 * Imports the plugins and sets them up in an agent that is never started, and that has its storage
 * in memory. Rejects with `config-invalid` if any plugin fails, whether it is required or not,
 * and if a check has an unknown type or wrong settings.
 */
export async function validatePlugins(config: AgentConfig, commandRuntime: Runtime, program: Program): Promise<void> {
  const runtime = { ...commandRuntime, logger: silentLogger };
  const { without } = program;
  const container = new AgentContainer({ runtime, plugins: [...(await loadBuiltInPlugins(without)), ...program.plugins] });
  const { plugins } = await container.preparePlugins({
    clientFactory: createSocketClient,
    runtime,
    without,
    entries: config.plugins,
    areObjectsOptIn: true,
    loadModules: (entries, takenNames) => loadForAgent(entries, { runtime, takenNames }),
  });

  const nodeId = uuid(runtime.crypto);
  const agent = new Agent({ runtime, config, plugins, nodeId, storage: memoryStorage(), createServer, network });
  await agent.setUpPlugins();

  const failed = agent.plugins().find(({ state }) => state === "failed");
  if (failed !== undefined)
    throw new AgentError("config-invalid", { message: `plugin "${failed.name}" ${failed.lastError?.message}` });

  await validateChecks(agent);
}

/** Rejects with `config-invalid` if the configuration uses a feature that is left out. */
export async function validateFeatures(
  sources: ConfigSources,
  { host }: { readonly host: Host },
  without: readonly Feature[],
): Promise<void> {
  requireConfiguredFeatures(await loadConfig(withFeaturesOff(sources, without), host), without);
}

async function validateChecks(agent: Agent): Promise<void> {
  const checks = pluginChecksInFiles(agent.config);
  const types = new PluginCheckTypes({ types: () => agent.extensions(checkTypes), allowedRemotely: [] });
  const problems = await types.problems(checks);

  for (const check of checks) {
    const error = validateCheckType(check) ?? problems.get(check)?.message;
    if (error !== undefined) throw new AgentError("config-invalid", { message: `check "${check.id}": ${error}` });
  }
}
