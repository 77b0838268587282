/** `addCheckType`: a kind of health check that definitions select with `type`. */

import { timedOutOutput, truncateOutput } from "../../../core/agent/checks/output.ts";
import { boolean, callback, nonEmpty, oneOf, parseFields, type Rules, rule } from "../../../core/base/argument-rules.ts";
import { messageOf } from "../../../core/base/errors/errors.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import type { Json } from "../../../core/base/types/json.ts";
import type { CheckDefinition } from "../../../core/config/definitions/definitions.ts";
import { validateCheckTypeName } from "../../../core/config/definitions/validate.ts";
import {
  type CheckOutcome,
  type CheckProblem,
  checkTypes,
  type InternalCheckType,
  type RunLimits,
} from "../../../core/interfaces/plugin/check-types.ts";
import { pauseAwareClock } from "../../../core/ports/clock.ts";
import { abortWith } from "../../../core/scheduling/time/cancel-source.ts";
import { withTimeout } from "../../../core/scheduling/time/with-timeout.ts";
import { applySchema, type Schema, schemaRule } from "../support/schema.ts";
import type { PluginScope } from "../support/scope.ts";
import { describeThrown } from "../support/status.ts";

/**
 * A kind of health check. The agent schedules its checks, and applies their thresholds.
 *
 * While the plugin is starting, its checks keep their status for up to ten runs. If a new version
 * of the plugin rejects the settings of a persisted check, that check stays critical until it is
 * registered with valid settings. The agent does not run a check again while two of its timed-out
 * runs are still pending, so pass `signal` on.
 */
export interface CheckType<Settings = unknown> {
  /** The `type` in a check's definition: up to 64 lower-case letters, digits, "-" and "_". */
  readonly name: string;
  /**
   * Validates a check's `settings`, within 5 s. Missing settings count as `{}`. Without a schema,
   * `run` receives the settings as they were written.
   */
  readonly settings?: Schema<Settings>;
  /**
   * Lets everyone who may register a check use this type through the HTTP API. Set it only if no
   * settings can make `run` reveal or change something with the agent's rights. Default: false,
   * which leaves the decision to the agent's `allow_remote_check_types`.
   */
  readonly allowRemoteRegistration?: boolean;
  /** Runs the check once. If it throws, the result is critical, with the error as its output. */
  run(settings: Settings, context: CheckContext): CheckResult | Promise<CheckResult>;
}

/** The second argument of `CheckType.run`. */
export interface CheckContext {
  /**
   * Aborted at the check's `timeout` (default: 10 s), and if the check is removed or the plugin
   * stops during this run.
   */
  readonly signal: AbortSignal;
  /** All runs of a check get the same object, so it can be the key of a WeakMap. */
  readonly check: {
    /** Unique on this node. */
    readonly id: string;
    /** The `name` in the check's definition. */
    readonly name: string;
    /**
     * Aborted when the check is deregistered or replaced, and when the plugin stops. A new address
     * or port of its service counts as a replacement.
     */
    readonly removed: AbortSignal;
  };
  /** The instance to which the check belongs. Undefined for a check of the node. */
  readonly service:
    | {
        /** Unique on this node. */
        readonly id: string;
        /** The name that all instances of the service share. */
        readonly name: string;
        /** The instance's IP address or host name, or else the address of this node. */
        readonly address: string;
        /** 0 if the instance has no port. */
        readonly port: number;
        /** Empty if the instance has none. */
        readonly tags: readonly string[];
        /** Empty if the instance has none. */
        readonly meta: Readonly<Record<string, string>>;
      }
    | undefined;
}

/** The result of one run of a health check. */
export interface CheckResult {
  /** A "critical" instance is left out of DNS responses. One with "warning" stays by default. */
  readonly status: "passing" | "warning" | "critical";
  /** Visible to everyone who may read the check. Cut at `check_output_max_size`. Default: "". */
  readonly output?: string;
}

const validationTimeout: Millis = 5000;
/**
 * A run that ignores its signal cannot be ended. Allowing a second one lets a check recover from a
 * single lost connection, while the limit keeps such runs from piling up.
 */
const unfinishedRunsMax = 2;
/** Hiding shorter values, such as 0, would garble the rest of a message. */
const hiddenLengthMin = 4;

const typeRules: Rules<CheckType> = { name: nonEmpty, settings: schemaRule, allowRemoteRegistration: boolean, run: callback };
const resultRules: Rules<CheckResult> = {
  status: oneOf("passing", "warning", "critical"),
  output: rule("a string", (value) => typeof value === "string"),
};

export function addCheckType(scope: PluginScope, given: CheckType): void {
  const type = parseFields(typeRules, ["name", "run"], given, "checkType");
  const nameError = validateCheckTypeName(type.name);
  if (nameError !== undefined) throw new TypeError(`checkType.name ${nameError}`);

  const isTaken = scope.internals.extensions(checkTypes).some(({ name }) => name === type.name);
  if (isTaken) throw new Error(`The check type "${type.name}" already exists. Give this one another name`);

  scope.internals.extend(checkTypes, new GuardedCheckType(scope, { ...type, run: given.run.bind(given) }));
}

/** What the runs of one check share, until the check is replaced. */
interface CheckState {
  readonly check: CheckContext["check"];
  /** The address and port of the check's service. */
  readonly endpoint: string;
  /** Aborts `check.removed`. */
  readonly end: () => void;
  unfinishedRuns: number;
  parsed?: ParsedSettings;
}

type ParsedSettings = { readonly kind: "valid"; readonly settings: unknown } | CheckProblem;

class GuardedCheckType implements InternalCheckType {
  readonly name: string;
  readonly allowRemoteRegistration: boolean;
  readonly #scope: PluginScope;
  readonly #type: CheckType;
  readonly #states = new WeakMap<CheckDefinition, CheckState>();

  constructor(scope: PluginScope, type: CheckType) {
    this.name = type.name;
    this.allowRemoteRegistration = type.allowRemoteRegistration ?? false;
    this.#scope = scope;
    this.#type = type;
    scope.stopping.addEventListener("abort", () => {
      if (scope.status.state === "failed") this.#runAllNow();
    });
  }

  async validate(check: CheckDefinition): Promise<CheckProblem | undefined> {
    const { status, internals } = this.#scope;
    if (status.state === "failed") return { kind: "unavailable", message: this.#notRunning().output };

    try {
      const parsed = await withTimeout(internals.runtime.clock, validationTimeout, this.#parseSettings(check));
      return parsed.kind === "valid" ? undefined : parsed;
    } catch (error) {
      const reason = `failed to validate a check of type "${this.name}"`;
      status.reportError(reason, error);
      return { kind: "unavailable", message: `The plugin "${status.name}" ${reason}: ${describeThrown(error)}` };
    }
  }

  async run(check: CheckDefinition, limits: RunLimits): Promise<CheckOutcome> {
    const isRunning = await this.#scope.waitUntilRunning();
    const outcome = isRunning && !limits.cancel.aborted ? await this.#runWithin(check, limits) : this.#notRunning();
    return { ...outcome, output: truncateOutput(outcome.output, limits.outputBytesMax) };
  }

  onRemoved(check: CheckDefinition): void {
    this.#states.get(check)?.end();
    this.#states.delete(check);
  }

  /** Does not wait for an aborted run, which would keep one of the slots that all checks share. */
  async #runWithin(check: CheckDefinition, { timeout, cancel }: RunLimits): Promise<CheckOutcome> {
    const { internals, stopping } = this.#scope;
    const controller = new AbortController();
    const aborted = new Promise<undefined>((resolve) => controller.signal.addEventListener("abort", () => resolve(undefined)));
    const abort = () => controller.abort();
    const timer = pauseAwareClock(internals.runtime.clock).after(timeout, abort);
    for (const source of [cancel, stopping]) source.addEventListener("abort", abort);

    const outcome = await Promise.race([aborted, this.#runOnce(check, controller.signal)]);
    timer.cancel();
    for (const source of [cancel, stopping]) source.removeEventListener("abort", abort);

    if (stopping.aborted) return this.#notRunning();
    return outcome ?? { status: "critical", output: timedOutOutput(timeout, ""), certain: false };
  }

  /** Never rejects. Resolves with undefined if the run was aborted. */
  async #runOnce(check: CheckDefinition, signal: AbortSignal): Promise<CheckOutcome | undefined> {
    const service = this.#serviceOf(check);
    const state = this.#stateOf(check, service);
    if (state.unfinishedRuns >= unfinishedRunsMax)
      return this.#blamePlugin("earlier runs have timed out and are still running. A run must end when its signal is aborted");

    state.unfinishedRuns++;
    try {
      if (state.parsed?.kind !== "valid") state.parsed = await this.#parseSettings(check);
      if (state.parsed.kind !== "valid") return { status: "critical", output: state.parsed.message, certain: true };
      if (signal.aborted) return undefined;

      const result = await this.#type.run(state.parsed.settings, { signal, check: state.check, service });
      return signal.aborted ? undefined : this.#parseResult(result);
    } catch (error) {
      // Most errors, such as a refused connection, are the service's, so the plugin is not blamed.
      return { status: "critical", output: describeThrown(error), certain: false };
    } finally {
      state.unfinishedRuns--;
    }
  }

  #stateOf(definition: CheckDefinition, service: CheckContext["service"]): CheckState {
    // A reload can move a service, and leave the definition of its check unchanged.
    const endpoint = service === undefined ? "" : `${service.address} ${service.port}`;
    const known = this.#states.get(definition);
    if (known?.endpoint === endpoint) return known;
    known?.end();

    const removal = new AbortController();
    const check = { id: definition.id, name: definition.name, removed: removal.signal };
    const state = { check, endpoint, end: abortWith(this.#scope.stopping, removal), unfinishedRuns: 0 };
    this.#states.set(definition, state);
    return state;
  }

  /** Returns a copy, so that the plugin cannot change the agent's state. */
  #serviceOf({ serviceId }: CheckDefinition): CheckContext["service"] {
    if (serviceId === "") return undefined;
    const { local, config } = this.#scope.internals.agent;
    const registered = local.services.get(serviceId)?.service;
    if (registered === undefined) return undefined;

    const { id, service, address, port, tags, meta } = registered;
    return { id, name: service, address: address || config.advertiseAddr, port, tags: [...tags], meta: { ...meta } };
  }

  async #parseSettings({ settings = {} }: CheckDefinition): Promise<ParsedSettings> {
    const schema = this.#type.settings;
    try {
      // The plugin gets a copy, because the agent persists the original and compares it at reloads.
      const copy = structuredClone(settings);
      return { kind: "valid", settings: schema === undefined ? copy : await applySchema(schema, copy, "settings") };
    } catch (error) {
      const reason = describeThrown(hideValues(messageOf(error), settings));
      return { kind: "invalid", message: `Wrong settings for the check type "${this.name}": ${reason}` };
    }
  }

  #parseResult(result: unknown): CheckOutcome {
    try {
      const { status, output = "" } = parseFields(resultRules, ["status"], result, "result");
      return { status, output, certain: false };
    } catch (error) {
      return this.#blamePlugin(`${describeThrown(error)}. Return an object such as { status: "passing", output: "OK" }`);
    }
  }

  #blamePlugin(description: string): CheckOutcome {
    const { status } = this.#scope;
    const reason = `failed in a check of type "${this.name}"`;
    status.reportError(reason, description);
    return { status: "critical", output: `The plugin "${status.name}" ${reason}: ${description}`, certain: true };
  }

  /** Omits the plugin's error, because more tokens can read a check than the status of a plugin. */
  #notRunning(): CheckOutcome {
    const { name, state } = this.#scope.status;
    const condition = state === "starting" ? "is still starting" : `has ${state}`;
    const output = `The plugin "${name}", which provides the check type "${this.name}", ${condition}. Run "consul plugin list" for details`;
    return { status: "critical", output, certain: true, isExcused: state !== "failed" };
  }

  /** Lets the checks report that the plugin has failed, without waiting for their intervals. */
  #runAllNow(): void {
    const { local } = this.#scope.internals.agent;
    for (const [id, { check }] of local.checks) {
      // It rejects if the check is removed meanwhile, or if the agent stops.
      if (check.type === this.name) local.runCheck(id).catch(() => {});
    }
  }
}

/** Valibot and ArkType quote a wrong value in their messages, and it may be a password. */
function hideValues(message: string, settings: Json): string {
  const values = scalarsOf(settings).filter((value) => value.length >= hiddenLengthMin);
  const spellings = new Set(values.flatMap((value) => [value, JSON.stringify(value).slice(1, -1)]));
  const longestFirst = [...spellings].sort((left, right) => right.length - left.length);
  return longestFirst.reduce((text, spelling) => text.replaceAll(spelling, "***"), message);
}

function scalarsOf(value: Json): string[] {
  if (value === null || typeof value === "boolean") return [];
  return typeof value === "object" ? Object.values(value).flatMap(scalarsOf) : [String(value)];
}
