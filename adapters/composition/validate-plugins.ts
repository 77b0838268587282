/**
 * The part of `consul validate` that needs the agent's code. It takes the steps of `consul agent`,
 * with its storage in memory, and ends before the first step that listens, runs or writes anything.
 */
import { Agent } from "../../core/agent/agent.ts";
import { PluginCheckTypes } from "../../core/agent/checks/plugin-types.ts";
import { pluginChecksInFiles } from "../../core/agent/local/definition.ts";
import { openKeyrings } from "../../core/agent/members/keyring-files.ts";
import { network } from "../../core/agent/network.ts";
import { AgentError } from "../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import type { ConfigSources } from "../../core/config/load.ts";
import type { Settings } from "../../core/config/schema/decode.ts";
import type { PluginStatus } from "../../core/interfaces/api/plugins.ts";
import { checkTypes } from "../../core/interfaces/plugin/check-types.ts";
import { isInternalPlugin } from "../../core/interfaces/plugin/host.ts";
import { configValidators } from "../../core/interfaces/plugin/validators.ts";
import { type Host, type Logger, type Runtime, uuid } from "../../core/ports/mod.ts";
import type { AgentValidationOptions, ConfigToValidate } from "../../plugins/cli/context.ts";
import { memoryStorage } from "../ports/portable/storage/memory.ts";
import { createConfigReader } from "./agent-config.ts";
import { AgentPlugins } from "./agent-plugins.ts";
import { loadBuiltInPlugins } from "./presets.ts";
import type { Program } from "./program.ts";
import { requirePlugins } from "./required-plugins.ts";

const silentLogger: Logger = { log() {}, enabled: () => false, child: () => silentLogger };

/** Rejects with `config-invalid`. */
export async function readConfigToValidate(
  given: ConfigSources,
  runtime: Runtime & { readonly host: Host },
  { without }: Program,
): Promise<ConfigToValidate> {
  const plugins = (await loadBuiltInPlugins(without)).filter(isInternalPlugin);
  const { sources, readConfig } = createConfigReader(given, { runtime, plugins, without, print() {} });

  let hasJoinCode = false;
  const defaultsFor = async (settings: Settings): Promise<Settings> => {
    hasJoinCode = Boolean(settings.get("join_code"));
    return (await sources.defaultsFor?.(settings)) ?? new Map();
  };
  const config = await readConfig({ ...sources, defaultsFor });
  return { config, hasJoinCode };
}

/**
 * Resolves with warnings. Rejects with `config-invalid` if the agent would not start, and if any of
 * the plugins in `config` fails, whether it is required or not.
 */
export async function validatePlugins(
  config: AgentConfig,
  commandRuntime: Runtime,
  program: Program,
  { hasAllPlugins, needsCheckTypes }: AgentValidationOptions = { hasAllPlugins: true, needsCheckTypes: true },
): Promise<readonly string[]> {
  const runtime = { ...commandRuntime, logger: silentLogger };
  const { without } = program;
  const available = new AgentPlugins({ plugins: [...(await loadBuiltInPlugins(without)), ...program.plugins] });
  const hasUserPlugins = config.plugins.length + program.plugins.length > 0;
  const { plugins } = await available.prepare({
    clientFactory: hasUserPlugins ? (await import("../client/mesh/client.ts")).createSocketClient : undefined,
    runtime,
    without,
    entries: config.plugins,
    areObjectsOptIn: true,
    loadModules: async (entries, takenNames) =>
      (await import("./loading/loading.ts")).loadForAgent(entries, { runtime, takenNames }),
  });
  requirePlugins(config, plugins);

  const nodeId = uuid(runtime.crypto);
  const checks = await checksToValidate(config, runtime);
  const { createServer } = config.server ? await import("../../core/agent/server/server.ts") : {};
  const agent = new Agent({
    runtime,
    config: { ...config, checks },
    plugins,
    nodeId,
    storage: memoryStorage(),
    createServer,
    network,
  });
  await agent.setUpPlugins();

  const failed = agent.plugins().find(({ state }) => state === "failed");
  if (failed !== undefined)
    throw new AgentError("config-invalid", { message: `plugin "${failed.name}" ${failed.lastError?.message}` });

  const warnings = await checkTypeProblems(agent);
  if (needsCheckTypes && warnings[0] !== undefined) throw new AgentError("config-invalid", { message: warnings[0] });

  await agent.validateDefinitions();
  // A snapshot copy does not gossip, so it never reads the key.
  if (!config.snapshotCopy) await openKeyrings({ config, files: undefined, logger: silentLogger });
  for (const validate of agent.extensions(configValidators))
    await validate({ hasAllPlugins, warn: (message) => warnings.push(message) });
  return [...warnings, ...offPluginWarnings(agent.plugins())];
}

/** A plugin that is off may have guarded the API in an earlier configuration or release. */
function offPluginWarnings(plugins: readonly PluginStatus[]): readonly string[] {
  return plugins
    .filter(({ state }) => state === "off")
    .map(({ name }) => `The plugin "${name}" will be off. To turn it on, add: plugins { "${name}" {} }`);
}

/** The agent would start with a check of an unknown type, but that check could never pass. */
async function checkTypeProblems(agent: Agent): Promise<string[]> {
  const types = new PluginCheckTypes({ types: () => agent.extensions(checkTypes), allowedRemotely: [] });
  const problems = await types.problems(pluginChecksInFiles(agent.config));
  return [...problems].map(([{ id }, { message }]) => `check "${id}": ${message}`);
}

/**
 * A check in a file may belong to a service that was registered through the API. If the data
 * directory may hold such services, the checks are validated without their `service_id`.
 */
async function checksToValidate({ checks, dataDir }: AgentConfig, { host }: Runtime): Promise<AgentConfig["checks"]> {
  if (dataDir === undefined) return checks;
  const mayHaveServices = await host?.stat(`${dataDir}/services`).then(Boolean, () => true);
  return mayHaveServices ? checks.map((check) => ({ ...check, serviceId: "" })) : checks;
}
