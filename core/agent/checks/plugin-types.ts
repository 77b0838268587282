/** Finds the plugin's type for a check, and decides whether the check may use it. */

import { AgentError } from "../../base/errors/errors.ts";
import { checkKind, reservedCheckTypes } from "../../config/definitions/check-kind.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import type { CheckOutcome, CheckProblem, InternalCheckType, RunLimits } from "../../interfaces/plugin/check-types.ts";
import { unsupportedOutcome } from "./runs.ts";

export interface PluginCheckTypesOptions {
  readonly types: () => readonly InternalCheckType[];
  /** The agent's `allow_remote_check_types`. */
  readonly allowedRemotely: readonly string[];
}

/** The kinds that have Consul's keys and a built-in plugin. */
const builtInKinds = {
  docker: { title: "Docker", plugin: "docker-check" },
  os_service: { title: "OS service", plugin: "os-service-check" },
};

export class PluginCheckTypes {
  readonly #options: PluginCheckTypesOptions;

  constructor(options: PluginCheckTypesOptions) {
    this.#options = options;
  }

  /** Returns why checks with a `type` cannot run. The result omits those that can. */
  async problems(checks: readonly CheckDefinition[]): Promise<ReadonlyMap<CheckDefinition, CheckProblem>> {
    const typed = checks.filter((check) => check.type);
    const problems = await Promise.all(typed.map((check) => this.#problemOf(check)));
    return new Map(typed.flatMap((check, at) => (problems[at] === undefined ? [] : [[check, problems[at]]])));
  }

  /** Tests the permission again, because a persisted check may be older than the configuration. */
  async run(check: CheckDefinition, limits: RunLimits): Promise<CheckOutcome> {
    const found = this.#resolve(check);
    return "run" in found ? found.run(check, limits) : { status: "critical", output: found.message, certain: true };
  }

  onRemoved(check: CheckDefinition): void {
    if (!check.type) return;
    const type = this.#options.types().find(({ name }) => name === check.type);
    type?.onRemoved?.(check);
  }

  /** Throws `not-supported` if the check needs a built-in plugin that this agent lacks. */
  requireBuiltIn(check: CheckDefinition): void {
    const kind = checkKind(check);
    if (kind !== "docker" && kind !== "os_service") return;
    if (this.#options.types().some(({ name }) => name === kind)) return;

    const { title, plugin } = builtInKinds[kind];
    throw new AgentError("not-supported", {
      message: `${title} checks need the plugin "${plugin}", and this agent runs without it`,
    });
  }

  runBuiltIn(kind: keyof typeof builtInKinds, check: CheckDefinition, limits: RunLimits): Promise<CheckOutcome> {
    const type = this.#options.types().find(({ name }) => name === kind);
    return type?.run(check, limits) ?? Promise.resolve(unsupportedOutcome(builtInKinds[kind].title));
  }

  async #problemOf(check: CheckDefinition): Promise<CheckProblem | undefined> {
    const found = this.#resolve(check);
    return "run" in found ? found.validate?.(check) : found;
  }

  #resolve(check: CheckDefinition): InternalCheckType | CheckProblem {
    const types = this.#options.types().filter(({ name }) => !reservedCheckTypes.includes(name));
    const type = types.find(({ name }) => name === check.type);
    if (type === undefined) {
      const known = types.map(({ name }) => name).join(", ") || "none";
      const message = `No plugin of this agent provides the check type "${check.type}" (known types: ${known}). Run "consul plugin list" to see whether its plugin is missing or has failed`;
      return { kind: "unavailable", message };
    }

    const isAllowed = check.isLocal || type.allowRemoteRegistration || this.#options.allowedRemotely.includes(type.name);
    if (isAllowed) return type;

    const message = `Checks of type "${type.name}" cannot be registered through the HTTP API. Define the check in a configuration file, or add "${type.name}" to the agent's allow_remote_check_types`;
    return { kind: "invalid", message };
  }
}
