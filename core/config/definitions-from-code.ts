/**
 * Services and checks as a program gives them. The decoder of configuration files reads them,
 * because no compiler checks a caller in JavaScript.
 */

import { json, port } from "../base/argument-rules.ts";
import { AgentError } from "../base/errors/errors.ts";
import { isObject } from "../base/objects/json.ts";
import type { Json } from "../base/types/json.ts";
import { parseArgument } from "./arguments.ts";
import type { CheckDefinition, ServiceDefinition } from "./definitions/definitions.ts";
import { checkFromFile, serviceFromFile } from "./definitions-from-file.ts";
import type { CheckDefinitionInput, ServiceDefinitionInput } from "./input-keys.ts";
import { decodeDefinition, type Settings } from "./schema/decode.ts";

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
    ...decoded.unknown.map((key) => describeUnknownKey(key, decoded.nearest.get(key))),
    // A file gets a warning for these, but an embedded agent may have no log.
    ...decoded.ignored.map((key) => `"${key}" has no effect in this agent. Leave it out`),
  ];
  const definition = build(decoded.settings, errors);
  if (errors.length > 0) throw createError(errors.join("; "));
  return definition;
}

function describeUnknownKey(key: string, nearest: string | undefined): string {
  return nearest === undefined ? `unknown key "${key}"` : `unknown key "${key}". The nearest is "${nearest}"`;
}
