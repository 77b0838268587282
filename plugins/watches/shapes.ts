/**
 * The JSON that a watch hands on. Consul decodes an answer into the types of its API package and
 * encodes these again. As a result, fields have the order of those types, unknown fields are
 * dropped, and missing fields appear with their zero value. This file does the same.
 */
import { type ExactJson, isObject } from "../../core/types/json.ts";

/** A field's name and a function that returns its value. "omit" leaves the field out. */
type Field = readonly [name: string, show: (value: ExactJson | undefined) => ExactJson | "omit"];

const or =
  (zero: ExactJson): Field[1] =>
  (value) =>
    value ?? zero;
const orOmit: Field[1] = (value) => (value === undefined || value === null || value === "" ? "omit" : value);
const map: Field[1] = (value) => (isObject(value) ? sorted(value) : null);

const indexes: readonly Field[] = [
  ["CreateIndex", or(0)],
  ["ModifyIndex", or(0)],
];

const pairFields: readonly Field[] = [
  ["Key", or("")],
  ...indexes,
  ["LockIndex", or(0)],
  ["Flags", or(0)],
  ["Value", or(null)],
  ["Session", or("")],
];

const nodeFields: readonly Field[] = [
  ["ID", or("")],
  ["Node", or("")],
  ["Address", or("")],
  ["Datacenter", or("")],
  ["TaggedAddresses", map],
  ["Meta", map],
  ...indexes,
];

const definitionFields: readonly Field[] = [
  ["Interval", or("0s")],
  ["Timeout", or("0s")],
  ["DeregisterCriticalServiceAfter", or("0s")],
  ["HTTP", or("")],
  ["Header", map],
  ["Method", or("")],
  ["Body", or("")],
  ["TLSSkipVerify", or(false)],
  ["TCP", or("")],
];

const checkFields: readonly Field[] = [
  ["Node", or("")],
  ["CheckID", or("")],
  ["Name", or("")],
  ["Status", or("")],
  ["Notes", or("")],
  ["Output", or("")],
  ["ServiceID", or("")],
  ["ServiceName", or("")],
  ["ServiceTags", or(null)],
  ["Type", or("")],
  ["Definition", (value) => shape(definitionFields, value)],
  ...indexes,
];

const serviceFields: readonly Field[] = [
  ["Kind", orOmit],
  ["ID", or("")],
  ["Service", or("")],
  ["Tags", or(null)],
  ["Meta", map],
  ["Port", or(0)],
  ["Address", or("")],
  ["TaggedAddresses", (value) => (isObject(value) && Object.keys(value).length > 0 ? sorted(value) : "omit")],
  ["Weights", or({ Passing: 0, Warning: 0 })],
  ["EnableTagOverride", or(false)],
  ...indexes,
  ["ContentHash", orOmit],
  ["Proxy", orOmit],
  ["Connect", orOmit],
];

const entryFields: readonly Field[] = [
  ["Node", (value) => shape(nodeFields, value)],
  ["Service", (value) => shape(serviceFields, value)],
  ["Checks", (value) => list(checkFields, value)],
];

const eventFields: readonly Field[] = [
  ["ID", or("")],
  ["Name", or("")],
  ["Payload", or(null)],
  ["NodeFilter", or("")],
  ["ServiceFilter", or("")],
  ["TagFilter", or("")],
  ["Version", or(0)],
  ["LTime", or(0)],
];

/** `answer` is undefined for status 404. */
export const watchShapes = {
  pair: (answer: ExactJson | undefined): ExactJson =>
    Array.isArray(answer) && answer.length > 0 ? shape(pairFields, answer[0]) : null,
  pairs: (answer: ExactJson | undefined): ExactJson => list(pairFields, answer),
  nodes: (answer: ExactJson | undefined): ExactJson => list(nodeFields, answer),
  checks: (answer: ExactJson | undefined): ExactJson => list(checkFields, answer),
  events: (answer: ExactJson | undefined): ExactJson => list(eventFields, answer),
  service: (answer: ExactJson | undefined): ExactJson =>
    shape(
      serviceFields.filter((field) => !indexes.includes(field)),
      answer,
    ),
  instances: (answer: ExactJson | undefined): ExactJson => list(entryFields, answer),
  tagsByService: (answer: ExactJson | undefined): ExactJson => (isObject(answer) ? sorted(answer) : null),
} as const;

function list(fields: readonly Field[], value: ExactJson | undefined): ExactJson {
  return Array.isArray(value) ? value.map((item: ExactJson) => shape(fields, item)) : null;
}

function shape(fields: readonly Field[], value: ExactJson | undefined): ExactJson {
  const object = isObject(value) ? value : {};
  return Object.fromEntries(fields.map(([name, show]) => [name, show(object[name])]).filter(([, shown]) => shown !== "omit"));
}

function sorted(object: { readonly [key: string]: ExactJson }): ExactJson {
  const keys = Object.keys(object).sort();
  return Object.fromEntries(keys.map((key) => [key, object[key] as ExactJson]));
}
