/** Turns the bodies of /v1/agent/service/register and /v1/agent/check/register into definitions. */

import { AgentError } from "../../../core/base/errors/errors.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import type { CheckDefinition, ServiceDefinition } from "../../../core/config/definitions/definitions.ts";
import {
  checkDefinitionTable,
  durationFields,
  readCheckDefinition,
  readServiceDefinition,
} from "../../../core/config/definitions/tables.ts";
import { parseDuration } from "../../../core/formats/go/duration.ts";
import { JsonError, type LiteralJson } from "../../../core/formats/go/json.ts";
import { type Decoded, type DecodedFields, decodeAs, type GoType } from "../../../core/formats/go/json-decode.ts";
import { checkDefinitionType, serviceDefinitionType } from "./go-structs.ts";

/**
 * Parses a service that an API client sent. Throws `AgentError("bad-request")` with "Request decode
 * failed: …". Does not check whether the values make sense together;
 * {@link validateServiceDefinition} does.
 */
export function parseServiceRegistration(body: LiteralJson): ServiceDefinition {
  return serviceOf(decodeFields(serviceDefinitionType, body));
}

/** Parses a check that an API client sent. Throws as {@link parseServiceRegistration} does. */
export function parseCheckRegistration(body: LiteralJson): CheckDefinition {
  return checkOf(decodeFields(checkDefinitionType, body));
}

function decodeFields(type: GoType, body: LiteralJson): DecodedFields {
  try {
    return (decodeAs(type, body, { unknownFields: "refuse" }) ?? {}) as DecodedFields;
  } catch (error) {
    if (error instanceof JsonError) throw new AgentError("bad-request", { message: `Request decode failed: ${error.message}` });
    throw error;
  }
}

/** Reads a string as a Go duration and a number as nanoseconds. Consul ignores any other type. */
function durationOf(given: Decoded): Millis | undefined {
  if (typeof given === "number") return nanoseconds(given);
  if (typeof given !== "string") return undefined;
  const parsed = parseDuration(given);
  if (parsed.kind === "invalid") throw new AgentError("bad-request", { message: `Request decode failed: ${parsed.error}` });
  return parsed.millis;
}

/**
 * Go turns a number that does not fit into an int64 into the smallest int64. That gives a negative
 * duration, which validation then refuses.
 */
function nanoseconds(given: number): Millis {
  return (Math.abs(given) < 2 ** 63 ? Math.trunc(given) : -(2 ** 63)) / 1e6;
}

const durations = durationFields(checkDefinitionTable);

function checkOf(given: DecodedFields): CheckDefinition {
  const check = readCheckDefinition(given);
  for (const { key, name, alias } of durations) check[key] = durationOf(given[name]) ?? durationOf(given[alias]) ?? 0;
  check.id ||= (given["CheckID"] ?? "") as string;
  const spellings = [given["ScriptArgs"], given["args"], given["script_args"]] as readonly (readonly string[] | undefined)[];
  check.args = spellings.find((args) => args?.length) ?? [];
  check.h2pingUseTls = check.h2ping !== "" && given["H2PingUseTLS"] !== false && given["h2ping_use_tls"] !== false;
  return check;
}

function serviceOf(given: DecodedFields): ServiceDefinition {
  const { Check: single, Connect: connect } = given as Readonly<Record<string, DecodedFields | undefined>>;
  const sidecar = (connect?.["SidecarService"] ?? connect?.["sidecar_service"]) as DecodedFields | undefined;
  // An empty `Check` object counts as no check, but an empty element of `Checks` counts as a check.
  const checks = single === undefined || saysNothing(single) ? [] : [checkOf(single)];
  for (const check of (given["Checks"] ?? []) as readonly (DecodedFields | null)[]) if (check) checks.push(checkOf(check));
  return Object.assign(readServiceDefinition(given), { checks, sidecar: sidecar && serviceOf(sidecar) });
}

/**
 * Whether all fields have their zero value. Consul compares with the zero struct, so even an empty
 * map or list that was given makes a check count as not empty.
 */
function saysNothing(check: DecodedFields): boolean {
  if (Object.values(check).some((value) => typeof value === "object" && value !== null)) return false;
  if (namesZeroDuration(check)) return false;
  return Object.values(checkOf(check)).every((value) => !value || typeof value === "object");
}

/**
 * A program whose setting is unset asks for a check with a duration of zero. Only Go's own zero
 * struct, which has the number 0 in both fields, stands for no check.
 */
function namesZeroDuration({ TTL: ttl, Interval: interval }: DecodedFields): boolean {
  const isZeroStruct = ttl === 0 && interval === 0;
  return !isZeroStruct && [ttl, interval].some((given) => durationOf(given ?? null) === 0);
}
