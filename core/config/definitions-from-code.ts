/**
 * Services and checks as a program gives them. The decoder of configuration files reads them,
 * because no compiler checks a caller in JavaScript.
 */

import { AgentError } from "../errors/errors.ts";
import type { Json } from "../types/json.ts";
import { isObject } from "../values/json.ts";
import { type Duration, type InBothCases, json, port } from "../values/rules.ts";
import { parseArgument } from "./arguments.ts";
import type { CheckDefinition, ServiceDefinition } from "./definitions/definitions.ts";
import { checkFromFile, serviceFromFile } from "./definitions-from-file.ts";
import { decodeDefinition, type Settings } from "./schema/decode.ts";

type DurationKey = "ttl" | "interval" | "timeout" | "deregisterCriticalServiceAfter";

/** A check as in a configuration file. A duration is a text such as "10s", or milliseconds. */
export type CheckDefinitionInput = InBothCases<Omit<CheckDefinition, DurationKey | "isLocal"> & Record<DurationKey, Duration>>;

/** A service as in a configuration file. */
export interface ServiceDefinitionInput
  extends InBothCases<
    Omit<ServiceDefinition, "checks" | "port" | "ports" | "weights" | "connectNative" | "sidecar" | "isSidecar">
  > {
  /** A number, or its digits. */
  readonly port?: number | string | undefined;
  /**
   * The weights in DNS SRV records, by the instance's health. Each defaults to 1. `passing` must be
   * at least 1.
   */
  readonly weights?: { readonly passing?: number; readonly warning?: number } | undefined;
  /** One health check of the service. It can be combined with `checks`. */
  readonly check?: CheckDefinitionInput | undefined;
  /** Health checks that are registered and deregistered together with the service. */
  readonly checks?: readonly CheckDefinitionInput[] | undefined;
  /**
   * Named ports, instead of `port`. Names must be unique, and exactly one port must be the
   * `default`.
   */
  readonly ports?: readonly { readonly name: string; readonly port: number; readonly default?: boolean }[];
  /** `{ sidecar_service: {} }` registers a sidecar with all defaults. */
  readonly connect?: InBothCases<{ native: boolean; sidecarService: ServiceDefinitionInput }>;
}

/** Throws `bad-request`. */
export function parseService(given: ServiceDefinitionInput): ServiceDefinition {
  return parse("service", given, (settings, errors) => {
    const service = serviceFromFile(settings, errors);
    const kind = settings.get("kind") ?? "";
    if (kind !== service.kind) errors.push(`unknown kind "${kind}". Leave it out for a service that is not a proxy or gateway`);
    return service;
  });
}

/** Throws `bad-request`. */
export function parseCheck(given: CheckDefinitionInput): CheckDefinition {
  return parse("check", given, checkFromFile);
}

function parse<Definition>(
  kind: "service" | "check",
  given: object,
  build: (settings: Settings, errors: string[]) => Definition,
): Definition {
  const createError = (reason: string) => new AgentError("bad-request", { message: `Cannot register the ${kind}: ${reason}` });
  if (!isObject(given as Json)) throw createError("its definition must be an object");
  // An unset variable must not register a service without its port.
  if ("port" in given) parseArgument(port, given.port, `Cannot register the ${kind}: port`);
  const decoded = decodeDefinition(kind, JSON.parse(parseArgument(json, given, `Cannot register the ${kind}`)));
  const errors = [
    ...decoded.errors,
    ...decoded.unknown.map((key) => `unknown key "${key}". The nearest is "${decoded.nearest.get(key)}"`),
    // A file gets a warning for these, but an embedded agent may have no log.
    ...decoded.ignored.map((key) => `"${key}" has no effect in this agent. Leave it out`),
  ];
  const definition = build(decoded.settings, errors);
  if (errors.length > 0) throw createError(errors.join("; "));
  return definition;
}
