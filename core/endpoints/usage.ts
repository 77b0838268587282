/** Operator.Usage: counts the nodes, services and instances of a datacenter (Consul 1.15). */
import type { Answers } from "../catalog/model/queries.ts";
import type { Fields } from "../codec/fields.ts";
import type { ReadMethod } from "./dispatch/read-method.ts";
import type { Struct } from "./wire/values.ts";

type Usage = Answers["usage"];

export const usage: ReadMethod<"usage"> = {
  method: "Operator.Usage",
  kind: "usage",
  encode: () => ({ Global: false }),
  decode: () => ({ kind: "usage" }),
  encodeAnswer: (found) => ({ Usage: new Map([[found.datacenter, encodeUsage(found)]]) }),
  decodeAnswer(fields) {
    const all = fields.fields("Usage");
    const [datacenter = ""] = all.names();
    return { datacenter, ...decodeUsage(all.fields(datacenter)) };
  },
};

function encodeUsage({ nodes, services, instances, billable, mesh }: Usage): Struct {
  return {
    Nodes: nodes,
    Services: services,
    ServiceInstances: instances,
    ConnectServiceInstances: new Map(Object.entries(mesh)),
    BillableServiceInstances: billable,
  };
}

function decodeUsage(fields: Fields): Omit<Usage, "datacenter"> {
  const mesh = fields.fields("ConnectServiceInstances");
  return {
    nodes: fields.unsigned("Nodes"),
    services: fields.unsigned("Services"),
    instances: fields.unsigned("ServiceInstances"),
    billable: fields.unsigned("BillableServiceInstances"),
    mesh: Object.fromEntries([...mesh.names()].map((kind) => [kind, mesh.unsigned(kind)])),
  };
}
