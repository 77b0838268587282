/** `consul validate -load-plugins`. */
import { Agent } from "../../core/agent/agent.ts";
import { PluginCheckTypes } from "../../core/agent/checks/plugin-types.ts";
import { pluginChecksInFiles } from "../../core/agent/local/definition.ts";
import { network } from "../../core/agent/network.ts";
import { createServer } from "../../core/agent/server/server.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { validateCheckType } from "../../core/config/definitions/validate.ts";
import { checkTypes } from "../../core/plugin/check-types.ts";
import { type Logger, type Runtime, uuid } from "../../core/ports/mod.ts";
import { AgentError } from "../../core/types/errors.ts";
import { memoryStorage } from "../shared/memory.ts";
import { loadForAgent } from "./loading/loading.ts";
import { fullPlugins } from "./presets.ts";
import { preparePlugins } from "./user-plugins.ts";

const silentLogger: Logger = { log() {}, enabled: () => false, child: () => silentLogger };

/**
 * Imports the plugins and sets them up in an agent that is never started, and that has its storage
 * in memory. Rejects with `config-invalid` if any plugin fails, whether it is required or not,
 * and if a check has an unknown type or wrong settings.
 */
export async function validatePlugins(config: AgentConfig, commandRuntime: Runtime): Promise<void> {
  const runtime = { ...commandRuntime, logger: silentLogger };
  const { plugins } = await preparePlugins({
    runtime,
    plugins: fullPlugins,
    entries: config.plugins,
    loadModules: (entries, takenNames) => loadForAgent(entries, { runtime, takenNames, ownsProcess: false }),
  });

  const nodeId = uuid(runtime.crypto);
  const agent = new Agent({ runtime, config, plugins, nodeId, storage: memoryStorage(), createServer, network });
  await agent.setUpPlugins();

  const failed = agent.plugins().find(({ state }) => state === "failed");
  if (failed !== undefined)
    throw new AgentError("config-invalid", { message: `plugin "${failed.name}" ${failed.lastError?.message}` });

  await validateChecks(agent);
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
