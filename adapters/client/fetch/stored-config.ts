/** Turns a stored key, or the keys below a prefix, into the value of a schema. */
import { errorOfIssues, keysOf, type SchemaIssue, type StandardSchema } from "../../../core/base/standard-schema.ts";
import type { Entry } from "../entry.ts";

/** What the watch of a key or of a prefix yields. */
export type Stored = Entry | undefined | readonly Entry[];

type Decoder = (entry: Entry) => unknown;

/** Editors end a file with one, and `consul apply` stores files as they are. */
const finalLineBreak = /\r?\n$/;
const finalSlash = /\/$/;

/**
 * A stored `1.10` or `true` can be JSON or text, and only the schema knows which. So it first gets
 * JSON, and then the text of each key whose JSON it has rejected, or has converted with a loss.
 */
export async function parseStored<Config>(schema: StandardSchema<Config>, key: string, stored: Stored): Promise<Config> {
  const name = key.replace(finalSlash, "");
  const keyOf = (issue: SchemaIssue): string => [name, ...keysOf(issue)].join("/");

  function validate(textKeys: ReadonlySet<string>) {
    const decode: Decoder = (entry) => (textKeys.has(entry.key) ? textOf(entry) : jsonOrText(entry));
    return schema["~standard"].validate(inputOf(key, stored, decode));
  }

  async function repairLosses(value: Config, textKeys: ReadonlySet<string>): Promise<Config> {
    const jsonEntries = [stored ?? []].flat().filter((entry) => !textKeys.has(entry.key));
    const lossy = jsonEntries.filter((entry) => isLossy(entry, valueAt(value, entry.key.slice(name.length))));
    if (lossy.length === 0) return value;

    const lossyKeys = new Set(lossy.map((entry) => entry.key));
    const asText = await validate(textKeys.union(lossyKeys));
    if (!asText.issues) return asText.value;

    // The schema of these keys does want JSON, and transforms it.
    const rejected = new Set(asText.issues.map(keyOf));
    const mixed = await validate(textKeys.union(lossyKeys.difference(rejected)));
    return mixed.issues ? value : mixed.value;
  }

  const first = await validate(new Set());
  if (!first.issues) return repairLosses(first.value, new Set());

  const rejected = new Set(first.issues.map(keyOf));
  const second = await validate(rejected);
  if (!second.issues) return repairLosses(second.value, rejected);

  // For a number that is out of range, the second run would only say that text is no number.
  const stillRejected = new Set(second.issues.map(keyOf));
  const causes = first.issues.filter((issue) => stillRejected.has(keyOf(issue)));
  throw errorOfIssues(causes.length > 0 ? causes : second.issues, name);
}

/**
 * A schema that coerces turns the JSON `1.10` into "1.1", and `{}` into "[object Object]". Offering
 * text first would not do: a number schema with a fallback accepts it, and returns the fallback.
 */
function isLossy(entry: Entry, output: unknown): boolean {
  const json = jsonOrText(entry);
  if (typeof json === "number") return typeof output !== "number" && String(json) !== textOf(entry);
  return typeof json === "object" && typeof output === "string";
}

/** `path` is "", or has a slash before each name. */
function valueAt(root: unknown, path: string): unknown {
  let value = root;
  for (const name of path.split("/").slice(1)) value = Object(value)[name];
  return value;
}

function textOf({ text }: Entry): string {
  return text.replace(finalLineBreak, "");
}

/** The reverse of `kv.put`, which stores text as it is, and everything else as JSON. */
function jsonOrText(entry: Entry): unknown {
  try {
    return JSON.parse(entry.text);
  } catch {
    return textOf(entry);
  }
}

function inputOf(key: string, stored: Stored, decode: Decoder): unknown {
  if (stored === undefined) return undefined;
  return "text" in stored ? decode(stored) : objectOf(key, stored, decode);
}

/** Turns each folder below `prefix` into an object. */
function objectOf(prefix: string, entries: readonly Entry[], decode: Decoder): Record<string, unknown> {
  // The web UI stores a folder as an empty key with the folder's name.
  const children = entries.filter(({ key }) => key !== prefix);
  const groups = Map.groupBy(children, ({ key }) => key.slice(prefix.length).split("/", 1)[0]!);
  const fields = Array.from(groups, ([name, group]) => [name, fieldOf(prefix + name, group, decode)]);
  return Object.fromEntries(fields);
}

function fieldOf(path: string, entries: readonly Entry[], decode: Decoder): unknown {
  const own = entries.find(({ key }) => key === path);
  if (own === undefined) return objectOf(`${path}/`, entries, decode);
  if (entries.length > 1) throw new Error(`${path}: this is both a key and a folder. Delete one of them`);
  return decode(own);
}
