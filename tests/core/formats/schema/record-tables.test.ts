import { serviceFields } from "../../../../core/agent/local/definition.ts";
import { checkFileJson, parseCheckFile, parseServiceFile, serviceFileJson } from "../../../../core/agent/local/file-formats.ts";
import { utf8 } from "../../../../core/base/bytes.ts";
import { checkDefinitionTable, serviceDefinitionTable } from "../../../../core/config/definitions/tables.ts";
import { Fields } from "../../../../core/formats/codec/fields.ts";
import { decode, encode } from "../../../../core/formats/codec/msgpack.ts";
import { parseLiteralJsonBody } from "../../../../core/formats/go/json.ts";
import { jsonReader } from "../../../../core/formats/schema/read.ts";
import { type Shape, text } from "../../../../core/formats/schema/schema.ts";
import {
  field,
  mapFields,
  omit,
  propertyNamesWhere,
  type RecordShape,
  shapeVariant,
  table,
} from "../../../../core/formats/schema/table.ts";
import { invalidProperty } from "../../../../core/formats/schema/validate.ts";
import { decodeRegister, registerCall } from "../../../../core/interfaces/endpoints/catalog.ts";
import {
  decodeCheckServiceNode,
  decodeInstance,
  decodeSession,
  encodeCheckServiceNode,
  encodeInstance,
  encodeSession,
} from "../../../../core/interfaces/endpoints/wire/records.ts";
import type { Struct } from "../../../../core/interfaces/endpoints/wire/values.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import { sameService } from "../../../../core/state/catalog/model/equal.ts";
import { recordFromJson } from "../../../../core/state/catalog/model/record-json.ts";
import {
  checkRecordShape,
  localityShape,
  nodeRecordShape,
  serviceFieldsShape,
  serviceRecordShape,
  sessionRecordShape,
} from "../../../../core/state/catalog/model/record-tables.ts";
import type { ServiceFields } from "../../../../core/state/catalog/model/records.ts";
import { registrationBody } from "../../../../plugins/cli/service-registration.ts";
import { serviceHealthDescriptor } from "../../../../plugins/grpc/messages.ts";
import { decodeMessage, encodeMessage } from "../../../../plugins/grpc/protobuf.ts";
import { parseServiceRegistration } from "../../../../plugins/http/registration/parse.ts";
import { contentHash } from "../../../../plugins/http/routes/content-hash.ts";
import { agentServiceJson, checkServiceNodeJson } from "../../../../plugins/http/shapes.ts";
import { watchOutputConverters } from "../../../../plugins/watches/shapes.ts";
import { assert, describe, it } from "../../../support/harness.ts";

/** JSON in which every field is set, so that a new field of a table is tested without a change. */
function filledJson(shape: Shape, name: string): unknown {
  if (shape.kind === "struct") return mapFields(shape, filledJson);
  if (shape.kind === "list") return [filledJson(shape.of, name)];
  if (shape.kind === "map") return { key: filledJson(shape.of, name) };
  if (shape.kind === "string" || shape.kind === "any") return shape.choices?.[0] ?? name;
  return shape.kind === "bool" ? true : shape.kind === "duration" ? `${name.length}s` : name.length;
}

const filled = <Row>(shape: RecordShape<Row>): Row => jsonReader(shape)(mapFields(shape, filledJson));
const received = (struct: Struct) => new Fields(decode(encode(struct)));

const node = filled(nodeRecordShape);
const check = filled(checkRecordShape);
const fields = filled(serviceFieldsShape);
const service = { ...filled(serviceRecordShape), node: node.node };
const instance = { node, service, checks: [check] };
const reply = JSON.parse(checkServiceNodeJson(instance));
const definition = { ...filled(serviceDefinitionTable), checks: [], sidecar: undefined };

describe("record tables", () => {
  it("table() does not compile without a column for an optional property", () => {
    // @ts-expect-error: `zone` has no column.
    const incomplete = table<{ region: string; zone?: string }>("Locality", { region: field("Region", text) });
    assert.deepEqual(propertyNamesWhere(incomplete), ["region"]);
  });

  it("variant() throws for an unknown field, and for an order without a place for new fields", () => {
    assert.throws(() => shapeVariant(localityShape, { Zome: null }), /Zome/);
    assert.throws(() => shapeVariant(localityShape, {}, "Zone Region"), /new fields/);
  });

  it("msgpack keeps every field of a node, a service, a check and a session", () => {
    assert.deepEqual(decodeCheckServiceNode(received(encodeCheckServiceNode(instance))), instance);
    assert.deepEqual(decodeInstance(received(encodeInstance(instance))).service, service);
    assert.deepEqual(decodeSession(received(encodeSession(filled(sessionRecordShape)))), filled(sessionRecordShape));
  });

  it("the protobuf messages have a number for every field except Proxy.MutualTLSMode", () => {
    const bytes = encodeMessage(serviceHealthDescriptor, { CheckServiceNode: encodeCheckServiceNode(instance) });
    const decoded = decodeCheckServiceNode(decodeMessage(serviceHealthDescriptor, bytes).fields("CheckServiceNode"));
    assert.deepEqual(decoded, { ...instance, service: { ...service, proxy: omit(service.proxy ?? {}, "MutualTLSMode") } });
  });

  it("a registration in the catalog stores every field of its node, service and check", () => {
    const catalog = new Catalog();
    const plain = { ...fields, kind: "", socketPath: "/run/a.sock" };
    const own = { ...check, serviceId: plain.id, serviceName: plain.service, serviceTags: plain.tags };
    const host = { ...node, id: "11111111-1111-1111-1111-111111111111" };
    catalog.apply(7, {
      ...host,
      kind: "register",
      nodeMeta: node.meta,
      skipNodeUpdate: false,
      service: plain,
      checks: [own],
      now: 5,
    });
    const indexes = { createIndex: 7, modifyIndex: 7 };
    assert.deepEqual(catalog.evaluate<"nodeInfo">({ kind: "nodeInfo", node: node.node }).result, {
      node: { ...host, ...indexes },
      services: [{ ...plain, node: node.node, ...indexes }],
      checks: [{ ...own, since: 5, ...indexes }],
    });
  });

  it("recordFromJson reads every field of an HTTP reply, and throws for a wrong type", () => {
    assert.deepEqual(recordFromJson.node(reply.Node), node);
    assert.deepEqual(recordFromJson.service(reply.Service), fields);
    assert.deepEqual(
      recordFromJson.check(reply.Checks[0]),
      omit(check, "node", "serviceName", "serviceTags", "createIndex", "modifyIndex"),
    );
    assert.throws(() => recordFromJson.service({ ...reply.Service, Port: "80" }), /Port/);
  });

  it("recordFromJson rejects wrong types in nested fields, which later reads could not encode", () => {
    for (const Definition of [{ TTL: "10s" }, { OutputMaxSize: -1 }, { Header: { a: "b" } }, { output_max_size: "1" }])
      assert.throws(() => recordFromJson.check({ Definition }), /Definition/);
    for (const wrong of [{ Port: 1.5 }, { Ports: [{ Port: 0.5 }] }, { Proxy: { Upstreams: [{ LocalBindPort: "1" }] } }])
      assert.throws(() => recordFromJson.service(wrong), /wrong type/);
  });

  it("the RPC Catalog.Register carries every field of a node", () => {
    const host = { ...omit(node, "meta", "createIndex", "modifyIndex"), nodeMeta: node.meta };
    const command = { ...host, kind: "register", skipNodeUpdate: false, service: fields, checks: [], now: 5 } as const;
    assert.deepEqual(decodeRegister(received({ ...registerCall(command).args, Datacenter: node.datacenter }), 5), command);
  });

  it("a watch passes on SocketPath and every other field of a service and its node", () => {
    const Checks = [omit(reply.Checks[0], "Interval", "Timeout")];
    assert.equal(reply.Service.SocketPath, "SocketPath");
    assert.deepEqual(watchOutputConverters.instances([reply]), [
      { Node: reply.Node, Service: omit(reply.Service, "PeerName"), Checks },
    ]);
    const local = JSON.parse(agentServiceJson(fields));
    assert.deepEqual(watchOutputConverters.service(local), local);
  });

  it("sameService, contentHash and the snapshot check each notice every field of a service", () => {
    const empty: ServiceFields = recordFromJson.service({});
    assert.equal(invalidProperty(serviceRecordShape, service), undefined);
    for (const key of propertyNamesWhere(serviceFieldsShape)) {
      assert.equal(sameService(fields, { ...fields, [key]: empty[key] }), false, key);
      assert.notEqual(contentHash({ ...fields, [key]: empty[key] }), contentHash(fields), key);
      assert.equal(invalidProperty(serviceRecordShape, { ...service, [key]: null }), key);
    }
  });

  it("the CLI's registration body carries every field of a service and of its check", () => {
    const given = { ...definition, checks: [{ ...filled(checkDefinitionTable), serviceId: "", token: "" }] };
    assert.deepEqual(parseServiceRegistration(parseLiteralJsonBody(utf8(JSON.stringify(registrationBody(given))))), given);
  });

  it("serviceFields copies every field of a definition to its record, but not the token", () => {
    assert.deepEqual(serviceFields(definition), { ...fields, service: definition.name });
  });

  it("a sidecar's file tells Consul not to add its default checks, because each check has its own file", () => {
    assert.equal(serviceFileJson({ ...definition, isSidecar: true })["DisableSidecarDefaultChecks"], true);
  });

  it("the agent's files keep every field of a definition except a check's first status", () => {
    assert.deepEqual(parseServiceFile(serviceFileJson(definition)).item, definition);
    const given = { ...filled(checkDefinitionTable), id: check.checkId };
    assert.deepEqual(parseCheckFile(checkFileJson(given, check)).item, { ...given, status: "" });
  });
});
