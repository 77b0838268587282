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
import type { Fields } from "../api/fields.ts";
import { switchFlag, textFlag } from "../flags.ts";

export interface AclKindDescriptor {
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
export const nounOf = ({ word }: AclKindDescriptor): string => word.replace("-", " ");

export const descriptionFlag = { description: textFlag("A human-readable description.", "string") };
export const noMergeFlag = {
  "no-merge": switchFlag("Clear all fields that you do not specify, instead of keeping their values."),
};
