/**
 * Executes prepared queries.
 *
 *   look up, fill in ──► select instances ──► shuffle, sort, limit ──none──► other datacenters, in turn
 *   (needs no right)     (with the query's token, or else the caller's)
 */
import type { AclApi } from "../../api/acl.ts";
import { tokenForElsewhere } from "../../api/elsewhere.ts";
import { type Executed, type Execution, foundQuery, type QueriesApi } from "../../api/prepared-queries.ts";
import type { ReadOptions, StoreApi } from "../../api/store.ts";
import { listedDatacenters } from "../../catalog/prepared-query-fields.ts";
import type { PreparedQuery, ServiceQuery } from "../../catalog/routing-records.ts";
import {
  type Asker,
  type Extent,
  executeCall,
  executeRemoteCall,
  type QueryExecutor,
} from "../../endpoints/prepared-execution.ts";
import type { Clock, Logger, Metrics, Random } from "../../ports/mod.ts";
import { shuffle } from "../../ports/random.ts";
import { inTurns } from "../../time/turns.ts";
import { messageOf } from "../../types/errors.ts";
import { sorted } from "../../types/steps.ts";
import type { Datacenters } from "./datacenters.ts";

export interface PreparedQueriesOptions {
  readonly config: Asker;
  /** Asks for no token. */
  readonly store: StoreApi;
  /** Undefined without ACLs. */
  readonly guard: StoreApi | undefined;
  readonly acl: AclApi;
  readonly datacenters: Datacenters;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export class PreparedQueries implements QueriesApi, QueryExecutor {
  readonly #options: PreparedQueriesOptions;

  constructor(options: PreparedQueriesOptions) {
    this.#options = options;
  }

  async execute(execution: Execution, options: ReadOptions, asker: Asker = this.#options.config): Promise<Executed> {
    const { config, store, datacenters } = this.#options;
    const { datacenter } = options;
    if (datacenter && datacenter !== config.datacenter)
      return datacenters.store(datacenter).callForList(executeCall(execution, asker, datacenter), options);
    return this.#timed("prepared-query.execute", async () => {
      const { answer } = await store.read<"preparedLookup">({ kind: "preparedLookup", idOrName: execution.idOrName }, options);
      const query = foundQuery(answer);
      const wanted = execution.near || query.service.Near;
      const near = wanted !== "_agent" ? wanted : asker.datacenter === config.datacenter ? asker.nodeName : "";
      // The look-up has made the catalog as fresh as the caller asks.
      const here = await this.#select(query, { ...execution, near }, { ...options, consistency: "stale" });
      return here.answer.instances.length > 0 ? here : this.#failOver(query, execution, options, here);
    });
  }

  executeRemote(query: PreparedQuery, extent: Extent, options: ReadOptions): Promise<Executed> {
    return this.#timed("prepared-query.execute_remote", () => this.#select(query, extent, options));
  }

  async #select(
    { service: criteria, token, dnsTtl }: PreparedQuery,
    { limit = 0, connect = false, near = "", sourceIp = "" }: Omit<Execution, "idOrName">,
    options: ReadOptions,
  ): Promise<Executed> {
    const { config, store, guard = store, clock, random } = this.#options;
    const service = criteria.Service;
    const through = connect || criteria.Connect ? ({ through: "connect" } as const) : {};
    const { meta, answer } = await guard.read<"preparedInstances">(
      { kind: "preparedInstances", service, ...through, criteria, near, sourceIp: near === "_ip" ? sourceIp : "" },
      token === "" ? options : { ...options, token },
    );
    const drawn = shuffle(random, [...answer]);
    const isShuffled = near === "";
    const ordered = isShuffled
      ? drawn
      : await inTurns(
          clock,
          sorted(drawn, (left, right) => left.rank - right.rank),
        );
    const instances = (limit > 0 ? ordered.slice(0, limit) : ordered).map(({ instance }) => instance);
    return {
      meta: { ...meta, index: 0 },
      answer: { service, instances, isShuffled, dnsTtl, datacenter: config.datacenter, failovers: 0 },
    };
  }

  async #failOver(query: PreparedQuery, extent: Extent, options: ReadOptions, here: Executed): Promise<Executed> {
    const { acl, datacenters, logger } = this.#options;
    const token = await tokenForElsewhere(acl, query.token || options.token);
    const call = executeRemoteCall(query, extent);
    let last = here;
    let failovers = 0;
    for (const datacenter of this.#candidates(query.service.Failover)) {
      failovers++;
      try {
        last = await datacenters.store(datacenter).callForList(call, { ...options, datacenter, token });
        if (last.answer.instances.length > 0) break;
      } catch (error) {
        if (options.cancel?.aborted) throw error;
        const { service } = here.answer;
        logger.log("warn", "Failed querying for service in datacenter", { service, datacenter, error: messageOf(error) });
      }
    }
    return { ...last, answer: { ...last.answer, failovers } };
  }

  /** The nearest datacenters, and then the listed ones that are known. */
  #candidates(failover: ServiceQuery["Failover"]): ReadonlySet<string> {
    const { config, datacenters } = this.#options;
    const others = datacenters.byDistance().filter((name) => name !== config.datacenter);
    const listed = (listedDatacenters(failover) ?? []).filter((name) => others.includes(name));
    return new Set([...others.slice(0, failover.NearestN), ...listed]);
  }

  #timed(metric: string, act: () => Promise<Executed>): Promise<Executed> {
    const { clock, metrics } = this.#options;
    const begun = clock.monotonic();
    return act().finally(() => metrics.sample(metric).observe(clock.monotonic() - begun));
  }
}
