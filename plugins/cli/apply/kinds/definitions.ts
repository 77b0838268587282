/** What the kinds share that have one resource in each HCL or JSON file. */

import { type Bytes, fileText, text as textOf, utf8 } from "../../../../core/base/bytes.ts";
import { isObject } from "../../../../core/base/objects/json.ts";
import type { Json, JsonObject, StringMap } from "../../../../core/base/types/json.ts";
import { parseJson } from "../../../../core/formats/go/json.ts";
import type { KeyPositions } from "../../../../core/formats/go/source-errors.ts";
import { parseHcl } from "../../../../core/formats/hcl/hcl.ts";
import { type Shape, type StructShape, struct } from "../../../../core/formats/schema/schema.ts";
import { hiddenSecret } from "../../../../core/state/acl/secrets.ts";
import { decodeStruct } from "../../../../core/state/connect/entry-decode.ts";
import { type Api, isFilteredByAcls, parseJsonBody } from "../../api/api.ts";
import { fieldText } from "../../api/fields.ts";
import { PathAllocator } from "../file-names.ts";
import { formatFields } from "../report.ts";
import type { Change, FileTree, Kind, Resource } from "../resource.ts";

const definitionExtension = /\.(?:hcl|json)$/i;

export function isDefinitionFile(path: string): boolean {
  return definitionExtension.test(path);
}

export interface DefinitionFile {
  readonly text: string;
  /** The path below the kind's directory, without the extension. */
  readonly stem: string;
}

/** Undefined for a Markdown file. Throws for any other file that is not a definition. */
export function readDefinitionFile(path: string, files: FileTree): DefinitionFile | undefined {
  if (path.toLowerCase().endsWith(".md")) return undefined;
  if (!isDefinitionFile(path)) throw new Error("the name must end in .hcl or .json");

  // Git may check a file out with either line break, which must not count as a change.
  const text = withUnixLineBreaks(fileText(files.get(path) as Bytes, "the file"));
  return { text, stem: path.slice(path.indexOf("/") + 1).replace(definitionExtension, "") };
}

export function withUnixLineBreaks(text: string): string {
  return text.replaceAll("\r\n", "\n");
}

/** The parts of a kind that deal with its files. */
export function definitionsIn(
  directory: string,
  parse: (file: DefinitionFile) => Resource,
): Pick<Kind, "paths" | "parse" | "toFiles"> {
  return {
    paths: [directory],
    parse(path, files) {
      const file = readDefinitionFile(path, files);
      return file === undefined ? [] : [parse(file)];
    },
    toFiles(resources) {
      const paths = new PathAllocator();
      return new Map(resources.map(({ name, fields }) => [paths.takeSimilar(directory, name, ".json"), formatFields(fields)]));
    },
  };
}

/** The fields that a file may have. A record that the API has shown also has an ID. */
export function fileShapeOf({ fields }: StructShape, replaced: StructShape["fields"] = {}): StructShape {
  const { Hash: _, CreateIndex: __, ModifyIndex: ___, ...others } = fields;
  return struct({ ...others, ...replaced });
}

/** Throws for an unknown field or a wrong type, with its line. */
export function decodeDefinition(shape: StructShape, text: string): JsonObject {
  const positions: KeyPositions = new WeakMap();
  return canonicalize(shape, decodeStruct(shape, parseHcl(text, positions), "user", positions));
}

/** Leaves out the fields that `shape` lacks, which a later version may have. */
export function decodeRecord(shape: StructShape, record: JsonObject): JsonObject {
  return canonicalize(shape, decodeStruct(shape, record, "agent"));
}

/** Some versions of Consul fill these fields in with "default". */
const tenancyField = /^(?:Namespace|Partition|SourceNS|DestinationNS)$/;

/** Drops the default tenancy, and orders the members, so that a diff shows none that only moved. */
export function canonicalize<Value extends Json>(shape: Shape, value: Value): Value {
  if (Array.isArray(value))
    return value.map((item) => canonicalize(shape.kind === "list" ? shape.of : shape, item)) as Json as Value;
  if (!isObject(value)) return value;

  const members = value as JsonObject;
  const isSet = (name: string): boolean => name in members && !(tenancyField.test(name) && members[name] === "default");
  const names = shape.kind === "struct" ? Object.keys(shape.fields).filter(isSet) : Object.keys(members).sort();
  return Object.fromEntries(
    names.map((name) => [name, canonicalize(shapeOfMember(shape, name), members[name] as Json)]),
  ) as Value;
}

function shapeOfMember(shape: Shape, name: string): Shape {
  if (shape.kind === "struct") return shape.fields[name] as Shape;
  return shape.kind === "map" ? shape.of : shape;
}

/** Servers do not distinguish an empty list or object from a missing one. */
export function withoutEmptyCollections(object: JsonObject): JsonObject {
  const members = Object.entries(object).map(
    ([name, value]) => [name, isObject(value) ? withoutEmptyCollections(value) : value] as const,
  );
  return Object.fromEntries(members.filter(([, value]) => typeof value !== "object" || Object.keys(value ?? {}).length > 0));
}

/** For lists whose order and repetitions mean nothing. */
export function asSet<Item>(items: readonly Item[]): readonly Item[] {
  const byJson = new Map(items.map((item) => [JSON.stringify(item), item]));
  return [...byJson.keys()].sort().map((json) => byJson.get(json) as Item);
}

/** Replaces the secrets among `fields` with "<hidden>", and returns those that were known. */
export function hideSecrets(fields: JsonObject, secretName: RegExp): { fields: JsonObject; secrets: StringMap } {
  const names = Object.keys(fields).filter((name) => secretName.test(name));
  const known = names.filter((name) => fields[name] !== hiddenSecret);
  return {
    fields: { ...fields, ...Object.fromEntries(names.map((name) => [name, hiddenSecret])) },
    secrets: Object.fromEntries(known.map((name) => [name.toLowerCase(), String(fields[name])])),
  };
}

/** The reverse of {@link hideSecrets}. A secret that the file does not have keeps its value. */
export function withSecrets(fields: JsonObject, { before, after }: Change): JsonObject {
  const secrets = { ...before?.secrets, ...after?.secrets };
  const hidden = Object.keys(fields).filter((name) => fields[name] === hiddenSecret);
  const restored = hidden.map((name) => {
    const secret = secrets[name.toLowerCase()];
    if (secret !== undefined) return [name, secret];
    throw new Error(
      `${after?.file}: ${name} is "${hiddenSecret}", which keeps the cluster's secret, but the cluster has none, or the token lacks acl:write`,
    );
  });
  return { ...fields, ...Object.fromEntries(restored) };
}

export async function listRecords(api: Api, path: string): Promise<{ records: readonly JsonObject[]; isFiltered: boolean }> {
  const { body, headers } = await api.request({ method: "GET", path });
  const json = parseJson(textOf(body));
  const records = [json ?? []].flat().filter(isObject) as readonly JsonObject[];
  return { records, isFiltered: isFilteredByAcls(headers) };
}

export function jsonBody(fields: JsonObject): Bytes {
  return utf8(JSON.stringify(fields));
}

/** `write` resolves with the response, which has the ID of a new resource. */
export function oneByOne(write: (api: Api, change: Change) => Promise<{ readonly body: Bytes }>): Kind["write"] {
  return async (api, changes, onWritten) => {
    for (const change of changes) {
      const response = await write(api, change);
      onWritten(1, change.action === "create" ? fieldText(parseJsonBody(response), "ID") : undefined);
    }
  };
}
