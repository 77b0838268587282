/**
 * Leads from an error about a value to the file that has it. Values are checked after all sources
 * have been merged, so the checks know only the key.
 */
import { AgentError } from "../base/errors/errors.ts";
import type { SourcePosition } from "../formats/go/source-errors.ts";
import type { Settings } from "./schema/decode.ts";
import { renamedKeys } from "./schema/keys.ts";
import { keyOfError } from "./schema/values.ts";

/** One source of a configuration. */
export interface Origin {
  readonly settings: Settings;
  /** Undefined for flags and fragments. */
  readonly file?: string | undefined;
  /** Where each key and each block was written, by its dotted name. */
  readonly keyPositions?: ReadonlyMap<string, SourcePosition>;
}

/** The key with which a message begins, or an item of a list of errors. It may be in quotes. */
const leadingKeys = /(?<=^(?:\t\* |')?)[a-z][a-z\d_.]*[a-z\d]/gm;

/** Consul's messages leave out the block of these keys. */
const fullKeys: ReadonlyMap<string, string> = new Map([["allow_write_http_from", "http_config.allow_write_http_from"]]);

/**
 * Adds a line for each key that `error` is about, such as "acl.token_ttl is set at b.hcl:3:3".
 * `origins` are in the order in which they were merged.
 */
export function withOrigins(error: unknown, origins: readonly Origin[]): unknown {
  if (!(error instanceof AgentError)) return error;

  const namedKey = keyOfError(error);
  const keys = new Set(namedKey === undefined ? error.message.match(leadingKeys) : [namedKey]);
  const lines = [...keys].flatMap((key) => describeOrigins(fullKeys.get(key) ?? key, origins));
  if (lines.length === 0) return error;

  const message = [error.message.trimEnd(), ...new Set(lines)].join("\n");
  return new AgentError(error.code, { message, cause: error.cause });
}

function describeOrigins(key: string, origins: readonly Origin[]): readonly string[] {
  const setters = origins.filter(({ settings }) => settings.has(key));
  if (setters.length === 0) {
    // An entry of a map, such as `tagged_addresses.lan`, is stored under the key of the map.
    const lastDot = key.lastIndexOf(".");
    return lastDot < 0 ? [] : describeOrigins(key.slice(0, lastDot), origins);
  }

  // Lists and maps are merged from all sources. Of other values, only the last one counts.
  const isMerged = typeof setters[0]?.settings.get(key) === "object";
  const effective = isMerged ? setters : setters.slice(-1);
  return effective.flatMap((origin) => describeOrigin(key, origin) ?? []);
}

function describeOrigin(key: string, { file, keyPositions }: Origin): string | undefined {
  if (file === undefined) return undefined;

  const newerNames = [...renamedKeys].filter(([, known]) => known === key).map(([newer]) => newer);
  for (const name of [...newerNames, key]) {
    const position = keyPositions?.get(name);
    if (position !== undefined) return `${name} is set at ${file}:${position.line}:${position.column}`;
  }
  return `${key} is set in ${file}`;
}
