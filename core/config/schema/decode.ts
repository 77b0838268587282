/**
 * Turns one source (a file or an `-hcl` fragment) into typed settings. Checks each value against
 * the type of its key and collects unknown keys.
 *
 * It is as strict as Consul 1.8 and uses the same error texts: a string is not accepted as a
 * number, and a list with one element is accepted as that element. A key matches in any letter
 * case, but a key in the exact spelling takes precedence.
 */

import { nearestName, period, port, type Rule } from "../../base/argument-rules.ts";
import { messageOf } from "../../base/errors/errors.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import { isObject } from "../../base/objects/json.ts";
import { type KeyPositions, repeatedKeyMessage, type SourcePosition } from "../../formats/go/source-errors.ts";
import { setOwnProperty } from "../../formats/go/text.ts";
import { type HclObject, type HclValue, unwrapBlocks } from "../../formats/hcl/hcl.ts";
import { checkKeys, type DefinitionKeyRow, type DefinitionKeyType, serviceKeys } from "./definition-keys.ts";
import { configKeys, type KeyType } from "./keys.ts";

/**
 * Values by dotted key. An object in a list of objects, and a named object, are themselves
 * Settings.
 */
export type Settings = Map<string, Setting>;
export type Setting =
  | string
  | number
  | boolean
  | readonly string[]
  | Readonly<Record<string, string>>
  | Readonly<Record<string, readonly string[]>>
  | HclObject
  | readonly HclObject[]
  | Settings
  | readonly Settings[];

export interface DecodedConfig {
  readonly settings: Settings;
  /** Values of a wrong type, sorted. Each is one line of Consul's "N error(s) decoding:". */
  readonly errors: readonly string[];
  /** Unknown keys, dotted and sorted. */
  readonly unknown: readonly string[];
  /** For each unknown key of a program, the most similar known name, if one is close. */
  readonly nearest: ReadonlyMap<string, string | undefined>;
  /** Where each of `errors` and `unknown` is in the source, if {@link DecodeOptions} tell. */
  readonly positions: ReadonlyMap<string, SourcePosition>;
  /** Where each known key is in the source, by its dotted name, if {@link DecodeOptions} tell. */
  readonly keyPositions: ReadonlyMap<string, SourcePosition>;
  /** Keys with a value that has no effect, dotted and sorted. `settings` does not contain them. */
  readonly ignored: readonly string[];
}

export interface DecodeOptions {
  /**
   * Consul's errors call the same number "int" in HCL and "float64" in JSON. "code" is an object
   * from a program: its keys may also be in camelCase, and its durations numbers of milliseconds.
   */
  readonly format: "hcl" | "json" | "code";
  /** Top-level keys that belong to plugins. Their values are stored undecoded. */
  readonly sections?: readonly string[];
  readonly positions?: KeyPositions;
}

type Leaf = Exclude<KeyType | DefinitionKeyType, "check" | "checks" | "service" | "services">;
type KeyNode =
  | { readonly kind: "leaf"; readonly type: Leaf; readonly ignored: boolean }
  | { readonly kind: "section"; readonly section: Section }
  | { readonly kind: "element"; readonly section: () => Section }
  | { readonly kind: "list"; readonly section: () => Section }
  | { readonly kind: "named"; readonly section: Section };

interface Section {
  readonly children: Map<string, KeyNode>;
  /** The current name of each key, by its older spellings in lower case. */
  readonly aliases: Map<string, string>;
}

const checkSection: Section = grow(checkKeys);
const serviceSection: Section = grow(serviceKeys);
const configSection: Section = grow(configKeys);

export function decodeConfig(raw: HclObject, options: DecodeOptions): DecodedConfig {
  return decodeWith(configSection, raw, options);
}

/** Decodes one service or one check that a program has given. */
export function decodeDefinition(kind: "service" | "check", raw: HclObject): DecodedConfig {
  return decodeWith(kind === "service" ? serviceSection : checkSection, raw, { format: "code" });
}

function decodeWith(section: Section, raw: HclObject, options: DecodeOptions): DecodedConfig {
  const decoder = new Decoder(options);
  decoder.section(section, raw, "", "", decoder.settings);
  return {
    settings: decoder.settings,
    errors: decoder.errors.sort(),
    unknown: decoder.unknown.sort(),
    nearest: decoder.nearest,
    positions: decoder.positions,
    keyPositions: decoder.keyPositions,
    ignored: decoder.ignored.sort(),
  };
}

function grow(rows: readonly (DefinitionKeyRow | { readonly key: string; readonly type: KeyType })[]): Section {
  const root: Section = { children: new Map(), aliases: new Map() };
  for (const row of rows) {
    let at = root;
    // A dot before a digit belongs to a name: "disable_compat_1.9".
    const names = row.key.split(/\.(?!\d)/);
    names.forEach((part, depth) => {
      const isList = part.endsWith("[]");
      const name = isList ? part.slice(0, -2) : part;
      if (depth === names.length - 1) {
        at.children.set(name, nodeOf(row.type, "ignored" in row));
        for (const alias of "aliases" in row ? (row.aliases ?? []) : []) at.aliases.set(alias, name);
        return;
      }
      // "name.*" is a map of sections. The section of "name" describes each of them, so the rows
      // below fill it.
      if (part === "*") return;
      const named = names[depth + 1] === "*";
      const existing = at.children.get(name);
      const section = existing === undefined ? { children: new Map(), aliases: new Map() } : sectionOf(existing);
      if (existing === undefined) {
        if (isList) at.children.set(name, { kind: "list", section: () => section });
        else at.children.set(name, { kind: named ? "named" : "section", section });
      }
      at = section;
    });
  }
  return root;
}

function nodeOf(type: KeyType | DefinitionKeyType, ignored: boolean): KeyNode {
  switch (type) {
    case "check":
      return { kind: "element", section: () => checkSection };
    case "checks":
      return { kind: "list", section: () => checkSection };
    case "service":
      return { kind: "element", section: () => serviceSection };
    case "services":
      return { kind: "list", section: () => serviceSection };
    default:
      return { kind: "leaf", type, ignored };
  }
}

function sectionOf(node: KeyNode): Section {
  if (node.kind === "leaf") throw new Error("internal error: the built-in config schema uses a value key as a section");
  return typeof node.section === "function" ? node.section() : node.section;
}

class Decoder {
  readonly settings: Settings = new Map();
  readonly errors: string[] = [];
  readonly unknown: string[] = [];
  readonly nearest = new Map<string, string | undefined>();
  readonly positions = new Map<string, SourcePosition>();
  readonly keyPositions = new Map<string, SourcePosition>();
  readonly ignored: string[] = [];
  readonly #options: DecodeOptions;

  constructor(options: DecodeOptions) {
    this.#options = options;
  }

  /** Errors name a key by `path`; keys in `into` begin with `prefix`. */
  section(section: Section, raw: HclObject, path: string, prefix: string, into: Settings): void {
    const given = this.#translate(section, raw, path);
    const positions = this.#options.positions?.get(raw);
    const folded = new Map<string, string>();
    for (const key of given.keys()) folded.set(this.#fold(key.toLowerCase()), key);
    const used = new Set<string>();
    for (const [name, node] of section.children) {
      const key = given.has(name) ? name : folded.get(this.#fold(name));
      if (key === undefined) continue;
      used.add(key);
      const position = positions?.get(key);
      if (position !== undefined) this.keyPositions.set(join(path, name), position);

      const errorsBefore = this.errors.length;
      this.#node(node, given.get(key) as HclValue, join(path, name), prefix + name, into);
      for (const error of this.errors.slice(errorsBefore)) this.#locate(error, position);
    }
    for (const [key, value] of given) {
      if (used.has(key)) continue;
      if (path === "" && this.#options.sections?.includes(key)) into.set(key, { value });
      else this.unknown.push(join(path, key));
      this.#locate(join(path, key), positions?.get(key));
      if (this.#options.format === "code") this.nearest.set(join(path, key), nearestName(key, [...section.children.keys()]));
    }
  }

  /** The innermost key comes first, and is closest to the mistake. */
  #locate(problem: string, position: SourcePosition | undefined): void {
    if (position !== undefined && !this.positions.has(problem)) this.positions.set(problem, position);
  }

  #fold(key: string): string {
    return this.#options.format === "code" ? key.replaceAll("_", "") : key;
  }

  /** Replaces older spellings of a key with its current name. */
  #translate(section: Section, raw: HclObject, path: string): Map<string, HclValue> {
    const given = new Map(Object.entries(raw));
    for (const key of Object.keys(raw)) {
      const name = section.aliases.get(key.toLowerCase());
      if (name === undefined) continue;
      if (!given.has(name)) given.set(name, raw[key] as HclValue);
      if (!deepEqual(given.get(name), raw[key])) this.errors.push(repeatedKeyMessage(join(path, name)));
      given.delete(key);
    }
    return given;
  }

  #node(node: KeyNode, raw: HclValue, path: string, key: string, into: Settings): void {
    if (raw === null) return;
    switch (node.kind) {
      case "leaf": {
        const value = this.#leaf(node.type, raw, path);
        if (value === undefined) return;
        if (!node.ignored) into.set(key, value);
        else if (value !== "" && value !== 0 && value !== false) this.ignored.push(path);
        return;
      }
      case "section": {
        const value = this.#map(raw, path);
        if (value !== undefined) this.section(node.section, value, path, `${key}.`, into);
        return;
      }
      case "element": {
        const value = this.#map(raw, path);
        if (value === undefined) return;
        const element: Settings = new Map();
        this.section(node.section(), value, path, "", element);
        into.set(key, element);
        return;
      }
      case "list":
        into.set(key, this.#sections(node.section(), raw, path));
        return;
      case "named": {
        // HCL has a map for each block.
        const blocks = (Array.isArray(raw) ? raw : [raw]).map((block) => this.#map(block, path) ?? {});
        const named: Settings = new Map();
        const seen = new Map<string, HclValue>();
        for (const [name, fields] of blocks.flatMap((block) => Object.entries(block))) {
          if (seen.has(name) && !deepEqual(seen.get(name), fields)) this.errors.push(repeatedKeyMessage(`${path}[${name}]`));
          seen.set(name, fields);

          const element: Settings = new Map();
          const map = this.#map(fields, `${path}[${name}]`);
          if (map !== undefined) this.section(node.section, map, `${path}[${name}]`, "", element);
          named.set(name, element);
        }
        into.set(key, named);
      }
    }
  }

  #sections(section: Section, raw: HclValue, path: string): Settings[] {
    const elements: Settings[] = [];
    this.#list(raw, path).forEach((value, at) => {
      const element: Settings = new Map();
      const map = this.#map(value, `${path}[${at}]`);
      if (map !== undefined) this.section(section, map, `${path}[${at}]`, "", element);
      elements.push(element);
    });
    return elements;
  }

  /** Applies a rule that `proconsul/client` has for the same value. */
  #byRule(rule: Rule<number>, raw: HclValue, path: string): number {
    try {
      return rule(raw, path);
    } catch (error) {
      this.errors.push(messageOf(error));
      return 0;
    }
  }

  #leaf(type: Leaf, raw: HclValue, path: string): Setting | undefined {
    if (this.#options.format === "code") {
      if (type === "duration" && typeof raw === "number") return `${raw && this.#byRule(period, raw, path)}ms`;
      if (/(^|\.)port$/.test(path)) return this.#byRule(port, raw, path);
    }
    switch (type) {
      case "string":
      case "duration":
        return this.#scalar("string", raw, path) as string | undefined;
      case "bool":
        return this.#scalar("bool", raw, path) as boolean | undefined;
      case "int":
        return this.#integer("int", raw, path);
      case "uint":
      case "uint64":
        return this.#unsigned(type, raw, path);
      case "float":
        return this.#scalar("float64", raw, path) as number | undefined;
      case "strings":
        return this.#list(raw, path).map((value, at) => String(this.#scalar("string", value, `${path}[${at}]`) ?? ""));
      case "map":
        return this.#mapOf(raw, path, (value, at) => (this.#scalar("string", value, at) as string | undefined) ?? "");
      case "listMap":
        return this.#mapOf(raw, path, (value, at) =>
          this.#list(value, at).map((element, index) => String(this.#scalar("string", element, `${at}[${index}]`) ?? "")),
        );
      case "object": {
        const value = this.#map(raw, path);
        return value === undefined ? undefined : unwrapAll(value);
      }
      case "data": {
        const value = this.#map(raw, path);
        return value === undefined ? undefined : (unwrapBlocks(value) as HclObject);
      }
      case "objects":
        return this.#list(raw, path).map((value, at) => unwrapAll(this.#map(value, `${path}[${at}]`) ?? {}));
    }
  }

  #mapOf<Value>(raw: HclValue, path: string, decode: (value: HclValue, at: string) => Value): Record<string, Value> | undefined {
    const value = this.#map(raw, path);
    if (value === undefined) return undefined;
    const out: Record<string, Value> = {};
    for (const [name, element] of Object.entries(value)) setOwnProperty(out, name, decode(element, `${path}[${name}]`));
    return out;
  }

  #scalar(goType: "string" | "bool" | "float64", raw: HclValue, path: string): HclValue | undefined {
    const value = unwrap(raw);
    if (value === null) return undefined;
    const wanted = goType === "string" ? "string" : goType === "bool" ? "boolean" : "number";
    if (typeof value === wanted) return value;
    this.errors.push(`'${path}' expected type '${goType}', got unconvertible type '${this.#typeOf(value)}'`);
    return undefined;
  }

  /** Cuts off fractions, as Consul does. */
  #integer(goType: "int" | "uint" | "uint64", raw: HclValue, path: string): number | undefined {
    const value = unwrap(raw);
    if (value === null) return undefined;
    if (typeof value === "number") return Math.trunc(value) + 0;
    this.errors.push(`'${path}' expected type '${goType}', got unconvertible type '${this.#typeOf(value)}'`);
    return undefined;
  }

  #unsigned(goType: "uint" | "uint64", raw: HclValue, path: string): number | undefined {
    const value = unwrap(raw);
    if (typeof value === "number" && value < 0) {
      const shown = this.#typeOf(value) === "int" ? String(value) : value.toFixed(6);
      this.errors.push(`cannot parse '${path}', ${shown} overflows uint`);
      return undefined;
    }
    return this.#integer(goType, raw, path);
  }

  #list(raw: HclValue, path: string): readonly HclValue[] {
    if (raw === null) return [];
    if (Array.isArray(raw)) return raw;
    this.errors.push(`'${path}': source data must be an array or slice, got ${this.#typeOf(raw)}`);
    return [];
  }

  #map(raw: HclValue, path: string): HclObject | undefined {
    const value = unwrap(raw);
    if (value === null) return undefined;
    if (typeof value === "object" && !Array.isArray(value)) return value;

    const isRepeated = Array.isArray(value) && value.length > 1 && value.every(isObject);
    const remedy = /(^|\.)(service|check)$/.test(path) ? `Name each of them '${path.split(".").at(-1)}s'` : "Merge them";
    this.errors.push(
      isRepeated
        ? `'${path}' takes one block, but has ${value.length}. ${remedy}`
        : `'${path}' expected a map, got '${this.#typeOf(value)}'`,
    );
    return undefined;
  }

  #typeOf(value: HclValue): string {
    if (Array.isArray(value)) return "list";
    if (typeof value === "object") return "map";
    if (typeof value === "boolean") return "bool";
    if (typeof value === "string") return "string";
    return this.#options.format === "hcl" && Number.isInteger(value) ? "int" : "float64";
  }
}

/**
 * Returns the element of a list with one element. Consul accepts such a list wherever a single
 * value is expected, because an HCL block is parsed as a list of objects.
 */
function unwrap(value: HclValue): HclValue {
  return Array.isArray(value) && value.length === 1 ? (value[0] as HclValue) : value;
}

/**
 * Applies {@link unwrap} to every value of a free-form object and of the objects in it, so that
 * nested blocks become plain objects.
 */
function unwrapAll(object: HclObject): HclObject {
  const out: HclObject = {};
  for (const [key, value] of Object.entries(object)) {
    const single = unwrap(value);
    setOwnProperty(
      out,
      key,
      typeof single === "object" && single !== null && !Array.isArray(single) ? unwrapAll(single) : single,
    );
  }
  return out;
}

function join(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}
