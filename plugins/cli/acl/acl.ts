/**
 * The parts of `consul acl`. Tokens, policies, roles, auth methods and binding rules have the same
 * five verbs, so each kind only describes itself and turns its flags into fields.
 *
 *   verbs.ts     create, read, update, delete and list, for any kind
 *   records.ts   finds, reads and writes the records of a kind at the agent
 *   sources.ts   the flags that give permissions to a token or a role
 *   templates.ts those for templated policies
 *   kinds.ts     the five kinds, with their layouts
 *   print.ts     the pieces of these layouts, and JSON
 */
import { type ExactJson, isObject } from "../../../core/types/json.ts";

/** A record as the HTTP API shows it. */
export type Fields = { readonly [name: string]: ExactJson };

export interface Kind {
  /** The word in commands and in the API's paths: "auth-method". */
  readonly word: string;
  /** The path of the list, below /v1/acl/. */
  readonly plural: string;
  /** The field that names a record in paths. */
  readonly key: "ID" | "AccessorID" | "Name";
  /** Short names of built-in records, with their IDs. */
  readonly builtIn?: ReadonlyMap<string, string>;
  /** The lines of one record alone. */
  readonly show: (record: Fields, withMeta: boolean) => readonly string[];
  /** The lines of the record at position `at` of a list. */
  readonly showInList: (record: Fields, withMeta: boolean, at: number) => readonly string[];
}

/** "auth method". */
export const nounOf = ({ word }: Kind): string => word.replace("-", " ");

export const fieldsOf = (value: ExactJson | undefined): Fields => (isObject(value) ? value : {});

/** Go writes an empty list as null, or leaves it out. */
export const listOf = (value: ExactJson | undefined): readonly Fields[] => (Array.isArray(value) ? value.map(fieldsOf) : []);

/** "" for a missing value. The items of a list are joined by commas. */
export const textOf = (value: ExactJson | undefined): string => (Array.isArray(value) ? value.join(", ") : String(value ?? ""));

export const textFlag = (help: string, placeholder = "string") => ({ kind: "string", initial: "", placeholder, help }) as const;
export const listFlag = (help: string, placeholder: string) => ({ kind: "list", placeholder, help }) as const;
export const switchFlag = (help: string) => ({ kind: "bool", initial: false, help }) as const;

export const descriptionFlag = { description: textFlag("A note for people.") };
export const noMergeFlag = { "no-merge": switchFlag("Empty every field that no flag gives, instead of keeping it.") };
