import { utf8 } from "../../../../core/base/bytes.ts";
import { Fields } from "../../../../core/formats/codec/fields.ts";
import { decode, encode } from "../../../../core/formats/codec/msgpack.ts";
import { jsonReader } from "../../../../core/formats/schema/read.ts";
import { computed, duration, int, type Shape, type StructShape, text } from "../../../../core/formats/schema/schema.ts";
import { defineRecord, embedded, field, mapFields, omitEmpty } from "../../../../core/formats/schema/table.ts";
import { invalidProperty } from "../../../../core/formats/schema/validate.ts";
import { jsonWriter } from "../../../../core/formats/schema/write-json.ts";
import { decodeDraft, encodeDraft } from "../../../../core/interfaces/endpoints/wire/acl.ts";
import { wireReader, wireWriter } from "../../../../core/interfaces/endpoints/wire/record-codec.ts";
import type { Struct } from "../../../../core/interfaces/endpoints/wire/values.ts";
import { forEachAclTable } from "../../../../core/state/acl/structs.ts";
import { templates } from "../../../../core/state/acl/templates.ts";
import type { AclRecordByTable, AclTable } from "../../../../core/state/catalog/model/acl-records.ts";
import { aclShapes } from "../../../../core/state/catalog/model/acl-shapes.ts";
import { autopilotShape } from "../../../../core/state/catalog/model/autopilot-shape.ts";
import { caConfigurationShape, caRootShape } from "../../../../core/state/catalog/model/ca-shapes.ts";
import { preparedQueryShape } from "../../../../core/state/catalog/model/prepared-query-fields.ts";
import { decodeDraftBody, recordJson } from "../../../../plugins/acl/routes/json.ts";
import { assert, describe, it } from "../../../support/harness.ts";

/** A decoded body in which every field is set, so that a new field is tested without a change. */
function filledJson(shape: Shape, name: string): unknown {
  if (shape.kind === "struct") return mapFields(shape, filledJson);
  if (shape.kind === "list") return [filledJson(shape.of, name)];
  if (shape.kind === "map") return { key: filledJson(shape.of, name) };
  if (shape.kind === "string" || shape.kind === "any") return shape.isSentAsBytes ? "aGFzaA==" : name;
  return shape.kind === "bool" ? true : name.length;
}

const filled = (shape: StructShape) => jsonReader<Record<string, unknown>>(shape)(mapFields(shape, filledJson));
const received = (struct: Struct) => new Fields(decode(encode(struct)));
const tokenFromBody = (body: object) => decodeDraftBody(utf8(JSON.stringify(body)), "tokens", "failed");

describe("defineRecord", () => {
  const shape = defineRecord(
    "Range",
    {
      name: field("Name", text),
      ends: embedded(defineRecord("", { low: field("Low", int), high: field("High", int) })),
      width: field(
        "Width",
        computed(int, ({ ends }: { ends: { low: number; high: number } }) => ends.high - ends.low),
      ),
    },
    "Width ... Name",
  );

  it("JSON has embedded and computed fields beside the others, in the given order", () => {
    assert.equal(jsonWriter(shape)({ name: "a", ends: { low: 1, high: 4 } }), '{"Width":3,"Low":1,"High":4,"Name":"a"}');
  });

  it("JSON has the right commas and quotes for each mix of set, empty and absent fields", () => {
    const columns = { a: omitEmpty("A", text), b: field("B", text), c: field("C", int), d: omitEmpty("D", duration) };
    const write = jsonWriter<object>(defineRecord("", columns) as StructShape);
    for (const a of [undefined, "", "x"])
      for (const b of [undefined, "", '"', 7])
        for (const c of [undefined, 0, 1])
          for (const d of [undefined, "0s"])
            assert.equal(write({ a, b, c, d }), JSON.stringify({ A: a || undefined, B: b ?? "", C: c ?? 0, D: d }));
  });

  it("a reader builds a record in the order of the columns, without the computed fields", () => {
    const row = jsonReader(shape)({ Width: 9, High: 4, Low: 1, Name: "a" });
    assert.equal(JSON.stringify(row), '{"name":"a","ends":{"low":1,"high":4}}');
  });

  it("a record with a property of the wrong type does not compile, and is invalid", () => {
    const row = { name: 1, ends: { low: 1, high: 4 } };
    // @ts-expect-error: `name` is a string.
    jsonWriter(shape)(row);
    assert.equal(invalidProperty(shape, row), "name");
  });
});

describe("the tables of ACLs, autopilot, prepared queries and the CA", () => {
  it("msgpack keeps every field of each stored record, and the result is valid", () => {
    for (const shape of [...Object.values(aclShapes), autopilotShape, preparedQueryShape, caRootShape, caConfigurationShape]) {
      const row = filled(shape);
      const decoded = wireReader<typeof row>(shape as StructShape)(received(wireWriter(shape as StructShape)(row)));
      assert.deepEqual(decoded, row);
      assert.equal(invalidProperty(shape, decoded), undefined);
    }
  });

  it("the ACL API accepts the JSON of each record as a body, and reads the same record", () => {
    forEachAclTable((shape, table) => {
      const { createIndex: _created, modifyIndex: _modified, legacy: _legacy, ...record } = filled(shape);
      const json = recordJson[table](record as AclRecordByTable[AclTable]);
      const expected = "hash" in record ? { ...record, hash: "" } : record;
      assert.deepEqual(decodeDraftBody(utf8(json), table, "failed").record, expected);
    });
  });

  it("a forwarded token that expires at the start of 1970 keeps its expiry", () => {
    const draft = tokenFromBody({ ExpirationTime: "1970-01-01T00:00:00Z" });
    const forwarded = decodeDraft("tokens", received(encodeDraft(draft)));
    assert.ok(forwarded.table === "tokens");
    assert.equal(forwarded.record.expires, 0);
  });

  it("every policy template has an ID of its own", () => {
    const { record } = tokenFromBody({ TemplatedPolicies: [...templates.keys()].map((TemplateName) => ({ TemplateName })) });
    const shown: { TemplateID?: string }[] = JSON.parse(
      recordJson.tokens(record as AclRecordByTable["tokens"]),
    ).TemplatedPolicies;
    assert.equal(new Set(shown.flatMap(({ TemplateID }) => TemplateID ?? [])).size, templates.size);
  });
});
