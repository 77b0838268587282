/** Operator.Usage: counts the nodes, services and instances of a datacenter (Consul 1.15). */
import type { ClusterApi } from "../api/cluster.ts";
import { collectUsage } from "../api/usage.ts";
import type { QueryResults } from "../catalog/model/queries.ts";
import type { Fields } from "../codec/fields.ts";
import type { Logger } from "../ports/telemetry.ts";
import type { HandlerContext, NamedHandler } from "./dispatch/method.ts";
import { type ReadMethod, readHandler } from "./dispatch/read-method.ts";
import { decodeQueryOptions, encodeQueryMeta } from "./wire/query-options.ts";
import type { Struct } from "./wire/values.ts";

type Usage = QueryResults["usage"];

export const usage: ReadMethod<"usage"> = {
  method: "Operator.Usage",
  kind: "usage",
  encode: () => ({ Global: false }),
  decode: () => ({ kind: "usage" }),
  encodeResult: (found) => ({ Usage: new Map([[found.datacenter, encodeUsage(found)]]) }),
  decodeResult(fields) {
    const all = fields.fields("Usage");
    const [datacenter = ""] = all.names();
    return { datacenter, ...decodeUsage(all.fields(datacenter)) };
  },
};

/** With `Global`, also counts in the other datacenters. */
export function usageHandler(served: HandlerContext & { readonly logger: Logger }, cluster: ClusterApi): NamedHandler {
  const local = readHandler(served, usage);
  return [
    usage.method,
    async (args, call) => {
      if (!args.flag("Global")) return local(args, call);
      const { consistency, token } = decodeQueryOptions(args);
      const options = { consistency, token, cancel: call.cancel };
      const own = served.config().datacenter;
      const { meta, result } = await served.store.read<"usage">({ kind: "usage" }, options);
      const others = cluster.datacenters().filter((name) => name !== own);
      const found = [[own, result] as const, ...(await collectUsage(others, served, options))];
      return { ...encodeQueryMeta(meta), Usage: new Map(found.map(([name, counts]) => [name, encodeUsage(counts)])) };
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
