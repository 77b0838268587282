/** The state of a service of the operating system. Consul has such checks only on Windows. */

import { failureOutcome, type RunDependencies, unsupportedOutcome } from "../../core/agent/checks/runs.ts";
import type { CheckDefinition } from "../../core/config/definitions/definitions.ts";
import { type CheckOutcome, checkTypes, type RunLimits } from "../../core/interfaces/plugin/check-types.ts";
import { type InternalPlugin, messageOf, text } from "../../core/interfaces/plugin/mod.ts";

export const osServiceCheckPlugin: InternalPlugin = {
  kind: "internal",
  name: "os-service-check",
  setup({ runtime, extend }) {
    extend(checkTypes, { name: "os_service", run: (definition, limits) => runOsService(runtime, definition, limits) });
  },
};

/** launchd prints many lines after the state, and only the end of an output is kept. */
const outputBytesMax = 256 * 1024;

/** Never rejects. */
export async function runOsService(
  { processes, host }: RunDependencies,
  definition: CheckDefinition,
  limits: RunLimits,
): Promise<CheckOutcome> {
  if (processes === undefined || host?.serviceQuery === undefined) return unsupportedOutcome("OS service");
  const { osService: name } = definition;
  const { manager, argv, isMissing, stateOf, running, pending } = await host.serviceQuery(name);
  const { timeout, cancel, onResourceWait } = limits;
  const result = await processes.run({ argv, env: { LC_ALL: "C" }, timeout, outputBytesMax, onResourceWait }, cancel);
  const failed = `Failed to query ${manager} for the service`;
  if (result.kind === "failed") return failureOutcome(result.error, true, `${failed}: ${messageOf(result.error)}`);
  const output = text(result.output);
  if (result.kind === "exited" && isMissing(result.code, output)) return critical(`Service "${name}" is not known to ${manager}`);
  if (result.kind !== "exited" || result.code !== 0)
    return critical(`${failed}: ${output.trim().slice(0, limits.outputBytesMax) || result.kind}`);
  const state = stateOf(output) ?? "unknown";
  if (running.includes(state)) return { status: "passing", output: `Service "${name}" is healthy`, certain: false };
  if (pending.includes(state)) return { status: "warning", output: `service status: ${state}`, certain: false };
  return critical(`service status: ${state} - OS Service unhealthy`);
}

function critical(output: string): CheckOutcome {
  return { status: "critical", output, certain: false };
}
