/** Parses a query string as Go's `url.ParseQuery` does. */

const fieldsMax = 1000;

/** What people write for false, and what programs write for a variable that is not set. */
const falseValue = /^\s*(?:false|f|0|no|n|off|null|nil|none|undefined)\s*$/i;

/** Whether the values of a parameter that needs none, such as `?stale`, turn it on. */
export function isFlagSet(values: readonly string[] | undefined): boolean {
  return values?.every((value) => !falseValue.test(value)) ?? false;
}

/** Values by their names. Values with the same name keep their order. */
export class QueryValues {
  readonly #values: ReadonlyMap<string, readonly string[]>;

  constructor(values: ReadonlyMap<string, readonly string[]>) {
    this.#values = values;
  }

  has(name: string): boolean {
    return this.#values.has(name);
  }

  /**
   * Reads a parameter such as `?recurse`, which needs no value. Consul looks only at whether it is
   * present, so that `?recurse=false` deletes a tree there.
   */
  flag(name: string): boolean {
    return isFlagSet(this.#values.get(name));
  }

  /** Returns the first value, or "" if there is none. */
  get(name: string): string {
    return this.#values.get(name)?.[0] ?? "";
  }

  all(name: string): readonly string[] {
    return this.#values.get(name) ?? [];
  }

  get size(): number {
    return this.#values.size;
  }

  /** Encodes the values, sorted by name, as Go's `Values.Encode` does. */
  encode(): string {
    const parts: string[] = [];
    for (const name of [...this.#values.keys()].sort()) {
      for (const value of this.#values.get(name) as readonly string[]) parts.push(`${queryEscape(name)}=${queryEscape(value)}`);
    }
    return parts.join("&");
  }
}

const none = new QueryValues(new Map());

/**
 * `raw` is the part after "?". Returns undefined if an escape is invalid, or if there are too many
 * fields.
 */
export function parseQueryString(raw: string): QueryValues | undefined {
  if (raw === "") return none;
  const values = new Map<string, string[]>();
  const fields = raw.split(/[&;]/);
  if (fields.length > fieldsMax) return undefined;
  for (const field of fields) {
    if (field === "") continue;
    const equals = field.indexOf("=");
    const name = queryUnescape(equals < 0 ? field : field.slice(0, equals));
    const value = equals < 0 ? "" : queryUnescape(field.slice(equals + 1));
    if (name === undefined || value === undefined) return undefined;
    const existing = values.get(name);
    if (existing === undefined) values.set(name, [value]);
    else existing.push(value);
  }
  return new QueryValues(values);
}

const percentBytes = /%[0-9a-fA-F]{2}/g;
const lenient = new TextDecoder();
const encoder = new TextEncoder();

/**
 * Returns undefined if a "%" is not followed by two hexadecimal digits. Bytes that are not UTF-8
 * become U+FFFD.
 */
export function percentDecode(escaped: string): string | undefined {
  if (!escaped.includes("%")) return escaped;
  if (escaped.replace(percentBytes, "").includes("%")) return undefined;
  try {
    return decodeURIComponent(escaped);
  } catch {
    const source = encoder.encode(escaped);
    const bytes = new Uint8Array(source.length);
    let used = 0;
    for (let at = 0; at < source.length; at++) {
      if (source[at] !== 37) bytes[used++] = source[at] as number;
      else {
        bytes[used++] = Number.parseInt(String.fromCharCode(source[at + 1] as number, source[at + 2] as number), 16);
        at += 2;
      }
    }
    return lenient.decode(bytes.subarray(0, used));
  }
}

function queryUnescape(escaped: string): string | undefined {
  return percentDecode(escaped.includes("+") ? escaped.replaceAll("+", " ") : escaped);
}

function queryEscape(plain: string): string {
  return encodeURIComponent(plain.toWellFormed())
    .replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`)
    .replaceAll("%20", "+");
}
