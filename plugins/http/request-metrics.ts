/**
 * Measures how long requests take, by route, and counts calls of the catalog. The names are those
 * of Consul 1.8: `consul.http.<METHOD>.<route>` and `consul.client.api.<call>`. In the name of a
 * prefix, "_" stands for the rest of the path.
 */
import type { Counter, Metrics, Sample } from "../../core/ports/telemetry.ts";
import type { Millis } from "../../core/types/ids.ts";

/** Other methods are not counted, because clients could send any number of them. */
const methods = ["GET", "PUT", "POST", "DELETE", "HEAD", "OPTIONS", "PATCH"] as const;

/** Consul's names for these calls. */
const calls: ReadonlyMap<string, string> = new Map([
  ["/v1/catalog/register", "catalog_register"],
  ["/v1/catalog/deregister", "catalog_deregister"],
  ["/v1/catalog/datacenters", "catalog_datacenters"],
  ["/v1/catalog/nodes", "catalog_nodes"],
  ["/v1/catalog/services", "catalog_services"],
  ["/v1/catalog/service/", "catalog_service_nodes"],
  ["/v1/catalog/connect/", "catalog_connect_service_nodes"],
  ["/v1/catalog/node/", "catalog_node_services"],
]);

/** The results of this call are counted under the name of another one, as in Consul. */
const outcomes: ReadonlyMap<string, string> = new Map([["catalog_connect_service_nodes", "catalog_service_nodes"]]);
/** Consul does not count errors of this call. */
const uncounted = "catalog_nodes";

export class RouteMetrics {
  readonly #metrics: Metrics;
  readonly #route: string;
  readonly #samples = new Map<string, Sample>();
  readonly #call: { readonly all: Counter; readonly success: Counter; readonly error: Counter | undefined } | undefined;

  constructor(metrics: Metrics, path: string, node: string) {
    this.#metrics = metrics;
    this.#route = routeMetricName(path);
    const call = calls.get(path);
    const outcome = outcomes.get(call ?? "") ?? call;
    this.#call =
      call === undefined
        ? undefined
        : {
            all: metrics.counter(`client.api.${call}`, { node }),
            success: metrics.counter(`client.api.success.${outcome}`, { node }),
            error: call === uncounted ? undefined : metrics.counter(`client.rpc.error.${outcome}`, { node }),
          };
  }

  /** `begun` and `now` are times of the monotonic clock. */
  onResponse(method: string, status: number, begun: Millis, now: Millis): void {
    let sample = this.#samples.get(method);
    if (sample === undefined) {
      if (!(methods as readonly string[]).includes(method)) return;
      sample = this.#metrics.sample(`http.${method}.${this.#route}`);
      this.#samples.set(method, sample);
    }
    sample.observe(now - begun, now);
    if (this.#call === undefined) return;
    this.#call.all.add(1);
    if (status < 400) this.#call.success.add(1);
    else if (status >= 500) this.#call.error?.add(1);
  }
}

/** Returns "v1.kv._" for "/v1/kv/". */
export function routeMetricName(path: string): string {
  return path
    .slice(1)
    .split("/")
    .map((part) => (part === "" ? "_" : part))
    .join(".");
}
