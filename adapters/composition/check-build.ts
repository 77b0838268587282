/** Checks the plugins of a build. It runs under Bun, which imports them as the executable will. */

import { messageOf } from "../../core/base/errors/errors.ts";
import { emptySources, loadConfig } from "../../core/config/load.ts";
import type { FullRuntime } from "../ports/node-api/runtime.ts";
import { leftOutSuffix } from "./left-out.ts";
import { loadProgram, type Program, type RunConsulOptions } from "./program.ts";
import { validatePlugins } from "./validate-plugins.ts";

/** `labels` name the plugins in messages. Exits the process, with 1 if the build must fail. */
export async function checkBuild(
  runtime: FullRuntime,
  options: Required<RunConsulOptions>,
  labels: readonly string[],
): Promise<never> {
  const { host } = runtime;
  try {
    for (const [at, plugin] of options.plugins.entries())
      await loadProgram({ plugins: [plugin] }).catch((error: unknown) => {
        throw new Error(`${labels[at]}: ${messageOf(error)}`);
      });
    const program = await loadProgram(options);
    await checkSetups(runtime, program);
    host.stdout(`\nNames for the configuration: ${program.plugins.map(({ name }) => name).join(", ")}\n`);
  } catch (error) {
    host.stderr(`${messageOf(error)}\n`);
    return host.exit(1);
  }
  return host.exit(0);
}

/**
 * Only its `setup` shows that a plugin has a DNS zone or a snapshot target. All other failures are
 * ignored, because the plugin has no settings here.
 */
async function checkSetups(runtime: FullRuntime, { plugins, without }: Program): Promise<void> {
  if (!without.includes("dns") && !without.includes("snapshot-schedule")) return;

  const config = await loadConfig({ ...emptySources, devMode: true }, runtime.host);
  for (const plugin of plugins)
    await validatePlugins({ ...config, plugins: [{ module: plugin.name }] }, runtime, { plugins: [plugin], without }).catch(
      (error: unknown) => {
        if (messageOf(error).endsWith(leftOutSuffix)) throw error;
      },
    );
}
