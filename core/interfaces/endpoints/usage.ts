/** Operator.Usage: counts the nodes, services and instances of a datacenter (Consul 1.15). */

import type { Logger } from "../../ports/telemetry.ts";
import { usageShape } from "../../state/catalog/model/operator-shapes.ts";
import type { ClusterApi } from "../api/cluster.ts";
import { collectUsage } from "../operations/usage.ts";
import type { HandlerContext, NamedHandler } from "./dispatch/method.ts";
import { type ReadMethod, readHandler } from "./dispatch/read-method.ts";
import { decodeQueryOptions, encodeQueryMeta } from "./wire/query-options.ts";
import { wireReader, wireWriter } from "./wire/record-codec.ts";

const encodeUsage = wireWriter(usageShape);
const decodeUsage = wireReader(usageShape);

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
