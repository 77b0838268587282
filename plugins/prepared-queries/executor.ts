/**
 * Executes prepared queries.
 *
 *   look up, fill in ──► select and sort instances ──► shuffle, limit ──none──► other datacenters, in turn
 *   (needs no ACL)       (with the query's token, or else the caller's)
 */

import type { ReadOptions } from "../../core/interfaces/api/store.ts";
import {
  type ExecuteRequest,
  type ExecuteResponse,
  requirePreparedQuery,
} from "../../core/interfaces/operations/prepared-queries.ts";
import { readCacheKey } from "../../core/interfaces/operations/read-key.ts";
import { tokenForRemote } from "../../core/interfaces/operations/remote-datacenter.ts";
import { type Clock, type Logger, messageOf } from "../../core/interfaces/plugin/mod.ts";
import type { Rpc, ServerContext } from "../../core/interfaces/plugin/rpc.ts";
import { type Metrics, type Random, randomBelow } from "../../core/ports/mod.ts";
import { collectInSteps } from "../../core/scheduling/limits/steps.ts";
import type { DistanceRankedInstance, PreparedQuery, ServiceQuery } from "../../core/state/catalog/model/connect-records.ts";
import { failoverDatacenters } from "../../core/state/catalog/model/prepared-query-fields.ts";
import type { CheckServiceNode } from "../../core/state/catalog/model/records.ts";
import { type ExecutionHandler, executeCall, executeRemoteCall, type QuerySource, type RemoteExecuteOptions } from "./wire.ts";

export interface ServerExecutorOptions {
  readonly config: QuerySource;
  /** Its store checks tokens, and that of `server` does not. */
  readonly rpc: Pick<Rpc, "acl" | "store">;
  readonly server: Pick<ServerContext, "store" | "datacenters">;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export class ServerExecutor implements ExecutionHandler {
  readonly #options: ServerExecutorOptions;

  constructor(options: ServerExecutorOptions) {
    this.#options = options;
  }

  async execute(
    execution: ExecuteRequest,
    options: ReadOptions,
    source: QuerySource = this.#options.config,
  ): Promise<ExecuteResponse> {
    const { config } = this.#options;
    const { store, datacenters } = this.#options.server;
    const { datacenter } = options;
    if (datacenter && datacenter !== config.datacenter)
      return datacenters.store(datacenter).callForList(executeCall(execution, source, datacenter), options);
    return this.#timed("prepared-query.execute", async () => {
      const { result } = await store.read<"preparedLookup">({ kind: "preparedLookup", idOrName: execution.idOrName }, options);
      const query = requirePreparedQuery(result);
      const wanted = execution.near || query.service.Near;
      const near = wanted !== "_agent" ? wanted : source.datacenter === config.datacenter ? source.nodeName : "";
      // The lookup has made the catalog as fresh as the caller asks.
      const here = await this.#select(query, { ...execution, near }, { ...options, consistency: "stale" });
      return here.result.instances.length > 0 ? here : this.#failOver(query, execution, options, here);
    });
  }

  executeRemote(query: PreparedQuery, extent: RemoteExecuteOptions, options: ReadOptions): Promise<ExecuteResponse> {
    return this.#timed("prepared-query.execute_remote", () => this.#select(query, extent, options));
  }

  async #select(
    { service: criteria, token, dnsTtl }: PreparedQuery,
    { limit = 0, connect = false, near = "", sourceIp = "" }: Omit<ExecuteRequest, "idOrName">,
    options: ReadOptions,
  ): Promise<ExecuteResponse> {
    const { config, rpc, random } = this.#options;
    const service = criteria.Service;
    const through = connect || criteria.Connect ? ({ through: "connect" } as const) : {};
    const query = {
      kind: "preparedInstances",
      service,
      ...through,
      criteria,
      near,
      sourceIp: near === "_ip" ? sourceIp : "",
    } as const;
    // Executions share the selection until the service changes.
    const { meta, rendered } = await rpc.store.readShared<"preparedInstances", Selection>({
      key: readCacheKey(query, options, ["selection"]),
      query,
      options: token === "" ? options : { ...options, token },
      render: selectionOf,
      *renderLong(items) {
        return selectionOf(yield* collectInSteps(items));
      },
    });
    const instances = drawNearest(random, rendered.ranked, limit > 0 ? limit : Number.POSITIVE_INFINITY);
    const isShuffled = near === "";
    return {
      meta: { ...meta, index: 0 },
      result: { service, instances, isShuffled, dnsTtl, datacenter: config.datacenter, failovers: 0 },
    };
  }

  async #failOver(
    query: PreparedQuery,
    extent: RemoteExecuteOptions,
    options: ReadOptions,
    here: ExecuteResponse,
  ): Promise<ExecuteResponse> {
    const { rpc, server, logger } = this.#options;
    const token = await tokenForRemote(rpc.acl, query.token || options.token);
    const call = executeRemoteCall(query, extent);
    let last = here;
    let failovers = 0;
    for (const datacenter of this.#candidates(query.service.Failover)) {
      failovers++;
      try {
        last = await server.datacenters.store(datacenter).callForList(call, { ...options, datacenter, token });
        if (last.result.instances.length > 0) break;
      } catch (error) {
        if (options.cancel?.aborted) throw error;
        const { service } = here.result;
        logger.log("warn", "Failed querying for service in datacenter", { service, datacenter, error: messageOf(error) });
      }
    }
    return { ...last, result: { ...last.result, failovers } };
  }

  /** The nearest datacenters, and then the listed ones that are known. */
  #candidates(failover: ServiceQuery["Failover"]): ReadonlySet<string> {
    const { config, server } = this.#options;
    const others = server.datacenters.byDistance().filter((name) => name !== config.datacenter);
    const listed = (failoverDatacenters(failover) ?? []).filter((name) => others.includes(name));
    return new Set([...others.slice(0, failover.NearestN), ...listed]);
  }

  #timed(metric: string, act: () => Promise<ExecuteResponse>): Promise<ExecuteResponse> {
    const { clock, metrics } = this.#options;
    const begun = clock.monotonic();
    return act().finally(() => metrics.sample(metric).observe(clock.monotonic() - begun));
  }
}

interface Selection {
  readonly ranked: readonly DistanceRankedInstance[];
  /** The memory that the store counts for it. */
  readonly bytes: number;
}

/** The approximate memory of an instance's wrappers. Its rows belong to the catalog. */
const instanceBytes = 256;

function selectionOf(ranked: readonly DistanceRankedInstance[]): Selection {
  return { ranked, bytes: ranked.length * instanceBytes };
}

/** Takes the first `limit` instances, after shuffling those of equal rank (Fisher–Yates). */
function drawNearest(random: Random, ranked: readonly DistanceRankedInstance[], limit: number): CheckServiceNode[] {
  const pool = [...ranked];
  const drawn: CheckServiceNode[] = [];
  let rankEnd = 0;
  for (let at = 0; at < Math.min(limit, pool.length); at++) {
    const first = pool[at] as DistanceRankedInstance;
    while (pool[rankEnd]?.rank === first.rank) rankEnd++;
    const other = at + randomBelow(random, rankEnd - at);
    drawn.push((pool[other] as DistanceRankedInstance).instance);
    pool[other] = first;
  }
  return drawn;
}
