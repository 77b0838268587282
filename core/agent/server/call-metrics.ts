/**
 * The metric `rpc.server.call`: the time of each call to this server, by method. It has many
 * series, so it is off unless `telemetry.prefix_filter` names it. Nothing is measured until then.
 *
 * In Consul, a server's own HTTP API and DNS make such calls, too. Here they use the store, so
 * their reads and writes are counted under the methods that a client agent would call.
 */

import type { AgentConfig, TelemetryConfig } from "../../config/config.ts";
import type { Fields } from "../../formats/codec/fields.ts";
import type { BlockingOptions, ReadOptions, StoreApi, WriteOptions } from "../../interfaces/api/store.ts";
import { metricPrefixRules, serverCallMetricName } from "../../interfaces/operations/metric-filter.ts";
import type { Clock, Metrics, Sample } from "../../ports/mod.ts";
import type { RpcHandler } from "../../protocols/rpc/server.ts";
import type { Command } from "../../state/catalog/model/commands.ts";
import type { QueryKind } from "../../state/catalog/model/queries.ts";
import { methodOfCommand, methodOfQuery } from "./request-limiter.ts";

export interface ServerCallMetricsOptions {
  readonly clock: Pick<Clock, "monotonic">;
  readonly metrics: Metrics;
  /** A reload may change the filter. */
  readonly currentConfig: () => Pick<AgentConfig, "datacenter" | "telemetry">;
  readonly isLeader: () => boolean;
  readonly datacenters: () => readonly string[];
}

interface CallLabels {
  readonly method: string;
  readonly type: "read" | "write" | "unreported";
  /** "" for this server's own. */
  readonly datacenter: string;
  readonly isStale?: boolean;
  readonly isBlocking?: boolean;
}

export class ServerCallMetrics {
  readonly #options: ServerCallMetricsOptions;
  /** Bounded by the methods and the known datacenters, because all other labels are flags. */
  readonly #samples = new Map<string, Sample>();
  /** The settings for which `#isEnabled` holds. */
  #telemetry: TelemetryConfig | undefined;
  #isEnabled = false;

  constructor(options: ServerCallMetricsOptions) {
    this.#options = options;
  }

  measuredHandler(handler: RpcHandler): RpcHandler {
    return (args, call) =>
      this.#checkEnabled() ? this.#measure(labelsOfRpc(call.method, args), () => handler(args, call)) : handler(args, call);
  }

  measuredStore(store: StoreApi): StoreApi {
    return {
      now: () => store.now(),
      read: (query, options) =>
        this.#checkEnabled()
          ? this.#measure(labelsOfRead(query.kind, options), () => store.read(query, options))
          : store.read(query, options),
      readShared: (request, blocking) =>
        this.#checkEnabled()
          ? this.#measure(labelsOfRead(request.query.kind, request.options, blocking), () => store.readShared(request, blocking))
          : store.readShared(request, blocking),
      // A key does not tell its method. After undefined, the caller uses `readShared`.
      sharedNow: (key, consistency, token) => (this.#checkEnabled() ? undefined : store.sharedNow(key, consistency, token)),
      write: (command, options) =>
        this.#checkEnabled()
          ? this.#measure(labelsOfWrite(methodOfWrite(command), options), () => store.write(command, options))
          : store.write(command, options),
      renewSession: (id, options) =>
        this.#checkEnabled()
          ? this.#measure(labelsOfWrite("Session.Renew", options), () => store.renewSession(id, options))
          : store.renewSession(id, options),
    };
  }

  #checkEnabled(): boolean {
    const { telemetry } = this.#options.currentConfig();
    if (telemetry !== this.#telemetry) {
      this.#telemetry = telemetry;
      this.#isEnabled = !metricPrefixRules(telemetry).blocked.includes(serverCallMetricName(telemetry));
    }
    return this.#isEnabled;
  }

  async #measure<Result>(call: CallLabels, run: () => Promise<Result>): Promise<Result> {
    const { clock } = this.#options;
    const begun = clock.monotonic();
    let isErrored = true;
    try {
      const result = await run();
      isErrored = Object(result).kind === "rejected";
      return result;
    } finally {
      const now = clock.monotonic();
      this.#sampleOf(call, isErrored).observe(now - begun, now);
    }
  }

  #sampleOf(call: CallLabels, isErrored: boolean): Sample {
    const { metrics, currentConfig, isLeader } = this.#options;
    const own = currentConfig().datacenter;
    const target = this.#targetOf(call, own);
    const key = `${call.method} ${call.type} ${call.isStale} ${call.isBlocking} ${isErrored} ${isLeader()} ${target}`;
    let sample = this.#samples.get(key);
    if (sample === undefined) {
      sample = metrics.sample("rpc.server.call", {
        method: call.method,
        errored: String(isErrored),
        request_type: call.type,
        rpc_type: "net/rpc",
        leader: String(isLeader()),
        ...(call.type === "read" && { allow_stale: String(call.isStale), blocking: String(call.isBlocking) }),
        target_datacenter: target,
        locality: target === own ? "local" : "forwarded",
      });
      this.#samples.set(key, sample);
    }
    return sample;
  }

  /** Callers can name any datacenter, which must not create any number of series. */
  #targetOf({ datacenter }: CallLabels, own: string): string {
    if (datacenter === "" || datacenter === own) return own;
    return this.#options.datacenters().includes(datacenter) ? datacenter : "unknown";
  }
}

/** Only the arguments of a read have the options of a query. */
function labelsOfRpc(method: string, args: Fields): CallLabels {
  try {
    const datacenter = args.text("Datacenter");
    if (!args.has("AllowStale")) return { method, type: args.has("Token") ? "write" : "unreported", datacenter };
    return {
      method,
      type: "read",
      datacenter,
      isStale: args.flag("AllowStale"),
      isBlocking: Boolean(args.value("MinQueryIndex")),
    };
  } catch {
    // The handler reports malformed arguments.
    return { method, type: "unreported", datacenter: "" };
  }
}

function labelsOfRead(kind: QueryKind, { datacenter = "", consistency }: ReadOptions, blocking?: BlockingOptions): CallLabels {
  const isBlocking = blocking !== undefined && blocking.minIndex > 0;
  return { method: methodOfQuery(kind), type: "read", datacenter, isStale: consistency === "stale", isBlocking };
}

function labelsOfWrite(method: string, options: WriteOptions | undefined): CallLabels {
  return { method, type: "write", datacenter: options?.datacenter ?? "" };
}

const aclRecordNames = {
  tokens: "Token",
  policies: "Policy",
  roles: "Role",
  authMethods: "AuthMethod",
  bindingRules: "BindingRule",
};

function methodOfWrite(command: Command): string {
  if (command.kind === "aclPut") return `ACL.${aclRecordNames[command.table]}Set`;
  if (command.kind === "aclDelete") return `ACL.${aclRecordNames[command.table]}Delete`;
  return methodOfCommand(command.kind);
}
