/**
 * The state of a service of the operating system, as systemd reports it. Consul documents such
 * checks for systemd, but has built them for Windows only.
 */
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import { text } from "../../types/bytes.ts";
import { messageOf } from "../../types/errors.ts";
import type { CheckOutcome } from "./checks.ts";
import { failureOutcome, type RunLimits, type RunDependencies, unsupportedOutcome } from "./runs.ts";

const outputBytesMax = 4096;

/** Never rejects. */
export async function runOsService(
  { processes }: RunDependencies,
  definition: CheckDefinition,
  limits: RunLimits,
): Promise<CheckOutcome> {
  if (processes === undefined) return unsupportedOutcome("OS service");
  const { osService: name } = definition;
  const argv = ["systemctl", "show", "--property=LoadState,ActiveState", "--", name] as const;
  const { timeout, cancel } = limits;
  const result = await processes.run({ argv, env: { LC_ALL: "C" }, timeout, outputBytesMax }, cancel);
  if (result.kind === "failed")
    return failureOutcome(result.error, true, `Failed to query systemd for the service: ${messageOf(result.error)}`);
  if (result.kind !== "exited" || result.code !== 0)
    return critical(`Failed to query systemd for the service: ${text(result.output).trim() || result.kind}`);
  const states = new Map(
    text(result.output)
      .split("\n")
      .map((line) => line.split("=", 2) as [string, string]),
  );
  if (states.get("LoadState") === "not-found") return critical(`Service "${name}" is not known to systemd`);
  return outcomeOf(name, states.get("ActiveState") ?? "unknown");
}

/** A service that starts or stops at the moment is a warning. */
function outcomeOf(name: string, state: string): CheckOutcome {
  if (state === "active" || state === "reloading")
    return { status: "passing", output: `Service "${name}" is healthy`, certain: false };
  if (state === "activating" || state === "deactivating")
    return { status: "warning", output: `service status: ${state}`, certain: false };
  return critical(`service status: ${state} - OS Service unhealthy`);
}

function critical(output: string): CheckOutcome {
  return { status: "critical", output, certain: false };
}
