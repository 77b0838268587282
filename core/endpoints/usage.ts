/** Operator.Usage: counts the nodes, services and instances of a datacenter (Consul 1.15). */
import type { ClusterApi } from "../api/cluster.ts";
import type { Answers } from "../catalog/model/queries.ts";
import type { Fields } from "../codec/fields.ts";
import type { HandlerContext, NamedHandler } from "./dispatch/method.ts";
import { type ReadMethod, readHandler } from "./dispatch/read-method.ts";
import { decodeQueryOptions, encodeQueryMeta } from "./wire/query-options.ts";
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

/** With `Global`, counts in all datacenters. One that fails makes the call fail. */
export function usageHandler(served: HandlerContext, cluster: ClusterApi): NamedHandler {
  const local = readHandler(served, usage);
  return [
    usage.method,
    async (args, call) => {
      if (!args.flag("Global")) return local(args, call);
      const { consistency, token } = decodeQueryOptions(args);
      const read = (datacenter: string) =>
        served.store.read<"usage">({ kind: "usage" }, { consistency, token, datacenter, cancel: call.cancel });
      const { meta } = await read("");
      const counts = cluster.datacenters().map(async (name) => [name, encodeUsage((await read(name)).answer)] as const);
      return { ...encodeQueryMeta(meta), Usage: new Map(await Promise.all(counts)) };
    },
  ];
}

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
