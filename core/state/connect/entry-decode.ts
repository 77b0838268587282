/**
 * Brings JSON, or parsed HCL, into the stored form of a config entry. It is as lenient as Consul:
 * keys may be in any case or in snake_case, "80" is a number, and one value is a list.
 */

import { AgentError, badRequest } from "../../base/errors/errors.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import { isObject, isZeroValue } from "../../base/objects/json.ts";
import type { Json, JsonObject } from "../../base/types/json.ts";
import { formatDuration, parseDuration } from "../../formats/go/duration.ts";
import { parseBool, parseFloat64, parseInt64 } from "../../formats/go/numbers.ts";
import { type KeyPositions, repeatedKeyMessage, type SourcePosition } from "../../formats/go/source-errors.ts";
import { formatMultiError, goQuote, setOwnProperty } from "../../formats/go/text.ts";
import { type Shape, type StructShape, zeroOf } from "../../formats/schema/schema.ts";
import { freeFormDepthMax } from "../../scheduling/limits/work-limits.ts";
import type { ConfigEntry, EntryKind } from "./config-entries.ts";
import { entryShapes, isEntryKind, unsupportedEntryKinds } from "./entry-schema.ts";

/**
 * Input from a "user" may have HCL blocks, and an unknown key is an error. Input from an "agent"
 * may come from a newer version, so unknown keys are ignored.
 */
type Author = "user" | "agent";

/** In milliseconds: 285 years. Rounding must not carry a duration beyond Go's 64 bits. */
const durationMax = 9e12;
const minute = 60_000;
/**
 * A longer duration is rounded to minutes. Otherwise floating-point errors would change it each
 * time it is decoded.
 */
const exactDurationMax = 10 * 24 * 60 * minute;
/** The size of every number in an entry is less than this. */
const numberLimit = 2 ** 32;
/** Consul keeps weights, which are the only fractions, as whole numbers of hundredths. */
const hundredths = 100;
const errorsShownMax = 32;
/** A longer key of a map is cut in errors, because each error below it repeats the key. */
const shownKeyLengthMax = 256;

/**
 * Does not check the rules of the kind: see entry-rules.ts. Throws `bad-request`, with the line and
 * column of each problem if the parser has recorded `positions`.
 */
export function decodeEntry(json: Json, author: Author = "user", positions?: KeyPositions): ConfigEntry {
  const kind = requireEntryKind(readRawEntryKind(json));
  if (kind === "mesh") return decodeMeshEntry(json as JsonObject, author, positions);

  const fields = decodeStruct(entryShapes[kind], json, author, positions);
  return { Name: "", ...fields, Kind: kind } as ConfigEntry;
}

/** The only entry of this kind has no field for its name. */
function decodeMeshEntry(json: JsonObject, author: Author, positions: KeyPositions | undefined): ConfigEntry {
  const isOwnName = ([key, value]: readonly [string, Json]): boolean => normalizeKey(key) === "name" && value === "mesh";
  const nameless = Object.fromEntries(Object.entries(json).filter((member) => !isOwnName(member)));
  positions?.set(nameless, positions.get(json) ?? new Map());

  const fields = decodeStruct(entryShapes.mesh, nameless, author, positions);
  return { ...fields, Kind: "mesh", Name: "mesh" };
}

/** The kind that an entry claims to have. Throws `bad-request`. */
export function readRawEntryKind(json: Json): string {
  const kind = isObject(json) ? (json["Kind"] ?? json["kind"]) : undefined;
  if (kind === undefined) throw badRequest("Payload does not contain a kind/Kind key at the top level");
  if (typeof kind !== "string") throw badRequest("Kind value in payload is not a string");
  return kind;
}

/** Throws `bad-request`. */
export function requireEntryKind(kind: string): EntryKind {
  if (unsupportedEntryKinds.includes(kind))
    throw badRequest(`the kind ${kind} is not supported: Proconsul has no cluster peering, API gateways or Enterprise features`);
  if (!isEntryKind(kind)) throw badRequest(`invalid config entry kind: ${kind}`);
  return kind;
}

/** True if `decode` leaves `value` as it is. */
export function isInStoredForm<Stored>(value: unknown, decode: (json: Json, author: Author) => Stored): value is Stored {
  try {
    return deepEqual(decode(value as Json, "agent"), value);
  } catch (error) {
    if (error instanceof AgentError) return false;
    throw error;
  }
}

/** Leaves out empty fields. Throws `bad-request` with all problems. */
export function decodeStruct(shape: StructShape, json: Json, author: Author, positions?: KeyPositions): JsonObject {
  const decoder = new Decoder(author, positions);
  const decoded = decoder.value(shape, json, "");
  const { errors, unknownKeys } = decoder;
  if (errors.length > 0) {
    const shown = errors.slice(0, errorsShownMax).sort();
    throw badRequest(`${errors.length} error(s) decoding:\n\n* ${shown.join("\n* ")}`);
  }
  if (unknownKeys.length > 0) throw badRequest(formatMultiError(unknownKeys.slice(0, errorsShownMax)));
  return decoded as JsonObject;
}

type Scalar = string | number | boolean;

/** What Consul's errors call the types of JavaScript. */
const goTypeNames: Readonly<Record<string, string>> = { string: "string", number: "float64", boolean: "bool" };

class Decoder {
  readonly errors: string[] = [];
  readonly unknownKeys: string[] = [];
  readonly #isByUser: boolean;
  readonly #positions: KeyPositions | undefined;
  /** Where the key was written whose value is being decoded. */
  #position: SourcePosition | undefined;

  constructor(author: Author, positions: KeyPositions | undefined) {
    this.#positions = positions;
    this.#isByUser = author === "user";
  }

  value(shape: Shape, given: Json, path: string): Json {
    if (given === null) return zeroOf(shape);
    if (shape.kind === "time") return this.#time(given);
    if (shape.kind === "any") return this.#freeForm(given, path, 0);
    if (shape.kind === "list") return this.#list(shape.of, given, path);
    if (shape.kind === "map") return this.#map(shape.of, given, path);

    const single = unwrapSingle(given);
    if (shape.kind === "struct") return this.#struct(shape, single, path);
    if (!isScalar(single)) {
      const type = Array.isArray(single) ? "list" : "map";
      return this.#fail(`'${path}' expected type '${shape.kind}', got unconvertible type '${type}'`);
    }

    if (shape.kind === "string") return textOf(single);
    if (shape.kind === "duration") return this.#duration(single, path);
    return this.#numberOrBool(shape.kind, single, path);
  }

  /** Only servers set times, so those of a user are dropped. */
  #time(given: Json): Json {
    if (this.#isByUser || typeof given !== "number") return null;
    return given;
  }

  #list(of: Shape, given: Json, path: string): Json {
    const isEmptyBlock = isObject(given) && isZeroValue(given);
    if (isEmptyBlock) return [];

    return asList(given).map((item, at) => this.value(of, item, `${path}[${at}]`));
  }

  #struct({ fields }: StructShape, given: Json, path: string): Json {
    const decoded: Record<string, Json> = {};
    const prefix = path === "" ? "" : `${path}.`;
    const seen = new Map<string, Json>();
    for (const [key, item] of this.#members(given, path)) {
      this.#position = this.#positionOf(given, key);
      const name = fieldNamed(fields, key);
      if (name === undefined) {
        const isRefused = this.#isByUser && !isIgnorable(normalizeKey(key), item);
        if (isRefused) this.unknownKeys.push(this.#located(unknownKeyMessage(prefix, key)));
        continue;
      }

      const shape = fields[name] as Shape;
      const value = this.value(shape, item, prefix + name);
      this.#refuseRepeat(seen, prefix + name, value);
      if (!isEmptyField(shape, value)) decoded[name] = value;
    }
    return decoded;
  }

  /** HCL has a block for each labelled member. */
  #map(of: Shape, given: Json, path: string): Json {
    const decoded: Record<string, Json> = {};
    const seen = new Map<string, Json>();
    for (const block of asList(given)) {
      for (const [key, item] of this.#members(block, path)) {
        this.#position = this.#positionOf(block, key) ?? this.#position;
        const value = this.value(of, item, `${path}[${shownKey(key)}]`);
        this.#refuseRepeat(seen, key, value);
        setOwnProperty(decoded, key.toWellFormed(), value);
      }
    }
    return decoded;
  }

  /** The parser cannot see these repeats: one key in two spellings, or in two blocks. */
  #refuseRepeat(seen: Map<string, Json>, key: string, value: Json): void {
    if (!this.#isByUser) return;

    const discardsValue = seen.has(key) && !deepEqual(seen.get(key), value);
    if (discardsValue) this.#fail(repeatedKeyMessage(shownKey(key)));
    seen.set(key, value);
  }

  #members(given: Json, path: string): readonly (readonly [string, Json])[] {
    if (isObject(given)) return Object.entries(given);

    const type = goTypeNames[typeof given] ?? "slice";
    this.#fail(`'${path}' expected a map, got '${type}'`);
    return [];
  }

  #freeForm(given: Json, path: string, depth: number): Json {
    if (depth > freeFormDepthMax) return this.#fail(`'${path}' is nested deeper than ${freeFormDepthMax} levels`);

    const inner = (item: Json): Json => this.#freeForm(item, path, depth + 1);
    if (Array.isArray(given)) {
      const isHclBlock = this.#isByUser && given.length === 1 && isObject(given[0]);
      if (isHclBlock) return this.#freeForm(given[0], path, depth);
      return given.map(inner);
    }

    if (ArrayBuffer.isView(given)) return this.#outOfRange(path);
    if (isObject(given)) {
      const members = Object.entries(given).map(([key, item]) => [key.toWellFormed(), inner(item)]);
      return Object.fromEntries(members);
    }

    if (typeof given === "string") return given.toWellFormed();
    if (given === null || typeof given === "boolean") return given;
    if (!Number.isFinite(given)) return this.#outOfRange(path);
    return given;
  }

  /** A number counts nanoseconds, as in Go. */
  #duration(given: Scalar, path: string): Json {
    const text = typeof given === "string" ? given : `${Math.trunc(Number(given))}ns`;
    const parsed = parseDuration(text);
    if (parsed.kind === "invalid") return this.#fail(`error decoding '${path}': ${parsed.error}`);

    const { millis } = parsed;
    if (Math.abs(millis) > durationMax) return this.#outOfRange(path);
    if (Math.abs(millis) > exactDurationMax) return formatDuration(Math.round(millis / minute) * minute);
    return formatDuration(millis);
  }

  #numberOrBool(kind: Shape["kind"], given: Scalar, path: string): Json {
    const parsed = parseIfText(kind, given);
    if ("error" in parsed) {
      const typeWithoutSize = kind.replace("32", "");
      return this.#fail(`cannot parse '${path}' as ${typeWithoutSize}: ${parsed.error}`);
    }

    const number = Number(parsed.value);
    if (kind === "bool") return number !== 0;
    if (Number.isNaN(number) || Math.abs(number) >= numberLimit) return this.#outOfRange(path);
    if (kind === "uint32" && number < 0) return this.#outOfRange(path);
    if (kind === "float32") return roundToHundredths(number);
    return Math.trunc(number);
  }

  #outOfRange(path: string): null {
    return this.#fail(`'${path}' is out of range`);
  }

  #fail(message: string): null {
    this.errors.push(this.#located(message));
    return null;
  }

  #positionOf(object: Json, key: string): SourcePosition | undefined {
    return this.#positions?.get(object as JsonObject)?.get(key);
  }

  #located(message: string): string {
    if (this.#position === undefined) return message;
    return `${message} (at ${this.#position.line}:${this.#position.column})`;
  }
}

function asList(given: Json): readonly Json[] {
  return Array.isArray(given) ? given : [given];
}

/** HCL parses a block as a list with one object. */
function unwrapSingle(given: Json): Json {
  return Array.isArray(given) && given.length === 1 ? given[0] : given;
}

function isScalar(given: Json): given is Scalar {
  return typeof given === "string" || typeof given === "number" || typeof given === "boolean";
}

/** As in Consul, `true` becomes "1". */
function textOf(given: Scalar): string {
  return typeof given === "string" ? given.toWellFormed() : String(Number(given));
}

/** An empty text is not parsed, and counts as 0. */
function parseIfText(kind: Shape["kind"], given: Scalar): { readonly value: unknown } | { readonly error: string } {
  if (typeof given !== "string" || given === "") return { value: given };
  if (kind === "bool") return parseBool(given);
  if (kind === "float32") return parseFloat64(given);

  const baseFromPrefix = 0;
  return parseInt64(given, baseFromPrefix);
}

/** Computes with 32 bits, so that a value at the edge is rounded as Consul rounds it. */
function roundToHundredths(number: number): number {
  const scaled = Math.fround(Math.fround(number) * hundredths);
  return Math.round(scaled) / hundredths;
}

/** An optional field keeps a value such as `false`, which differs from not being set. */
function isEmptyField(shape: Shape, value: Json): boolean {
  if (value === zeroOf(shape)) return true;
  return !shape.isOptional && isZeroValue(value);
}

function fieldNamed(fields: StructShape["fields"], key: string): string | undefined {
  if (Object.hasOwn(fields, key)) return key;
  const normalizedKey = normalizeKey(key);
  return Object.keys(fields).find((name) => normalizeKey(name) === normalizedKey);
}

function shownKey(key: string): string {
  return key.length > shownKeyLengthMax ? `${key.slice(0, shownKeyLengthMax)}…` : key;
}

function normalizeKey(key: string): string {
  return key.toLowerCase().replaceAll("_", "");
}

/** Normalized keys that Consul's types have, and that only Consul Enterprise lets users set. */
const enterpriseKeys: ReadonlySet<string> = new Set(["namespace", "partition", "credential", "credentialinjection"]);

/** Programs write back the entries that they have read, with their indexes. */
function isIgnorable(key: string, value: Json): boolean {
  if (key === "createindex" || key === "modifyindex" || key === "hash") return true;
  if (!enterpriseKeys.has(key)) return false;
  return value === "default" || isZeroValue(value);
}

const namespacePathPattern = /namespace$/i;

function unknownKeyMessage(prefix: string, key: string): string {
  const path = prefix + key;
  const message = `invalid config key ${goQuote(path)}`;
  if (namespacePathPattern.test(path)) return `${message}, namespaces are a consul enterprise feature`;
  if (enterpriseKeys.has(normalizeKey(key))) return `${path} is a feature of Consul Enterprise; leave it out`;
  return message;
}
