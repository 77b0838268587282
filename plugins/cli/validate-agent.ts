/** The part of `consul validate` and `consul migrate` that takes the steps of an agent's start. */
import type { AgentConfig } from "../../core/config/config.ts";
import { allChecksOf } from "../../core/config/definitions/definitions.ts";
import type { CliContext } from "./context.ts";

/** Rejects if the agent would not start. `skipsModules` means that a plugin is unchecked. */
export async function validateAgent(
  context: CliContext,
  config: AgentConfig,
  { loadsPlugins }: { readonly loadsPlugins: boolean },
): Promise<{ readonly warnings: readonly string[]; readonly skipsModules: boolean }> {
  // The plugins that are compiled into this program are as trusted as the program itself.
  const ownNames = (await context.ownPluginNames?.()) ?? [];
  const ownBlocks = config.plugins.filter(({ module }) => ownNames.includes(module));
  const skipsModules = !loadsPlugins && ownBlocks.length < config.plugins.length;
  const checked = skipsModules ? { ...config, plugins: ownBlocks } : config;
  const needsCheckTypes = loadsPlugins || (ownNames.length > 0 && !skipsModules);

  // The agent often gets this as a flag, and a unit that validates first must still start.
  const withScripts = { ...checked, enableLocalScriptChecks: true };
  const warnings = (await context.validateAgent?.(withScripts, { hasAllPlugins: !skipsModules, needsCheckTypes })) ?? [];
  return { warnings: [...warnings, ...scriptCheckWarnings(config)], skipsModules };
}

function scriptCheckWarnings({ services, checks, enableScriptChecks, enableLocalScriptChecks }: AgentConfig): readonly string[] {
  const definitions = [...checks, ...services.flatMap(allChecksOf)];
  const hasScripts = definitions.some(({ args }) => args.length > 0);
  if (!hasScripts || enableScriptChecks || enableLocalScriptChecks) return [];
  return [
    "The files define script checks, but do not enable them. The agent will not start without -enable-local-script-checks or enable_local_script_checks = true.",
  ];
}
