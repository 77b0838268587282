/** The options of a registration, and the service definition that the agent gets for them. */
import {
  abortSignal,
  boolean,
  callback,
  type Duration,
  defined,
  type InBothCases,
  integer,
  json,
  listOf,
  mapOf,
  nonEmpty,
  object,
  oneOf,
  optionsOf,
  period,
  port,
  type Rule,
  type Rules,
  rule,
  string,
} from "../../core/values/rules.ts";
import { parseArgument, parseOptions } from "./arguments.ts";

const ttlDefault = 15_000;
const deregisterAfterDefault = 60_000;
/** Tells apart processes that share a port. Their PIDs can be equal, in containers. */
export const processTag: string = Math.random().toString(36).slice(2, 8);

export interface RegistrationOptions {
  readonly name: string;
  /** Unique on its agent. Default: name, address, port and a random tag of the process. */
  readonly id?: string;
  /** Default: that of the client's first agent. The instance then never moves to another agent. */
  readonly address?: string;
  /** A number, or its digits. */
  readonly port?: number | string;
  readonly tags?: readonly string[];
  readonly meta?: Readonly<Record<string, string>>;
  /** The instance's share of the calls in each state. Default: 1. */
  readonly weights?: { readonly passing?: number; readonly warning?: number };
  /** The instance becomes critical when its process is silent for this long. Default: 15 s. */
  readonly ttl?: Duration;
  /**
   * A definition, or a function that is called three times per `ttl`. The instance is critical
   * while that throws, or returns an Error, a failed Response, or a falsy value but undefined.
   */
  readonly check?: CheckOptions | (() => unknown);
  readonly checks?: readonly CheckOptions[];
  /** A duration, or "never". Default: "1m", to which agents also raise a shorter time. */
  readonly deregisterCriticalServiceAfter?: Duration;
  /** Deregisters the instance when it is aborted. A failure of that goes to `onError`. */
  readonly signal?: AbortSignal;
}

/** A check as in a file: `ttl`, or `interval` and one of `http`, `tcp`, `grpc` and `type`. */
export type CheckOptions = InBothCases<CheckFields>;

interface CheckFields {
  readonly id?: string;
  readonly name?: string;
  readonly notes?: string;
  /** The status before the first result. Default: "critical". */
  readonly status?: string;
  readonly http?: string;
  readonly method?: string;
  readonly header?: Readonly<Record<string, readonly string[]>>;
  readonly body?: string;
  readonly tcp?: string;
  readonly grpc?: string;
  readonly grpcUseTls?: boolean;
  readonly tlsSkipVerify?: boolean;
  /** A check type that a plugin of the agent provides, such as "redis". */
  readonly type?: string;
  /** The settings of that type. They are sent as JSON, and the agent validates them. */
  readonly settings?: Readonly<Record<string, unknown>>;
  /** The client updates the first such check that has no `id`. The program updates the others. */
  readonly ttl?: Duration;
  readonly interval?: Duration;
  readonly timeout?: Duration;
  readonly successBeforePassing?: number;
  readonly failuresBeforeCritical?: number;
  readonly deregisterCriticalServiceAfter?: Duration;
}

const checkFields = optionsOf<CheckFields>({
  id: nonEmpty,
  name: nonEmpty,
  notes: string,
  status: oneOf("passing", "warning", "critical"),
  http: rule<string>("a URL", (url) => /^https?:\/\//.test(url)),
  method: nonEmpty,
  header: mapOf(listOf(string)),
  body: string,
  tcp: nonEmpty,
  grpc: nonEmpty,
  grpcUseTls: boolean,
  tlsSkipVerify: boolean,
  type: nonEmpty,
  settings: (value, name) => JSON.parse(json(object(value, name), name)),
  ttl: period,
  interval: period,
  timeout: period,
  successBeforePassing: integer(),
  failuresBeforeCritical: integer(),
  deregisterCriticalServiceAfter: period,
});
/** Of several targets, an agent would check only one. */
const singleKind = rule<CheckFields>(
  "ttl, or interval and one of http, tcp, grpc, type",
  ({ ttl, interval, http, tcp, grpc, type }) => [ttl, http, tcp, grpc, type].filter(Boolean).length === 1 && !ttl !== !interval,
);
const checkDefinition: Rule<CheckOptions> = (value, name) => singleKind(checkFields(value, name), name);

export const registrationRules: Rules<RegistrationOptions> = {
  name: nonEmpty,
  id: nonEmpty,
  address: nonEmpty,
  port: defined(port),
  tags: listOf(string),
  meta: mapOf(string),
  weights: optionsOf<NonNullable<RegistrationOptions["weights"]>>({ passing: integer(1), warning: integer() }),
  ttl: period,
  check: (value, name) => (typeof value === "function" ? callback : checkDefinition)(value, name),
  signal: abortSignal,
  checks: listOf(checkDefinition),
  deregisterCriticalServiceAfter: (value, name) => (value === "never" || value === Infinity ? Infinity : period(value, name)),
};

/** Separates the function, which the client calls, from the definitions, which the agent gets. */
export function splitChecks({ check, checks = [] }: RegistrationOptions): [(() => unknown) | undefined, readonly CheckOptions[]] {
  return typeof check === "object" ? [undefined, [...checks, check]] : [check, checks];
}

export interface Definition {
  readonly name: string;
  readonly id: string;
  readonly address: string | undefined;
  readonly port: number | undefined;
  readonly hasChosenId: boolean;
  /** The TTL checks that the program updates. */
  readonly manualChecks: readonly CheckOptions[];
  readonly ttl: number;
  readonly check: (() => unknown) | undefined;
  /** The body of a registration whose TTL check begins with this status, and has the UID. */
  body(status: string, uid: string): object;
}

/** Throws "invalid". Agents read the keys of a body in any letter case. */
export function parseRegistration(given: RegistrationOptions): Definition {
  const { signal: _, ...options } = parseOptions(registrationRules, given);
  const { name, address, port, id = [name, address, port, processTag].filter(Boolean).join("-") } = options;
  parseArgument(nonEmpty, name, "options.name");
  const [check, checks] = splitChecks(options);
  const own = checks.find((each) => each.ttl && !each.id);
  const { ttl = ttlDefault, deregisterCriticalServiceAfter = deregisterAfterDefault } = { ...options, ...own };
  const notesWith = (uid: string) => [own?.notes, uid].filter(Boolean).join(" ");
  const body = (status: string, uid: string) => ({
    ...options,
    id,
    // These two belong to the check.
    ttl: undefined,
    deregisterCriticalServiceAfter: undefined,
    weights: { passing: 1, warning: 1, ...options.weights },
    check: checkBody({ ...own, id: `service:${id}`, notes: notesWith(uid), status, ttl, deregisterCriticalServiceAfter }),
    checks: checks.filter((each) => each !== own).map(checkBody),
  });
  const manualChecks = checks.filter((each) => each.ttl && each.id);
  return {
    name,
    id,
    address,
    port: port as number | undefined,
    hasChosenId: Boolean(options.id),
    manualChecks,
    ttl: ttl as number,
    check,
    body,
  };
}

function checkBody({ id, ...fields }: CheckOptions): object {
  for (const key of ["ttl", "interval", "timeout", "deregisterCriticalServiceAfter"] as const)
    fields[key] = Number.isFinite(fields[key]) ? `${fields[key]}ms` : undefined;
  return { ...fields, checkId: id };
}
